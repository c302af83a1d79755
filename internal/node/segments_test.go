package node

import (
	"context"
	"encoding/hex"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/process"
	"github.com/bucketbrigade/brigade/internal/machine"
	"github.com/bucketbrigade/brigade/internal/node/nodekeys"
	"github.com/bucketbrigade/brigade/internal/node/peers"
	"github.com/bucketbrigade/brigade/internal/replica"
	"github.com/bucketbrigade/brigade/test/output"
)

// member is a node of a cluster that others can join. It has done a job.
type member struct{ data, key, gossip string }

func startMember(t *testing.T) member {
	t.Helper()
	dir := t.TempDir()
	m := member{data: filepath.Join(dir, "data"), key: filepath.Join(dir, "cluster.key")}
	if _, err := keyring.NewKeyFile(m.key); err != nil {
		t.Fatal(err)
	}
	var log output.Buffer
	cfg := &Config{
		DataDir: m.data, KeyFile: m.key, HTTP: "127.0.0.1:0", Bind: "127.0.0.1", BootstrapExpect: 1, StopTimeout: 25 * time.Second,
		Limits: machine.Limits{Concurrency: machine.DefaultConcurrency, Memory: 64 << 20},
	}
	signals, ended := make(chan os.Signal, 1), make(chan error, 1)
	stopper := process.WatchSignals(context.Background(), signals)
	t.Cleanup(stopper.Close)
	env := &job.Env{Stores: job.Providers(), Getenv: func(string) string { return "" }}
	go func() { ended <- Run(cfg, Process{Env: env, Stderr: &log, Stopper: stopper}) }()
	t.Cleanup(func() { // in order: a node that is stopped at once may still write to its folder
		signals <- os.Interrupt
		if err := <-ended; err != nil {
			t.Errorf("the node ended with %v", err)
		}
	})
	source := filepath.Join(dir, "source")
	if err := os.MkdirAll(source, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(source, "a"), []byte("a"), 0o600); err != nil {
		t.Fatal(err)
	}
	job := fmt.Appendf(nil, `{"id":"photos","source":{"url":%q},"destination":{"url":%q}}`, source, filepath.Join(dir, "destination"))
	eventually(t, "the node has done a job", func() bool {
		addr, err := client.ReadAddr(m.data)
		if err != nil {
			return false
		}
		token, err := client.ReadToken(client.LocalTokenFile(m.data))
		if err != nil {
			return false
		}
		c, err := client.NewClient(addr, token)
		if err != nil {
			return false
		}
		defer c.Close()
		_, _ = c.Submit(t.Context(), job, []byte("0123456789abcdef")) // again and again, until there is a leader
		done, err := c.Job(t.Context(), "photos")
		return err == nil && done.State == fsm.Succeeded
	})
	m.gossip = regexp.MustCompile(`gossip=(\S+)`).FindStringSubmatch(log.String())[1]
	return m
}

// TestSegmentsOfNodesWithoutTheState: such a node learns from the leader what its spool has to keep.
func TestSegmentsOfNodesWithoutTheState(t *testing.T) {
	t.Parallel()
	first := startMember(t)
	dir, err := cluster.OpenDir(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = dir.Close() })
	logger := slog.New(slog.DiscardHandler)
	n := &node{
		cfg: &Config{Bind: "127.0.0.1", Join: []string{first.gossip}}, process: Process{WorkerOnly: true},
		machine: fsm.NewMachine(), logger: logger, dir: dir,
	}
	if n.keys, err = nodekeys.Open(first.key, dir.Path, logger); err != nil {
		t.Fatal(err)
	}
	r, err := replica.Start(t.Context(), replica.Config{
		Dir: dir, Machine: n.machine, Logger: logger, Network: n.network(), WrapError: func(err error) error { return err },
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.Raft.Shutdown(context.Background()) })
	m := peers.NewCluster(r, &peers.Names{}, func() client.Machine { return client.Machine{ID: dir.NodeID} })
	var used map[[32]byte]bool
	eventually(t, "the leader tells what is in use", func() bool {
		used, err = m.UsedSegments(t.Context())
		return err == nil
	})
	if len(used) == 0 {
		t.Error("nothing is in use, and the job has records")
	}
	for name := range used {
		if found, err := filepath.Glob(filepath.Join(first.data, "spool", "*", hex.EncodeToString(name[:]))); err != nil || len(found) != 1 {
			t.Errorf("segment %x is in use and not on the only node: %v, %v", name, found, err)
		}
	}
}
