package hosts

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/hostlimit"
)

// site is a simulated host.
type site struct {
	latency time.Duration
	// stagger, times a key's number, delays its requests and responses. Without it, the events of one
	// instant are handled in a random order.
	stagger time.Duration
	// respond returns the status and the Retry-After for a key. nil means that the status is 200.
	respond func(key int) (int, time.Duration)
	// redirect names the host that gets each key's second request, or is "".
	redirect string

	inFlight, maxInFlight int
	requests              []time.Time
	finished              time.Time
	failed                int
}

// node runs keys through a gate with a fixed number of permits, as the pipeline does.
type node struct {
	mu       sync.Mutex
	sites    map[string]*site
	permits  chan struct{}
	keys     sync.WaitGroup
	registry Registry
	settings hostlimit.Settings
	broker   Broker
	began    time.Time
}

// permit is a Room.
type permit struct {
	permits chan struct{}
	taken   bool
}

func (p *permit) Await() { p.permits <- struct{}{} }

func (p *permit) Close() {
	if !p.taken {
		<-p.permits
	}
}

func newNode(permits int, settings hostlimit.Settings, sites map[string]*site) *node {
	return &node{sites: sites, permits: make(chan struct{}, permits), settings: settings, began: time.Now()}
}

func (n *node) open(t *testing.T) *Queue {
	t.Helper()
	q := n.registry.Open(Task{
		Job: "job", Memory: new(Memory), Settings: n.settings, Broker: n.broker,
		NewRoom: func() Room { return &permit{permits: n.permits} },
	})
	t.Cleanup(q.Close)
	return q
}

func (n *node) add(q *Queue, host string, count int) {
	for key := range count {
		seat := q.NewSeat()
		n.keys.Add(1)
		q.Add(seat, host, func(r Room) {
			r.(*permit).taken = true
			go func() {
				defer n.keys.Done()
				n.download(seat, host, key)
				seat.Leave()
				<-n.permits
			}()
		})
	}
}

// download makes up to five attempts.
func (n *node) download(seat *Seat, host string, key int) {
	ok := n.request(seat, host, key)
	for attempt := 1; !ok && attempt < 5; attempt++ {
		time.Sleep(100 * time.Millisecond << attempt)
		ok = n.request(seat, host, key)
	}
	s := n.sites[host]
	if s.redirect != "" {
		n.request(seat, s.redirect, key)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	s.finished = time.Now()
	if !ok {
		s.failed++
	}
}

func (n *node) request(seat *Seat, host string, key int) (ok bool) {
	s := n.sites[host]
	delay := time.Duration(key+1) * s.stagger
	time.Sleep(delay)
	if allowed, _ := seat.Request(host); allowed != nil {
		<-allowed
	}
	sent := time.Now()
	status, retryAfter := http.StatusOK, time.Duration(0)
	n.mu.Lock()
	s.inFlight++
	s.maxInFlight, s.requests = max(s.maxInFlight, s.inFlight), append(s.requests, sent)
	if s.respond != nil {
		status, retryAfter = s.respond(key)
	}
	n.mu.Unlock()
	time.Sleep(s.latency + delay)
	n.mu.Lock()
	s.inFlight--
	n.mu.Unlock()
	seat.Answered(host, sent, status, retryAfter)
	return status == http.StatusOK
}

// wantTime waits for all keys, and checks when the last key of a host has finished.
func (n *node) wantTime(t *testing.T, host string, from, to time.Duration) {
	t.Helper()
	n.keys.Wait()
	if got := n.sites[host].finished.Sub(n.began); got < from || got > to {
		t.Errorf("the keys of %s finished after %v, want %v to %v", host, got, from, to)
	}
}

func TestSlowHostsDoNotDelayAFastOne(t *testing.T) {
	for _, slowHosts := range []int{1, 7, 40} {
		synctest.Test(t, func(t *testing.T) {
			n := newNode(8, hostlimit.Settings{}, map[string]*site{"fast": {latency: 10 * time.Millisecond}})
			for i := range slowHosts {
				n.sites[fmt.Sprint(i)] = &site{latency: 2 * time.Second}
			}
			q := n.open(t)
			for i := range slowHosts {
				n.add(q, fmt.Sprint(i), 800/slowHosts)
			}
			n.add(q, "fast", 100)
			n.wantTime(t, "fast", 0, 15*time.Second) // In the order of the list, it would wait for 200 s.
			if took := time.Since(n.began); took > 215*time.Second {
				t.Errorf("with %d slow hosts all keys took %v, want the permits to stay in use", slowHosts, took)
			}
		})
	}
}

func TestHostKeepsItsPermitForATurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(1, hostlimit.Settings{}, map[string]*site{})
		q := n.open(t)
		for i := range 10 {
			n.sites[fmt.Sprint(i)] = &site{latency: 10 * time.Millisecond}
		}
		for i := range 10 {
			n.add(q, fmt.Sprint(i), 20)
		}
		n.wantTime(t, "0", 0, 500*time.Millisecond)
	})
}

func TestLimitsHoldAndAreReached(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sites := map[string]*site{"few": {latency: time.Second}, "paced": {latency: time.Millisecond}, "free": {latency: time.Second}}
		n := newNode(16, hostlimit.Settings{Connections: "3,free=off", Requests: "paced=0.5"}, sites)
		for range 2 {
			q := n.open(t)
			n.add(q, "few", 15)
			n.add(q, "paced", 5)
			n.add(q, "free", 12)
		}
		n.wantTime(t, "few", 10*time.Second, 11*time.Second)
		n.wantTime(t, "paced", 18*time.Second, 19*time.Second)
		n.wantTime(t, "free", 0, 3*time.Second)
		if got := sites["few"].maxInFlight; got != 3 {
			t.Errorf("the host had %d requests in flight, want 3", got)
		}
	})
}

func TestRedirectsCountAtTheirTarget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sites := map[string]*site{
			"a": {latency: time.Second, redirect: "b"}, "b": {latency: time.Second, redirect: "a"}, "c": {redirect: "a"},
		}
		n := newNode(8, hostlimit.Settings{Connections: "a=1,b=1"}, sites)
		q := n.open(t)
		for host := range sites {
			n.add(q, host, 10)
		}
		n.keys.Wait()
		if a, b := sites["a"].maxInFlight, sites["b"].maxInFlight; a != 1 || b != 1 {
			t.Errorf("the hosts had %d and %d requests in flight, want 1 each", a, b)
		}
	})
}

func TestThrottlingHostIsPaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var last time.Time
		busy := &site{latency: time.Millisecond, respond: func(int) (int, time.Duration) {
			if time.Since(last) < 100*time.Millisecond {
				return http.StatusTooManyRequests, 0
			}
			last = time.Now()
			return http.StatusOK, 0
		}}
		n := newNode(4, hostlimit.Settings{}, map[string]*site{"busy": busy})
		n.add(n.open(t), "busy", 500)
		n.wantTime(t, "busy", 49*time.Second, 90*time.Second)
		if busy.failed > 0 || len(busy.requests) > 600 {
			t.Errorf("%d keys failed after %d requests, want none after at most 600", busy.failed, len(busy.requests))
		}
	})
}

func TestRetryAfterPausesItsHost(t *testing.T) {
	for retryAfter, want := range map[time.Duration]time.Duration{20 * time.Second: 20 * time.Second, time.Hour: 0} {
		synctest.Test(t, func(t *testing.T) {
			s := &site{}
			s.respond = func(int) (int, time.Duration) {
				if len(s.requests) == 1 {
					return http.StatusServiceUnavailable, retryAfter
				}
				return http.StatusOK, 0
			}
			n := newNode(1, hostlimit.Settings{}, map[string]*site{"s": s})
			n.add(n.open(t), "s", 5)
			n.wantTime(t, "s", want, want+time.Second)
		})
	}
}

// The order of the responses changes the total time by minutes, so this test always uses the same one.
func TestBrokenURLsDoNotStopTheirHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &site{latency: time.Millisecond, stagger: time.Nanosecond, respond: func(key int) (int, time.Duration) {
			if key%10 == 0 {
				return http.StatusServiceUnavailable, 0
			}
			return http.StatusOK, 0
		}}
		n := newNode(64, hostlimit.Settings{}, map[string]*site{"s": s})
		n.add(n.open(t), "s", 1000)
		n.wantTime(t, "s", 0, 5*time.Minute) // At maxInterval they would take 47 minutes.
	})
}

// fixedBroker grants the same share of every host.
type fixedBroker struct {
	mu     sync.Mutex
	grant  hostlimit.Grant
	share  hostlimit.Share
	latest hostlimit.Report
}

func (b *fixedBroker) ShareHosts(_ context.Context, report hostlimit.Report) (*hostlimit.Grant, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	grant := b.grant
	grant.Shares, b.latest = map[string]hostlimit.Share{}, report
	for host := range report {
		grant.Shares[host] = b.share
	}
	return &grant, nil
}

// set changes the share, and returns the report that follows.
func (b *fixedBroker) set(share hostlimit.Share) hostlimit.Report {
	b.mu.Lock()
	b.share = share
	b.mu.Unlock()
	time.Sleep(3 * maintainEvery)
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.latest
}

func TestNodeUsesOnlyItsShare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		settings, s := hostlimit.Settings{Connections: "8"}, &site{latency: time.Minute}
		n, broker := newNode(8, settings, map[string]*site{"s": s}), &fixedBroker{grant: hostlimit.Grant{Settings: settings}}
		n.broker = broker
		q := n.open(t)
		n.add(q, "s", 6)
		if report := broker.set(hostlimit.Share{}); len(report) != 1 || !q.Blocked() {
			t.Errorf("without a share, the report is %v and Blocked() = %t, want one host and true", report, q.Blocked())
		}
		broker.set(hostlimit.Share{Connections: 3})
		if got := broker.set(hostlimit.Share{Connections: 1})["s"].Connections; got != 3 {
			t.Errorf("after its share was lowered, the node reports %d connections, want the 3 in use", got)
		}
		n.wantTime(t, "s", 4*time.Minute, 4*time.Minute+5*time.Second)
		if report := broker.set(hostlimit.Share{}); len(report) > 0 {
			t.Errorf("after the last key the report is %v, want an empty one", report)
		}
	})
}

func TestFirstTaskOfEachHostStays(t *testing.T) {
	for _, tasksWait := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			sites := map[string]*site{"a": {latency: time.Minute}, "b": {latency: time.Minute}, "c": {latency: time.Minute}}
			n := newNode(1, hostlimit.Settings{}, sites)
			n.broker = &fixedBroker{grant: hostlimit.Grant{TasksWait: tasksWait}}
			var queues []*Queue
			for _, host := range []string{"a", "a", "b", "c"} {
				queues = append(queues, n.open(t))
				n.add(queues[len(queues)-1], host, 5)
			}
			time.Sleep(3 * trafficSpan)
			for i, yields := range []bool{false, true, false, true} {
				if got := queues[i].ShouldYield(); got != (yields && tasksWait) {
					t.Errorf("with TasksWait = %t, ShouldYield() of task %d = %t", tasksWait, i, got)
				}
			}
			n.keys.Wait()
		})
	}
}

func TestLeaderChangesTheLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(8, hostlimit.Settings{Connections: "1"}, map[string]*site{"s": {latency: time.Second}})
		n.broker = &fixedBroker{share: hostlimit.Share{Connections: 1}} // Its grants have no limits.
		n.add(n.open(t), "s", 80)
		n.wantTime(t, "s", 10*time.Second, 11*time.Second)
	})
}

func TestShareIsKeptUntilTheRateAllowsARequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		settings := hostlimit.Settings{Requests: "0.1"}
		n, broker := newNode(1, settings, map[string]*site{"s": {}}), &fixedBroker{grant: hostlimit.Grant{Settings: settings}}
		n.broker = broker
		n.add(n.open(t), "s", 1)
		broker.set(hostlimit.Share{Rate: 0.1})
		if report := broker.set(hostlimit.Share{Rate: 0.1}); report["s"].Rate != 0.1 {
			t.Errorf("a second after its last request the node reports %v, want it to keep the rate", report)
		}
	})
}

func TestNodeWithoutTasksLosesItsShares(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		settings, memory := hostlimit.Settings{Connections: "1"}, new(Memory)
		broker := &fixedBroker{grant: hostlimit.Grant{Settings: settings}, share: hostlimit.Share{Connections: 1}}
		task, registry := Task{Job: "job", Memory: memory, Settings: settings, Broker: broker}, new(Registry)
		q := registry.Open(task)
		seat := q.NewSeat()
		allowed, _ := seat.Request("s")
		<-allowed
		seat.Leave()
		q.Close()

		broker.set(hostlimit.Share{})
		q = registry.Open(task)
		defer q.Close()
		if allowed, _ := q.NewSeat().Request("s"); allowed == nil {
			t.Error("Request() allowed a request with the share of an earlier task, want it to wait")
		}
	})
}
