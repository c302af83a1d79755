//go:build integration

package operators

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

// patience limits the waits that may fail, such as for a job that cannot finish.
const patience = 12 * time.Second

// player holds the seed and the trace of a sequence of either kind.
type player struct {
	t     *testing.T
	seed  uint64
	name  string // the name of its remote and its buckets, and the prefix of its job IDs
	dir   string
	node  *node
	total *totals
	rand  *rand.Rand // Each step has its own, so that timing does not affect the draws of later steps.

	began time.Time
	trace []string
}

func newPlayer(t *testing.T, seed uint64, n *node, total *totals) player {
	name := fmt.Sprintf("seq%d", seed)
	return player{
		t: t, seed: seed, name: name, dir: filepath.Join(n.dir, name), node: n, total: total,
		rand: rand.New(rand.NewPCG(seed, 0)), began: time.Now(),
	}
}

// sequence is one run of random steps, together with the model of everything that they affect.
type sequence struct {
	player
	// lost is set when the outcome of a request is unknown. The model is then useless.
	lost bool

	sources  [2]*source
	volumes  [2]*volume
	remote   *volume             // the volume to which the remote points; nil if the volumes are directories
	versions map[string]*version // by content
	watching bool                // whether most new jobs follow changes

	slots       [3]*job // the jobs on which operators act; nil until one is added
	jobs        []*job  // all jobs, including derived and removed ones
	configs     []*config
	protections []*protection
}

func newSequence(t *testing.T, seed uint64, n *node, servers [2]*s3Server, total *totals) *sequence {
	s := &sequence{player: newPlayer(t, seed, n, total), versions: map[string]*version{}}
	buckets := s.chance(50)
	s.watching = s.chance(65)
	for i := range 2 {
		src := &source{name: fmt.Sprintf("src%d", i), history: map[string][]revision{}}
		src.dir = directory(filepath.Join(s.dir, src.name))
		must(t, os.MkdirAll(string(src.dir), 0o755))
		s.sources[i], s.volumes[i] = src, s.newVolume(fmt.Sprintf("dst%d", i), buckets, servers[i])
		for _, key := range sourceKeys {
			if key == "a" || s.chance(70) {
				s.putSource(src, key, false)
			}
		}
	}
	s.putDestination(location{volume: s.volumes[0]}, "own")
	if buckets {
		s.remote = s.volumes[0]
		s.request("add the remote", func(ctx context.Context) error {
			_, err := n.api.AddRemote(ctx, s.remoteTo(s.remote))
			return err
		})
	}
	return s
}

func (s *sequence) newVolume(name string, isBucket bool, server *s3Server) *volume {
	v := &volume{
		name: name, read: time.Now(),
		objects: map[string]*version{}, touched: map[string]time.Time{}, erased: map[string]*protection{},
	}
	if isBucket {
		b := server.addBucket(s.name)
		if s.chance(50) {
			b.slowDown()
		}
		v.store, v.endpoint = b, server.endpoint
		return v
	}
	path := filepath.Join(s.dir, name)
	must(s.t, errors.Join(os.MkdirAll(path, 0o755), os.Symlink(name, path+"-link")))
	v.store = directory(path)
	return v
}

// play takes the sequence's steps, and checks the verdicts and the destinations after each.
func (s *sequence) play() {
	defer s.removeJobs()
	plan := s.plan()
	// However busy the machine is, this wait gives most sequences a verdict.
	if j := s.jobIn(0); j != nil {
		s.checkStatus(j, s.await(j, timeout))
	}
	for i, planned := range plan {
		s.rand = rand.New(rand.NewPCG(s.seed, uint64(i+1)))
		if j := s.jobIn(planned.slot); j != nil {
			s.observe()
			steps[planned.name](s, j)
		}
	}
	for _, j := range s.slots {
		if j != nil && !j.removed {
			s.look(j)
		}
	}
	s.observe()
}

// removeJobs frees the node for other sequences. It ignores errors, because leftovers are harmless.
func (s *sequence) removeJobs() {
	for _, j := range s.jobs {
		if !j.removed {
			_, _ = s.node.api.Pause(context.Background(), j.id, "")
			_, _ = s.node.api.Remove(context.Background(), j.id)
		}
	}
}

func (s *player) draw(n int) int { return s.rand.IntN(n) }

func (s *player) chance(percent int) bool { return s.draw(100) < percent }

func pick[T any](s interface{ draw(int) int }, from []T) T { return from[s.draw(len(from))] }

// clock formats a time as the seconds since the sequence began.
func (s *player) clock(t time.Time) string { return fmt.Sprintf("%.3f", t.Sub(s.began).Seconds()) }

func (s *player) log(format string, args ...any) {
	text := strings.NewReplacer(s.dir+"/", "", s.name+"-", "").Replace(fmt.Sprintf(format, args...))
	s.trace = append(s.trace, fmt.Sprintf("%7s %s", s.clock(time.Now()), text))
}

// fail is like player.fail, unless the model is out of date.
func (s *sequence) fail(fault, format string, args ...any) {
	if !s.lost {
		s.player.fail(fault, format, args...)
	}
}

// fail ends the sequence with a violation of the given kind.
func (s *player) fail(fault, format string, args ...any) {
	s.log("VIOLATION, "+fault+": "+format, args...)
	s.total.addFault(fault, s.seed)
	s.t.Fatalf("%s; run make operators SEED=%d N=1\n%s", fault, s.seed, strings.Join(s.trace, "\n"))
}

// request sends a request that changes state, and reports whether the node accepted it.
func (s *sequence) request(what string, send func(context.Context) error) bool {
	if s.lost {
		return false
	}
	s.node.up.RLock()
	err := send(context.Background())
	s.node.up.RUnlock()
	verb, _, _ := strings.Cut(what, " ")
	if err == nil {
		s.log("%s", what)
		s.total.count("accepted: " + verb)
		return true
	}
	s.log("%s: rejected: %v", what, err)
	if mayTakeEffect(err) {
		s.t.Logf("giving up after %s: %v", what, err)
		s.total.count("sequences given up")
		s.lost = true
	}
	return false
}

// mayTakeEffect reports whether the outcome of a failed request is unknown.
func mayTakeEffect(err error) bool {
	p, ok := errors.AsType[*client.Problem](err)
	return err != nil && (!ok || p.Status >= http.StatusInternalServerError)
}

// command is like request for a request that may make j work.
func (s *sequence) command(verb string, j *job, send func(context.Context, string) (*client.Job, error)) bool {
	j.idleSince = time.Time{}
	return s.request(verb+" "+j.id, func(ctx context.Context) error {
		_, err := send(ctx, j.id)
		return err
	})
}

// status is like node.status, and also updates the model.
func (s *sequence) status(j *job, previous *client.Job) *client.Job {
	asked := time.Now()
	status := s.node.status(j.id, previous)
	if status != nil {
		s.learn(j, status, asked)
	}
	return status
}

// refreshJobs reads the status of all jobs, in case one that seemed idle has started by itself.
func (s *sequence) refreshJobs() {
	for _, j := range s.jobs {
		if !j.removed && s.status(j, nil) == nil {
			j.idleSince = time.Time{}
		}
	}
}

// learn updates the model with a status that was requested at the given time.
func (s *sequence) learn(j *job, status *client.Job, asked time.Time) {
	now, w := time.Now(), status.Watch
	ready := w != nil && w.Cutover != nil && w.Cutover.ReadyAt != nil
	if ready && w.Cutover.ReadyAt.After(j.moved) && s.protectionOf(j) == nil {
		s.log("the cutover of %s is ready", j.id)
		s.protections = append(s.protections, &protection{job: j, at: j.config.destination, ready: *w.Cutover.ReadyAt,
			selection: j.config.clone()})
	}
	switch idle := rests(status) && w == nil && status.NextPassAt == nil && status.NextRetryAt == nil; {
	case !idle:
		j.idleSince = time.Time{}
	case j.idleSince.IsZero() || j.idlePass != status.Pass:
		j.idleSince, j.idlePass = now, status.Pass
	}
	if !rests(status) || w != nil && w.Backlog > 0 {
		return
	}
	if j.ran.IsZero() && status.Pass > 0 && status.State != fsm.Failed {
		j.ran = now
	}
	for _, c := range s.configs {
		if c.job == j && c.expires.After(now) && asked.Sub(c.replaced) > bindTime {
			c.expires = now
		}
	}
}

// protectionOf returns the protection that j has put on its current destination, or nil.
func (s *sequence) protectionOf(j *job) *protection {
	for _, p := range s.protections {
		if p.job == j && !p.aborted && p.at == j.config.destination {
			return p
		}
	}
	return nil
}

// await waits until a job has nothing more to do, and returns its last status, which may be nil.
func (s *sequence) await(j *job, limit time.Duration) (status *client.Job) {
	for began := time.Now(); ; {
		status = s.status(j, status)
		if status != nil && !isBusy(status) || time.Since(began) > limit {
			break
		}
		if status == nil {
			time.Sleep(time.Second)
		}
		time.Sleep(100 * time.Millisecond) // skips most intermediate states
	}
	if status != nil {
		s.log("%s is %s", j.id, describe(status))
	}
	return status
}

func isBusy(status *client.Job) bool {
	w := status.Watch
	switch {
	case !rests(status):
		return status.State == fsm.Pending || status.State == fsm.Running
	case status.NextPassAt != nil && time.Until(*status.NextPassAt) < time.Second:
		return true
	case w == nil || status.State == fsm.Failed || w.Failing+w.Held > 0:
		return false
	}
	return w.Stage() == client.CutoverComparing || w.State == client.WatchConnecting ||
		w.State == client.WatchCatchingUp || w.State == client.WatchApplying && w.Backlog > 0
}

func describe(status *client.Job) string {
	text := fmt.Sprintf("%s, pass %d", status.State, status.Pass)
	if w := status.Watch; w != nil {
		text += strings.TrimRight(", "+w.State+" "+w.Stage(), " ")
	}
	if status.Reason != "" {
		text += ": " + status.Reason
	}
	return text
}
