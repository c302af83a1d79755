package limitshare

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/schedule"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

const (
	shareSpan         = time.Second     // minimum interval over which usage is measured
	shareSpans        = 4               // a node's demand is its peak over this many intervals
	shareGrace        = 3 * time.Second // how long a node keeps its share between two tasks
	shareRepeat       = time.Second     // minimum delay before an unapplied share is resent urgently
	saturatedFraction = 0.85            // a node that uses this fraction of its share could use more
	headroom          = 1.3             // an unsaturated node's demand, as a multiple of its usage
	minShareDivisor   = 8               // a node gets at least 1/n of an even share, where n is this value
	minChangeDivisor  = 10              // changes below 1/n of an even share are ignored, where n is this value
	unlimited         = math.MaxInt64
)

// sharedLimit is a rate limit that is divided among nodes. The nodes' inUse rates add up to no more
// than the limit, except just after it has been lowered. A per-node limit is not divided.
type sharedLimit struct {
	// limit is the current rate, or the constant unlimited while the timetable sets no limit.
	limit   int64
	perNode bool // whether each node gets the full limit
	holders map[string]*holder
}

// holder tracks one node's share of a limit.
type holder struct {
	// inUse is the highest rate that the node may be using: the one it last reported, or a higher
	// one sent since.
	inUse  int64
	target int64         // the rate that the plan assigns to the node
	seenAt time.Duration // when the node last held a task under this limit
	// reported is set if the node's latest poll included this share. The node then has a limiter
	// for it, which keeps its rate until a response changes it, even if the limit no longer exists.
	reported bool

	sent   int64 // the rate most recently sent to the node
	sentAt time.Duration

	used     int64 // the node's usage counter at the start of the interval
	since    time.Duration
	minShare int64 // lowest share during the interval
	demands  []int64
}

func (c *sharedLimit) holder(node string, now time.Duration) *holder {
	h := c.holders[node]
	if h == nil {
		h = &holder{seenAt: now}
		c.holders[node] = h
	}
	return h
}

// observe records the share that a node reported. Once per shareSpan, it also estimates the node's
// demand from its usage.
func (h *holder) observe(u protocol.ShareUse, now time.Duration) {
	rate := fromWire(u.Rate)
	h.inUse, h.reported = rate, true
	if h.since == 0 || u.Used < h.used {
		h.since, h.used, h.minShare, h.demands = now, u.Used, rate, nil
		return
	}
	h.minShare = min(h.minShare, rate)
	span := now - h.since
	if span < shareSpan {
		return
	}
	pace := float64(u.Used-h.used) / span.Seconds()
	demand := int64(unlimited)
	if pace < saturatedFraction*float64(h.minShare) {
		demand = int64(pace * headroom)
	}
	h.demands = append(h.demands, demand)
	if len(h.demands) > shareSpans {
		h.demands = h.demands[1:]
	}
	h.since, h.used, h.minShare = now, u.Used, rate
}

// idle reports whether the node has no limiter for this limit. A rate of zero does not prove that,
// because a node whose tasks are all waiting to get a share also has a rate of zero.
func (h *holder) idle() bool { return h.inUse == 0 && !h.reported }

// demand returns the rate that the node could use. It is unlimited until the node has used less
// than its share for shareSpans intervals.
func (h *holder) demand() int64 {
	if len(h.demands) < shareSpans {
		return unlimited
	}
	return slices.Max(h.demands)
}

// plan sets each node's target share. It ignores small changes in the ideal shares, because
// otherwise every poll would redistribute them.
func (c *sharedLimit) plan(limit int64, now time.Duration) {
	changed := limit != c.limit
	c.limit = limit
	// No limit is in effect now. Lift it on every node that has a share, even if the node has no
	// known task.
	if limit == unlimited {
		for _, h := range c.holders {
			h.target = unlimited
		}
		return
	}
	var takers []*holder
	for _, h := range c.holders {
		if now-h.seenAt < shareGrace {
			takers = append(takers, h)
		} else if h.target != 0 {
			h.target, changed = 0, true
		}
	}
	if len(takers) == 0 {
		return
	}
	if c.perNode {
		for _, h := range takers {
			h.target = limit
		}
		return
	}
	ideal := waterFill(limit, takers)
	even := limit / int64(len(takers))
	sum := int64(0)
	for i, h := range takers {
		off := h.target - ideal[i]
		changed = changed || h.target == 0 || max(off, -off) > even/minChangeDivisor
		sum += min(h.target, limit-min(sum, limit))
	}
	if !changed && sum >= limit-limit/100 {
		return
	}
	for i, h := range takers {
		h.target = ideal[i]
	}
}

// waterFill divides a limit with max-min fairness: no node gets more than its demand while another
// node needs more. Any remainder is spread evenly, so that every node can speed up immediately.
func waterFill(limit int64, takers []*holder) []int64 {
	shares := make([]int64, len(takers))
	order := make([]int, len(takers))
	demand := make([]int64, len(takers))
	floor := limit / int64(len(takers)) / minShareDivisor
	for i, h := range takers {
		order[i], demand[i] = i, max(h.demand(), floor)
	}
	slices.SortFunc(order, func(a, b int) int { return cmp.Compare(demand[a], demand[b]) })
	rest := limit
	for n, i := range order {
		shares[i] = min(demand[i], rest/int64(len(order)-n))
		rest -= shares[i]
	}
	for i := range shares {
		shares[i] += rest / int64(len(shares))
	}
	return shares
}

// reaches reports whether any of a job's endpoints refers to the same server as endpoint.
func reaches(endpoints []string, endpoint string) bool {
	server := protocol.ServerOf(endpoint)
	return slices.ContainsFunc(endpoints, func(e string) bool { return protocol.ServerOf(e) == server })
}

// rateAt returns the rate that a timetable sets at the given time, or unlimited if it sets none. An
// empty zone means that of now.
func rateAt(table []fsm.RateSlot, now time.Time, zone string) int64 {
	if rate := fsm.RateAt(table, schedule.MinuteOfWeek(now, zone)); rate > 0 {
		return rate
	}
	return unlimited
}

// zoneOf returns the time zone of a job's timetables. Children and followers have no schedule, and
// share the limits of their root.
func zoneOf(state *fsm.State, job *fsm.Job) string {
	return cmp.Or(state.Job(job.Root()), job).Limits.Schedule.Zone
}

// unitsOf returns the current rate of a global limit in share units: bytes or thousandths of a
// request.
func unitsOf(c fsm.GlobalLimit, now time.Time) int64 {
	rate := rateAt(c.Rates, now, "")
	if c.Requests && rate != unlimited {
		return rate * protocol.RequestUnits
	}
	return rate
}

// Limit is a rate per second, or 0 for no limit. Of says where the limit is set: "job", "cluster",
// "nodes", or the name of an endpoint.
type Limit struct {
	Rate int64
	Of   string
}

// Lowest returns the lowest bandwidth and request limits that apply to a job at the given time, as
// totals across all nodes.
func Lowest(state *fsm.State, job *fsm.Job, now time.Time) (bandwidth, requests Limit) {
	lower := func(isRequests bool, rate int64, of string) {
		l := &bandwidth
		if isRequests {
			l = &requests
		}
		if rate != unlimited && (l.Rate == 0 || rate < l.Rate) {
			*l = Limit{rate, of}
		}
	}
	zone := zoneOf(state, job)
	lower(false, rateAt(job.Limits.Bandwidth, now, zone), "job")
	lower(true, rateAt(job.Limits.Requests, now, zone), "job")
	ceilings := state.GlobalLimits()
	if len(ceilings) == 0 {
		return bandwidth, requests
	}
	nodes := map[string]bool{}
	for t := range state.LeasedOf(job.ID) {
		nodes[t.Node] = true
	}
	endpoints := protocol.EndpointsOf(job)
	for _, c := range ceilings {
		rate := rateAt(c.Rates, now, "")
		switch {
		case c.EachNode && rate != unlimited:
			lower(c.Requests, rate*int64(max(len(nodes), 1)), "nodes")
		case c.Endpoint == "":
			lower(c.Requests, rate, "cluster")
		case reaches(endpoints, c.Endpoint):
			lower(c.Requests, rate, protocol.ServerOf(c.Endpoint))
		}
	}
	return bandwidth, requests
}
