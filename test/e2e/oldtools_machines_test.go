//go:build integration && linux

package e2e_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/busy"
	fakes3 "github.com/bucketbrigade/brigade/test/fakes/s3"
	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/test/ports"
	"github.com/bucketbrigade/brigade/test/servers"
)

// tsSite is a group of machines with the addresses 127.0.0.2 and up, each with its own copy of
// osstransfer's directory and its own state.
type tsSite struct {
	t        *testing.T
	machines []*installation
	job      string      // a job.cfg without a job-ID, which copies a.jpg and b.jpg
	holds    atomic.Bool // uploads are answered with "slow down", so jobs keep running
	rejects  atomic.Bool // uploads of b.jpg fail
}

func newTSSite(t *testing.T, count int) *tsSite {
	needs.Tool(t, "python3", "python3")
	s := &tsSite{t: t}
	source, from := fakes3.Start(t, fakes3.Habits{})
	destination, to := fakes3.Start(t, fakes3.Habits{})
	destination.OnRequest(s.intercept)
	s.job = "job-type=transfer\nsrc-filetype=s3file\nsync-enable-increment=False\n"
	for side, endpoint := range map[string]string{"src": from, "des": to} {
		s.job += fmt.Sprintf("%[1]s-endpoint=%s\n%[1]s-bucketName=archive\n%[1]s-accesskey=key\n%[1]s-secretkey=secret\n", side, endpoint)
	}
	var shared []string // All machines use the same ports, as real ones do.
	for _, name := range []string{"PEER", "GOSSIP"} {
		port, err := ports.Reserve()
		if err != nil {
			t.Fatal(err)
		}
		shared = append(shared, fmt.Sprintf("BRIGADE_%s_PORT=%d", name, port))
	}
	for i := range count {
		m, state := install(t, "ts.py"), t.TempDir()
		m.bucket = destination.Bucket
		m.env = append([]string{
			fmt.Sprint("BRIGADE_BIND=127.0.0.", i+2), fmt.Sprint("BRIGADE_NAME=box", i+1), "BRIGADE_LOG_LEVEL=",
			"BRIGADE_DATA=" + filepath.Join(state, "node"), "XDG_STATE_HOME=" + state,
		}, shared...)
		t.Cleanup(func() { m.try(ts + "stop") }) // before its state is removed
		s.machines = append(s.machines, m)
	}
	s.machines[0].run(0, `"$BRIGADE" copy src 's3://archive/?region=us-east-1&anonymous=true&endpoint=`+from+`'`)
	if source.Get("a.jpg") == nil {
		t.Fatal("the source bucket was not filled")
	}
	return s
}

func (s *tsSite) intercept(w http.ResponseWriter, r *http.Request) bool {
	switch {
	case r.Method != http.MethodPut:
		return false
	case s.holds.Load():
		http.Error(w, "<Error><Code>SlowDown</Code></Error>", http.StatusServiceUnavailable)
	case s.rejects.Load() && strings.HasSuffix(r.URL.Path, "/b.jpg"):
		http.Error(w, "<Error><Code>KeyTooLongError</Code></Error>", http.StatusBadRequest)
	default:
		return false
	}
	return true
}

// add adds a job that copies to the prefix id.
func (s *tsSite) add(m *installation, id string) {
	s.t.Helper()
	m.write("job.cfg", s.job+"job-ID="+id+"\ndes-prefix="+id+"\n")
	m.run(0, ts+"add job.cfg")
}

// copyDirectory copies one machine's directory to another, without the modes of its files.
func (s *tsSite) copyDirectory(from, to *installation) {
	s.t.Helper()
	to.run(0, "cp -r "+from.home+"/. . && chmod -R a+r .")
}

// start runs ts.py start, which must not warn.
func (s *tsSite) start(m *installation, wants ...string) {
	s.t.Helper()
	if out := m.run(0, ts+"start", wants...); strings.Contains(out, "warning") {
		s.t.Errorf("ts.py start printed a warning:\n%s", out)
	}
}

// awaitMachines waits until a machine's cluster has the given number of working machines.
func (s *tsSite) awaitMachines(m *installation, count int) {
	s.t.Helper()
	m.await(ts+"status --machine | grep -c 's3transfer is ok'", fmt.Sprintf("^%d$", count))
}

// TestOsstransferOnThreeMachines types each step of sections 5 to 7 of osstransfer's readme.
func TestOsstransferOnThreeMachines(t *testing.T) {
	busy.Parallel(t)
	s, mail := newTSSite(t, 3), servers.StartMailAs(t, "brigade@test.local")
	first, second, third := s.machines[0], s.machines[1], s.machines[2]

	// Section 6: run a job on one machine.
	first.write("machines_ip.cfg", "127.0.0.1\n")
	s.start(first)
	s.holds.Store(true)
	s.add(first, "photos")
	first.await(ts+"status", "photos.running")

	// Section 7: list the machines and start each, without stopping the job.
	first.run(0, fmt.Sprintf(`"$BRIGADE" ctl set mail.host=localhost mail.port=%d mail.security=tls mail.ca_file=%s`, mail.TLS, mail.CAFile))
	first.write("conf/ts.cfg", "max-worker-num=3\nmsg_from="+mail.User+":"+mail.Password+"\nmsg_to=ops@test.local\n")
	first.write("machines_ip.cfg", "127.0.0.2\n127.0.0.3\n")
	s.start(first, "photos\trunning", "set from conf/ts.cfg: mail.from, mail.password, mail.to, mail.user")
	first.run(0, "stat -c %a cluster.key", "600")
	s.copyDirectory(first, second)
	s.start(second)
	s.copyDirectory(first, third)
	third.run(0, "echo 127.0.0.4 >>machines_ip.cfg")
	s.start(third)
	s.start(third, "already running")
	third.run(0, "stat -c %a cluster.key", "600")
	s.awaitMachines(first, 3)

	// Section 5: the commands.
	first.run(0, ts+"--help", "usage")
	first.run(0, ts+"status --ip=127.0.0.3", "127.0.0.3")
	first.run(0, ts+"status --mail", "ops@test.local")
	first.run(0, ts+"pause photos")
	first.run(0, ts+"status --jobID=photos", "photos\tpaused")
	first.write("editor", `sed -i 's/^priority:.*//; $a priority: 7' "$1"`)
	first.run(0, `export EDITOR="sh $PWD/editor"; `+ts+"edit photos")
	first.run(0, ts+"look photos", "priority: 7")
	first.run(0, ts+"continue photos")
	first.await(ts+"status --job", "photos.running")
	first.run(0, ts+"redo photos")
	first.await(ts+"status --job", "photos.running")
	s.add(first, "unwanted")
	first.await(ts+"status", "unwanted.running")
	first.run(0, ts+"rm unwanted && test ! -e jobs/unwanted", "unwanted removed")
	first.run(0, ts+"set --max-master-num=2")
	first.run(0, ts+"set --max-worker-num=3")
	first.run(0, ts+"set --msg_to=team@test.local")
	first.run(0, ts+"set --msg_from="+mail.User+":"+mail.Password)

	// The job ends while no script runs.
	s.rejects.Store(true)
	s.holds.Store(false)
	first.await("cat jobs/photos/photos-transfer-error-list.txt", "^b.jpg.1.*KeyTooLongError")
	first.wantCopy("photos/a.jpg", "a")
	first.await("cat logs/log-jobmanager.txt "+second.home+"/logs/*.txt "+third.home+"/logs/*.txt", "object failed.*key=b.jpg")
	first.run(0, `"$BRIGADE" ctl export photos . --format osstransfer; `+ts+"status; cat jobs/photos/*-md5-list.txt", "a.jpg\t0cc175b9")
	toTeam := func(e servers.Envelope) bool { return slices.Contains(e.To, "team@test.local") }
	deadline := time.Now().Add(2 * time.Minute)
	for !slices.ContainsFunc(mail.Kept(t), toTeam) {
		if out := first.run(0, ts+"status --mail"); time.Now().After(deadline) {
			t.Fatalf("no email has reached team@test.local:\n%s", out)
		}
	}

	// The first machine restarts. The recipient that was set by hand stays.
	first.run(0, ts+"stop")
	first.run(1, ts+"status", "s3transfer is closed")
	s.start(first, "photos\tfailed")
	first.run(0, ts+"status --mail", "team@test.local")
	s.awaitMachines(first, 3)

	// Section 7: remove machines without stopping a job.
	s.rejects.Store(false)
	s.holds.Store(true)
	s.add(first, "later")
	first.await(ts+"status", "later.running")
	third.run(0, ts+"stop")
	second.run(0, ts+"stop", "job later continues on box1 alone")
	s.holds.Store(false)
	first.await(ts+"status", "later.done")
	first.wantCopy("later/b.jpg", "b")
	s.start(third, "later\tdone")
	s.start(second, "later\tdone")
	s.awaitMachines(first, 3)

	key, err := os.ReadFile(filepath.Join(first.home, "cluster.key"))
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range s.machines {
		out, _ := m.try(`cat logs/* "$BRIGADE_DATA".logs/* /proc/$(cat "$BRIGADE_DATA"/lock)/cmdline`)
		if strings.Contains(out, strings.TrimSpace(string(key))) || strings.Contains(out, mail.Password) {
			t.Errorf("a secret is in the logs or the arguments of the node in %s", m.home)
		}
	}
}

// TestOsstransferMachinesInAnyOrder starts machines before they can join, and after a power failure.
func TestOsstransferMachinesInAnyOrder(t *testing.T) {
	busy.Parallel(t)
	s := newTSSite(t, 3)
	first, second, third := s.machines[0], s.machines[1], s.machines[2]
	for _, m := range s.machines {
		m.write("machines_ip.cfg", "127.0.0.2\n127.0.0.3\n127.0.0.4\n")
	}

	// Only the first machine creates the key.
	second.run(0, ts+"start && test ! -e cluster.key", "runs its jobs alone", "the cluster key is missing")
	s.add(second, "own")
	second.await(ts+"status", "own.done")
	s.start(first)
	s.add(first, "photos")
	first.await(ts+"status", "photos.done")

	// Being listed first does not create a second cluster.
	third.write("machines_ip.cfg", "127.0.0.4\n127.0.0.2\n")
	third.run(0, ts+"start && test ! -e cluster.key", "already have a cluster")

	// A machine keeps its jobs, whether or not it is running, and joins once they are gone.
	s.copyDirectory(first, second)
	second.run(0, ts+"start", "has jobs of its own", "own\tdone")
	second.run(0, ts+"stop; "+ts+"start", "has jobs of its own", "own\tdone")
	second.run(0, ts+"rm own")
	s.start(second, "its settings and remotes are kept in")
	s.awaitMachines(first, 2)

	// All machines lose power. A new one starts first, and then the others in reverse order.
	for _, m := range []*installation{first, second} {
		m.run(0, `pid=$(cat "$BRIGADE_DATA"/lock); kill -9 $pid; rm -f logs/.watcher.lock; flock "$BRIGADE_DATA"/lock true`)
	}
	s.copyDirectory(first, third)
	s.start(third, "waits for the other machines")
	s.start(second)
	s.start(first, "photos\tdone")
	s.awaitMachines(third, 3)
}
