package rates

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/api"
	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cluster/rpc"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/node/peers"
	"github.com/bucketbrigade/brigade/internal/throughput"
	"github.com/bucketbrigade/brigade/notify"
)

// countsRequest asks a node for its throughput counts for a job or, if Job is "", for all
// endpoints.
type countsRequest struct {
	Job    string            `json:"job,omitempty"`
	Nonce  []byte            `json:"nonce,omitempty"`
	Window throughput.Window `json:"window"`
	Only   string            `json:"-"` // ID of the node to query; "" means all nodes
}

// countsResponse holds a node's throughput counts.
type countsResponse struct {
	Job       []throughput.Counts            `json:"job,omitempty"`
	Endpoints map[string][]throughput.Counts `json:"endpoints,omitempty"`
}

// localCounts returns this node's throughput counts.
func (h *History) localCounts(c countsRequest) (*countsResponse, error) {
	if err := c.Window.Check(); err != nil {
		return nil, err
	}
	if c.Job != "" {
		return &countsResponse{Job: h.book.Job(throughput.Job{ID: c.Job, Nonce: string(c.Nonce)}, c.Window)}, nil
	}
	return &countsResponse{Endpoints: h.book.Endpoints(c.Window)}, nil
}

var errBadResponse = errors.New("its response does not match the requested time range")

// check returns errBadResponse if the response does not match the request or contains negative
// counts.
func (a *countsResponse) check(c countsRequest) error {
	series := slices.Collect(maps.Values(a.Endpoints))
	if c.Job != "" {
		series = [][]throughput.Counts{a.Job}
	}
	for _, counts := range series {
		if len(counts) != c.Window.Points() || len(a.Endpoints) > throughput.MaxEndpoints {
			return errBadResponse
		}
		for _, n := range counts {
			if min(n.Written, n.Read, n.Objects) < 0 {
				return errBadResponse
			}
		}
	}
	return nil
}

// JobCounts implements api.Rates.
func (h *History) JobCounts(ctx context.Context, job throughput.Job, w throughput.Window) ([]throughput.Counts, []client.Unheard) {
	sum := h.book.Job(job, w)
	call := countsRequest{Job: job.ID, Nonce: []byte(job.Nonce), Window: w}
	return sum, h.addPeerCounts(ctx, call, func(a *countsResponse) { addCounts(sum, a.Job) })
}

// EndpointCounts implements api.Rates. If there are more than throughput.MaxEndpoints endpoints, it
// returns those with the most traffic.
func (h *History) EndpointCounts(ctx context.Context, node string, w throughput.Window) (map[string][]throughput.Counts, []client.Unheard) {
	sums := map[string][]throughput.Counts{}
	if node == "" || node == h.self {
		sums = h.book.Endpoints(w)
	}
	var missing []client.Unheard
	if node != h.self {
		missing = h.addPeerCounts(ctx, countsRequest{Window: w, Only: node}, func(a *countsResponse) {
			for name, counts := range a.Endpoints {
				if sums[name] == nil {
					sums[name] = make([]throughput.Counts, w.Points())
				}
				addCounts(sums[name], counts)
			}
		})
	}
	names := slices.SortedFunc(maps.Keys(sums), func(a, b string) int {
		return cmp.Or(cmp.Compare(traffic(sums[b]), traffic(sums[a])), cmp.Compare(a, b))
	})
	for _, name := range names[min(len(names), throughput.MaxEndpoints):] {
		delete(sums, name)
	}
	return sums, missing
}

func addCounts(to, more []throughput.Counts) {
	for i, c := range more {
		to[i] = to[i].Plus(c)
	}
}

func traffic(counts []throughput.Counts) (n int64) {
	for _, c := range counts {
		n += c.Written + c.Read
	}
	return n
}

// addPeerCounts queries the other nodes, or only c.Only, and passes each valid response to the
// function take. It returns the nodes that gave no valid response.
func (h *History) addPeerCounts(ctx context.Context, c countsRequest, take func(*countsResponse)) []client.Unheard {
	if h.callOthers == nil {
		return nil
	}
	missing := h.callOthers(ctx, c, func(a *countsResponse) error {
		err := a.check(c)
		if err == nil {
			take(a)
		}
		return err
	})
	slices.SortFunc(missing, func(a, b client.Unheard) int { return cmp.Compare(a.ID, b.ID) })
	return missing
}

// Chart returns a job's throughput over its current pass as evenly spaced points, oldest first. It
// returns nil if the job does not exist. Traffic of nodes that do not respond is not included.
func (h *History) Chart(ctx context.Context, id string) []notify.Rate {
	var job *fsm.Job
	h.machine.Read(func(s *fsm.State) { job = s.Job(id) })
	if job == nil {
		return nil
	}
	since, until := api.RatedSpan(job, h.now())
	w, err := throughput.Plan(until, since, 0, chartPoints)
	if err != nil {
		return nil
	}
	counts, _ := h.JobCounts(ctx, api.RatedJob(job), w)
	rates := make([]notify.Rate, len(counts))
	for i, c := range counts {
		at := w.From.Add(time.Duration(i) * w.Step)
		seconds := max(time.Second, min(w.Step, until.Sub(at))).Seconds()
		rates[i] = notify.Rate{At: at, BytesPerSecond: float64(c.Written) / seconds, ObjectsPerSecond: float64(c.Objects) / seconds}
	}
	return rates
}

// callPeers queries the other nodes concurrently, and passes their responses to the function take,
// one at a time.
func (h *History) callPeers(ctx context.Context, c *peers.Cluster, call countsRequest, take func(*countsResponse) error) (missing []client.Unheard) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	var mu sync.Mutex
	var calls sync.WaitGroup
	for _, member := range c.Peers() {
		if member.Self || call.Only != "" && call.Only != member.ID {
			continue
		}
		calls.Go(func() {
			u := client.Unheard{ID: member.ID, Name: c.Names.Display(member.ID), State: peers.StateOf(member)}
			if u.State == client.Dead && member.Stopped {
				u.State = client.Stopped
			}
			var a countsResponse
			var err error
			if u.State == client.Alive {
				err = c.Call(ctx, member.ID, callPath, call, &a)
			}
			mu.Lock()
			defer mu.Unlock()
			if u.State == client.Alive && err == nil {
				err = take(&a)
			}
			var refusal *rpc.Error
			switch {
			case u.State != client.Alive:
			case err == nil:
				return
			case errors.Is(err, errBadResponse):
				u.Reason = errBadResponse.Error()
			case errors.As(err, &refusal):
				u.Reason = "it runs a version that does not record throughput history"
			default:
				u.State = client.Suspect
				h.log.Debug("cannot get a node's throughput history", "node", member.ID, "error", err)
			}
			missing = append(missing, u)
		})
	}
	calls.Wait()
	return missing
}

// Connect makes the history serve its counts to the other nodes, and include theirs in its results.
func (h *History) Connect(c *peers.Cluster) {
	h.callOthers = func(ctx context.Context, call countsRequest, take func(*countsResponse) error) []client.Unheard {
		return h.callPeers(ctx, c, call, take)
	}
	c.Handle(callPath, func(w http.ResponseWriter, r *http.Request) {
		var call countsRequest
		var resp *countsResponse
		err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxRequest)).Decode(&call)
		if err == nil {
			resp, err = h.localCounts(call)
		}
		if err != nil {
			c.Reject(w, http.StatusBadRequest, "bad_request", err)
			return
		}
		c.Respond(w, resp)
	})
}
