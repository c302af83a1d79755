package transfer

import (
	"io/fs"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// attributeRecord is a ledger with the same finding for every key.
type attributeRecord struct {
	sceneLedger
	found     record.EqualAttributes
	unchanged bool
}

func (l *attributeRecord) Attributes(*record.Record) (record.EqualAttributes, bool) {
	return l.found, l.unchanged
}

func TestUnchangedAttributes(t *testing.T) {
	type facts struct {
		ledger   attributeRecord
		src, dst store.Object
		scope    string
	}
	for name, c := range map[string]struct {
		change func(*facts)
		want   bool
	}{
		"unchanged":               {func(*facts) {}, true},
		"a record of 0.9.0":       {func(f *facts) { f.ledger.found = record.EqualAttributes{} }, false},
		"another scope":           {func(f *facts) { f.scope = "other" }, false},
		"other versions":          {func(f *facts) { f.ledger.unchanged = false }, false},
		"cached source":           {func(f *facts) { f.src.Fresh = false }, false},
		"cached copy":             {func(f *facts) { f.dst.Fresh = false }, false},
		"the source has a link":   {func(f *facts) { f.src.Features = store.FeatureHardLink }, false},
		"the copy has a link":     {func(f *facts) { f.dst.Features = store.FeatureHardLink }, false},
		"it had the link already": {func(f *facts) { f.src.Features, f.ledger.found.OneName = store.FeatureHardLink, false }, true},
		"a symbolic link":         {func(f *facts) { f.src.Kind = store.KindSymlink }, false},
	} {
		f := facts{
			ledger: attributeRecord{found: record.EqualAttributes{Scope: "s", OneName: true}, unchanged: true},
			src:    store.Object{Fresh: true}, dst: store.Object{Fresh: true}, scope: "s",
		}
		c.change(&f)
		e := &taskEnv{job: &Job{Stores: Stores{Source: memstore.New()}}, ledger: &f.ledger, scope: f.scope}
		if got := e.unchangedAttributes(&f.src, &f.dst); (got.Scope != "") != c.want {
			t.Errorf("%s: unchangedAttributes() = %+v, want a finding: %t", name, got, c.want)
		}
	}
}

func TestMayRelyOn(t *testing.T) {
	type facts struct {
		proof.FilePair
		r   record.Record
		env taskEnv
	}
	old, now := hour(-1), hour(0)
	for name, c := range map[string]struct {
		change func(*facts)
		want   bool
	}{
		"equal":                     {func(*facts) {}, true},
		"cached source":             {func(f *facts) { f.Src.Fresh = false }, false},
		"cached copy":               {func(f *facts) { f.Dst.Fresh = false }, false},
		"source changed just now":   {func(f *facts) { f.Src.Changed, f.r.SourceCtime = now, now }, false},
		"copy changed just now":     {func(f *facts) { f.Dst.Changed, f.r.StoredAt = now, now }, false},
		"source changed meanwhile":  {func(f *facts) { f.r.SourceCtime = now }, false},
		"copy changed meanwhile":    {func(f *facts) { f.r.StoredAt = now }, false},
		"protected":                 {func(f *facts) { f.env.policy.protected = true }, false},
		"failed":                    {func(f *facts) { f.r.Outcome = record.Failed }, false},
		"loss":                      {func(f *facts) { f.r.Lost = []string{"owner"} }, false},
		"another mode":              {func(f *facts) { f.Dst.Mode = 0o600 }, false},
		"another owner":             {func(f *facts) { f.Dst.Owner.GID = 1 }, false},
		"another setuid bit":        {func(f *facts) { f.Src.Mode = fs.ModeSetuid }, false},
		"an owner that is not kept": {func(f *facts) { f.Src.Owner.UID, f.Src.Mode, f.env.job.Keep.Owner = 1, fs.ModeSetuid, false }, true},
	} {
		file := store.FileStatus{Fresh: true, Changed: old}
		f := facts{
			FilePair: proof.FilePair{Src: file, Dst: file, ReadAt: now.Add(time.Millisecond)},
			r:        record.Record{Outcome: record.Skipped, SourceCtime: old, StoredAt: old},
			env:      taskEnv{job: &Job{Options: Options{Keep: Preserve{Owner: true}}}},
		}
		c.change(&f)
		if got := f.env.mayRelyOn(&f.r, &f.FilePair); got != c.want {
			t.Errorf("%s: mayRelyOn() = %t, want %t", name, got, c.want)
		}
	}
}
