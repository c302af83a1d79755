package scheduler

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/outbox"
)

// mouth is a Notifier that remembers.
type mouth struct {
	to     []string
	length time.Duration
	takes  time.Duration

	mu   sync.Mutex
	fail map[string]error // by receiver
	told []string         // "receiver: kinds"
	last time.Time
}

func (m *mouth) Receivers(*fsm.Notice) []string { return m.to }

func (m *mouth) Window(n *fsm.Notice) time.Duration {
	if n.Kind == "urgent" {
		return 0
	}
	return m.length
}

func (*mouth) Quota(string) (int, time.Duration) { return 0, 0 }

func (m *mouth) Notify(ctx context.Context, who string, notices []*fsm.Notice) error {
	after(m.takes)
	m.mu.Lock()
	defer m.mu.Unlock()
	if err := m.fail[who]; err != nil {
		return err
	}
	text := who + ":"
	for _, n := range notices {
		text += fmt.Sprintf(" %s%d", n.Kind, n.ID)
	}
	m.told = append(m.told, text)
	m.last = time.Now()
	return ctx.Err()
}

func (m *mouth) set(who string, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.fail == nil {
		m.fail = map[string]error{}
	}
	m.fail[who] = err
}

func (m *mouth) heard() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := slices.Clone(m.told)
	slices.Sort(all)
	return all
}

func with(m *mouth) func(*LeaderConfig) {
	return func(c *LeaderConfig) {
		c.Notifier = m
		c.Critical = func(n *fsm.Notice) bool { return strings.HasPrefix(n.Kind, "urgent") }
	}
}

func (r *rig) waiting() (n int) {
	r.log.machine.Read(func(s *fsm.State) { n = len(s.Notices()) })
	return n
}

func (r *rig) post(kinds ...string) {
	r.t.Helper()
	for _, k := range kinds {
		r.must(fsm.PostNotice{Kind: k})
	}
}

// TestOutboxTellsEveryReceiverOnce: and then is empty.
func TestOutboxTellsEveryReceiverOnce(t *testing.T) {
	m := &mouth{to: []string{"a", "b"}}
	bubble(t, func(t *testing.T, r *rig) {
		r.post("urgent", "urgent")
		r.eventually("all told", func() bool { return r.waiting() == 0 })
		if got, want := m.heard(), []string{"a: urgent1", "a: urgent2", "b: urgent1", "b: urgent2"}; !slices.Equal(got, want) {
			t.Errorf("told %v, want %v", got, want)
		}
	}, with(m))
}

// TestOutboxWithoutReceivers: what nobody is to be told of does not stay.
func TestOutboxWithoutReceivers(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.post("urgent")
		r.eventually("gone", func() bool { return r.waiting() == 0 })
	}, with(&mouth{}))
}

// TestOutboxOutlivesServers: a receiver that is away for ten minutes gets everything, in order, and others do not wait for it.
func TestOutboxOutlivesServers(t *testing.T) {
	m := &mouth{to: []string{"a", "b"}}
	m.set("a", errors.New("connection refused"))
	bubble(t, func(t *testing.T, r *rig) {
		r.post("urgent", "urgent", "urgent")
		r.eventually("b told", func() bool { return len(m.heard()) == 3 })
		after(10 * time.Minute)
		r.post("urgent")
		if got := r.waiting(); got != 4 {
			t.Errorf("waiting() = %d, want 4", got)
		}
		m.set("a", nil)
		after(outbox.MaxBackoff)
		r.eventually("a told", func() bool { return r.waiting() == 0 })
		if got := m.heard(); len(got) != 8 || !slices.IsSorted(got) {
			t.Errorf("delivered = %v, want 8 messages in order", got)
		}
	}, with(m))
}

func TestOutboxRetriesAfterSettingsChange(t *testing.T) {
	for name, takes := range map[string]time.Duration{"during a backoff": 0, "during a delivery": time.Hour} {
		m := &mouth{to: []string{"a"}, takes: takes}
		m.set("a", errors.New("connection refused"))
		bubble(t, func(t *testing.T, r *rig) {
			r.post("urgent")
			after(11 * time.Minute)
			if takes == 0 {
				m.set("a", nil)
			}
			r.must(fsm.SetSettings{Settings: map[string]string{"mail.port": "587"}})
			if takes > 0 {
				after(takes - 11*time.Minute + time.Second) // The delivery with the old settings fails.
			}
			m.set("a", nil)
			after(takes + time.Second)
			if got := m.heard(); len(got) != 1 {
				t.Errorf("delivered after a change %s = %q, want one message without a backoff", name, got)
			}
		}, with(m))
	}
}

// TestOutboxRefused: a receiver that refuses for good is not asked again, and loses nobody else's.
func TestOutboxRefused(t *testing.T) {
	m := &mouth{to: []string{"a", "b"}}
	m.set("a", fmt.Errorf("550 no such user: %w", outbox.ErrUndeliverable))
	bubble(t, func(t *testing.T, r *rig) {
		r.post("urgent")
		r.eventually("gone", func() bool { return r.waiting() == 0 })
		if got := m.heard(); !slices.Equal(got, []string{"b: urgent1"}) {
			t.Errorf("delivered = %q, want [\"b: urgent1\"]", got)
		}
	}, with(m))
}

// TestOutboxGathers: what can wait goes as one message when its window closes; what cannot goes at once.
func TestOutboxGathers(t *testing.T) {
	m := &mouth{to: []string{"a"}, length: 10 * time.Minute}
	bubble(t, func(t *testing.T, r *rig) {
		began := time.Now().Truncate(m.length).Add(m.length)
		after(time.Until(began))
		r.post("calm", "urgent", "calm")
		after(time.Minute)
		synctest.Wait()
		if got := m.heard(); !slices.Equal(got, []string{"a: urgent2"}) {
			t.Errorf("delivered = %q, want [\"a: urgent2\"]", got)
		}
		after(10 * time.Minute)
		r.eventually("told", func() bool { return r.waiting() == 0 })
		if got := m.heard(); !slices.Equal(got, []string{"a: calm1 calm3", "a: urgent2"}) {
			t.Errorf("delivered = %q, want [\"a: calm1 calm3\" \"a: urgent2\"]", got)
		}
	}, with(m))
}

func TestOutboxCombinesABurstOfRoutineNotices(t *testing.T) {
	m := &mouth{to: []string{"a"}}
	bubble(t, func(t *testing.T, r *rig) {
		r.post(slices.Repeat([]string{"calm"}, 80)...)
		after(time.Minute)
		synctest.Wait()
		heard := m.heard()
		if got := strings.Count(strings.Join(heard, ""), "calm"); got != 80 || len(heard) != outbox.HourlySingles+1 {
			t.Errorf("a minute after 80 notices, %d were delivered in %d messages, want 80 in %d", got, len(heard), outbox.HourlySingles+1)
		}
	}, with(m))
}

func TestOutboxSendsCriticalAlertsFirst(t *testing.T) {
	for name, wait := range map[string]time.Duration{"slow routine messages are queued": 0, "the cap is reached": 20 * time.Minute} {
		t.Run(name, func(t *testing.T) {
			m := &mouth{to: []string{"a"}, takes: 5 * time.Second}
			bubble(t, func(t *testing.T, r *rig) {
				r.post(slices.Repeat([]string{"calm"}, 80)...)
				after(wait)
				r.post("calm", "urgent")
				after(m.takes + time.Second)
				synctest.Wait()
				if !slices.Contains(m.heard(), "a: urgent82") {
					t.Errorf("delivered %q, want the critical alert among them", m.heard())
				}
			}, with(m))
		})
	}
}

func TestOutboxNeverCapsCriticalAlerts(t *testing.T) {
	m := &mouth{to: []string{"a"}, takes: time.Second}
	bubble(t, func(t *testing.T, r *rig) {
		for range 2 * outbox.HourlyCap {
			r.post("urgent")
			r.eventually("the alert is delivered", func() bool { return r.waiting() == 0 })
		}
		r.post(append(slices.Repeat([]string{"urgent"}, 100), "urgent-other")...)
		after(5 * time.Second)
		synctest.Wait()
		if heard := m.heard(); r.waiting() > 0 || !slices.Contains(heard, "a: urgent-other221") {
			t.Errorf("%d alerts wait after 5 s, want none, and the other kind in a message of its own: %q", r.waiting(), heard)
		}
	}, with(m))
}

// TestOutboxOfANewLeader: what was told but not acknowledged is told again, as the same message; what was acknowledged is not.
func TestOutboxOfANewLeader(t *testing.T) {
	m := &mouth{to: []string{"a"}}
	bubble(t, func(t *testing.T, r *rig) {
		r.post("urgent")
		r.eventually("told", func() bool { return r.waiting() == 0 })
		r.post("urgent")
		r.log.set(func(l *fakeLog) { l.fail = errors.New("leadership lost") })
		r.eventually("told twice", func() bool { return len(m.heard()) >= 2 })
		r.stop()
		r.log.set(func(l *fakeLog) { l.fail = nil })
		r.start(with(m))
		r.eventually("told by the next", func() bool { return r.waiting() == 0 })
		got := slices.Compact(m.heard())
		if !slices.Equal(got, []string{"a: urgent1", "a: urgent2"}) {
			t.Errorf("delivered = %q, want [\"a: urgent1\" \"a: urgent2\"], ignoring repeats", m.heard())
		}
	}, with(m))
}
