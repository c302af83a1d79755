package worker

import (
	"cmp"
	"context"
	"hash/maphash"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/manifest"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// ApplyGuard puts the restrictions of a job's destination on its open job, whose SourceOffset must be
// set. j is the job as an assignment or fsm.Preview describes it.
func ApplyGuard(opened *transfer.Job, j *fsm.Job, spool transfer.Spool) {
	guard := cmp.Or(j.Guard, &fsm.Guard{})
	if guard.Shared != nil && opened.Deletes != nil {
		opened.Deletes.Others = guard.KeepReason
		if j.Sharing != nil {
			opened.Deletes.Sharing = newSharing(j.Sharing, spool)
		}
	}
	if guard.Selected != nil && opened.Deletes != nil {
		opened.Deletes.Selected = guard.Selected.KeepReason
	}
	if guard.Moving != nil && opened.Deletes != nil {
		opened.Deletes.Moving = func(key string) bool { return guard.Moving.JobOf(key) != "" }
		if guard.MovingSince != 0 {
			opened.Deletes.MovingSince = timeOf(guard.MovingSince).Add(opened.SourceOffset)
		}
	}
	since, keys := guard.Since, guard.Protected
	if j.ProtectSince != 0 { // The job's own cutover binds it even if the record has been released.
		since, keys = min(j.ProtectSince, cmp.Or(since, j.ProtectSince)), fsm.Spans{{Job: j.ID}}
	}
	p := &protection{keys: keys, spool: spool, filled: j.Filled, seed: maphash.MakeSeed()}
	p.earlier = guard.Earlier && j.ProtectSince == 0
	// A local sync shares its job with a migration between the same ends, so ProtectSince alone is not enough.
	ranCutover := j.ProtectSince != 0 && j.Limits.Watch.Enabled()
	p.forgotten = guard.Retired && !ranCutover && !j.IsMigration()
	opened.Authors, opened.Entries, opened.Protection = p, p, p
	if j.FollowsSwitch && !j.IsFollower() {
		p.switched, opened.Protection = true, switchedProtection{p}
	}
	opened.Migrates = j.IsMigration()
	opened.Switch = openSwitches(j.SwitchVersions, opened.SourceOffset, spool)
	opened.AfterAttempt = j.AfterAttempt
	if !j.IsFollower() { // It has an event for each key, and the records of old changes may have been dropped.
		opened.Accounted, p.passStart = timeOf(guard.Accounted), j.Started
	}
	if guard.Attempted != 0 {
		opened.Attempted = timeOf(guard.Attempted).Add(opened.SourceOffset)
	}
	if since != 0 {
		opened.ProtectSince = timeOf(since).Add(opened.SourceOffset)
		opened.Retired = guard.Retired || j.ProtectSince != 0
	}
}

const (
	// maxCachedKeys limits the memory for the keys of segments that have been read, to about 30 MB.
	maxCachedKeys = 1 << 19
	// lookupTimeout limits the time for reading the records that show the author of one object.
	lookupTimeout = time.Minute
	// copyName is the suffix under which a copy stays cached if its segment later skips the key. The record of
	// a skipped change does not show who wrote the object.
	copyName = "\x00copy"
)

// protection implements transfer.Protection and transfer.Authors. It reads records only for an object
// that a cutover or a newer time may keep the job from changing.
type protection struct {
	keys    fsm.Spans
	spool   transfer.Spool
	seed    maphash.Seed
	earlier bool // see fsm.Guard.Earlier
	// forgotten is set if the job reads a retired source, and has no part in the migration.
	forgotten bool
	switched  bool // see fsm.Job.FollowsSwitch
	shared    bool // it serves a sharing
	reversed  bool // it serves a switchRecords
	// passStart is when the pass began, in Unix nanoseconds. It is 0 for a follower.
	passStart int64

	mu       sync.Mutex
	filled   []fsm.Filling
	segments []filledSegment // newest first for each job; nil until the manifests have been expanded
	// cache holds the last record of each key in a segment, by the segment's name and the key's hash.
	cache  map[string]map[uint64]filledKey
	cached int // total length of those maps
}

// filledSegment is one segment of fsm.Job.Filled.
type filledSegment struct {
	fsm.Segment
	of *fsm.Filling
}

// filledKey is what a record says about a destination object.
type filledKey struct {
	size     int64           // -1 for a history, whose ETag is a digest that covers the sizes
	stored   int64           // Unix nanoseconds; 0 if unknown
	modified int64           // of the source, in Unix nanoseconds
	etag     uint64          // a hash; 0 if unknown
	author   transfer.Author // AuthorUnknown if the object was deleted
	own      bool            // the record is the job's own
	copyID   string          // for an entry of a history, its ID at the destination
	sourceID string          // for an entry of a history, its ID at the source
	repeated bool            // the entry has record.CauseRepeated
	erased   bool            // the entry has record.CauseErased
	source   uint64          // a hash of the source's ETag; 0 if unknown
	tags     string          // see record.Record.NotedTags
	at       int64           // when the record was made, in Unix nanoseconds
}

// update replaces the records with those of a later assignment. A watching job adds to them.
func (p *protection) update(filled []fsm.Filling) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !reflect.DeepEqual(p.filled, filled) {
		p.filled, p.segments = filled, nil
	}
}

// Covers implements transfer.Protection.
func (p *protection) Covers(key string) bool { return p.keys.JobOf(key) != "" }

// ReportsKept implements transfer.Protection.
func (p *protection) ReportsKept() bool { return p.earlier || p.forgotten }

// Filled implements transfer.Protection.
func (p *protection) Filled(ctx context.Context, key string) (present bool, err error) {
	err = p.each(ctx, key, "", false, func(k filledKey) bool {
		if p.earlier && k.own && k.author != transfer.AuthorUnknown {
			return true // Such a job may restore an object that only it has written.
		}
		present = k.author != transfer.AuthorUnknown
		return false
	})
	if err != nil {
		return false, record.SpoolError(ctx, "read the records from before the cutover", record.SegmentLost, err)
	}
	return present, nil
}

// AuthorOf implements transfer.Authors. If the records cannot be read, the author is unknown, so the
// object is kept.
func (p *protection) AuthorOf(dst *store.Object, stored time.Time) (author transfer.Author) {
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	_ = p.each(ctx, dst.Key, "", true, func(k filledKey) bool {
		author = max(author, k.authorOf(dst, p.hash(dst.ETag), stored))
		return author != transfer.AuthorJob
	})
	return author
}

// authorOf returns what the record proves about the author of an object. etag is the hash of the object's
// ETag, or 0 if it has none.
func (k filledKey) authorOf(dst *store.Object, etag uint64, stored time.Time) transfer.Author {
	hasETags := k.etag != 0 && etag != 0
	switch {
	case !k.matchesSize(dst):
		return transfer.AuthorUnknown
	case hasETags && k.etag != etag:
		return transfer.AuthorUnknown
	case record.SameTime(time.Unix(0, k.stored), stored):
		return k.author
	case k.stored == 0 && hasETags && k.author == transfer.AuthorJob: // The ETag is all that identifies the copy.
		return k.author
	case hasETags: // Someone may have written the same content again.
		return min(k.author, transfer.AuthorAlike)
	case etag == 0 && record.SameTime(time.Unix(0, k.modified), dst.ModTime): // The same holds for a file.
		return min(k.author, transfer.AuthorAlike)
	}
	return transfer.AuthorUnknown
}

// matchesSize reports whether an object's size is consistent with the record.
func (k filledKey) matchesSize(dst *store.Object) bool {
	if k.size < 0 || k.size == dst.Size {
		return true
	}
	// In a bucket, a link has the size of its target.
	return dst.Kind == store.KindSymlink && k.size == int64(len(dst.Target))
}

// each calls visit with the records of a key, newest first for each job, until it returns false. If own
// is set, it omits the records of other jobs. entry is "" or an entryName, which selects those records instead.
func (p *protection) each(ctx context.Context, key, entry string, own bool, visit func(filledKey) bool) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.expand(ctx); err != nil {
		return err
	}
	for i := range p.segments {
		s := &p.segments[i]
		if own && !s.of.Own {
			continue
		}
		rest, below := strings.CutPrefix(key, string(s.of.Prefix))
		recorded := string(s.of.Within) + rest
		if !below || !mayHold(&s.Segment, recorded) {
			continue
		}
		keys, err := p.load(ctx, s.Name)
		if err != nil {
			return err
		}
		k, known := keys[p.hash(recorded+entry)]
		k.own = s.of.Own
		if known && !visit(k) {
			break
		}
		k, known = keys[p.hash(recorded+entry+copyName)]
		k.own = s.of.Own
		if known && !visit(k) {
			break
		}
	}
	return nil
}

func (p *protection) hash(text string) uint64 {
	if text == "" {
		return 0
	}
	return maphash.String(p.seed, text)
}

func (p *protection) expand(ctx context.Context) error {
	if p.segments != nil {
		return nil
	}
	var segments []filledSegment
	for i := range p.filled {
		leaves, err := manifest.Leaves(ctx, p.spool, p.filled[i].Records)
		if err != nil {
			return err
		}
		for _, s := range slices.Backward(leaves) {
			segments = append(segments, filledSegment{s, &p.filled[i]})
		}
	}
	p.segments = segments
	return nil
}

// mayHold reports whether a key may be in a segment. Its bounds are meant for display, so they count
// only if nothing in them can have been shortened, masked or replaced.
func mayHold(s *fsm.Segment, key string) bool {
	exact := func(bound string) bool { return bound != "" && !strings.ContainsAny(bound, "…?*") }
	switch {
	case key < s.First && exact(s.First):
		return false
	case key > s.Last && exact(s.Last):
		return false
	}
	return true
}

func (p *protection) load(ctx context.Context, name []byte) (map[uint64]filledKey, error) {
	if keys := p.cache[string(name)]; keys != nil {
		return keys, nil
	}
	data, err := p.spool.Get(ctx, [32]byte(name))
	if err != nil {
		return nil, err
	}
	keys := map[uint64]filledKey{}
	var owner *record.Record // the latest record of a key, which those of its entries follow
	for line, err := range record.Lines(data) {
		var r *record.Record
		if err == nil {
			r, err = record.Decode(line)
		}
		if err != nil {
			return nil, err
		}
		if r.Outcome == record.Copied || r.Outcome == record.Skipped || r.Outcome == record.Deleted {
			name := p.hash(r.RawKey())
			if earlier := keys[name]; r.Outcome == record.Skipped && earlier.author == transfer.AuthorJob {
				keys[p.hash(r.RawKey()+copyName)] = earlier
			}
			keys[name] = p.describe(r)
		}
		if r.Entry == nil {
			owner = r
		}
		p.addEntry(keys, r)
		p.addOrigin(keys, r, owner)
		if p.switched {
			p.addAfterSwitch(keys, r)
		}
		if p.reversed {
			p.addReversed(keys, r)
		}
		if p.shared {
			p.addShared(keys, r)
		}
	}
	if p.cache == nil || p.cached > maxCachedKeys {
		p.cache, p.cached = map[string]map[uint64]filledKey{}, 0
	}
	p.cache[string(name)], p.cached = keys, p.cached+len(keys)
	return keys, nil
}

func (p *protection) describe(r *record.Record) filledKey {
	k := filledKey{size: r.Size, modified: r.ModTime.UnixNano(), etag: p.hash(r.ETag), author: transfer.AuthorEqual}
	if !r.StoredAt.IsZero() {
		k.stored = r.StoredAt.UnixNano()
	}
	h := r.History
	if h != nil {
		k.size = -1
	}
	if r.IsFolder() && k.etag == 0 { // The record of a skipped object omits an ETag that both sides have.
		k.etag = p.hash(r.Version)
	}
	switch {
	case r.Outcome == record.Deleted:
		return filledKey{}
	case h != nil && h.Deleted:
		return filledKey{size: -1}
	case provesWrite(r):
		k.author = transfer.AuthorJob
	}
	return k
}

// provesWrite reports whether a record shows that its job wrote the object at the destination.
func provesWrite(r *record.Record) bool {
	switch {
	case r.Evidence != nil: // An earlier pass copied it.
		return true
	case r.History != nil && r.History.Own:
		return true
	case r.Outcome != record.Copied:
		return false
	case r.Recovered: // The task found the object there, so someone else may have written it.
		return r.Sent != ""
	}
	return true
}
