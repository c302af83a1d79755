package records

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/api"
	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/job/report"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
)

const (
	proofIdleTimeout = 30 * time.Second // a proof is abandoned if no client polls it for this long
	maxProofs        = 32               // maximum number of cached proofs

	rootHashTimeout = 10 * time.Second // how long a notification waits for a job's root hash
)

// proofCache computes and caches signed proofs of the outcomes of jobs. It works in the background,
// because reading millions of records takes minutes.
type proofCache struct {
	reading sync.Mutex // held while reading a job's records, so only one job is read at a time

	mu  sync.Mutex
	all map[[32]byte]*proof
}

// proof is a signed summary of a job at one point in time. It may still be in progress.
type proof struct {
	read     atomic.Int64
	idle     *time.Timer // cancels the computation, and evicts a failed or incomplete proof
	done     chan struct{}
	seal     *report.Seal
	complete bool // every record was read
	err      error
}

// proofKey returns a cache key that changes whenever the records of the job or its children do.
func (rd *Reader) proofKey(j *fsm.Job, brief bool) (key [32]byte, err error) {
	var buckets []jobstatus.BucketJob
	if j.IsParent() {
		if _, buckets, err = rd.buckets(j); err != nil {
			return key, err
		}
	}
	h := sha256.New()
	enc := json.NewEncoder(h)
	add := func(j *fsm.Job) error {
		return enc.Encode([]any{
			listingID(j, true), j.State, j.Counts, j.Finished, j.TasksLost, j.TasksDone, j.Audit, j.Failed, j.LostRanges, jobstatus.NewBucket(j),
			j.Cutover(), brief, j.DeadLinks,
		})
	}
	err = add(j)
	for i := range buckets {
		err = cmp.Or(err, enc.Encode(&buckets[i].Bucket))
		if buckets[i].Child != nil {
			err = cmp.Or(err, add(buckets[i].Child))
		}
	}
	return [32]byte(h.Sum(nil)), err
}

// Proof returns the signed proof of a job for the API. While the proof is being computed, the
// result contains only the number of records read so far.
func (rd *Reader) Proof(_ context.Context, j *fsm.Job) (*client.Proof, error) {
	return rd.proof(j, false)
}

// SummaryProof is like Proof for a report without records, so the proof of a large pass has no root hash.
func (rd *Reader) SummaryProof(_ context.Context, j *fsm.Job) (*client.Proof, error) {
	return rd.proof(j, audit.IsLarge(j))
}

func (rd *Reader) proof(j *fsm.Job, brief bool) (*client.Proof, error) {
	p, err := rd.proofs.get(rd, j, brief)
	if err != nil {
		return nil, err
	}
	select {
	case <-p.done:
		if p.err != nil {
			return nil, p.err
		}
		seal, err := rd.withMigration(j, p.seal)
		if err != nil {
			return nil, err
		}
		return seal.Response(p.read.Load()), nil
	default:
		return &client.Proof{Read: p.read.Load()}, nil
	}
}

// withMigration signs a cached statement again with the job's current totals and verdict. Those of a
// watching job change all the time, while its records stay the same.
func (rd *Reader) withMigration(j *fsm.Job, cached *report.Seal) (*report.Seal, error) {
	s, err := cached.Open()
	if err != nil {
		return nil, err
	}
	spec, err := job.DecodeSpec(j)
	if err != nil {
		return nil, err
	}
	var buckets []jobstatus.BucketJob
	if j.IsParent() {
		if _, buckets, err = rd.buckets(j); err != nil {
			return nil, err
		}
	}
	s.AddMigration(j, spec, buckets, report.CheckOf(j))
	return report.Sign(s, rd.Sealer)
}

// get returns the proof for the job's current state, and starts computing it if it is not cached.
func (c *proofCache) get(rd *Reader, j *fsm.Job, brief bool) (*proof, error) {
	key, err := rd.proofKey(j, brief)
	if err != nil {
		return nil, fmt.Errorf("create proof for job %s: %w", j.ID, err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if p := c.all[key]; p != nil {
		p.idle.Reset(proofIdleTimeout)
		return p, nil
	}
	if c.all == nil || len(c.all) >= maxProofs {
		// Empty the cache. Proofs in progress keep running, but a client that polls for one starts
		// a new computation.
		c.all = map[[32]byte]*proof{}
	}
	ctx, cancel := context.WithCancel(context.Background())
	p := &proof{done: make(chan struct{})}
	p.idle = time.AfterFunc(proofIdleTimeout, func() {
		cancel()
		c.forget(key, p)
	})
	c.all[key] = p
	go func() {
		defer close(p.done)
		if !brief {
			c.reading.Lock()
			defer c.reading.Unlock()
		}
		p.seal, p.complete, p.err = rd.prove(ctx, j, brief, &p.read)
	}()
	return p, nil
}

// forget waits for a proof to finish, and evicts it if it failed or is incomplete.
func (c *proofCache) forget(key [32]byte, p *proof) {
	<-p.done
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.all[key] == p && !p.complete {
		delete(c.all, key)
	}
}

// prove signs the summary of a job's records. For brief, see report.Summarize.
func (rd *Reader) prove(ctx context.Context, j *fsm.Job, brief bool, read *atomic.Int64) (seal *report.Seal, complete bool, err error) {
	spec, err := job.DecodeSpec(j)
	if err != nil {
		return nil, false, err
	}
	before, err := rd.proofKey(j, brief)
	if err != nil {
		return nil, false, err
	}
	about := report.About(j, spec)
	about.WorkedBy = (&client.Job{WorkedBy: rd.workersOf(j)}).WorkerNames()
	missing, err := report.Summarize(ctx, &about, rd.passOf(j), brief, func(_ string, n int64) { read.Store(n) })
	if err != nil {
		return nil, false, fmt.Errorf("read records of job %s: %w", j.ID, err)
	}
	read.Store(about.Records)
	about.AddMissing(rd.describeMissing(ctx, missing))
	if w, err := rd.jobView(j); err != nil || listingID(w.job, true) != listingID(j, true) {
		// The records that were read belong to a later pass.
		return nil, false, cmp.Or[error](err, api.StaleToken())
	}
	if after, err := rd.proofKey(j, brief); err != nil || after != before {
		// A child changed, so its bucket's record may not describe the records that were read.
		return nil, false, cmp.Or[error](err, api.StaleToken())
	}
	seal, err = report.Sign(&about, rd.Sealer)
	return seal, about.Unread == 0, err
}

// passOf returns a consistent view of the records of a job's current pass.
func (rd *Reader) passOf(j *fsm.Job) audit.Pass {
	pass := audit.Pass{Job: j, Get: rd.Peek}
	rd.Machine.Read(func(s *fsm.State) {
		pass.Job = cmp.Or(s.Job(j.ID), j)
		pass.Buckets = jobstatus.BucketsOf(s, pass.Job)
		for _, part := range audit.PartsOf(pass.Job, pass.Buckets) {
			pass.Tasks = slices.AppendSeq(pass.Tasks, s.TasksOf(part.Job.ID))
		}
	})
	slices.SortFunc(pass.Tasks, func(a, b *fsm.Task) int { return cmp.Compare(a.ID, b.ID) })
	return pass
}

// RootHash returns the hash that a job's HTML report shows for its records, the key that signs it, and
// the number of records that are missing. It returns zero values if the proof is not ready in time.
func (rd *Reader) RootHash(ctx context.Context, j *fsm.Job) (root, signedBy string, missing int64) {
	p, err := rd.proofs.get(rd, j, audit.IsLarge(j))
	if err != nil {
		return "", "", 0
	}
	select {
	case <-p.done:
	case <-time.After(rootHashTimeout):
		return "", "", 0
	case <-ctx.Done():
		return "", "", 0
	}
	if p.err != nil {
		return "", "", 0
	}
	s, err := p.seal.Open()
	if err != nil {
		return "", "", 0
	}
	return cmp.Or(s.Root, s.Segments), p.seal.Fingerprint(), s.Unread
}

// SignedPage returns the signed HTML report that the web UI offers for download. It is the same as
// the output of brigade ctl report --format html.
func SignedPage(p *client.Proof, lang string) ([]byte, error) {
	return report.SealOf(p).Page(lang)
}
