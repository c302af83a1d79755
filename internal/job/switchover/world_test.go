package switchover

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
)

var (
	nonce       = []byte("0123456789abcdef")
	errInjected = errors.New("injected failure")
	errKilled   = errors.New("killed")
)

// world is a Host with the real state machine, a Gate that promises only its contract, and an application.
// Its parts advance before and after each call of the command, in the fake time of a synctest bubble.
type world struct {
	t       *testing.T
	random  *rand.Rand
	machine *fsm.Machine
	index   uint64
	trace   []string

	faultOdds int            // one in so many calls has each kind of fault; 0 means none
	killIn    int            // the command dies when this counts down to 0
	delayed   []fsm.StepGate // steps that have failed, and may still be committed
	scope     client.GateFindings
	gated     string // the side that the job reaches through the gate
	settings  string // the digest of the source's settings
	confirms  int

	held     Action // HoldUploads, Hold or ""
	lapsesAt time.Time
	switched bool
	actions  []Action

	written, copied int // the latest write that the source has acknowledged, and that the destination has
	uploadBegan     time.Time
	uploadEnds      time.Time
}

func newWorld(t *testing.T, seed uint64) *world {
	w := &world{t: t, random: rand.New(rand.NewPCG(seed, 0)), machine: fsm.NewMachine()}
	w.trace = []string{fmt.Sprint("seed ", seed)}
	w.must(fsm.RaiseLevel{Level: fsm.MaxLevel})
	w.must(fsm.SubmitJob{
		ID: "j", Nonce: nonce, Kind: fsm.TypeCopy, Spec: []byte(`{"migration":{"check":true}}`),
		Limits: fsm.JobLimits{Watch: fsm.WatchSpec{Source: fsm.WatchAuto}},
	})
	w.must(fsm.SetFeed{Job: "j", Nonce: nonce, Feed: w.job().Watch.Feed.Epoch, State: fsm.FeedLive, Kind: fsm.WatchMinIO})
	return w
}

func (w *world) fatalf(format string, args ...any) {
	w.t.Helper()
	w.t.Fatalf("%s\n%s", fmt.Sprintf(format, args...), strings.Join(slices.Compact(w.trace), "\n"))
}

func (w *world) apply(c fsm.Command) error {
	entry, err := fsm.EncodeAt(w.machine.Level(), fsm.Stamp(c, time.Now().UnixNano()))
	if err != nil {
		return err
	}
	w.index++
	return w.machine.Apply(w.index, entry).(fsm.Result).Err
}

func (w *world) must(c fsm.Command) {
	if err := w.apply(c); err != nil {
		w.fatalf("Apply(%T) = %v, want nil", c, err)
	}
}

func (w *world) job() (j *fsm.Job) {
	w.machine.Read(func(s *fsm.State) { j = s.Job("j") })
	return j
}

func (w *world) fault(name string) bool {
	if w.faultOdds == 0 || w.random.IntN(w.faultOdds) > 0 {
		return false
	}
	w.trace = append(w.trace, "  fault: "+name)
	return true
}

// advance lets everything but the command take a step, and checks the invariant.
func (w *world) advance() {
	time.Sleep(5 * time.Millisecond)
	if w.held != "" && (time.Now().After(w.lapsesAt) || w.fault("the gate restarts")) {
		w.held = ""
	}
	if len(w.delayed) > 0 && w.random.IntN(10) == 0 {
		_ = w.apply(w.delayed[0])
		w.delayed = w.delayed[1:]
	}
	w.lead()
	if !w.switched && w.held != Hold {
		w.write()
	}
	if c := w.job().Cutover(); w.switched && c.Ready == 0 || !w.switched && c.Switched != 0 {
		w.fatalf("the gate has switched: %v, but the cutover is %+v", w.switched, c)
	}
}

func (w *world) write() {
	w.written++
	event := fsm.QueueChanges{Job: "j", Nonce: nonce}
	if w.fault("an event is lost") {
		event.Gap = "the stream broke"
	} else {
		event.Batches = []fsm.ChangeBatch{{Segment: fsm.Segment{Name: make([]byte, 32), Lines: 1}, Since: time.Now().UnixNano()}}
	}
	w.must(event)
	if now := time.Now(); w.held == "" && now.After(w.uploadEnds) {
		w.uploadBegan, w.uploadEnds = now, now.Add(time.Duration(w.random.IntN(300))*time.Millisecond)
	}
}

// lead does the work of the leader and the workers, slowly enough that the command has to wait for it.
func (w *world) lead() {
	switch j := w.job(); {
	case !j.Following() || w.random.IntN(6) > 0:
	case j.Watch.Gap != nil:
		var task *fsm.Task
		readTask := func(s *fsm.State) { task = s.Task(s.LastTask()) }
		w.must(fsm.StartPass{Job: "j", Nonce: nonce, Pass: j.Pass + 1})
		w.machine.Read(readTask)
		w.must(fsm.AssignTasks{Grants: []fsm.Grant{{Task: task.ID, Node: "n"}}})
		w.machine.Read(readTask)
		w.must(fsm.AdvanceTask{Task: task.ID, Epoch: task.Epoch, Done: true, Counts: fsm.Counts{Listed: 1, Skipped: 1}})
		w.must(fsm.FinishPass{Job: "j", Nonce: nonce, Pass: j.Pass + 1})
		w.copied = w.written
	case len(j.Watch.Batches) > 0:
		trim := fsm.TrimChanges{Job: "j", Nonce: nonce}
		for _, b := range j.Watch.Batches {
			trim.Remove = append(trim.Remove, b.ID)
		}
		w.must(trim)
		w.copied = w.written
	case j.Cutover().Holding():
		w.must(fsm.StepCutover{Job: "j", Nonce: nonce, Step: fsm.StepDrained})
	}
}

// call runs one call of the command, which can die before or after it takes effect.
func (w *world) call(ctx context.Context, name string, effect func() error) error {
	mayDie := func() {
		w.advance()
		w.killIn--
		if w.killIn == 0 {
			panic(errKilled)
		}
	}
	mayDie()
	w.trace = append(w.trace, name)
	if w.fault("the command stalls") {
		time.Sleep(time.Duration(w.random.IntN(12)) * time.Second)
		w.advance()
	}
	if ctx.Err() != nil || w.fault("the request is lost") {
		return errInjected
	}
	err := effect()
	mayDie()
	if w.fault("the response is lost") {
		return errInjected
	}
	return err
}

func (w *world) Job(ctx context.Context) (j *client.Job, err error) {
	err = w.call(ctx, "status", func() error {
		j = new(jobstatus.NewJob(w.job()))
		return nil
	})
	return j, err
}

func (w *world) Step(ctx context.Context, step client.GateStep) error {
	return w.call(ctx, "step "+step.Step, func() error {
		c := fsm.StepGate{Job: "j", Nonce: nonce, Step: fsm.GateStep(step.Step), Gate: fsm.Gate{Attempt: step.Attempt}}
		if w.fault("the step is delayed") {
			w.delayed = append(w.delayed, c)
			return errInjected
		}
		if w.apply(c) != nil {
			return ErrRejected
		}
		return nil
	})
}

func (w *world) Inspect(ctx context.Context, q client.GateQuery) (*client.GateFindings, error) {
	var found client.GateFindings
	return &found, w.call(ctx, "inspect "+q.Subject, func() error {
		switch age := time.Since(w.uploadBegan).Seconds(); {
		case q.Subject == client.GateScope:
			found = w.scope
		case q.Subject == client.GateSettings:
			found.Settings = w.settings
		case q.Subject == client.GateBypass && w.held == Hold:
			found.Gated = w.gated
		case time.Now().Before(w.uploadEnds) && (q.MaxAgeSeconds == 0 || age <= q.MaxAgeSeconds):
			found.Upload, found.UploadAgeSeconds = "bucket/key", age
		}
		return nil
	})
}

func (w *world) Do(ctx context.Context, action Action) (string, error) {
	return "", w.call(ctx, "gate "+string(action), func() error {
		w.actions = append(w.actions, action)
		switch action {
		case HoldUploads, Hold:
			if w.job().Cutover().Ready != 0 {
				w.fatalf("a hold began while a decision was stored")
			}
			w.held, w.lapsesAt = action, time.Now().Add(DefaultDeadline+2*time.Second)
		case Release:
			w.held = ""
		case Point:
			return w.point()
		}
		return nil
	})
}

func (w *world) point() error {
	switch {
	case w.job().Cutover().Ready == 0:
		w.fatalf("the gate was switched without a stored decision")
	case w.switched:
	case w.held != Hold:
		return ErrLapsed
	case w.copied != w.written:
		w.fatalf("the gate switched when the destination had write %d of %d", w.copied, w.written)
	case time.Now().Before(w.uploadEnds):
		w.fatalf("the gate switched during an upload")
	}
	w.switched = true
	return nil
}

func (w *world) Notef(format string, args ...any) {
	w.trace = append(w.trace, "> "+fmt.Sprintf(format, args...))
}

func (*world) Waiting(*client.Job) {}

func (w *world) Confirm(context.Context, *client.Job) error {
	w.confirms++
	return nil
}

// command is one run of the operator's command, which controls the given gate.
func (w *world) command(ctx context.Context, gate Gate) (err error) {
	defer func() {
		if p := recover(); p == any(errKilled) {
			err = errKilled
		} else if p != nil {
			panic(p)
		}
		w.trace = append(w.trace, fmt.Sprint("the command has ended: ", err))
	}()
	s := &Switch{Host: w, Gate: gate, UI: w, Deadline: DefaultDeadline, Timeout: time.Hour}
	if switched, err := s.Recover(ctx); switched || err != nil {
		return err
	}
	if err := s.Admit(ctx); err != nil {
		return err
	}
	return s.Run(ctx)
}
