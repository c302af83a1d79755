// Package rates records a node's throughput by job and by endpoint, keeps that history on disk, and
// aggregates the histories of all nodes for the API and for the charts in notifications.
package rates

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"net/url"
	"path/filepath"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/api"
	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	"github.com/bucketbrigade/brigade/internal/throughput"
	"github.com/bucketbrigade/brigade/transfer/request"
)

const (
	callPath    = "/rates"        // path of the peer call
	fileName    = "throughput"    // name of the history file in the data directory
	sampleEvery = time.Second     // interval between samples
	saveEvery   = time.Minute     // interval between writes of the file
	callTimeout = 2 * time.Second // timeout for querying the other nodes
	maxRequest  = 8 << 10         // maximum request size in bytes
	chartPoints = 240             // maximum number of points in a job's chart
)

// History records this node's throughput by job and endpoint, and queries the other nodes for
// theirs.
type History struct {
	book    *throughput.Book
	file    string
	log     *slog.Logger
	now     func() time.Time
	machine *fsm.Machine
	// callOthers queries the other nodes. It passes their responses to the function take, one at a
	// time, and returns the nodes that gave no valid response. It is nil on a standalone node.
	callOthers func(ctx context.Context, call countsRequest, take func(*countsResponse) error) []client.Unheard
	self       string

	mu      sync.Mutex
	traffic map[throughput.Job]*trafficSet
}

// Open returns a History, initialized from the file in the data directory if there is one.
func Open(data, self string, machine *fsm.Machine, log *slog.Logger, now func() time.Time) *History {
	h := &History{
		book: throughput.NewBook(), file: filepath.Join(data, fileName), log: log, now: now, machine: machine, self: self,
		traffic: map[throughput.Job]*trafficSet{},
	}
	if err := h.load(); err != nil && !errors.Is(err, fs.ErrNotExist) {
		log.Warn("cannot load the throughput history", "file", h.file, "error", err)
	}
	return h
}

func (h *History) load() error {
	data, err := fsutil.ReadLimited(h.file, throughput.MaxFile)
	if err != nil {
		return fmt.Errorf("read throughput history: %w", err)
	}
	return h.book.Decode(data)
}

// save writes the history to disk if it has changed.
func (h *History) save() {
	if !h.book.Changed() {
		return
	}
	data := h.book.Encode()
	err := fsutil.WriteStream(h.file, func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	})
	if err != nil {
		h.log.Warn("cannot save the throughput history", "file", h.file, "error", err)
	}
}

// Run samples the counters and saves the history periodically, until ctx ends. It does not write
// while diskFull returns true.
func (h *History) Run(ctx context.Context, diskFull func() bool) {
	saved := h.now()
	for range tick.Every(ctx, sampleEvery) {
		now := h.now()
		h.book.Sample(now)
		if (now.Sub(saved) >= saveEvery || now.Before(saved)) && !diskFull() {
			h.save()
			saved = now
		}
	}
	h.book.Sample(h.now())
	if !diskFull() {
		h.save()
	}
}

// Track returns the counters for a job's traffic. All tasks of the job in this process share them.
func (h *History) Track(job *fsm.Job, ends job.Sides) *request.Traffic {
	if h == nil {
		return nil
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	name := api.RatedJob(job)
	name.ID = job.Root() // Children and followers add to their parent's history.
	if job.Child != nil {
		ends = ends.Bucket(fsm.BucketPair{})
	}
	if len(h.traffic) >= throughput.MaxJobs {
		h.untrackEnded()
	}
	maps.DeleteFunc(h.traffic, func(j throughput.Job, _ *trafficSet) bool { return j != name && !h.book.Follows(j) })
	t := h.traffic[name]
	if t == nil {
		t = &trafficSet{}
		h.traffic[name] = t
	}
	from := throughput.Source{Job: name, Source: endpointName(ends.Source), Destination: endpointName(ends.Destination)}
	from.Totals = t.totals
	h.book.Follow(h.now(), from)
	return t.of(job.ID)
}

// untrackEnded stops tracking finished jobs, to make room for running ones. Failed jobs stay
// tracked, because a retry may reuse their open stores. The caller must hold mu.
func (h *History) untrackEnded() {
	var ended []throughput.Job
	h.machine.Read(func(state *fsm.State) {
		for name := range h.traffic {
			if j := state.Job(name.ID); j == nil || string(j.Nonce) != name.Nonce || j.State.Ended(true) {
				ended = append(ended, name)
			}
		}
	})
	for _, name := range ended {
		h.book.Unfollow(h.now(), name)
	}
}

// endpointName returns the name of the endpoint that a store's requests go to. It consists of the
// bucket with its endpoint and region options, without the prefix.
func endpointName(s *job.Side) string {
	if s == nil {
		return ""
	}
	at := s.At
	at.Path, at.Options = "", url.Values{}
	for _, name := range []string{"endpoint", "region"} {
		if v := s.At.Options.Get(name); v != "" {
			at.Options.Set(name, v)
		}
	}
	return at.String()
}

const (
	recentEvery   = time.Second
	recentSamples = 10
)

// Recent measures the rate at which the node wrote to destinations over the last ten seconds.
type Recent struct {
	mu      sync.Mutex
	samples []int64 // one per recentEvery, newest last
}

// Run samples total, the number of bytes written since the start, until ctx ends.
func (r *Recent) Run(ctx context.Context, total func() int64) {
	for range tick.NowAndEvery(ctx, recentEvery) {
		r.mu.Lock()
		r.samples = append(r.samples, total())
		if len(r.samples) > recentSamples+1 {
			r.samples = r.samples[1:]
		}
		r.mu.Unlock()
	}
}

// BytesPerSecond returns the average over the samples, or 0 before the second one.
func (r *Recent) BytesPerSecond() float64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	last := len(r.samples) - 1
	if last < 1 {
		return 0
	}
	return float64(r.samples[last]-r.samples[0]) / (time.Duration(last) * recentEvery).Seconds()
}
