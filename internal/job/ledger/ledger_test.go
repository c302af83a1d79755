package ledger

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cluster/spool"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/manifest"
	"github.com/bucketbrigade/brigade/test/seeds"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/record"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// memSpool keeps segments in memory, and counts its reads.
type memSpool struct {
	data  map[[32]byte][]byte
	reads int
}

func (s *memSpool) Put(_ context.Context, data []byte) ([32]byte, error) {
	name := sha256.Sum256(data)
	s.data[name] = bytes.Clone(data)
	return name, nil
}

func (s *memSpool) Get(_ context.Context, name [32]byte) ([]byte, error) {
	s.reads++
	if s.data[name] == nil {
		return nil, spool.ErrNoSegment
	}
	return s.data[name], nil
}

// bench plays the passes of one job, each as a single task.
type bench struct {
	t     testing.TB
	spool *memSpool
	job   fsm.Job
	// ignores is set if the pass writes its records without the ledger, as release 0.7.0 does.
	ignores bool

	cursor   transfer.LedgerCursor // nil until the pass has a record
	records  []record.Record       // of the current pass, as they were written
	replaced []string              // the result of the last Join
	unread   bool
}

func newBench(t testing.TB) *bench {
	job := fsm.Job{Spec: []byte(`{}`), Ledger: &fsm.Ledger{}, Lost: map[string]int64{"tag": 1}}
	return &bench{t: t, spool: &memSpool{data: map[[32]byte][]byte{}}, job: job}
}

// pass starts a pass, whose ledger is only the previous pass, with one segment of records.
func (b *bench) pass(records ...record.Record) {
	b.job.Ledger = &fsm.Ledger{}
	b.passAfterPartial(records...)
}

// passAfterPartial is like pass, but keeps the ledger of the previous pass too.
func (b *bench) passAfterPartial(records ...record.Record) {
	j := &b.job
	j.Ledger.Unmerged = append(j.Ledger.Unmerged, fsm.PassRecords{Pass: j.Pass, Audit: j.Audit})
	j.Pass, j.Audit = j.Pass+1, nil
	b.cursor, b.records, b.unread = nil, nil, false
	b.add(records...)
}

// add adds a segment of records to the current pass.
func (b *bench) add(records ...record.Record) {
	if len(records) == 0 {
		return
	}
	if b.cursor == nil {
		b.cursor = Open(b.spool, &b.job).Cursor(b.t.Context())
	}
	var lines record.Buffer
	for _, r := range records {
		if !b.ignores {
			replaced, complete := b.cursor.Join(&r)
			b.replaced, b.unread = replaced, b.unread || !complete
		}
		must(b.t, lines.Add(&r))
		if r.Evidence != nil { // It is valid only until the next call of Join.
			r.Evidence = new(*r.Evidence)
		}
		b.records = append(b.records, r)
	}
	s, err := lines.Spool(b.t.Context(), b.spool, record.AnyLine)
	must(b.t, err)
	b.job.Audit = append(b.job.Audit, fsm.Segment{Name: s.Name[:], Lines: s.Lines, First: s.First, Last: s.Last})
}

// wantPasses checks which pass the evidence of each record names. 0 means no evidence.
func (b *bench) wantPasses(want ...uint64) {
	b.t.Helper()
	var got []uint64
	for _, r := range b.records {
		got = append(got, cmp.Or(r.Evidence, &record.Evidence{}).Pass)
	}
	if !slices.Equal(got, want) {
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
			b.pass(now)
			b.wantPasses(c.want)
		})
	}
}

// TestRandomPassesMatchAModel plays passes in random key order. Some omit keys, and some ignore the ledger.
func TestRandomPassesMatchAModel(t *testing.T) {
	seed := seeds.For(t)
	random, b := rand.New(rand.NewPCG(seed, 1)), newBench(t)
	long := strings.Repeat("é", 60)
	keys := []string{
		"a", "a\x00", "a\x00b", "a/", "b\xff", "b\n", `,"evidence":{`, `q"`, "文件", "z", "a?", "a?X-Amz-Signature=1", "a…",
		long + "1", long + "2", "z" + long,
	}
	others := []record.Outcome{record.Failed, record.Vanished, record.Changed, record.Extra}
	version, copiedIn, whole := map[string]int{}, map[string]uint64{}, true
	for range 80 {
		if whole {
			b.pass()
		} else {
			b.passAfterPartial()
		}
		b.ignores = random.IntN(5) == 0
		order := random.Perm(len(keys))
		if random.IntN(3) == 0 {
			order = order[:random.IntN(len(keys))]
		}
		whole = !b.ignores && len(order) == len(keys)
		var records []record.Record
		var want []uint64
		for _, i := range order {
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
			records = append(records, seen(key, outcome, version[key]))
			want = append(want, map[record.Outcome]uint64{record.Skipped: copiedIn[key]}[outcome])
		}
		for some := range slices.Chunk(records, 1+random.IntN(4)) {
			b.add(some...)
		}
		if !b.ignores {
			b.wantPasses(want...)
		}
	}
}

func TestLastRecordOfAKeyCounts(t *testing.T) {
	b := newBench(t)
	b.pass(seen("excluded", record.Copied, 0), seen("retried", record.Copied, 0))
	b.pass(seen("excluded", record.Filtered, 0), seen("excluded", record.Extra, 0), seen("retried", record.Failed, 1))
	b.add(seen("retried", record.Copied, 1), seen("retried", record.Unmoved, 1))
	b.pass(seen("excluded", record.Skipped, 0), seen("retried", record.Skipped, 1))
	b.wantPasses(0, 2)
}

func TestLostSegmentAffectsOnlyItsKeys(t *testing.T) {
	b := newBench(t)
	b.pass(seen("a", record.Copied, 0))
	b.add(seen("b", record.Copied, 0))
	name := [32]byte(b.job.Audit[0].Name)
	data := b.spool.data[name]
	delete(b.spool.data, name)
	b.pass(seen("a", record.Skipped, 0), seen("b", record.Skipped, 0))
	b.wantPasses(0, 1)
	if !b.unread {
		t.Error("Join() reported a complete lookup without the key's segment")
	}
	b.spool.data[name] = data
	b.passAfterPartial(seen("a", record.Skipped, 0), seen("b", record.Skipped, 0))
	b.wantPasses(1, 1)
}

func TestEvidenceOfChanges(t *testing.T) {
	b := newBench(t)
	b.pass(seen("pass later", record.Copied, 3), seen("change later", record.Copied, 1))
	b.ignores = true
	b.pass(seen("pass later", record.Copied, 1), seen("pass later", record.Deleted, 2),
		seen("change later", record.Copied, 2), seen("hot", record.Copied, 1), seen("replaced", record.Copied, 1))
	b.add(seen("hot", record.Deleted, 1), seen("hot", record.Copied, 2), seen("hot", record.Skipped, 2))
	b.ignores = false
	b.passAfterPartial()
	b.job.Ledger.Unmerged[1].Changes = true
	b.add(seen("pass later", record.Skipped, 3), seen("change later", record.Skipped, 2),
		seen("hot", record.Skipped, 2), seen("replaced", record.Skipped, 2))
	b.wantPasses(1, 2, 2, 0)
}

func TestMergedLedgerOfRelease070(t *testing.T) {
	const versions = `"outcome":"","size":5,"mtime":"2026-01-02T03:04:05.0000006Z",` +
		`"source_ctime":"2026-01-02T03:04:05.0000006Z","stored_at":"2026-01-02T03:04:06.0000006Z"`
	b := newBench(t)
	w := manifest.Writer{Spool: b.spool}
	for _, line := range []string{
		`0 {"key":"copied",` + versions + `,"evidence":{"pass":7,"sums":{"md5":"00"},"sent_checked":"md5"}}`,
		`1 {"key":"hashed",` + versions + `,"sums":{"md5":"11"},"evidence":{"pass":0,"how":"hashed"}}`,
		`1 {"key":"lossy","outcome":"","size":-1,"evidence":{"pass":0,"metadata_lost":["tag: x"]}}`,
	} {
		must(t, w.Add(t.Context(), []byte(line)))
		must(t, w.Flush(t.Context()))
	}
	top, err := manifest.Append(t.Context(), b.spool, w.List)
	must(t, err)
	b.job.Ledger.Merged, b.job.Incarnation, b.job.Spec = &top, 1, []byte(`{"record_md5":true}`)
	b.add(seen("copied", record.Skipped, 0), seen("hashed", record.Skipped, 0), seen("lossy", record.Skipped, 0))
	b.wantPasses(7, 0, 0)
	if r := b.records; r[0].Evidence == nil || !r[0].Evidence.BeforeRestart || r[1].Sums["md5"] != "11" || len(r[2].Lost) != 1 {
		t.Errorf("records = %+v, want evidence from before the restart, an MD5 and a loss", r)
	}
}

func TestProofNeedsACheckOfTheContent(t *testing.T) {
	type edit = func(was *record.Record)
	for name, c := range map[string]struct {
		outcome record.Outcome
		edit    edit
		want    bool
	}{
		"copied and confirmed": {record.Copied, func(r *record.Record) { r.Sent = "md5" }, true},
		"hashed to a disk":     {record.Copied, func(*record.Record) {}, true},
		"copied by size":       {record.Copied, func(r *record.Record) { r.Sent = "size" }, false},
		"copied unchecked":     {record.Copied, func(r *record.Record) { r.Sums = nil }, false},
		"found equal by time":  {record.Skipped, func(*record.Record) {}, false},
		"found equal by a sum": {record.Skipped, func(r *record.Record) { r.Sent = record.CheckReadBoth.With("md5") }, true},
	} {
		b, was := newBench(t), seen("k", c.outcome, 0)
		c.edit(&was)
		b.pass(was)
		for range 3 {
			now, other := seen("k", record.Skipped, 0), seen("k", record.Skipped, 1)
			now.At = now.At.Add(time.Hour)
			b.pass(now)
			if p, ok := b.cursor.Proof(&now); ok != c.want || ok && !p.At.Equal(was.At) {
				t.Errorf("%s: Proof() = %+v, %t in pass %d, want %t and the time of pass 1", name, p, ok, b.job.Pass, c.want)
			}
			if _, ok := b.cursor.Proof(&other); ok {
				t.Errorf("%s: Proof() accepted another version", name)
			}
		}
	}
}

// BenchmarkSecondPass writes the records of unchanged objects, with and without their evidence.
func BenchmarkSecondPass(b *testing.B) {
	const each = 5000
	var copied, skipped []record.Record
	for i := range each {
		key := fmt.Sprintf("photos/album-%04d/IMG_%07d.jpg", i/100, i)
		copied, skipped = append(copied, seen(key, record.Copied, i)), append(skipped, seen(key, record.Skipped, i))
	}
	for _, joins := range []bool{false, true} {
		b.Run(fmt.Sprint("ledger=", joins), func(b *testing.B) {
			first := newBench(b)
			first.pass(copied...)
			first.pass()
			var lines record.Buffer
			var r record.Record
			for b.Loop() {
				c := Open(first.spool, &first.job).Cursor(b.Context())
				lines = lines.Emptied()
				for _, r = range skipped {
					if joins {
						c.Join(&r)
					}
					if err := lines.Add(&r); err != nil {
						b.Fatal(err)
					}
				}
				_, err := lines.Spool(b.Context(), first.spool, record.AnyLine)
				must(b, err)
			}
		})
	}
}
