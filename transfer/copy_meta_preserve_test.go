package transfer

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// memKeeper is a store that keeps tags, access and classes, and tells them as vendors do. It keeps two tags an object.
type memKeeper struct{ memstore.Multipart }

func (s memKeeper) CopiedFrom() *memstore.Store { return s.Store }

var memClasses = store.StorageClasses{{Name: "HOT", Tier: store.TierStandard}, {Name: "COOL", Tier: store.TierInfrequent}}

func (s memKeeper) Abilities() store.Capabilities {
	ab := s.Caps
	ab.Classes, ab.Tags, ab.Access, ab.Encryption = memClasses, true, true, true
	ab.AlwaysEncrypts = true
	return ab
}

func (s memKeeper) Fit(m store.Metadata) (store.Metadata, []store.Loss) {
	var lost []store.Loss
	class, exact := memClasses.For(m.Class)
	if !exact {
		lost = append(lost, store.Loss{What: "storage class", Name: m.Class.Name, Reason: "none like it, kept as " + class.Name})
	}
	m.Class = class
	if len(m.Tags) > 2 {
		lost = append(lost, store.Loss{What: "tag", Name: "many", Reason: "two an object"})
		m.Tags = nil
	}
	return m, lost
}

func (s memKeeper) Detail(ctx context.Context, key string, want store.Details, m *store.Metadata) ([]store.Loss, error) {
	if _, err := s.Enter(ctx, "detail", key); err != nil {
		return nil, err
	}
	s.Mu.Lock()
	defer s.Mu.Unlock()
	o := s.Objects[key]
	if o == nil {
		return nil, memstore.Error("detail", key, store.NotFound, "no such key")
	}
	if want.Tags {
		m.Tags = o.Meta.Tags
	}
	if want.Access {
		m.Access = o.Meta.Access
		return []store.Loss{{What: "access", Name: "READ of bob", Reason: "no word for it"}}, nil
	}
	return nil, nil
}

// TestLossesAreCounted: in counts and records of a job, on the way to a file system, which keeps bytes and times.
func TestLossesAreCounted(t *testing.T) {
	src, dst := memstore.New(), memstore.NewDisk()
	for key, m := range map[string]store.Metadata{
		"plain": {ContentType: "binary/octet-stream", User: map[string]string{store.MTimeKey: "5"}, Class: memClasses[0]},
		"rich": {
			ContentType: "text/x", Expires: "never", User: map[string]string{"a": "1", store.MTimeKey: "5"}, Class: memClasses[1],
			Tags: map[string]string{"t": "v"}, Access: store.AccessPublicRead,
		},
	} {
		src.Set(key, content(10, 1), func(o *store.Object) { o.Meta = &m })
	}
	b := newBench(t, memKeeper{memstore.Multipart{Store: src}}, dst)
	b.job.Keep = Preserve{Tags: true, Access: true, SourceClass: true}
	b.job.Keep.Access = false
	b.pass()
	if b.totals.Copied != 2 || b.totals.Lossy != 1 {
		t.Errorf("totals = %+v, want 2 copied and 1 lossy", b.totals)
	}
	const reason = ": not supported by file systems"
	want := []string{
		`header "Content-Type"` + reason, `header "Expires"` + reason, `metadata "a"` + reason, `tag "t"` + reason, `storage class "COOL"` + reason,
	}
	if diff := cmp.Diff(want, b.record("rich").Lost); diff != "" {
		t.Errorf("lost (-want +got):\n%s", diff)
	}
	if lost := b.record("plain").Lost; len(lost) > 0 {
		t.Errorf("losses of \"plain\" = %q, want none", lost)
	}
	src.Set("gone", content(10, 2), func(o *store.Object) { o.Meta = &store.Metadata{ContentType: "text/x"} })
	dst.Fail(memstore.Fault{Op: "put", Key: "gone", Lose: true})
	b.again()
	b.pass()
	if b.totals.Failed != 1 || b.totals.Lossy != 0 {
		t.Errorf("of an object that is not there any more: %+v", b.totals)
	}
}

// TestLossLines are bounded.
func TestLossLines(t *testing.T) {
	var many []store.Loss
	for i := range 100 {
		many = append(many, store.Loss{What: "tag", Name: strings.Repeat("ü", 1000), Reason: fmt.Sprint(i)})
	}
	lines, size := record.LossLines(many), 0
	for _, l := range lines {
		size += len(l)
	}
	if len(lines) != record.MaxLosses+1 || size > 6000 || lines[record.MaxLosses] != "and 84 more" ||
		record.LossKind(lines[0]) != "tag" || record.LossKind(lines[record.MaxLosses]) != "more" {
		t.Errorf("%d lines of %d bytes, the last %q", len(lines), size, lines[len(lines)-1])
	}
	if kind := record.LossKind(store.Loss{What: "storage class", Reason: "none"}.String()); kind != "storage class" {
		t.Errorf("LossKind() = %q, want \"storage class\"", kind)
	}
}

// restorer is a source with an archive.
type restorer struct {
	*memstore.Store
	asked map[string]int
}

func (s restorer) Restore(ctx context.Context, key string, days int, speed string) error {
	if _, err := s.Enter(ctx, "restore", key); err != nil {
		return err
	}
	s.Mu.Lock()
	defer s.Mu.Unlock()
	if days != 3 || speed != "Bulk" {
		return memstore.Error("restore", key, store.Permanent, "%d days, speed %q", days, speed)
	}
	s.asked[key]++
	return nil
}

// TestArchivedObjects: by the rule of the job they fail, are left out, or are asked to be restored, and a retry copies them.
func TestArchivedObjects(t *testing.T) {
	frozen := func(rule string) (*bench, *memstore.Store, *memstore.Fault, restorer) {
		src, dst := memstore.New(), memstore.New()
		src.Set("cold", content(10, 1))
		src.Set("warm", content(10, 2))
		fault := src.Fail(memstore.Fault{Op: "open", Key: "cold", Times: -1, Err: memstore.Error("open", "cold", store.Archived, "in the archive")})
		from := restorer{src, map[string]int{}}
		b := newBench(t, from, dst)
		b.job.Archived, b.job.RestoreDays, b.job.RestoreSpeed = rule, 3, "Bulk"
		return b, dst, fault, from
	}
	b, _, _, from := frozen("")
	b.pass()
	if r := b.record("cold"); b.classes["archived"] != 1 || !strings.Contains(r.Reason, "archived: restore") || len(from.asked) > 0 {
		t.Errorf("classes = %+v, record = %+v; want 1 archived failure that suggests archived: restore, and no restore request", b.classes, r)
	}
	b, _, _, from = frozen("skip")
	b.pass()
	if r := b.record("cold"); b.totals.Filtered != 1 || b.totals.Failed != 0 || r.Reason != "archived" || len(from.asked) > 0 {
		t.Errorf("totals = %+v, record = %+v; want 1 filtered as archived, 0 failed and no restore request", b.totals, r)
	}
	b, dst, fault, from := frozen("restore")
	b.pass()
	if r := b.record("cold"); b.classes["archived"] != 1 || from.asked["cold"] != 1 || !strings.Contains(r.Reason, "(restore.days: 3)") {
		t.Errorf("classes = %+v, record = %+v, restore requests = %v; want 1 archived failure citing restore.days, and 1 request", b.classes, r, from.asked)
	}
	fault.Times = 0 // restored
	b.todo = append(b.todo, Task{ID: 99, Kind: List, Segment: b.failed[0], EndLine: b.failed[0].Lines, Retry: true})
	b.records, b.failed = b.records[:0], nil
	task := b.todo[0]
	if done, err := b.one(&task); err != nil || !done {
		t.Fatalf("one() = %v, %v, want true, nil", done, err)
	}
	if b.totals.Copied != 2 || b.totals.Failed != 0 || b.classes["archived"] != 0 || dst.Data("cold") == nil {
		t.Errorf("after the retry: %+v, %v", b.totals, b.classes)
	}
	b, _, _, from = frozen("restore")
	from.Fail(memstore.Fault{Op: "restore", Times: -1, Err: memstore.Error("restore", "cold", store.Auth, "may not")})
	b.pass()
	if b.classes["auth"] != 1 {
		t.Errorf("may not restore: %+v", b.classes)
	}
	b, _, _, from = frozen("restore")
	b.job.Source = from.Store
	b.pass()
	if b.classes["permanent"] != 1 {
		t.Errorf("cannot restore: %+v", b.classes)
	}
}
