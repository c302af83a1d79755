package notices

import (
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/node/peers"
	"github.com/bucketbrigade/brigade/notify"
)

// wantTranslated checks that n shows english in an English message, and only chinese in a Chinese one.
func wantTranslated(t *testing.T, s *Sender, n notify.Notice, english, chinese string) {
	t.Helper()
	for lang, want := range map[string]string{"en": english, "zh": chinese} {
		r, err := notify.NewRenderer(s.cluster(), lang)
		if err != nil {
			t.Fatal(err)
		}
		m, err := r.Render([]notify.Notice{n})
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(m.Text, want) || !strings.Contains(m.HTML, want) {
			t.Errorf("the %s message for %s is %q, want %q in it and in its HTML", lang, n.Kind, m.Text, want)
		}
		if lang == "zh" && strings.Contains(m.Subject+m.Text+m.HTML, english) {
			t.Errorf("the zh message for %s contains %q, want it translated", n.Kind, english)
		}
	}
}

func TestReasonsAreTranslated(t *testing.T) {
	const english, chinese = "the job was edited", "任务被修改过"
	s := &Sender{configCache: configCache{machine: fsm.NewMachine()}}
	for _, kind := range []notify.Kind{
		notify.JobFailed, notify.JobPaused, notify.JobStalled, notify.JobLagging, notify.JobOverdue,
		notify.Mismatch, notify.ErrorShare, notify.CredentialRefused,
	} {
		wantTranslated(t, s, notify.Notice{Kind: kind, Reason: english, Job: &notify.Job{}}, english, chinese)
	}
	for _, j := range []*notify.Job{
		{Failures: []notify.Failures{{Class: "auth", Count: 1, Key: "k", Cause: english}}},
		{Buckets: &notify.Buckets{Problems: []notify.BucketProblem{{Bucket: "b", Reason: english}}}},
	} {
		wantTranslated(t, s, notify.Notice{Kind: notify.JobFailed, Job: j}, english, chinese)
	}
	const share = "6 of 100 objects processed so far have failed (6.0%; the threshold is 5%)"
	wantTranslated(t, s, notify.Notice{Kind: notify.ErrorShare, Reason: share}, share, "100 个对象中有 6 个失败")
}

func TestUnprovenPassIsTranslatedByCode(t *testing.T) {
	watching(t, func(t *testing.T, b *watcherBench) {
		s := b.submitCopy("s3://from/")
		b.must(fsm.StartPass{Job: "j", Nonce: jobNonce, Pass: 1}, fsm.AssignTasks{Grants: []fsm.Grant{{Task: 1, Node: "n"}}})
		b.must(
			fsm.AdvanceTask{Task: 1, Epoch: b.index, Done: true, Counts: fsm.Counts{Listed: 2, Filtered: 2, Kept: 2}},
			fsm.FinishPass{Job: "j", Nonce: jobNonce, Pass: 1},
		)
		n := s.notice(t.Context(), b.mail(0)[0])
		const english = "2 objects differ"
		if !strings.HasPrefix(n.Job.Unproven, english) { // Webhooks give this field to programs.
			t.Errorf("notice() has Unproven %q, want the prefix %q", n.Job.Unproven, english)
		}
		wantTranslated(t, s, n, english, "2 个对象与源端不同")
	})
}

// fixedMembers is a membership that does not know which nodes it needs.
type fixedMembers struct {
	peers.Members
	nodes []peers.Node
}

func (m fixedMembers) Nodes() []peers.Node { return m.nodes }
func (fixedMembers) Halt() *client.Halt    { return nil }

func TestCauseOfNoLeaderIsTranslated(t *testing.T) {
	watching(t, func(t *testing.T, b *watcherBench) {
		s := b.submitCopy("s3://from/")
		b.must(fsm.SetSettings{Settings: map[string]string{"mail.language": "zh", "notify.no_leader": "2m"}})
		n := s.noLeaderAlert(time.Now(), false, fixedMembers{nodes: []peers.Node{
			{ID: "a", State: client.Alive, DiskLow: true}, {ID: "b", State: client.Dead, Stopped: true},
		}})
		const english = "there has been no contact with a leader for 2m0s; 1 of 2 nodes reachable; " +
			"a is low on disk space; b is stopped"
		if n.Reason != english { // Webhooks give this field to programs.
			t.Errorf("noLeaderAlert() has the reason %q, want %q", n.Reason, english)
		}
		r, err := notify.NewRenderer(s.cluster(), "zh")
		if err != nil {
			t.Fatal(err)
		}
		m, err := r.Render([]notify.Notice{n})
		if err != nil {
			t.Fatal(err)
		}
		if want := "2 个节点中有 1 个可达；a 磁盘空间不足；b 已停止"; !strings.Contains(m.Text, want) {
			t.Errorf("text = %q, want it to contain %q", m.Text, want)
		}
	})
}
