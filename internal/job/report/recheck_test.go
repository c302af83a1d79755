package report

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestVerdictOnADestination(t *testing.T) {
	type verdict struct{ proven, differs, empty bool }
	type findings = []transfer.Finding
	for _, c := range []struct {
		found findings
		want  verdict
	}{
		{nil, verdict{empty: true}},
		{findings{transfer.FoundExtra}, verdict{empty: true}},
		{findings{transfer.FoundUnchanged}, verdict{proven: true}},
		{findings{transfer.FoundEqual, transfer.FoundExtra}, verdict{proven: true}},
		{findings{transfer.FoundEqual, transfer.FoundMissing}, verdict{differs: true}},
		{findings{transfer.FoundEqual, transfer.FoundDiffers}, verdict{differs: true}},
		{findings{transfer.FoundEqual, transfer.FoundUnproven}, verdict{}},
		{findings{transfer.FoundEqual, transfer.FoundUnreadable}, verdict{}},
		{findings{transfer.FoundEqual, transfer.FoundFailed}, verdict{}},
	} {
		r := Rechecked{Findings: map[transfer.Finding]Group{}}
		for _, f := range c.found {
			r.add("key", f, "")
		}
		if named := slices.Concat(r.Findings[transfer.FoundEqual].First, r.Findings[transfer.FoundUnchanged].First); len(named) > 0 {
			t.Errorf("add() listed the matching objects %v, want them only counted", named)
		}
		if got := (verdict{r.Proven(), r.Differs(), r.Empty()}); got != c.want {
			t.Errorf("the verdict on %q is %+v, want %+v", c.found, got, c.want)
		}
	}
}

func TestRecheckNamesMissingObjectsAndNoticesAChangedReport(t *testing.T) {
	v := verified(t, handOver(t, JSONLines, signer(t), recordsOf(t, "a", "b", "c"), nil))
	at, err := store.Parse(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	env, destination := &job.Env{Stores: job.Providers()}, &job.Side{Role: store.RoleDestination, At: at}
	r, err := v.Recheck(t.Context(), env, destination, false)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, g := range r.Groups() {
		got = append(got, fmt.Sprint(g.Name, len(g.First)))
	}
	want := []string{fmt.Sprint(transfer.FoundMissing, 2), fmt.Sprint(transfer.FoundFailed, 1), fmt.Sprint(transfer.FoundEqual, 0)}
	if !slices.Equal(got, want) || r.incomplete {
		t.Errorf("Recheck() found %q, incomplete: %t; want %q in a complete report", got, r.incomplete, want)
	}
	for unread, want := range []string{"not from this job's source", "origin unknown"} {
		v.Statement.Unread = int64(unread)
		r, err := v.Recheck(t.Context(), env, destination, false)
		if err != nil {
			t.Fatal(err)
		}
		r.add("extra", transfer.FoundExtra, "")
		if got := fmt.Sprint(r.Groups()); !strings.Contains(got, want) {
			t.Errorf("Groups() with %d unread records = %s, want %q", unread, got, want)
		}
	}
	edited(t, v.File, `"size":1000`, `"size":1001`)
	if _, err := v.Recheck(t.Context(), env, destination, false); err == nil {
		t.Error("Recheck() of a report that has changed since Verify succeeded, want an error")
	}
}
