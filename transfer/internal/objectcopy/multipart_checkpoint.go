package objectcopy

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/transfer/internal/uploadstate"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

const (
	checkpointEvery = time.Minute
	// A stopping task may be killed at any moment, so it saves checkpoints more often.
	checkpointEveryStopping = time.Second
	// Each checkpoint repeats all earlier parts. Waiting until there are 1/8 more parts keeps the
	// total size of the checkpoints linear in the number of parts.
	checkpointGrowth  = 8
	checkpointTimeout = 20 * time.Second
)

// checkpoint records the verified parts of an upload, so that the next owner can continue as if it
// had sent them itself. Without a checkpoint, that owner must compare the parts with the source,
// which may take longer than the job's time window.
type checkpoint struct {
	Basis checkpointBasis  `json:"basis"`
	Parts []checkpointPart `json:"parts"`
	Whole wholeState       `json:"whole,omitzero"`
	// Unhashed holds the parts that are yet to be verified; see multipart_unhashed.go.
	Unhashed []checkpointPart `json:"unhashed,omitempty"`
}

// checkpointBasis holds the values that must be unchanged for a checkpoint to be valid. The source
// version must also be unchanged, but that is recorded with the upload.
type checkpointBasis struct {
	// the file's ctime before it was read, which reveals writes that preserve size and mtime
	ChangeTime int64 `json:"ctime,omitempty"`
	// distinguishes files that were changed together and share a ctime
	Identity   int64 `json:"identity,omitempty"`
	ServerSide bool  `json:"server_side,omitempty"` // the checksums came from the destination
}

type checkpointPart struct {
	Index   int               `json:"i"`
	ETag    string            `json:"etag"`
	Sums    map[string]string `json:"sums"`
	QBlocks []byte            `json:"qblocks,omitempty"`
	By      string            `json:"by,omitempty"` // the checksum that verified the part
}

// checkpointPart describes part i, which has been uploaded.
func (m *multipart) checkpointPart(i int) checkpointPart {
	return checkpointPart{i, m.parts[i].ETag, m.sums[i].Hex(), []byte(m.sums[i].QBlocks), m.provenBy[i]}
}

// verifiedParts holds the indexes of the parts that a checkpoint may include. It is safe for
// concurrent use.
type verifiedParts struct {
	mu      sync.Mutex
	indexes []int
}

func (v *verifiedParts) add(i int) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.indexes = append(v.indexes, i)
}

func (v *verifiedParts) all() []int {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.indexes
}

// checkpointer restores and saves the checkpoints of one upload.
type checkpointer struct {
	m         *multipart
	committer uploadstate.Checkpointer
	basis     checkpointBasis
	saved     int // the value of progress at the latest checkpoint
}

// checkpointCommitter returns Env.Uploads if it supports checkpoints, and nil otherwise.
func (m *multipart) checkpointCommitter() uploadstate.Checkpointer {
	l, _ := m.Uploads.(uploadstate.Checkpointer)
	return l
}

// newCheckpointer returns a checkpointer for the upload. It returns nil if checkpoints are
// unsupported, or if the next owner could not trust them.
func (m *multipart) newCheckpointer() *checkpointer {
	committer := m.checkpointCommitter()
	if committer == nil {
		return nil
	}
	basis, ok := m.currentBasis()
	if !ok {
		return nil
	}
	return &checkpointer{m: m, committer: committer, basis: basis}
}

// withCheckpoints restores the inherited checkpoint and calls the function send. It saves a
// checkpoint periodically while that function runs, and again if it is stopped.
func (m *multipart) withCheckpoints(ctx context.Context, send func() error) (err error) {
	c := m.newCheckpointer()
	if c == nil {
		return send()
	}
	if unusable := c.restore(ctx); unusable != nil {
		if err := m.Requests.CheckLease(ctx); err != nil {
			return err
		}
		m.Node.Log.Info("cannot use the upload checkpoint; comparing the uploaded parts with the source instead",
			"job", m.Options.JobID, "task", m.TaskID, "key", m.key, "reason", unusable)
		// Parts may now be uploaded again, so remove the checkpoint before a later owner relies on
		// it.
		if err := c.committer.CheckpointUpload(ctx, m.key, m.id, nil); err != nil {
			return err
		}
	}
	var saver sync.WaitGroup
	done := make(chan struct{})
	saver.Go(func() { c.saveUntil(ctx, done) })
	defer func() {
		close(done)
		saver.Wait()
		if errors.Is(err, limit.ErrStopped) {
			c.save(ctx)
		}
	}()
	return send()
}

// progress grows with each part that is uploaded, verified or added to the whole-object hash.
func (c *checkpointer) progress() int {
	return len(c.m.verified.all()) + c.m.unhashed.added() + c.m.whole.count()
}

func (c *checkpointer) saveUntil(ctx context.Context, done <-chan struct{}) {
	tick := time.NewTicker(checkpointEvery)
	defer tick.Stop()
	stopping := c.m.Lease.Stopping()
	for {
		select {
		case <-done:
			return
		case <-stopping:
			stopping = nil
			tick.Reset(checkpointEveryStopping)
		case <-tick.C:
			if c.m.stopping() || c.progress() > c.saved+c.saved/checkpointGrowth {
				c.save(ctx)
			}
		}
	}
}

// save commits a checkpoint if there has been progress since the last one. Errors are only logged,
// because a missing checkpoint merely slows down the next owner.
func (c *checkpointer) save(ctx context.Context) {
	progress := c.progress()
	if progress == c.saved || c.m.Requests.CheckLease(ctx) != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, checkpointTimeout)
	defer cancel()
	if err := store.CatchPanic(func() error { return c.commit(ctx) }); err == nil {
		c.saved = progress
	} else if !request.IsAborted(err) {
		c.m.Node.Log.Warn("failed to save an upload checkpoint", "job", c.m.Options.JobID, "task", c.m.TaskID, "key", c.m.key, "error", err)
	}
}

func (c *checkpointer) commit(ctx context.Context) (err error) {
	m, cp, ref := c.m, checkpoint{Basis: c.basis}, &uploadstate.Checkpoint{}
	for _, i := range m.verified.all() {
		cp.Parts = append(cp.Parts, m.checkpointPart(i))
	}
	cp.Unhashed = m.unhashed.all() // A part leaves this set before it joins the other, so none is in both.
	for _, p := range slices.Concat(cp.Parts, cp.Unhashed) {
		_, length := m.plan.span(p.Index)
		ref.Bytes += length
	}
	if cp.Whole, err = m.whole.state(); err != nil {
		return err
	}
	text, err := json.Marshal(cp)
	if err != nil {
		return err
	}
	data, err := record.Compress(text)
	if err != nil {
		return err
	}
	name, err := m.Node.Spool.Put(ctx, data)
	if err != nil {
		return err
	}
	ref.Segment = record.Segment{Name: name, Lines: 1}
	return c.committer.CheckpointUpload(ctx, m.key, m.id, ref)
}

// restore accepts the parts in the inherited checkpoint that the destination still holds. If it
// returns an error, no part was restored.
func (c *checkpointer) restore(ctx context.Context) error {
	m := c.m
	if m.inherited == nil {
		return nil
	}
	cp, err := readCheckpoint(ctx, m.Node.Spool, m.inherited.Segment)
	if err != nil {
		return err
	}
	if cp.Basis != c.basis {
		return errors.New("the source was modified or replaced, or the copy method has changed")
	}
	if err := m.whole.restore(cp.Whole); err != nil {
		return err
	}
	for _, p := range cp.Parts {
		if held, sums, ok := m.stillHeld(p); ok {
			m.accept(p.Index, held, sums, p.By)
			m.progress.Add(0, held.Size)
		}
	}
	for _, p := range cp.Unhashed {
		if held, sums, ok := m.stillHeld(p); ok {
			m.acceptUnhashed(p.Index, held, sums)
			m.progress.Add(0, held.Size)
		}
	}
	c.saved = c.progress()
	return nil
}

// stillHeld returns the listed part that a checkpoint describes, and its checksums. The result ok is false
// if the part cannot be restored.
func (m *multipart) stillHeld(p checkpointPart) (held store.Part, sums store.Checksums, ok bool) {
	if !m.mayRestorePart(p.Index) {
		return held, sums, false
	}
	held, sums = m.held[p.Index], store.SumsOfHex(p.Sums)
	sums.QBlocks = string(p.QBlocks)
	return held, sums, samePart(held, p.ETag, sums)
}

func readCheckpoint(ctx context.Context, spool record.Spool, s record.Segment) (cp checkpoint, err error) {
	ctx, cancel := context.WithTimeout(ctx, checkpointTimeout)
	defer cancel()
	data, err := spool.Get(ctx, s.Name)
	if err != nil {
		return cp, err
	}
	text, err := record.Decompress(data)
	if err != nil {
		return cp, err
	}
	err = json.Unmarshal(text, &cp)
	return cp, err
}
