package cluster

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"
)

// commitsOf returns the number of transactions in the log of a stopped node. Each costs two flushes.
func commitsOf(t *testing.T, dir string) int {
	t.Helper()
	db, err := bbolt.Open(filepath.Join(dir, logName), 0, &bbolt.Options{ReadOnly: true})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	tx, err := db.Begin(false)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = tx.Rollback() }() // read-only
	return tx.ID() - 1                   // A new file has the ID 1.
}

// checkStored fails unless the log on disk is without gaps up to index, and of no later term than the stored one.
func checkStored(t *testing.T, n *Node, index uint64) {
	t.Helper()
	term, err := n.store.GetUint64([]byte(termName))
	if err != nil {
		t.Fatal(err)
	}
	for i := uint64(1); i <= index; i++ {
		var entry raft.Log
		if err := n.store.GetLog(i, &entry); err != nil || entry.Term > term {
			t.Errorf("GetLog(%d) = term %d, %v; want an entry of term %d at most", i, entry.Term, err, term)
		}
	}
}

func TestStandaloneStartIsStoredWithTheFirstCommand(t *testing.T) {
	dir := t.TempDir()
	const perRun = 3 // opening the file, the term, and all entries
	for run := 1; run <= 2; run++ {
		n := start(t, Config{Dir: dir, Machine: &recorder{}})
		lead(t, n)
		apply(t, n, "a")
		checkStored(t, n, n.raft.LastIndex())
		stop(t, n)
		if got := commitsOf(t, dir); got != run*perRun {
			t.Errorf("the log has %d commits after run %d, want %d", got, run, run*perRun)
		}
	}
}

// A command is acknowledged once StoreLogs returns, however few entries precede it.
func TestFirstCommandIsNeverKeptInMemory(t *testing.T) {
	for before := range uint64(maxStartupEntries + 1) {
		disk := raft.NewInmemStore()
		log := &startupLog{logStore: disk}
		for index := uint64(1); index <= before; index++ {
			if err := log.StoreLog(&raft.Log{Index: index, Type: raft.LogBarrier}); err != nil {
				t.Fatal(err)
			}
		}
		if err := log.StoreLog(&raft.Log{Index: before + 1, Type: raft.LogCommand}); err != nil {
			t.Fatal(err)
		}
		for index := uint64(1); index <= before+1; index++ {
			if err := disk.GetLog(index, new(raft.Log)); err != nil {
				t.Errorf("with a command at index %d, the stored GetLog(%d) = %v, want the entry", before+1, index, err)
			}
		}
	}
}

func TestKilledBeforeTheFirstCommand(t *testing.T) {
	dir := t.TempDir()
	var want []string
	for _, entry := range []string{"a", "b"} {
		lead(t, start(t, Config{Dir: dir, Machine: &recorder{}}))
		left := filepath.Join(t.TempDir(), "copy")
		if err := os.CopyFS(left, os.DirFS(dir)); err != nil {
			t.Fatal(err)
		}
		m := &recorder{}
		n := start(t, Config{Dir: left, Machine: m})
		lead(t, n)
		apply(t, n, entry)
		stop(t, n)
		dir, want = left, append(want, entry)
		if d := cmp.Diff(want, m.seen()); d != "" {
			t.Errorf("applied entries mismatch (-want +got):\n%s", d)
		}
	}
}

func TestSnapshotBeforeTheFirstCommandStoresTheStart(t *testing.T) {
	n := start(t, Config{Dir: t.TempDir(), Machine: &recorder{}})
	lead(t, n)
	if err := n.raft.Snapshot().Error(); err != nil {
		t.Fatal(err)
	}
	checkStored(t, n, n.raft.LastIndex())
}
