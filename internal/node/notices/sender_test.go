//go:build integration

package notices

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/settings"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/notify"
	"github.com/bucketbrigade/brigade/scheduler/outbox"
	"github.com/bucketbrigade/brigade/test/ports"
	"github.com/bucketbrigade/brigade/test/servers"
)

// senderBench is a sender with a job in its state.
type senderBench struct {
	t *testing.T
	*Sender
	index uint64
	job   *fsm.Job
	mail  *servers.Mail
}

func newSenderBench(t *testing.T, more map[string]string) *senderBench {
	t.Helper()
	mail, sealer := servers.StartMail(t), testSealer(t)
	n := &Sender{
		configCache: configCache{machine: fsm.NewMachine(), sealer: sealer, node: "node", now: time.Now},
		problems:    map[string]deliveryProblem{},
	}
	b := &senderBench{t: t, Sender: n, mail: mail}
	pem, err := os.ReadFile(mail.CAFile)
	if err != nil {
		t.Fatal(err)
	}
	values := map[string]string{
		settings.MailFrom: "b@test.local", settings.MailTo: "ops@test.local", settings.MailHost: "localhost", settings.MailPort: fmt.Sprint(mail.StartTLS), settings.MailUser: mail.User,
		settings.MailSecurity: "starttls", settings.MailCA: string(pem),
		settings.MailPassword: fsm.SealedSetting(sealer.Seal([]byte(mail.Password), settings.Binding(settings.MailPassword))),
	}
	for name, value := range more {
		values[name] = value
	}
	b.apply(fsm.SetSettings{Settings: values})
	spec, err := json.Marshal(fsm.Spec{
		Version: 1, ID: "j", Type: "copy", Source: fsm.Side{URL: "s3://from/"}, Destination: &fsm.Side{URL: "s3://to/"},
		Notify: fsm.NotifySpec{Mail: []string{"owner@test.local", "ops@test.local"}},
	})
	if err != nil {
		t.Fatal(err)
	}
	nonce := []byte("0123456789abcdef")
	b.apply(fsm.SubmitJob{ID: "j", Nonce: nonce, Kind: "copy", Spec: spec, At: 1})
	b.apply(fsm.StartPass{Job: "j", Nonce: nonce, Pass: 1, At: 2})
	b.machine.Read(func(s *fsm.State) { b.job = s.Job("j") })
	return b
}

func (b *senderBench) apply(c fsm.Command) {
	b.t.Helper()
	entry, err := fsm.Encode(c)
	if err != nil {
		b.t.Fatal(err)
	}
	b.index++
	if err := b.machine.Apply(b.index, entry).(fsm.Result).Err; err != nil {
		b.t.Fatal(err)
	}
}

// TestSenderKnowsReceivers: those of a job are told of all that concerns it, those of the cluster by severity.
func TestSenderKnowsReceivers(t *testing.T) {
	b := newSenderBench(t, map[string]string{settings.NotifyDigest: "1h"})
	for _, test := range []struct {
		notice fsm.Notice
		want   string
		window time.Duration
	}{
		{fsm.Notice{Kind: fsm.NoticeJobDone, Job: "j", Nonce: b.job.Nonce}, "mail:ops@test.local mail:owner@test.local", time.Hour},
		{fsm.Notice{Kind: fsm.NoticeJobFailed, Job: "j", Nonce: b.job.Nonce}, "mail:ops@test.local mail:owner@test.local", 0},
		{fsm.Notice{Kind: fsm.NoticeJobFailed, Job: "j", Nonce: []byte("another job")}, "mail:ops@test.local", 0},
		{fsm.Notice{Kind: fsm.NoticeJobDone, Job: "gone"}, "mail:ops@test.local", time.Hour},
		{fsm.Notice{Kind: string(notify.NodeJoined)}, "", time.Hour},
		{fsm.Notice{Kind: string(notify.JobRecovered), Closes: []string{fsm.NoticeJobFailed}}, "mail:ops@test.local", time.Hour},
		{fsm.Notice{Kind: string(notify.NodeBack)}, "mail:ops@test.local", 0},
		{fsm.Notice{Kind: string(notify.JobStalled)}, "mail:ops@test.local", time.Hour},
		{fsm.Notice{Kind: "of a later version"}, "mail:ops@test.local", 0},
	} {
		if got := strings.Join(b.Receivers(&test.notice), " "); got != test.want {
			t.Errorf("%s of %q: %s, want %s", test.notice.Kind, test.notice.Job, got, test.want)
		}
		if got := b.Window(&test.notice); got != test.window {
			t.Errorf("%s waits %v, want %v", test.notice.Kind, got, test.window)
		}
	}
	b.apply(fsm.SetSettings{Settings: map[string]string{settings.NotifySeverity: "warning"}})
	if got := b.Receivers(&fsm.Notice{Kind: fsm.NoticeJobDone, Job: "gone"}); len(got) > 0 {
		t.Errorf("a severity that was set is not kept to: %v", got)
	}
	b.apply(fsm.SetSettings{Settings: map[string]string{settings.MailFrom: ""}})
	if got := b.Receivers(&fsm.Notice{Kind: fsm.NoticeJobFailed, Job: "j", Nonce: b.job.Nonce}); len(got) > 0 {
		t.Errorf("without a sender: %v", got)
	}
}

// TestSenderKeepsWhatSettingsAreToBlameFor, and gives up what a receiver will never take.
func TestSenderKeepsWhatSettingsAreToBlameFor(t *testing.T) {
	b := newSenderBench(t, nil)
	tell := func(to string) error {
		return b.Notify(t.Context(), to, []*fsm.Notice{{ID: 7, Kind: fsm.NoticeJobFailed, At: 1, Job: "j", Nonce: b.job.Nonce, Pass: 1, State: fsm.Failed}})
	}
	if err := tell("mail:bounce@test.local"); !errors.Is(err, outbox.ErrUndeliverable) {
		t.Errorf("a receiver that is not there: %v", err)
	}
	for name, wrong := range map[string]string{
		settings.MailPassword: fsm.SealedSetting(b.sealer.Seal([]byte("wrong"), settings.Binding(settings.MailPassword))),
		settings.MailCA:       "", settings.MailPort: "1", settings.MailHost: ports.NoHost,
	} {
		var before string
		b.machine.Read(func(s *fsm.State) { before = s.Setting(name) })
		b.apply(fsm.SetSettings{Settings: map[string]string{name: wrong}})
		if err := tell("mail:ops@test.local"); err == nil || errors.Is(err, outbox.ErrUndeliverable) {
			t.Errorf("with a wrong %s: %v", name, err)
		}
		all := API{b.Sender}.Receivers()
		if i := slices.IndexFunc(all, func(r client.NoticeReceiver) bool { return r.Name == "mail:ops@test.local" }); i < 0 || all[i].Problem == "" || all[i].ProblemAt == nil {
			t.Errorf("with a wrong %s the status is %+v", name, all)
		}
		b.apply(fsm.SetSettings{Settings: map[string]string{name: before}})
	}
	if err := errors.Join(tell("mail:ops@test.local"), tell("mail:ops@test.local")); err != nil {
		t.Fatal(err)
	}
	kept := b.mail.Kept(t)
	if len(kept) != 2 || kept[0].Header(t, "Message-ID") != kept[1].Header(t, "Message-ID") {
		t.Errorf("%d messages, or two IDs", len(kept))
	}
	if text := string(kept[0].Message); !strings.Contains(text, "s3://from/") || !strings.Contains(text, "s3://to/") {
		t.Errorf("the message lacks the job's sides:\n%s", text)
	}
}

func TestLocationOf(t *testing.T) {
	for want, side := range map[string]fsm.Side{
		"old: (s3://minio:9000)": {URL: "s3:///?endpoint=http://minio:9000", Remote: "old"},
		"s3://minio:9000":        {URL: "s3:///?endpoint=http://minio:9000"},
		"s3://photos/2024/":      {URL: "s3://photos/2024/"},
		"file:///photos":         {URL: "file:///photos"},
	} {
		if got := locationOf(&side); got != want {
			t.Errorf("locationOf(%q) = %q, want %q", side.URL, got, want)
		}
	}
}
