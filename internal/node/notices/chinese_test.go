package notices

import (
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/node/peers"
	"github.com/bucketbrigade/brigade/notify"
	"github.com/bucketbrigade/brigade/test/chinese"
)

// inChinese runs a test with a cluster that sends Chinese messages. Task 1 of its job j is running.
func inChinese(t *testing.T, do func(t *testing.T, b *watcherBench, s *Sender)) {
	t.Helper()
	watching(t, func(t *testing.T, b *watcherBench) {
		s := b.submitCopy("s3://from/")
		b.must(fsm.SetSettings{Settings: map[string]string{"mail.language": "zh"}}, fsm.StartPass{Job: "j", Nonce: jobNonce, Pass: 1},
			fsm.AssignTasks{Grants: []fsm.Grant{{Task: 1, Node: "n"}}})
		do(t, b, s)
	})
}

// wantChinese checks that the email for n has English only in quotations, and returns it.
func wantChinese(t *testing.T, s *Sender, n notify.Notice) *notify.Message {
	t.Helper()
	r, err := notify.NewRenderer(s.cluster(), "zh")
	if err != nil {
		t.Fatal(err)
	}
	m, err := r.Render([]notify.Notice{n})
	if err != nil {
		t.Fatal(err)
	}
	names := []string{"brigade", "nas", "photos"}
	if subject, _, cut := strings.Cut(m.Subject, "…"); !cut { // A quotation that is cut is not recognized.
		chinese.WantText(t, "the subject of "+string(n.Kind), subject, names...)
	}
	chinese.WantText(t, "the text of "+string(n.Kind), m.Text, names...)
	chinese.WantHTML(t, "the HTML of "+string(n.Kind), strings.Replace(m.HTML, m.Subject, "", 1), names...)
	return m
}

func TestEveryKindOfEmailIsChinese(t *testing.T) {
	const address = "10.0.0.2:7461"
	nodeReasons := map[notify.Kind]string{
		notify.NodeDead: address + "; stopped cleanly; needed by j", // as release 0.7.0 queued it
		notify.DiskLow:  assessDisk(peers.Node{State: client.Alive, DiskLow: true, Address: address}).reason,
	}
	inChinese(t, func(t *testing.T, b *watcherBench, s *Sender) {
		counts := fsm.Counts{Listed: 9, Copied: 5, Failed: 4, Moved: 3, Unmoved: 2}
		for _, kind := range notify.Kinds() {
			reason, ok := nodeReasons[kind]
			if !ok {
				reason = address
			}
			wantChinese(t, s, s.notice(t.Context(), &fsm.Notice{Kind: string(kind), Node: "nas", Reason: reason}))
			if strings.HasPrefix(string(kind), "node-") || kind == notify.DiskOK || strings.Contains(string(kind), "leader") {
				continue // The reason of these kinds is not an error.
			}
			for _, failure := range chinese.Failures() {
				n := s.notice(t.Context(), &fsm.Notice{
					Kind: string(kind), Job: "j", Nonce: jobNonce, Pass: 1, Reason: failure, Counts: counts,
				})
				n.Job.Failures = []notify.Failures{{Class: "auth", Count: 4, Key: "a.jpg", Cause: failure}}
				n.Job.Buckets = &notify.Buckets{Total: 2, Failed: 1, Problems: []notify.BucketProblem{{Bucket: "photos", Reason: failure}}}
				wantChinese(t, s, n)
			}
		}
	})
}

func TestEmailForEveryCauseIsChinese(t *testing.T) {
	codes, failures := chinese.CauseCodes(t, "../../.."), chinese.Failures()
	conditions := []fsm.Condition{fsm.ConditionFailing, fsm.ConditionStalled, fsm.ConditionBlocked, fsm.ConditionOverdue}
	inChinese(t, func(t *testing.T, _ *watcherBench, s *Sender) {
		for i, code := range codes {
			alert := &fsm.Alert{
				Condition: conditions[i%len(conditions)],
				Cause:     fsm.Cause{Code: code, Detail: failures[i%len(failures)], Buckets: []string{"photos"}},
			}
			wantChinese(t, s, s.notice(t.Context(), &fsm.Notice{Kind: string(notify.JobStalled), Job: "j", Nonce: jobNonce, Alert: alert}))
		}
	})
}

func TestEmailOfAFailedPassIsChinese(t *testing.T) {
	inChinese(t, func(t *testing.T, b *watcherBench, s *Sender) {
		b.must(
			fsm.FailTask{Task: 1, Epoch: b.index, Class: "auth", Reason: chinese.Failures()[0], GiveUp: true},
			fsm.FinishPass{Job: "j", Nonce: jobNonce, Pass: 1},
		)
		if m := wantChinese(t, s, s.notice(t.Context(), b.mail(0)[0])); !strings.Contains(m.Text, chinese.Denied) {
			t.Errorf("text = %q, want it to quote %q", m.Text, chinese.Denied)
		}
	})
}

// The key or the location would fill the subject.
func TestChineseSubjectOmitsThePlaceOfAnError(t *testing.T) {
	inChinese(t, func(t *testing.T, _ *watcherBench, s *Sender) {
		for reason, want := range map[string]string{
			`destination: put "a.jpg": no space left on device`:            "：目标端：磁盘空间不足 [",
			`open "a.jpg": permission denied`:                              "暂停：权限不足 [",
			"source s3://photos/ at http://h:1: the server is unreachable": "：源端：无法连接服务器 [",
		} {
			m := wantChinese(t, s, notify.Notice{Kind: notify.JobPaused, Reason: reason, Job: &notify.Job{ID: "j"}})
			if !strings.Contains(m.Subject, want) {
				t.Errorf("the subject for %q is %q, want it to contain %q", reason, m.Subject, want)
			}
		}
	})
}
