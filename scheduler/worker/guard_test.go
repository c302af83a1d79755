package worker

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/manifest"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// segmentSpool serves segments from memory.
type segmentSpool map[[32]byte][]byte

func (s segmentSpool) Put(_ context.Context, data []byte) ([32]byte, error) {
	s[sha256.Sum256(data)] = data
	return sha256.Sum256(data), nil
}

func (s segmentSpool) Get(_ context.Context, name [32]byte) ([]byte, error) {
	if s[name] == nil {
		return nil, errors.New("no such segment")
	}
	return s[name], nil
}

// protectionOf returns the protection of a job that has written the given records, in one segment each.
func protectionOf(t *testing.T, segments ...[]record.Record) *protection {
	t.Helper()
	w := manifest.Writer{Spool: segmentSpool{}}
	for _, records := range segments {
		for _, r := range records {
			r.Key = cmp.Or(r.Key, "k")
			line, err := json.Marshal(&r)
			if err := errors.Join(err, w.Add(t.Context(), line)); err != nil {
				t.Fatal(err)
			}
		}
		if err := w.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	var opened transfer.Job
	ApplyGuard(&opened, &fsm.Job{Filled: []fsm.Filling{{Records: w.List, Own: true}}}, w.Spool)
	return opened.Authors.(*protection)
}

func TestAuthorOf(t *testing.T) {
	type facts struct {
		record.Record
		dst store.Object
	}
	const job, equal, alike, unknown = transfer.AuthorJob, transfer.AuthorEqual, transfer.AuthorAlike, transfer.AuthorUnknown
	var never time.Time
	earlier, stored := time.Unix(100, 0), time.Unix(200, 0)
	for name, c := range map[string]struct {
		change func(*facts)
		want   transfer.Author
	}{
		"copied":                     {func(*facts) {}, job},
		"another key":                {func(f *facts) { f.Key = "other" }, unknown},
		"another size":               {func(f *facts) { f.dst.Size, f.dst.Target = 0, "abc" }, unknown},
		"a link":                     {func(f *facts) { f.dst.Size, f.dst.Kind, f.dst.Target = 0, store.KindSymlink, "abc" }, job},
		"another link":               {func(f *facts) { f.dst.Size, f.dst.Kind = 0, store.KindSymlink }, unknown},
		"another ETag":               {func(f *facts) { f.dst.ETag = "other" }, unknown},
		"no recorded ETag":           {func(f *facts) { f.ETag = "" }, job},
		"no listed ETag":             {func(f *facts) { f.dst.ETag = "" }, job},
		"written again":              {func(f *facts) { f.StoredAt = earlier }, alike},
		"no recorded time":           {func(f *facts) { f.StoredAt = never }, job},
		"neither time nor ETag":      {func(f *facts) { f.StoredAt, f.ETag = never, "" }, unknown},
		"a file written again":       {func(f *facts) { f.StoredAt, f.dst.ETag = earlier, "" }, alike},
		"a modified file":            {func(f *facts) { f.StoredAt, f.dst.ETag, f.dst.ModTime = earlier, "", stored }, unknown},
		"skipped":                    {func(f *facts) { f.Outcome = record.Skipped }, equal},
		"skipped without a time":     {func(f *facts) { f.Outcome, f.StoredAt = record.Skipped, never }, alike},
		"copied earlier":             {func(f *facts) { f.Outcome, f.Evidence = record.Skipped, &record.Evidence{} }, job},
		"recovered":                  {func(f *facts) { f.Recovered = true }, equal},
		"sent and recovered":         {func(f *facts) { f.Recovered, f.Sent = true, "md5" }, job},
		"failed":                     {func(f *facts) { f.Outcome = record.Failed }, unknown},
		"deleted":                    {func(f *facts) { f.Outcome = record.Deleted }, unknown},
		"a history":                  {func(f *facts) { f.Outcome, f.History, f.Size = record.Skipped, &record.History{}, 9 }, equal},
		"the job's history":          {func(f *facts) { f.Outcome, f.History = record.Skipped, &record.History{Own: true} }, job},
		"a deleted history":          {func(f *facts) { f.History = &record.History{Deleted: true} }, unknown},
		"a folder":                   {func(f *facts) { f.Key, f.dst.Key = "d/", "d/" }, job},
		"a folder unlike its source": {func(f *facts) { f.Key, f.dst.Key, f.ETag = "d/", "d/", "" }, unknown},
	} {
		f := facts{
			record.Record{Outcome: record.Copied, Size: 3, Version: "source", ETag: "e", ModTime: earlier, StoredAt: stored},
			store.Object{Key: "k", Size: 3, ETag: "e", ModTime: earlier},
		}
		c.change(&f)
		if got := protectionOf(t, []record.Record{f.Record}).AuthorOf(&f.dst, stored); got != c.want {
			t.Errorf("%s: AuthorOf() = %d, want %d", name, got, c.want)
		}
	}
}

func TestLookupOfRecords(t *testing.T) {
	type segments = [][]record.Record
	copied := record.Record{Outcome: record.Copied, ETag: "e"}
	skipped, deleted := record.Record{Outcome: record.Skipped}, record.Record{Outcome: record.Deleted}
	for name, c := range map[string]struct {
		segments    segments
		change      func(*protection)
		filled, own bool
	}{
		"copied":                   {segments{{copied}}, nil, true, true},
		"skipped":                  {segments{{skipped}}, nil, true, false},
		"copied and skipped":       {segments{{copied, skipped, skipped}}, nil, true, true},
		"skipped later":            {segments{{copied}, {skipped}}, nil, true, true},
		"copied and deleted":       {segments{{copied, deleted}}, nil, false, false},
		"deleted later":            {segments{{skipped}, {deleted}}, nil, false, false},
		"before other keys":        {segments{{copied}, {{Key: "a", Outcome: record.Copied}, {Key: "z", Outcome: record.Copied}}}, nil, true, true},
		"by another job":           {segments{{copied}}, func(p *protection) { p.filled[0].Own, p.earlier = false, true }, true, false},
		"by an earlier job itself": {segments{{copied}}, func(p *protection) { p.earlier = true }, false, true},
		"below another prefix":     {segments{{copied}}, func(p *protection) { p.filled[0].Prefix = []byte("p/") }, false, false},
		"withdrawn by an update":   {segments{{copied}}, func(p *protection) { p.update(nil) }, false, false},
	} {
		p := protectionOf(t, c.segments...)
		if c.change != nil {
			c.change(p)
		}
		filled, err := p.Filled(t.Context(), "k")
		own := p.AuthorOf(&store.Object{Key: "k", ETag: "e"}, time.Now()) == transfer.AuthorJob
		if err != nil || filled != c.filled || own != c.own {
			t.Errorf("%s: Filled() = %v, %v, and the job is the author: %v; want %v and %v", name, filled, err, own, c.filled, c.own)
		}
	}
}

func TestLostRecordsProveNothing(t *testing.T) {
	p := protectionOf(t, []record.Record{{Outcome: record.Copied, ETag: "e"}})
	p.spool = segmentSpool{}
	_, err := p.Filled(t.Context(), "k")
	if author := p.AuthorOf(&store.Object{Key: "k", ETag: "e"}, time.Now()); err == nil || author != transfer.AuthorUnknown {
		t.Errorf("Filled() = %v and AuthorOf() = %d, want an error and an unknown author", err, author)
	}
	if got := (switchedProtection{p}).FateOf(t.Context(), "k"); got != transfer.FateKept {
		t.Errorf("FateOf() = %v, want FateKept", got)
	}
}

func TestMayHold(t *testing.T) {
	for bounds, want := range map[[2]string]bool{
		{"k", "k"}: true, {"l", "z"}: false, {"a", "j"}: false, {"l…", "z"}: true, {"a", "j*"}: true, {"", ""}: true,
	} {
		if got := mayHold(&fsm.Segment{First: bounds[0], Last: bounds[1]}, "k"); got != want {
			t.Errorf("mayHold(%q, k) = %v, want %v", bounds, got, want)
		}
	}
}

// restrictionsOf names what ApplyGuard has put on an open job for the key k.
func restrictionsOf(j *transfer.Job) string {
	p := j.Authors.(*protection)
	_, switched := j.Protection.(switchedProtection)
	var names []string
	for name, set := range map[string]bool{
		"shared": j.Deletes.Others != nil, "selected": j.Deletes.Selected != nil,
		"moving": j.Deletes.Moving != nil && j.Deletes.Moving("k"), "movingSince": !j.Deletes.MovingSince.IsZero(),
		"covers": p.Covers("k"), "reports": p.ReportsKept(), "retired": j.Retired, "switched": switched,
		"accounted": !j.Accounted.IsZero(), "attempted": !j.Attempted.IsZero(),
		fmt.Sprint("since", j.ProtectSince.UnixNano()): !j.ProtectSince.IsZero(),
	} {
		if set {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return strings.Join(names, " ")
}

func TestApplyGuard(t *testing.T) {
	all, watching := fsm.Spans{{Job: "other"}}, fsm.JobLimits{Watch: fsm.WatchSpec{Source: fsm.WatchAuto}}
	retired := &fsm.Guard{Since: 1, Retired: true}
	for name, c := range map[string]struct {
		job  *fsm.Job
		want string
	}{
		"no guard":               {&fsm.Job{}, ""},
		"other jobs' keys":       {&fsm.Job{Guard: &fsm.Guard{Shared: all, Selected: all, Moving: all}}, "moving selected shared"},
		"a move elsewhere":       {&fsm.Job{Guard: &fsm.Guard{Moving: fsm.Spans{}, MovingSince: 1}}, "movingSince"},
		"another job's cutover":  {&fsm.Job{Guard: &fsm.Guard{Since: 1, Protected: all}}, "covers since11"},
		"its own cutover":        {&fsm.Job{ProtectSince: 2, Guard: &fsm.Guard{Earlier: true}}, "covers retired since12"},
		"an earlier job":         {&fsm.Job{Guard: &fsm.Guard{Earlier: true}}, "reports"},
		"a forgotten job":        {&fsm.Job{Guard: retired, Limits: watching}, "reports retired since11"},
		"a forgotten local sync": {&fsm.Job{Guard: retired, ProtectSince: 2}, "covers reports retired since11"},
		"it ran the cutover":     {&fsm.Job{Guard: retired, ProtectSince: 2, Limits: watching}, "covers retired since11"},
		"the migration":          {&fsm.Job{Guard: retired, Type: fsm.TypeCopy, Spec: []byte(`{"migration":{}}`)}, "retired since11"},
		"after a switch":         {&fsm.Job{FollowsSwitch: true, Guard: &fsm.Guard{Accounted: 1}}, "accounted switched"},
		"its follower":           {&fsm.Job{FollowsSwitch: true, Owner: "o", Guard: &fsm.Guard{Accounted: 1}}, ""},
		"after an attempt":       {&fsm.Job{Guard: &fsm.Guard{Attempted: 1}}, "attempted"},
	} {
		c.job.ID = "j"
		ApplyGuard(&transfer.Job{}, c.job, nil) // A job that does not delete has no Deletes.
		opened := &transfer.Job{Options: transfer.Options{Deletes: &transfer.Deletes{}}, PassState: transfer.PassState{SourceOffset: 10}}
		ApplyGuard(opened, c.job, nil)
		if got := restrictionsOf(opened); got != c.want {
			t.Errorf("%s: ApplyGuard() set %q, want %q", name, got, c.want)
		}
	}
}
