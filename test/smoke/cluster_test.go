package smoke_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/released"
	"github.com/bucketbrigade/brigade/test/servers"
)

func TestJobOutlivesItsLeader(t *testing.T) {
	const before = 25
	w := newWorld(t)
	_, err := w.program.Run(0, "keygen", filepath.Join(w.home, "cluster.key"))
	w.must(err)
	nodes, err := w.program.Cluster(w.home, "n1", "n2", "n3")
	for _, n := range nodes {
		defer n.Kill()
	}
	w.must(err)
	release := w.holdWritesAfter(before)
	w.ctl(nodes[0], "add", w.source, w.url, "--id", "photos", "--set", "task.objects=5", "--yes")
	w.awaitHeldWrite(before)

	leader := w.leaderOf(nodes)
	nodes[leader].Kill()
	release()
	survivor := nodes[(leader+1)%len(nodes)]
	var job driver.Job
	w.must(released.Eventually("the job has ended", func() bool {
		job = survivor.Job("photos")
		return job.State == "succeeded" || job.State == "failed"
	}))
	if job.State != "succeeded" || job.Objects["copied"] != files {
		t.Errorf("the job has %s with the counts %v, want it to succeed with %d copied", job.State, job.Objects, files)
	}
	w.checkCopy(w.objects())
}

func TestJobSendsEmail(t *testing.T) {
	w := newWorld(t)
	mail := servers.StartGoSMTP(t)
	w.program.Env = append(w.program.Env, "MAIL_PASSWORD="+mail.Password)
	node, err := w.program.Alone(filepath.Join(w.home, "node"))
	if node != nil {
		defer node.Kill()
	}
	w.must(err)
	w.ctl(node, "set", "mail.from=brigade@test.local", "mail.host=localhost", fmt.Sprint("mail.port=", mail.StartTLS),
		"mail.security=starttls", "mail.ca_file="+mail.CAFile, "mail.user="+mail.User, "mail.password=env:MAIL_PASSWORD")
	w.ctl(node, "add", w.source, w.url, "--id", "photos", "--set", "notify.mail=ops@test.local", "--yes")

	w.must(released.Eventually("a message arrives", func() bool { return len(mail.Kept(t)) > 0 }))
	message := mail.Kept(t)[0]
	if want := []string{"ops@test.local"}; !slices.Equal(message.To, want) || !message.TLS || !message.Auth {
		t.Errorf("the message went to %q with TLS %v and a login %v, want %q with both", message.To, message.TLS, message.Auth, want)
	}
	if got, want := message.Header(t, "Subject"), "Job photos succeeded"; !strings.Contains(got, want) {
		t.Errorf("the subject is %q, want it to contain %q", got, want)
	}
	text := strings.ReplaceAll(string(message.Message), "=\r\n", "") // the soft line breaks of quoted-printable
	if want := fmt.Sprintf("%d copied", files); !strings.Contains(text, want) {
		t.Errorf("the message lacks %q:\n%s", want, text)
	}
	w.checkCopy(w.objects())
}

func (w *world) ctl(n *released.Node, args ...string) {
	w.Helper()
	_, err := n.Ctl(0, args...)
	w.must(err)
}

// leaderOf returns the index of the leader.
func (w *world) leaderOf(nodes []*released.Node) (leader int) {
	w.Helper()
	w.must(released.Eventually("there is a leader", func() bool {
		machines := nodes[0].Machines()
		leader = slices.IndexFunc(nodes, func(n *released.Node) bool {
			id, err := driver.NodeID(n.Data)
			return err == nil && id == machines.Leader
		})
		return leader >= 0
	}))
	return leader
}
