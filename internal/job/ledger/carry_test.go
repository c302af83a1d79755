package ledger

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cluster/spool"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/manifest"
	"github.com/bucketbrigade/brigade/test/seeds"
	"github.com/bucketbrigade/brigade/transfer/record"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// dirSpool keeps segments in files, without the cost of making them durable.
type dirSpool struct {
	dir   string
	onUse func()       // called by Put and Get; may be nil
	fault func() error // if not nil, Put and Get call it and fail with its error
}

func (s *dirSpool) path(name []byte) string { return filepath.Join(s.dir, fmt.Sprintf("%x", name)) }

func (s *dirSpool) Put(_ context.Context, data []byte) ([32]byte, error) {
	name := sha256.Sum256(data)
	if s.onUse != nil {
		s.onUse()
	}
	if s.fault != nil {
		if err := s.fault(); err != nil {
			return [32]byte{}, err
		}
	}
	return name, os.WriteFile(s.path(name[:]), data, 0o600)
}

func (s *dirSpool) Get(_ context.Context, name [32]byte) ([]byte, error) {
	if s.onUse != nil {
		s.onUse()
	}
	if s.fault != nil {
		if err := s.fault(); err != nil {
			return nil, err
		}
	}
	data, err := os.ReadFile(s.path(name[:]))
	if err != nil {
		return nil, spool.ErrNoSegment
	}
	return data, nil
}

// bench plays the passes of one job, and maintains its ledger as the state machine does.
type bench struct {
	t         testing.TB
	spool     *dirSpool
	job       fsm.Job
	memory    int
	mayReturn bool
}

func newBench(t testing.TB) *bench {
	return &bench{t: t, spool: &dirSpool{dir: t.TempDir()}, job: fsm.Job{Spec: []byte(`{}`), Ledger: &fsm.Ledger{}}, memory: 1 << 10}
}

// pass starts a pass with one segment of records.
func (b *bench) pass(records ...record.Record) {
	j := &b.job
	next := &fsm.Ledger{Merged: j.Ledger.Merged, Unmerged: j.Ledger.Unmerged}
	if len(j.Audit) > 0 && j.Ledger.From == 0 {
		next.Unmerged = append(next.Unmerged, fsm.PassRecords{Incarnation: j.Incarnation, Pass: j.Pass, Audit: j.Audit})
	}
	j.Pass, j.Audit, j.Ledger = j.Pass+1, nil, next
	b.add(records...)
}

// add adds a segment of records to the current pass.
func (b *bench) add(records ...record.Record) {
	if len(records) == 0 {
		return
	}
	data, err := record.Encode(records)
	must(b.t, err)
	name, err := b.spool.Put(b.t.Context(), data)
	must(b.t, err)
	b.job.Audit = append(b.job.Audit, fsm.Segment{Name: name[:], Lines: int64(len(records))})
}

func (b *bench) carry() Result {
	b.t.Helper()
	r, err := carry(b.t.Context(), b.spool, &b.job, b.mayReturn, b.memory)
	must(b.t, err)
	b.job.Audit = []fsm.Segment{r.Command.Audit}
	if r.Command.Merge {
		b.job.Ledger = &fsm.Ledger{Merged: r.Command.Merged, From: r.Command.Audit.Lines}
	}
	return r
}

// records returns the readable records of the current pass.
func (b *bench) records() (all []*record.Record) {
	in := newReader(b.spool)
	must(b.t, in.Walk(b.t.Context(), manifest.All(b.job.Audit...), func(s fsm.Segment, _ int64) error {
		text, _, err := in.Text(b.t.Context(), s, nil)
		for line := range bytes.Lines(text) {
			r, err := record.Decode(line)
			must(b.t, err)
			all = append(all, r)
		}
		return err
	}))
	return all
}

// wantPasses carries the evidence, and checks which pass each record names. 0 means no evidence.
func (b *bench) wantPasses(want ...uint64) {
	b.t.Helper()
	b.carry()
	var got []uint64
	for _, r := range b.records() {
		got = append(got, cmp.Or(r.Evidence, &record.Evidence{}).Pass)
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		b.t.Errorf("the records of pass %d have evidence from passes %v, want %v", b.job.Pass, got, want)
	}
}

var epoch = time.Date(2026, 1, 2, 3, 4, 5, 600, time.UTC)

// seen returns the record of one version of a file and its copy.
func seen(key string, outcome record.Outcome, version int) record.Record {
	at := epoch.Add(time.Duration(version) * time.Hour)
	r := record.Record{Outcome: outcome, Size: 5, ModTime: at, SourceCtime: at, StoredAt: at.Add(time.Second), At: at.Add(2 * time.Second)}
	r.SetKey(key)
	if outcome == record.Copied {
		r.Sums, r.Listed = map[string]string{"md5": fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, key, version)))[:32]}, true
	}
	return r
}

func TestEvidenceNeedsTheSameVersions(t *testing.T) {
	type edit = func(was, now *record.Record)
	for name, c := range map[string]struct {
		edit edit
		want uint64
	}{
		"unchanged":                {func(_, _ *record.Record) {}, 1},
		"filtered":                 {func(_, now *record.Record) { now.Outcome = record.Filtered }, 1},
		"time in whole seconds":    {func(_, now *record.Record) { now.StoredAt = now.StoredAt.Truncate(time.Second) }, 1},
		"same ETag on both sides":  {func(was, now *record.Record) { was.Version, was.ETag, now.Version = "e", "e", "e" }, 1},
		"copy without times":       {func(was, _ *record.Record) { was.StoredAt, was.SourceCtime = time.Time{}, time.Time{} }, 0},
		"copy without its ctime":   {func(was, _ *record.Record) { was.StoredAt = time.Time{} }, 0},
		"source without its ctime": {func(was, _ *record.Record) { was.SourceCtime = time.Time{} }, 0},
		"copy with only an ETag":   {func(was, now *record.Record) { was.StoredAt, was.ETag, now.ETag = time.Time{}, "e", "e" }, 1},
		"recovered and compared":   {func(was, _ *record.Record) { was.Recovered, was.Sent = true, "md5" }, 1},
		"recovered by its time":    {func(was, _ *record.Record) { was.Recovered = true }, 0},
		"size":                     {func(_, now *record.Record) { now.Size++ }, 0},
		"modification time":        {func(_, now *record.Record) { now.ModTime = now.ModTime.Add(1) }, 0},
		"source ctime":             {func(_, now *record.Record) { now.SourceCtime = now.SourceCtime.Add(1) }, 0},
		"source inode":             {func(was, now *record.Record) { was.SourceInode, now.SourceInode = 1, 2 }, 0},
		"source without its inode": {func(_, now *record.Record) { now.SourceInode = 1 }, 0},
		"same source inode":        {func(was, now *record.Record) { was.SourceInode, now.SourceInode = 1<<63, 1<<63 }, 1},
		"source ETag":              {func(was, now *record.Record) { was.Version, now.Version = "a", "b" }, 0},
		"destination ETag":         {func(was, now *record.Record) { was.ETag, now.ETag = "a", "b" }, 0},
		"destination written":      {func(_, now *record.Record) { now.StoredAt = now.StoredAt.Add(1) }, 0},
		"destination not seen":     {func(_, now *record.Record) { now.StoredAt = time.Time{} }, 0},
		"checksum":                 {func(_, now *record.Record) { now.Sums = map[string]string{"md5": "00"} }, 0},
		"source without a version": {func(was, now *record.Record) { was.ModTime, now.ModTime = time.Time{}, time.Time{} }, 0},
		"written after the record": {func(was, now *record.Record) { was.StoredAt, now.StoredAt = time.Time{}, was.At.Add(time.Second) }, 0},
		"changed after the record": {func(was, now *record.Record) { was.SourceCtime, now.SourceCtime = time.Time{}, was.At.Add(time.Second) }, 0},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBench(t)
			was, now := seen("k", record.Copied, 0), seen("k", record.Skipped, 0)
			c.edit(&was, &now)
			b.pass(was)
			b.pass(now)
			b.wantPasses(c.want)
		})
	}
}

// TestRandomPassesMatchAModel plays passes in random key order, of which some end before they merge.
func TestRandomPassesMatchAModel(t *testing.T) {
	seed := seeds.For(t)
	random, b := rand.New(rand.NewPCG(seed, 1)), newBench(t)
	keys := []string{"a", "a\x00", "a\x00\x00", "a\x00b", "a\x01", "a/", "b\xff", "b\n", `,"evidence":{`, "文件", "z"}
	others := []record.Outcome{record.Failed, record.Vanished, record.Changed, record.Extra, record.Deleted}
	version, copiedIn := map[string]int{}, map[string]uint64{}
	for range 60 {
		b.pass()
		var want []uint64
		for _, i := range random.Perm(len(keys)) {
			key, outcome := keys[i], record.Skipped
			switch random.IntN(12) {
			case 0, 1:
				version[key]++
				outcome, copiedIn[key] = record.Copied, b.job.Pass
			case 2:
				version[key]++
				copiedIn[key] = 0
			case 3:
				outcome, copiedIn[key] = others[random.IntN(len(others))], 0
			}
			b.add(seen(key, outcome, version[key]))
			want = append(want, map[record.Outcome]uint64{record.Skipped: copiedIn[key]}[outcome])
		}
		if random.IntN(3) > 0 {
			b.wantPasses(want...)
		}
	}
}

func TestRetryAddsToAMergedPass(t *testing.T) {
	b := newBench(t)
	b.pass(seen("a", record.Copied, 0), seen("b", record.Copied, 0))
	b.pass(seen("a", record.Skipped, 0), seen("b", record.Failed, 1))
	b.wantPasses(1, 0)
	b.add(seen("b", record.Copied, 1))
	b.wantPasses(1, 0, 0)
	b.pass(seen("a", record.Skipped, 0), seen("b", record.Skipped, 1))
	b.wantPasses(1, 2)
}

func TestExcludedCopyThatIsDeletedHasNoEvidence(t *testing.T) {
	b := newBench(t)
	b.pass(seen("a", record.Copied, 0))
	b.pass(seen("a", record.Filtered, 0), seen("a", record.Extra, 0))
	b.wantPasses(0, 0)
}

func TestOnlyAFullListingRemovesEntries(t *testing.T) {
	for spec, want := range map[string]int64{`{}`: 1, `{"filter":{"keys_from":"list"}}`: 2} {
		b := newBench(t)
		b.job.Spec = []byte(spec)
		b.pass(seen("a", record.Copied, 0), seen("b", record.Copied, 0))
		b.pass(seen("a", record.Skipped, 0))
		if got := b.carry().Command.Merged.Lines; got != want {
			t.Errorf("spec %s: the ledger has %d entries, want %d", spec, got, want)
		}
	}
}

func TestLostSegmentIsMergedWhenItReturns(t *testing.T) {
	b := newBench(t)
	b.mayReturn = true
	b.pass(seen("a", record.Copied, 0))
	b.add(seen("b", record.Copied, 0))
	path := b.spool.path(b.job.Audit[0].Name)
	must(t, os.Rename(path, path+".away"))
	b.pass(seen("a", record.Skipped, 0), seen("b", record.Skipped, 0))
	b.wantPasses(0, 1)
	must(t, os.Rename(path+".away", path))
	b.pass(seen("a", record.Skipped, 0), seen("b", record.Skipped, 0))
	b.wantPasses(1, 1)
}

func TestLostRecordsKeepTheirPositions(t *testing.T) {
	b := newBench(t)
	b.pass(seen("a", record.Copied, 0), seen("b", record.Copied, 0))
	b.pass(seen("a", record.Skipped, 0))
	b.add(seen("b", record.Skipped, 0))
	must(t, os.Remove(b.spool.path(b.job.Audit[0].Name)))
	b.wantPasses(1)
	if got := b.job.Audit[0].Lines; got != 2 {
		t.Errorf("the pass has %d records, want 2 including the lost one", got)
	}
	b.pass(seen("a", record.Skipped, 0))
	b.wantPasses(1)
}

// TestFailedMergeLosesNothing ends a merge at each use of the spool in turn, by an error or by
// cancellation. Either the merge is repeated, or the pass ends without it and the next one merges.
func TestFailedMergeLosesNothing(t *testing.T) {
	errFull := errors.New("no space left on device")
	for _, c := range []struct{ cancels, repeats bool }{{false, false}, {false, true}, {true, false}, {true, true}} {
		for at := 1; ; at++ {
			b := newBench(t)
			b.pass(seen("a", record.Copied, 0), seen("b", record.Copied, 0), seen("c", record.Copied, 0), seen("d", record.Copied, 0))
			b.carry()
			b.pass(seen("a", record.Skipped, 0), seen("b", record.Copied, 1), seen("c", record.Skipped, 0), seen("d", record.Skipped, 0))
			b.pass(seen("a", record.Skipped, 0), seen("b", record.Skipped, 1))
			b.add(seen("c", record.Skipped, 1), seen("d", record.Failed, 0), seen("e", record.Copied, 0))

			ctx, cancel := context.WithCancel(t.Context())
			uses, want := 0, errFull
			b.spool.fault = func() error {
				uses++
				if uses != at {
					return nil
				}
				if c.cancels {
					cancel()
					want = ctx.Err()
				}
				return want
			}
			_, err := carry(ctx, b.spool, &b.job, false, b.memory)
			cancel()
			b.spool.fault = nil
			if uses < at {
				must(t, err)
				break
			}
			if !errors.Is(err, want) {
				t.Fatalf("%+v, use %d: carry() = %v, want %v", c, at, err, want)
			}
			if c.repeats {
				b.wantPasses(1, 2, 0, 0, 0)
			}
			// c and d look as they did in pass 1 again, but what pass 3 saw has voided their evidence.
			b.pass(seen("a", record.Skipped, 0), seen("b", record.Skipped, 1), seen("c", record.Skipped, 0), seen("d", record.Skipped, 0))
			b.add(seen("e", record.Skipped, 0))
			b.wantPasses(1, 2, 0, 0, 3)
		}
	}
}

func TestEvidenceOfChanges(t *testing.T) {
	b := newBench(t)
	b.pass(seen("pass later", record.Copied, 3), seen("change later", record.Copied, 1))
	b.pass(seen("pass later", record.Copied, 1), seen("pass later", record.Deleted, 2),
		seen("change later", record.Copied, 2), seen("hot", record.Copied, 1), seen("replaced", record.Copied, 1))
	b.add(seen("hot", record.Deleted, 1), seen("hot", record.Copied, 2), seen("hot", record.Skipped, 2))
	b.pass(seen("pass later", record.Skipped, 3), seen("change later", record.Skipped, 2),
		seen("hot", record.Skipped, 2), seen("replaced", record.Skipped, 2))
	b.job.Ledger.Unmerged[1].Changes = true
	b.wantPasses(1, 2, 2, 0)
}
