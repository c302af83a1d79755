package breaker

import (
	"cmp"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// breakerTTL is how long an open breaker without users is kept.
const breakerTTL = time.Hour

// Registry holds the breakers of a node. The zero value is ready for use.
type Registry struct {
	// InFlight tracks the HTTP requests of the users that have no User.InFlight.
	InFlight store.Flights

	mu      sync.Mutex
	byName  map[breakerName]*Breaker
	servers map[string]*server // keyed by endpoint
}

// breakerName identifies the breaker of a bucket, or that of the credentials of one side of a job.
type breakerName struct {
	endpoint, bucket string
	job              string
	side             store.Role // "" for the breaker of a bucket
}

// Suspender takes the slots of a job away during an outage, so that other jobs can use them.
type Suspender interface {
	Suspend(job string)
	Resume(job string)
}

// User is a job that sends requests to a bucket.
type User struct {
	Key    any          // comparable, and the same for all tasks that share Store
	Job    string       // the job's ID
	Bucket string       // the bucket's name at its endpoint
	Sides  []store.Role // the job's roles at this bucket
	Writes bool         // has no effect
	Store  store.Source // used to send probes
	// InFlight tracks the job's HTTP requests, so that the breaker can abort those that hang.
	InFlight *store.Flights
}

type user struct {
	User
	tasks int
}

// Join returns the breaker for u's bucket at an endpoint and registers one of u's tasks with it.
// The task must call Leave when it ends.
func (r *Registry) Join(endpoint string, u User, slots Suspender, log *slog.Logger) *Breaker {
	return r.join(breakerName{endpoint: endpoint, bucket: u.Bucket}, u, slots, log)
}

// join implements Join and JoinCredentials.
func (r *Registry) join(name breakerName, u User, slots Suspender, log *slog.Logger) *Breaker {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.byName == nil {
		r.byName, r.servers = map[breakerName]*Breaker{}, map[string]*server{}
	}
	b := r.byName[name]
	if b == nil {
		maps.DeleteFunc(r.byName, func(_ breakerName, old *Breaker) bool { return old.discard() })
		s := r.server(name.endpoint)
		b = &Breaker{
			Endpoint: name.endpoint, Throttle: s.throttle, bucket: name.bucket, server: s, slots: slots, log: log,
			users: map[any]*user{}, changed: make(chan struct{}), forCredentials: name.side != "",
		}
		r.byName[name] = b
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.users[u.Key] == nil {
		u.InFlight = cmp.Or(u.InFlight, &r.InFlight)
		b.users[u.Key] = &user{User: u}
		if b.isOpen() {
			b.slots.Suspend(u.Job)
		}
	}
	b.users[u.Key].tasks++
	if b.isOpen() {
		b.startProber()
	}
	return b
}

// server returns the shared state of an endpoint. Only a new endpoint makes the node forget the
// throttles of unused ones. The caller must hold r.mu.
func (r *Registry) server(endpoint string) *server {
	if r.servers[endpoint] == nil {
		r.servers = map[string]*server{endpoint: newServer()}
		for _, b := range r.byName {
			r.servers[b.Endpoint] = b.server
		}
	}
	return r.servers[endpoint]
}

// Leave undoes a Join. The last task to leave waits for the prober to exit, because the prober uses
// that task's store.
func (b *Breaker) Leave(key any) {
	b.mu.Lock()
	u, probing := b.users[key], b.prober.done
	u.tasks--
	if u.tasks == 0 {
		delete(b.users, key)
		if b.isOpen() {
			b.slots.Resume(u.Job)
		}
		if probing != nil {
			b.prober.stop() // the prober restarts if other users remain
		}
	}
	unused := len(b.users) == 0
	b.mu.Unlock()
	if probing != nil && unused {
		<-probing
	}
}

// Blocks reports whether a user has to wait for an outage.
func (b *Breaker) Blocks(key any) (blocked bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.isOpen() && b.users[key] != nil
}

// discard reports whether the breaker can be discarded without losing state. If so, the caller must
// not use it again.
func (b *Breaker) discard() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.users) > 0 || b.isOpen() && time.Since(b.openSince) <= breakerTTL {
		return false
	}
	if b.isOpen() && !b.forCredentials {
		b.server.closed(false)
	}
	return true
}

// Outage describes buckets at an endpoint that have stopped responding or reject all writes, or for
// which a job cannot renew its credentials. Requests to them wait until they recover.
type Outage struct {
	Endpoint string       `json:"endpoint"`
	Since    time.Time    `json:"since"`
	Reason   string       `json:"reason,omitempty"`
	Sides    []OutageSide `json:"sides,omitempty"` // the sources and destinations that are waiting for it
}

// OutageSide identifies the source or destination of a job that is affected by an outage.
type OutageSide struct {
	Job  string `json:"job"`  // the job's ID
	Side string `json:"side"` // "source" or "destination"
}

// Outages returns the current outages, ordered by endpoint. The buckets of an endpoint that fail
// for the same reason share one entry. If the endpoint has served another bucket during the outage,
// the reason names the bucket.
func (r *Registry) Outages() (all []Outage) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, b := range r.byName {
		o, ok := b.outage()
		if !ok {
			continue
		}
		if b.bucket != "" && r.serves(o.Endpoint, o.Since.Add(rejectionGrace)) {
			o.Reason = "bucket " + b.bucket + ": " + o.Reason
		}
		i := slices.IndexFunc(all, func(same Outage) bool { return same.Endpoint == o.Endpoint && same.Reason == o.Reason })
		if i < 0 {
			all = append(all, o)
			continue
		}
		all[i].Sides = append(all[i].Sides, o.Sides...)
		if o.Since.Before(all[i].Since) {
			all[i].Since = o.Since
		}
	}
	for _, o := range all {
		slices.SortFunc(o.Sides, func(a, b OutageSide) int {
			return cmp.Or(cmp.Compare(a.Job, b.Job), cmp.Compare(a.Side, b.Side))
		})
	}
	slices.SortFunc(all, func(a, b Outage) int {
		return cmp.Or(cmp.Compare(a.Endpoint, b.Endpoint), cmp.Compare(a.Reason, b.Reason))
	})
	return all
}

// serves reports whether a bucket at an endpoint has responded since t. The caller must hold r.mu.
func (r *Registry) serves(endpoint string, t time.Time) bool {
	for _, b := range r.byName {
		b.mu.Lock()
		responded := b.Endpoint == endpoint && !b.isOpen() && b.lastResponse.After(t)
		b.mu.Unlock()
		if responded {
			return true
		}
	}
	return false
}

// outage returns the breaker's current outage, if any. It reports none for a breaker without users,
// because nothing would detect the end of that outage.
func (b *Breaker) outage() (o Outage, ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.users) == 0 || !b.isOpen() {
		return o, false
	}
	o = Outage{Endpoint: b.Endpoint, Since: b.openSince, Reason: Reason(b.lastErr)}
	for _, u := range b.users {
		for _, side := range u.Sides {
			o.Sides = append(o.Sides, OutageSide{u.Job, string(side)})
		}
	}
	return o, true
}

// Reason returns the part of an error that explains an outage, such as "connection refused".
func Reason(err error) string {
	var e *store.Error
	if errors.As(err, &e) && e.Err != nil {
		err = e.Err
	}
	text := err.Error()
	if i := strings.LastIndex(text, ": "); i >= 0 && IsUnreachable(err) {
		text = text[i+2:]
	}
	if e != nil && e.Code != "" && !strings.Contains(text, e.Code) {
		text += " (" + e.Code + ")"
	}
	if e != nil {
		text = e.WithStatus(text)
	}
	return text
}
