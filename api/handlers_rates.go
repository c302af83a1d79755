package api

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/internal/wire"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/throughput"
)

// rateHandlers serves the throughput history.
type rateHandlers struct {
	rates   Rates // may be nil
	state   *localState
	members Members
	now     func() time.Time
}

const (
	maxEndpointPoints = 400 // per endpoint
	defaultRateSpan   = time.Hour
	// rateSettleDelay is how long after a job ends its last bytes may still be counted.
	rateSettleDelay = 2 * time.Second
)

// Rates provides the throughput history that the nodes record.
type Rates interface {
	// JobCounts returns a job's traffic in each step of w, summed over all nodes. It also returns
	// the nodes that did not respond.
	JobCounts(ctx context.Context, job throughput.Job, w throughput.Window) ([]throughput.Counts, []client.Unheard)
	// EndpointCounts is like JobCounts, but returns the traffic of each endpoint. If node is not
	// empty, only that node's traffic is included.
	EndpointCounts(ctx context.Context, node string, w throughput.Window) (map[string][]throughput.Counts, []client.Unheard)
}

func (h *rateHandlers) showJob(ctx context.Context, in *request) (*response, error) {
	job, err := h.state.job(in.PathValue("id"))
	if err != nil {
		return nil, err
	}
	since, now := RatedSpan(job, h.now())
	w, err := parseWindow(in, now, since, throughput.MaxPoints)
	if err != nil {
		return nil, err
	}
	d := &client.JobRates{Job: job.ID, Since: w.From, Until: w.Until, StepSeconds: int64(w.Step / time.Second)}
	counts := make([]throughput.Counts, w.Points())
	if h.rates != nil {
		counts, d.Missing = h.rates.JobCounts(ctx, RatedJob(job), w)
	}
	d.Rates = ratePoints(counts, w, now)
	return &response{document: d}, nil
}

func (h *rateHandlers) showEndpoints(ctx context.Context, in *request) (*response, error) {
	now := h.now()
	w, err := parseWindow(in, now, now.Add(-defaultRateSpan), maxEndpointPoints)
	if err != nil {
		return nil, err
	}
	node := in.URL.Query().Get("node")
	if node != "" {
		if node, err = findMachine(h.members.Machines(ctx), node); err != nil {
			return nil, err
		}
	}
	d := &client.EndpointRates{Since: w.From, Until: w.Until, StepSeconds: int64(w.Step / time.Second), Endpoints: []client.EndpointSeries{}}
	var counts map[string][]throughput.Counts
	if h.rates != nil {
		counts, d.Missing = h.rates.EndpointCounts(ctx, node, w)
	}
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		d.Endpoints = append(d.Endpoints, client.EndpointSeries{Endpoint: name, Rates: ratePoints(counts[name], w, now)})
	}
	return &response{document: d}, nil
}

// RatedJob returns the key under which a job's throughput is recorded.
func RatedJob(job *fsm.Job) throughput.Job {
	return throughput.Job{ID: job.ID, Nonce: string(job.Nonce)}
}

// RatedSpan returns the default period for a job's throughput history: its current pass, or the
// last hour if it has not started.
func RatedSpan(job *fsm.Job, now time.Time) (since, until time.Time) {
	since = now.Add(-defaultRateSpan)
	if job.Started != 0 {
		since = time.Unix(0, job.Started)
	}
	if over := time.Unix(0, job.Finished).Add(rateSettleDelay); job.Finished != 0 && over.Before(now) {
		now = over
	}
	return since, now
}

// parseWindow parses the query parameters "since" and "step". The value of "since" is a time, or a
// duration before now.
func parseWindow(in *request, now, since time.Time, maxPoints int) (w throughput.Window, err error) {
	query := in.URL.Query()
	if text := query.Get("since"); text != "" {
		ago, ofDuration := time.ParseDuration(text)
		at, ofTime := time.Parse(time.RFC3339, text)
		switch {
		case ofTime == nil && at.Unix() > 0:
			since = at
		case ofDuration == nil && ago >= 0:
			since = now.Add(-ago)
		default:
			return w, badRequest("invalid since=%q: expected a time such as 2006-01-02T15:04:05Z or a duration such as 90m", wire.Sanitize(text, wire.MaxEcho))
		}
	}
	var step time.Duration
	if text := query.Get("step"); text != "" {
		if step, err = time.ParseDuration(text); err != nil || step <= 0 {
			return w, badRequest("invalid step=%q: expected a duration such as 10s, 1m or 10m", wire.Sanitize(text, wire.MaxEcho))
		}
	}
	w, err = throughput.Plan(now, since, step, maxPoints)
	if wrong, ok := errors.AsType[*throughput.StepError](err); ok {
		return w, badRequest("%s; omit step to use the finest available resolution", wrong)
	}
	return w, err
}

// ratePoints converts counts to per-second rates. For the current step, it divides by the time
// elapsed so far.
func ratePoints(counts []throughput.Counts, w throughput.Window, now time.Time) []client.RatePoint {
	points := make([]client.RatePoint, len(counts))
	for i, c := range counts {
		at := w.From.Add(time.Duration(i) * w.Step)
		seconds := max(1, min(w.Step, now.Sub(at)).Seconds())
		points[i] = client.RatePoint{
			At: at, Seconds: seconds, ObjectsPerSecond: float64(c.Objects) / seconds,
			BytesPerSecond: float64(c.Written) / seconds, ReadBytesPerSecond: float64(c.Read) / seconds,
		}
	}
	return points
}
