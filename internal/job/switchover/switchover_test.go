package switchover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

// finish runs the command without faults, which must complete the switch.
func (w *world) finish() {
	w.faultOdds, w.killIn, w.delayed = 0, 0, nil
	if err := w.command(w.t.Context(), w); err != nil || w.job().Cutover().Switched == 0 {
		w.fatalf("the last command = %v with the cutover %+v, want it to switch", err, w.job().Cutover())
	}
}

func TestKilledAtEachStep(t *testing.T) {
	for _, downtime := range []time.Duration{0, time.Minute} {
		for step, killed := 1, true; killed; step++ {
			killed = false
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, 1)
				w.killIn = step
				killed = errors.Is(w.command(t.Context(), w), errKilled)
				time.Sleep(downtime)
				w.finish()
				if w.held != "" {
					w.fatalf("after a kill at step %d, the gate is left at %s", step, w.held)
				}
			})
		}
	}
}

func TestRandomFaults(t *testing.T) {
	for seed := range uint64(150) {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, seed)
			w.faultOdds = 25 + w.random.IntN(100)
			for range 5 {
				w.killIn = w.random.IntN(150)
				ctx, cancel := context.WithTimeout(t.Context(), time.Duration(w.random.IntN(30000))*time.Millisecond+1)
				err := w.command(ctx, w)
				cancel()
				deniesSwitch := err != nil && strings.Contains(err.Error(), "still use the source")
				if err == nil && !w.switched || deniesSwitch && w.switched {
					w.fatalf("the command = %v, but the gate has switched: %v", err, w.switched)
				}
				time.Sleep(time.Duration(w.random.IntN(15)) * time.Second)
			}
			w.finish()
		})
	}
}

func TestRepeatedAfterSwitch(t *testing.T) {
	for response, want := range map[error]error{nil: nil, errInjected: nil, ErrLapsed: errWentBack} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, 1)
			w.finish()
			var actions []Action
			err := w.command(t.Context(), gateFunc(func(_ context.Context, a Action) error {
				actions = append(actions, a)
				if a == Point {
					return response
				}
				return nil
			}))
			if !errors.Is(err, want) || !slices.Equal(actions, []Action{Release, Point}) {
				w.fatalf("the command = %v after %v, want %v after release and switch", err, actions, want)
			}
		})
	}
}

// gateFunc is a Gate without output. Like a real one, it does nothing if its context has ended.
type gateFunc func(context.Context, Action) error

func (f gateFunc) Do(ctx context.Context, a Action) (string, error) {
	if err := ctx.Err(); err != nil {
		return "", err
	}
	return "", f(ctx, a)
}

func TestOutcomes(t *testing.T) {
	const held = " check hold-uploads hold"
	for _, c := range []struct {
		name    string
		before  Action // the action that disturb precedes, or replaces if it fails
		disturb func(context.Context, *world) error
		code    int
		cause   string
		actions string // after the first check
	}{
		{name: "undisturbed", actions: held + " switch release"},
		{"long upload", Check, func(_ context.Context, w *world) error {
			if w.actions == nil {
				w.uploadBegan, w.uploadEnds = time.Now().Add(-time.Minute), time.Now().Add(time.Minute)
			}
			return nil
		}, exitcode.OK, "", held + " switch release"},
		{"changed settings", Hold, func(_ context.Context, w *world) error {
			w.settings = "private"
			return nil
		}, exitcode.OK, "", held + " release" + held + " switch release"},
		{"slow part", Hold, func(_ context.Context, w *world) error {
			if !slices.Contains(w.actions, Hold) {
				w.uploadBegan, w.uploadEnds = time.Now().Add(-time.Hour), time.Now().Add(time.Minute)
			}
			return nil
		}, exitcode.OK, "", held + " release" + held + " switch release"},
		{"partial", Check, func(_ context.Context, w *world) error {
			w.scope = client.GateFindings{Partial: "it selects buckets"}
			return nil
		}, exitcode.Usage, "--switch-partial", ""},
		{"through the gate", Check, func(_ context.Context, w *world) error {
			w.gated = "source"
			return nil
		}, exitcode.Usage, "source through the gate", strings.Repeat(held+" release", 2)},
		{"hold hangs", Hold, func(ctx context.Context, _ *world) error {
			<-ctx.Done()
			return ctx.Err()
		}, exitcode.Fatal, "deadline of 8s", strings.Repeat(" check hold-uploads release", maxAttempts)},
		{"lost events", Hold, func(_ context.Context, w *world) error {
			return w.apply(fsm.SetFeed{Job: "j", Nonce: nonce, Feed: w.job().Watch.Feed.Epoch, State: fsm.FeedPolling})
		}, exitcode.Fatal, "needs the source's events", held + " release"},
		{"incomplete events", Hold, func(_ context.Context, w *world) error {
			return w.apply(fsm.SetFeed{Job: "j", Nonce: nonce, Feed: w.job().Watch.Feed.Epoch, State: fsm.FeedPolling, Kind: fsm.WatchMinIO})
		}, exitcode.Fatal, "use an ordinary cutover", held + " release"},
		{"lapsed", Point, func(_ context.Context, w *world) error {
			w.held = ""
			return nil
		}, exitcode.Fatal, "had lapsed", strings.Repeat(held+" switch release", maxAttempts)},
		{"unknown", Point, func(context.Context, *world) error { return errInjected }, exitcode.Fatal, "stays stored", held},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, 1)
				err := w.command(t.Context(), gateFunc(func(ctx context.Context, a Action) (err error) {
					if a == c.before {
						err = c.disturb(ctx, w)
					}
					if err == nil {
						_, err = w.Do(ctx, a)
					}
					return err
				}))
				if exitcode.Of(err) != c.code || !strings.Contains(fmt.Sprint(err), c.cause) {
					w.fatalf("the command = %v with code %d, want %q with code %d", err, exitcode.Of(err), c.cause, c.code)
				}
				if got, want := fmt.Sprint(w.actions), "[check"+c.actions+"]"; got != want || w.confirms > 1 {
					w.fatalf("the gate got %s after %d questions, want %s after at most one", got, w.confirms, want)
				}
				if got, want := w.job().Cutover().Gated(), err == nil || errors.Is(err, errUnsettled); got != want {
					w.fatalf("the job has a cutover: %v, want %v", got, want)
				}
			})
		})
	}
}

func TestEventsArrive(t *testing.T) {
	for _, c := range []struct {
		kind                  string
		before, after, copied int64
		want                  bool
	}{
		{fsm.WatchMinIO, 0, 0, 0, true},
		{fsm.WatchWebhook, 0, 0, 0, false},
		{fsm.WatchWebhook, 5, 5, 0, true},
		{fsm.WatchSQS, 5, 5, 1, false},
		{fsm.WatchSQS, 5, 6, 1, true},
	} {
		if got := eventsArrive(c.kind, c.before, c.after, c.copied); got != c.want {
			t.Errorf("eventsArrive(%+v) = %v", c, got)
		}
	}
}

func TestAddressesIn(t *testing.T) {
	got := addressesIn("ok\naddress https://user:secret@s3.example.com/\r\naddress unknown\naddress http://10.0.0.1:9000")
	if want := []string{"https://s3.example.com", "http://10.0.0.1:9000"}; !slices.Equal(got, want) {
		t.Errorf("addressesIn() = %q, want %q", got, want)
	}
}

func TestAdmitKeys(t *testing.T) {
	for cause, want := range map[string]int{
		leftbehind.CauseNotRequested: exitcode.Usage,
		leftbehind.CauseNoAccess:     exitcode.Usage,
		leftbehind.CausePending:      exitcode.OK,
		leftbehind.CauseUnsupported:  exitcode.OK,
	} {
		leftovers := []client.Leftover{{Code: leftbehind.CodeUsers, Cause: cause}}
		whole, partial := (&Switch{}).admitKeys(leftovers), (&Switch{Partial: true}).admitKeys(leftovers)
		if exitcode.Of(whole) != want || partial != nil {
			t.Errorf("admitKeys(%s) = %v, and %v if partial; want code %d, and nil", cause, whole, partial, want)
		}
	}
}

// failedHost has a job whose failed pass is not repeated, as while its deletions await an approval.
type failedHost struct{ Host }

func (failedHost) Job(context.Context) (*client.Job, error) {
	return &client.Job{State: fsm.Failed, Pass: 1, Reason: "nothing was deleted", Watch: &client.Watch{}}, nil
}

func TestFailedPassThatIsNotRepeatedEndsTheSwitch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &Switch{Host: failedHost{}, UI: &world{}, Timeout: 2 * time.Minute}
		_, err := s.awaitCaughtUp(t.Context())
		if exitcode.Of(err) != exitcode.Failed || !strings.Contains(err.Error(), "nothing was deleted") {
			t.Errorf("awaitCaughtUp() = %v, want exit code 3 and the reason of the pass", err)
		}
	})
}
