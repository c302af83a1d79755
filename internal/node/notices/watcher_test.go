package notices

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/api"
	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/settings"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/node/peers"
	"github.com/bucketbrigade/brigade/notify"
	"github.com/bucketbrigade/brigade/scheduler"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

const selfID, otherID = "222222222222aaaa", "333333333333bbbb"

// watcherBench has a watcher see what a test shows it.
type watcherBench struct {
	t *testing.T
	*watcher
	index uint64
	leads string
	seen  []peers.Node
	stand scheduler.Status
}

// watching runs a test with a watcher of its own, in a time of its own.
func watching(t *testing.T, do func(t *testing.T, b *watcherBench)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		b := &watcherBench{t: t, leads: selfID, seen: []peers.Node{{ID: selfID, State: client.Alive, Address: "one"}, {ID: otherID, State: client.Alive, Address: "two"}}}
		b.watcher = &watcher{Sources: Sources{
			Self: selfID, Machine: fsm.NewMachine(), Now: time.Now, Leader: func() string { return b.leads }, Logger: slog.New(slog.DiscardHandler),
			Ready: func(context.Context) error { return nil }, Nodes: func() []peers.Node { return b.seen },
			Status: func(string) (scheduler.Status, bool) { return b.stand, true },
			Post:   func(_ context.Context, p fsm.PostNotice) error { return b.apply(fsm.Stamp(p, time.Now().UnixNano())) },
		}}
		do(t, b)
	})
}

func (b *watcherBench) apply(c fsm.Command) error {
	entry, err := fsm.EncodeAt(b.Machine.Level(), c)
	if err != nil {
		b.t.Fatal(err)
	}
	b.index++
	return b.Machine.Apply(b.index, entry).(fsm.Result).Err
}

// after lets the watcher look for a time, and returns what was posted meanwhile.
func (b *watcherBench) after(d time.Duration) (kinds []string) {
	b.t.Helper()
	before := uint64(0)
	b.Machine.Read(func(s *fsm.State) {
		for _, n := range s.Notices() {
			before = n.ID
		}
	})
	for end := time.Now().Add(d); !time.Now().After(end); time.Sleep(max(checkEvery, d/1000)) {
		b.check(b.t.Context())
	}
	b.Machine.Read(func(s *fsm.State) {
		for _, n := range s.Notices() {
			if n.ID > before {
				kinds = append(kinds, n.Kind+" "+n.Node+n.Job)
			}
		}
	})
	return kinds
}

func (b *watcherBench) wants(d time.Duration, want ...string) {
	b.t.Helper()
	if got := b.after(d); !slices.Equal(got, want) {
		b.t.Errorf("within %v: %q, want %q", d, got, want)
	}
}

// TestWatchOfNodes: those of a fresh cluster are no news, nor is one that restarts within seconds.
func TestWatchOfNodes(t *testing.T) {
	watching(t, func(_ *testing.T, b *watcherBench) {
		b.must(fsm.RaiseLevel{Level: fsm.MinLevel})
		other := &b.seen[1]
		b.wants(time.Minute)
		other.State = client.Dead
		b.wants(20 * time.Second)
		other.State = client.Alive
		b.wants(20 * time.Second)
		other.State = client.Dead
		b.wants(25 * time.Second)
		b.wants(10*time.Second, "node-dead 333333333333")
		b.wants(time.Hour)
		b.leads = otherID
		b.wants(10 * time.Second)
		b.leads = selfID
		b.wants(time.Minute)
		other.State = client.Alive
		b.wants(10*time.Second, "node-back 333333333333")
		b.seen = append(b.seen, peers.Node{ID: "444444444444cccc", State: client.Alive})
		b.wants(10*time.Second, "node-joined 444444444444")
		b.seen[2].State = client.Left
		b.wants(10*time.Second, "node-left 444444444444")
		b.seen = b.seen[:2]
		b.wants(time.Hour)
		b.seen[1].DiskLow = true
		b.wants(time.Hour, "disk-low 333333333333")
		b.seen[1].DiskLow = false
		b.wants(10*time.Second, "disk-ok 333333333333")
		b.seen[1].DiskLow = true
		b.wants(10*time.Second, "disk-low 333333333333")
	})
}

// TestWatchOfLeaders: another one is news, the first one is not.
func TestWatchOfLeaders(t *testing.T) {
	watching(t, func(_ *testing.T, b *watcherBench) {
		b.wants(10 * time.Second)
		b.leads = otherID
		b.wants(10 * time.Second)
		if err := b.Post(t.Context(), fsm.PostNotice{Kind: string(notify.LeaderChanged), Key: keyLeader, Value: otherID, Node: "333333333333"}); err != nil {
			t.Fatal(err)
		}
		b.leads = selfID
		b.wants(10*time.Second, "leader-changed 222222222222")
	})
}

// running gives the bench a job that runs.
func (b *watcherBench) running() *fsm.Job {
	b.t.Helper()
	nonce := []byte("0123456789abcdef")
	for _, c := range []fsm.Command{
		fsm.SubmitJob{ID: "j", Nonce: nonce, Kind: "copy", Spec: []byte(`{}`), At: 1}, fsm.StartPass{Job: "j", Nonce: nonce, Pass: 1, At: 2},
	} {
		if err := b.apply(c); err != nil {
			b.t.Fatal(err)
		}
	}
	var job *fsm.Job
	b.Machine.Read(func(s *fsm.State) { job = s.Job("j") })
	return job
}

// TestWatchOfFailures: told once in a pass, and not of a handful of objects.
func TestWatchOfFailures(t *testing.T) {
	watching(t, func(_ *testing.T, b *watcherBench) {
		b.running()
		b.stand.Counts = fsm.Counts{Copied: 40, Failed: 9}
		b.wants(5 * time.Second)
		b.stand.Counts = fsm.Counts{Copied: 950, Failed: 50}
		b.wants(5 * time.Second)
		b.stand.Counts.Failed = 51
		b.wants(5*time.Second, "error-share j")
		b.stand.Counts.Failed = 500
		b.wants(5 * time.Second)
		b.Machine.Read(func(s *fsm.State) {
			if n := s.Notices()[0]; n.Reason != "51 of 1,001 objects processed so far have failed (5.1%; the threshold is 5%)" {
				t.Errorf("the reason is %q", n.Reason)
			}
		})
	})
}

// TestPlanOfNotices: what holds, by itself and where it is set.
func TestPlanOfNotices(t *testing.T) {
	sealer := testSealer(t)
	sealed := func(name, value string) string {
		return fsm.SealedSetting(sealer.Seal([]byte(value), settings.Binding(name)))
	}
	p := parseConfig(nil, sealer, time.Now)
	if p.mailer != nil || p.severity != notify.Warning || p.digest != 0 || errorShareOf(nil) != 0.05 || len(p.receivers()) > 0 {
		t.Errorf("without settings: %+v", p)
	}
	values := map[string]string{
		"mail.from": "b@qq.com", "mail.to": "a@b.c, d@e.f", "mail.user": "u", "mail.password": sealed("mail.password", "pw"), "notify.severity": "info",
		"notify.digest": "1h", "notify.error_share": "0%", "webhook.chat.url": sealed("webhook.chat.url", "https://x/"), "webhook.chat.secret": sealed("webhook.chat.secret", "s"),
		"webhook.half.kind": "slack",
	}
	p = parseConfig(values, sealer, time.Now)
	if p.mailErr != nil || p.mailer.String() != "smtp.qq.com:465 (tls)" || p.mailer.Password != "pw" {
		t.Errorf("mail by %v: %v", p.mailer, p.mailErr)
	}
	got := p.receivers()
	slices.Sort(got)
	if want := []string{"mail:a@b.c", "mail:d@e.f", "webhook:chat"}; !slices.Equal(got, want) || p.hooks["chat"].hook.Secret != "s" || p.hooks["chat"].hook.Kind != "json" {
		t.Errorf("receivers %v, want %v", got, want)
	}
	if p.severity != notify.Info || p.digest != time.Hour || errorShareOf(values) != 0 {
		t.Errorf("plan = %+v, want severity info, a 1h digest and an error share of 0", p)
	}
	values["mail.password"] = sealed("mail.user", "pw") // belongs elsewhere
	if p = parseConfig(values, sealer, time.Now); p.mailErr == nil || !strings.Contains(p.mailErr.Error(), "set it again") || !p.hasUnopenedSecret() {
		t.Errorf("a password of another setting is opened: %v", p.mailErr)
	}
	if text := fmt.Sprintf("%v %+v %#v", p.mailer, p.hooks["chat"].hook, p.hooks["chat"].hook); strings.Contains(text, "https://x/") {
		t.Errorf("a secret shows: %s", text)
	}
}

func testSealer(t *testing.T) api.Sealer {
	t.Helper()
	s, err := job.LoadSealer(t.TempDir() + "/key")
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestErrorShareIsPostedOnlyWhenItIsNews(t *testing.T) {
	for name, change := range map[string]func(*watcherBench){
		"already posted": func(b *watcherBench) { b.wants(0, "error-share j") },
		"turned off": func(b *watcherBench) {
			b.must(fsm.SetSettings{Settings: map[string]string{"notify.error_share": "0%"}})
		},
		"an open alert": func(b *watcherBench) {
			b.must(fsm.PostNotice{Kind: "job-stalled", Job: "j", Alert: &fsm.Alert{Condition: fsm.ConditionStalled}})
		},
		"not the leader": func(b *watcherBench) { b.leads = otherID },
	} {
		watching(t, func(t *testing.T, b *watcherBench) {
			b.must(fsm.RaiseLevel{Level: fsm.MaxLevel})
			b.running()
			b.wants(5 * time.Second)
			b.stand.Counts.Failed = minForErrorShare
			change(b)
			before := b.index
			b.after(0)
			if b.index != before {
				t.Errorf("%s: the watcher posted %d commands, want none", name, b.index-before)
			}
		})
	}
}

func TestFailureToPostIsLogged(t *testing.T) {
	for err, want := range map[error]bool{nil: false, protocol.ErrNotLeader: false, errors.New("disk full"): true} {
		watching(t, func(t *testing.T, b *watcherBench) {
			var log strings.Builder
			b.Logger = slog.New(slog.NewTextHandler(&log, nil))
			b.Post = func(context.Context, fsm.PostNotice) error { return err }
			b.check(t.Context())
			if (log.Len() > 0) != want {
				t.Errorf("check() logged %q after the error %v, want a warning: %v", &log, err, want)
			}
		})
	}
}
