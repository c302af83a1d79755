//go:build integration && linux

package chaos_test

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/netlab"
)

// The faults of the temporary worker. After each, a machine with an empty disk takes its place.
const (
	reclaimed  fault = "reclaimed without notice"
	terminated fault = "reclaimed after SIGTERM"
)

// workerName begins the name of each temporary worker.
const workerName = "spot"

// addWorkerFaults adds the faults of the temporary worker, which do not depend on the other events.
func (p *plan) addWorkerFaults() {
	if p.old {
		return
	}
	r := p.random("worker")
	lifetime := func() time.Duration { return 8*time.Second + time.Duration(r.Int64N(int64(15*time.Second))) }
	for at := lifetime(); at < p.lasts; at += lifetime() {
		p.schedule(pick(r, reclaimed, reclaimed, terminated), 0, at, 3*time.Second)
	}
}

// newWorker describes a temporary worker of the member's cluster. placedJob must not run on it.
func newWorker(t *testing.T, host *netlab.Host, member *node) *node {
	t.Helper()
	dir := t.TempDir()
	n := &node{name: workerName, data: filepath.Join(dir, "data"), log: filepath.Join(dir, "log"), program: program,
		host: host, key: member.key, peers: member.peers, site: "cloud", temporary: true}
	t.Cleanup(func() { n.close(t) })
	return n
}

// reclaimWorker begins a fault of the worker, and returns the function that starts its successor.
func (w *world) reclaimWorker(t *testing.T, do fault) (heal func()) {
	t.Helper()
	n := w.worker
	if do == terminated && n.proc.Running() {
		n.ended = true
		n.signal(t, syscall.SIGTERM)
	} else {
		n.kill(t)
	}
	return func() {
		w.destroyWorker(t) // The provider does not wait for a slow shutdown.
		n.start(t)
	}
}

func (w *world) destroyWorker(t *testing.T) {
	t.Helper()
	w.worker.kill(t)
	must(t, os.RemoveAll(w.worker.data))
	w.worker.disks++
}

// judgeWorkers destroys the last worker, and checks that no alert was about one. In a long run, workers
// must have sent requests to the stores.
func (w *world) judgeWorkers(t *testing.T) {
	t.Helper()
	if w.old {
		return
	}
	w.destroyWorker(t)
	for _, e := range w.mail.server.Kept(t) {
		if subject := e.Header(t, "Subject"); strings.Contains(subject, workerName+"-gen") {
			t.Errorf(finding+" got the mail %q, want none about a temporary worker", subject)
		}
	}
	buckets := 0
	for key := range w.destination.echo.clients.Range {
		if key.(bucketClient).address == w.worker.host.Address() {
			buckets++
		}
	}
	t.Logf("%d temporary workers used %d destination buckets", w.worker.disks, buckets)
	if buckets == 0 && w.lasts >= allAlertsFrom {
		t.Error(finding + " no temporary worker sent a request to a destination")
	}
}
