package notices

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// alertingPeer is a node of a simulated cluster.
type alertingPeer struct {
	*NoLeaderAlerter
	id          string
	receivers   []string
	unreachable string        // receiver that this node cannot deliver to
	lag         time.Duration // how much later than the others it notices the outage
	diesAfter   time.Duration // 0 if it stays alive
	silentFor   time.Duration // how long it may not send
}

// playOutage simulates an hour without a leader, and returns the messages as "sender>receiver", sorted.
func playOutage(t *testing.T, peers []*alertingPeer) (sent []string) {
	t.Helper()
	var mu sync.Mutex
	start := time.Now()
	alive := func(p *alertingPeer) bool { return p.diesAfter == 0 || time.Since(start) < p.diesAfter }
	for _, p := range peers {
		p.NoLeaderAlerter = NewNoLeaderAlerter(NoLeaderConfig{
			Now: time.Now, RemindEvery: 24 * time.Hour,
			Self: p.id, Logger: slog.New(slog.DiscardHandler),
			Settings: func() (time.Duration, []string) { return time.Minute, p.receivers },
			MaySend:  func() bool { return time.Since(start) >= p.silentFor },
			Peers: func(context.Context) map[string]NoLeaderStatus {
				all := map[string]NoLeaderStatus{}
				for _, other := range peers {
					if other != p && alive(other) {
						all[other.id] = other.Status()
					}
				}
				return all
			},
			Send: func(_ context.Context, receiver string, _ time.Time, _ bool) error {
				<-time.After(3500 * time.Millisecond)
				if receiver == p.unreachable || !alive(p) {
					return errors.New("connection refused")
				}
				if took := time.Since(start); took < time.Minute || took > 90*time.Second {
					t.Errorf("%s got the alert after %v, want 60 to 90 s", receiver, took)
				}
				mu.Lock()
				defer mu.Unlock()
				sent = append(sent, p.id+">"+receiver)
				return nil
			},
		})
	}
	for time.Since(start) < time.Hour {
		for _, p := range peers {
			if alive(p) {
				p.Tick(t.Context(), time.Since(start) < p.lag)
			}
		}
		<-time.After(time.Second)
	}
	for _, p := range peers {
		p.Wait()
	}
	slices.Sort(sent)
	return sent
}

func TestEveryReceiverGetsOneAlert(t *testing.T) {
	mail, both := []string{"mail"}, []string{"hook", "mail"}
	for name, test := range map[string]struct {
		lowest alertingPeer
		want   []string
	}{
		"the lowest ID sends":                {alertingPeer{receivers: both}, []string{"a>hook", "a>mail"}},
		"it may not send until later":        {alertingPeer{receivers: both, silentFor: 5 * time.Minute}, []string{"b>hook", "b>mail"}},
		"it has no settings":                 {alertingPeer{}, []string{"b>hook", "b>mail"}},
		"its settings are old":               {alertingPeer{receivers: mail}, []string{"a>mail", "b>hook"}},
		"it cannot reach the mail server":    {alertingPeer{receivers: both, unreachable: "mail"}, []string{"a>hook", "b>mail"}},
		"it notices the outage a bit later":  {alertingPeer{receivers: both, lag: 4 * time.Second}, []string{"a>hook", "a>mail"}},
		"it notices the outage much later":   {alertingPeer{receivers: both, lag: 5 * time.Minute}, []string{"b>hook", "b>mail"}},
		"it dies while the message is sent":  {alertingPeer{receivers: both, diesAfter: 62 * time.Second}, []string{"b>hook", "b>mail"}},
		"it dies after the message was sent": {alertingPeer{receivers: both, diesAfter: 70 * time.Second}, []string{"a>hook", "a>mail"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				test.lowest.id = "a"
				got := playOutage(t, []*alertingPeer{{id: "c", receivers: both}, {id: "b", receivers: both}, &test.lowest})
				if !slices.Equal(got, test.want) {
					t.Errorf("messages = %q, want %q", got, test.want)
				}
			})
		})
	}
}

func TestSilentNodeDoesNotRepeatTheAlertOfADeadOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mail := []string{"mail"}
		worker := &alertingPeer{id: "a", receivers: mail, silentFor: 2 * time.Minute}
		got := playOutage(t, []*alertingPeer{worker, {id: "b", receivers: mail, diesAfter: 2 * time.Minute}})
		if want := []string{"b>mail"}; !slices.Equal(got, want) {
			t.Errorf("messages = %q, want %q", got, want)
		}
	})
}

func TestAlertIsRetriedAndRepeatedForTheNextOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		failures, delivered := 2, 0
		a := NewNoLeaderAlerter(NoLeaderConfig{
			Now: time.Now, RemindEvery: 24 * time.Hour,
			Logger:   slog.New(slog.DiscardHandler),
			Settings: func() (time.Duration, []string) { return time.Minute, []string{"mail"} },
			Peers:    func(context.Context) map[string]NoLeaderStatus { return nil },
			Resolve:  func(context.Context, NoLeaderAlarm) error { return nil },
			Send: func(context.Context, string, time.Time, bool) error {
				failures--
				if failures >= 0 {
					return errors.New("connection refused")
				}
				delivered++
				return nil
			},
		})
		for i, step := range []struct {
			hasLeader     bool
			seconds, want int
		}{{false, 59, 0}, {false, 30, 1}, {false, 3600, 1}, {true, 1, 1}, {false, 59, 1}, {true, 1, 1}, {false, 62, 2}} {
			for range step.seconds {
				a.Tick(t.Context(), step.hasLeader)
				a.Wait()
				<-time.After(time.Second)
			}
			if delivered != step.want {
				t.Fatalf("after step %d, %d alerts were delivered, want %d", i, delivered, step.want)
			}
		}
	})
}

func TestUnconfirmedLeaderDoesNotEndAnOutage(t *testing.T) {
	confirmed := false
	a := NewNoLeaderAlerter(NoLeaderConfig{
		Now: time.Now, RemindEvery: 24 * time.Hour,
		Settings:      func() (time.Duration, []string) { return time.Hour, nil },
		ConfirmLeader: func(context.Context) bool { return confirmed },
	})
	a.Tick(t.Context(), false)
	for _, confirmed = range []bool{false, true} {
		a.Tick(t.Context(), true)
		if got := a.Status().Leaderless; got == confirmed {
			t.Errorf("Leaderless = %v after ConfirmLeader returned %v", got, confirmed)
		}
	}
}

func TestAllClearNeedsEitherTheProcessOrItsDisk(t *testing.T) {
	for file, restarts := range map[string]bool{"alarm": true, "unwritable/alarm": false} {
		synctest.Test(t, func(t *testing.T) {
			attempts := 0
			cfg := NoLeaderConfig{
				Now: time.Now, RemindEvery: time.Hour, File: t.TempDir() + "/" + file, Logger: slog.New(slog.DiscardHandler),
				Settings: func() (time.Duration, []string) { return 0, []string{"mail"} },
				Peers:    func(context.Context) map[string]NoLeaderStatus { return nil },
				Send:     func(context.Context, string, time.Time, bool) error { return nil },
				Resolve: func(context.Context, NoLeaderAlarm) error {
					attempts++
					if attempts == 1 {
						return errors.New("not the leader")
					}
					return nil
				},
			}
			a := NewNoLeaderAlerter(cfg)
			a.Tick(t.Context(), false)
			a.Wait()
			for range 5 {
				if restarts {
					a = NewNoLeaderAlerter(cfg)
				}
				a.Tick(t.Context(), true)
				<-time.After(minAlertBackoff)
			}
			if attempts != 2 {
				t.Errorf("with the file %s, Resolve was called %d times, want one failure and one success", file, attempts)
			}
		})
	}
}

func TestCovers(t *testing.T) {
	mail := []string{"mail"}
	for name, c := range map[string]struct {
		peer           NoLeaderStatus
		precedes, want bool
	}{
		"delivered":              {NoLeaderStatus{Delivered: mail}, false, true},
		"sending":                {NoLeaderStatus{Sending: mail}, false, true},
		"offered by a lower ID":  {NoLeaderStatus{Offered: mail}, true, true},
		"offered by a higher ID": {NoLeaderStatus{Offered: mail}, false, false},
		"another recipient":      {NoLeaderStatus{Offered: []string{"hook"}}, true, false},
	} {
		if got := c.peer.covers("mail", c.precedes); got != c.want {
			t.Errorf("%s: covers() = %v, want %v", name, got, c.want)
		}
	}
}

func TestStatus(t *testing.T) {
	now := time.Now()
	a := NewNoLeaderAlerter(NoLeaderConfig{
		Now:      func() time.Time { return now },
		Settings: func() (time.Duration, []string) { return time.Minute, []string{"done", "sending", "failed", "new"} },
	})
	for lasted, want := range map[time.Duration]string{
		time.Minute - headStart - 1: "[done] [sending] []", time.Minute - headStart: "[done] [sending] [new]",
	} {
		a.outage = &leaderOutage{since: now.Add(-lasted), deliveries: map[string]*alertDelivery{
			"done": {remindAt: now.Add(1)}, "sending": {sending: true}, "failed": {retryAt: now.Add(1)},
		}}
		if s := a.Status(); fmt.Sprint(s.Delivered, s.Sending, s.Offered) != want {
			t.Errorf("Status() = %+v after %v, want delivered, sending and offered to be %s", s, lasted, want)
		}
	}
}
