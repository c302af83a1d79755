//go:build integration

package nodecmd_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/machine"
	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/output"
)

func TestMain(m *testing.M) {
	treetest.RunAsBrigade()
	busy.RaiseParallel()
	os.Exit(m.Run())
}

// TestDrainHandsWorkBack drains the only node in the middle of a write: the job waits until it gets work again.
func TestDrainHandsWorkBack(t *testing.T) {
	busy.Parallel(t)
	n := treetest.StartNode(t)
	writing := make(chan struct{}, 100)
	goOn := make(chan struct{})
	n.Put = func(context.Context, string) error {
		writing <- struct{}{}
		<-goOn
		return nil
	}
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos", "task: {objects: 1}"))
	<-writing
	out, _ := n.Run(exitcode.OK, "node", "drain")
	output.Contains(t, "drain", out, "will receive no new tasks")
	close(goOn)
	n.Eventually("the node is idle", func() bool {
		out, _ := n.Run(exitcode.OK, "ctl", "status", "--machine", "--json")
		var m client.Machines
		if err := json.Unmarshal([]byte(out), &m); err != nil {
			t.Fatal(err)
		}
		return m.Nodes[0].State == client.Draining && m.Nodes[0].Busy == 0
	})
	if d := n.Status("photos"); d.State != fsm.Running || d.Tasks.Running != 0 {
		t.Errorf("status = %+v, want a running job with no running tasks", d)
	}
	out, _ = n.Run(exitcode.OK, "ctl", "status", "--machine")
	output.Contains(t, "machines", out, "NODE", "draining", "leader", "0/8")
	n.Run(exitcode.OK, "node", "undrain")
	n.Reaches("photos", fsm.Succeeded)
	n.CheckCopied()
}

func TestNodeStartBadInput(t *testing.T) {
	b := treetest.NewBench(t)
	busy, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer busy.Close()
	file := filepath.Join(b.Dir, "file")
	newer := filepath.Join(b.Dir, "newer")
	config := filepath.Join(b.Dir, "node.yaml")
	key := filepath.Join(b.Dir, "exposed.key")
	if err := errors.Join(
		os.WriteFile(file, nil, 0o600), os.Mkdir(newer, 0o700), os.WriteFile(filepath.Join(newer, "version"), []byte("99\n"), 0o600),
		os.WriteFile(config, []byte("peer_prt: 1\n"), 0o600),
	); err != nil {
		t.Fatal(err)
	}
	if _, err := keyring.NewKeyFile(key); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(key, 0o644); err != nil {
		t.Fatal(err)
	}
	data := filepath.Join(b.Dir, "data")
	joining := []string{"--join", treetest.ClosedPort(t), "--bind", "127.0.0.1", "--peer-port", "0"}
	for name, test := range map[string]struct {
		code  int
		args  []string
		wants []string
	}{
		"port in use":          {1, []string{"--http", busy.Addr().String()}, []string{"address already in use", "--http"}},
		"data dir in a file":   {1, []string{"--data", filepath.Join(file, "x")}, []string{file}},
		"newer data dir":       {1, []string{"--data", newer}, []string{"newer version", "99"}},
		"API off loopback":     {2, []string{"--http", "0.0.0.0:0"}, []string{"--http", "loopback"}},
		"bind elsewhere":       {1, []string{"--bind", "192.0.2.1"}, []string{"an IP address of this machine"}},
		"expect without key":   {2, []string{"--bootstrap-expect", "3"}, []string{"--cluster-key-file"}},
		"join without token":   {2, joining, []string{"BRIGADE_INVITATION", "--cluster-key-file"}},
		"empty invitation":     {2, append([]string{"--invitation-file", file}, joining...), []string{"not an invitation token"}},
		"bad join":             {2, []string{"--join", "a:b:c"}, []string{"--join"}},
		"bad bind":             {2, []string{"--bind", "somewhere"}, []string{"not an IP address"}},
		"bad port":             {2, []string{"--peer-port", "70000"}, []string{"--peer-port"}},
		"port not a number":    {2, []string{"--peer-port", "x"}, []string{"--peer-port"}},
		"no paths":             {2, []string{"--paths", ""}, []string{"--paths", "an empty value"}},
		"expect nobody":        {2, []string{"--bootstrap-expect", "0"}, []string{"--bootstrap-expect"}},
		"bad level":            {2, []string{"--log-level", "loud"}, []string{"debug, info, warn, error"}},
		"bad memory":           {2, []string{"--memory", "1"}, []string{"--memory"}},
		"bad concurrency":      {2, []string{"--concurrency", "0"}, []string{"--concurrency"}},
		"root as data dir":     {2, []string{"--data", "/"}, []string{"--data"}},
		"unknown config key":   {2, []string{"--config", config}, []string{"node.yaml:1:1", `did you mean "peer-port"?`}},
		"no config":            {2, []string{"--config", config + ".none"}, []string{"node.yaml.none"}},
		"no cluster key":       {1, []string{"--cluster-key-file", key + ".none"}, []string{"exposed.key.none", "brigade keygen"}},
		"exposed cluster key":  {1, []string{"--cluster-key-file", key}, []string{"0600"}},
		"arguments":            {2, []string{"data"}, []string{"see brigade node start --help"}},
		"variable not a port":  {2, []string{"PEER=x"}, []string{"BRIGADE_PEER_PORT"}},
		"variable wins config": {2, []string{"LEVEL=loud"}, []string{`"loud"`}},
	} {
		t.Run(name, func(t *testing.T) {
			b := b.As(t)
			b.Env["BRIGADE_DATA"] = data
			delete(b.Env, "BRIGADE_PEER_PORT")
			delete(b.Env, "BRIGADE_LOG_LEVEL")
			args := append([]string{"node", "start"}, test.args...)
			switch test.args[0] {
			case "PEER=x":
				b.Env["BRIGADE_PEER_PORT"], args = "x", args[:2]
			case "LEVEL=loud":
				b.Env["BRIGADE_LOG_LEVEL"], args = "loud", args[:2]
			}
			if test.args[0] != "--http" {
				args = append(args, "--http", "127.0.0.1:0")
			}
			_, errs := b.Run(test.code, args...)
			output.Contains(t, "stderr", errs, test.wants...)
		})
	}
}

// TestSettingsAreLive changes the level of the log while the node runs.
func TestSettingsAreLive(t *testing.T) {
	busy.Parallel(t)
	n := treetest.StartNode(t, "--log-level", "warn")
	n.Run(exitcode.OK, "ctl", "set", "log.level=debug")
	n.Eventually("the node logs more", func() bool {
		n.Run(exitcode.OK, "ctl", "set", "log.level=debug")
		return strings.Contains(n.Log.String(), `msg="settings changed"`)
	})
	out, _ := n.Run(exitcode.OK, "ctl", "set", "log.level=", "--json")
	output.Contains(t, "settings", out, `"name":"log.level","value":"info","origin":"default"`)
	n.Run(exitcode.OK, "ctl", "set", "log.level=info", "memory=16MiB")
	own, _ := machine.ParseMemory(machine.Auto)
	n.Eventually("the node has less memory", func() bool {
		return strings.Contains(n.Log.String(), fmt.Sprintf(`msg="buffer memory limit changed" from=%d to=16777216`, own))
	})
	n.Run(exitcode.OK, "ctl", "set", "memory=")
	n.Eventually("it has its own again", func() bool { return strings.Contains(n.Log.String(), fmt.Sprint("from=16777216 to=", own)) })
	for _, bad := range []string{"memory=1MiB", "memory=2TiB", "memory=much", "memory=-1", "memory=1,000MB"} {
		_, errs := n.Run(exitcode.Fatal, "ctl", "set", bad)
		output.Contains(t, bad, errs, "a size from 8MiB to 1TiB")
	}
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos"))
	n.Reaches("photos", fsm.Succeeded)
}

// TestCredentialsAreSealed looks for credentials everywhere they must not be.
func TestCredentialsAreSealed(t *testing.T) {
	const access, secret = "AKIAEXAMPLEKEYOFTEST", "seCretOfTheTestThatNobodyMaySee"
	n := treetest.StartNode(t, "--log-level", "debug")
	t.Setenv("BRIGADE_TEST_SECRET", secret)
	name := filepath.Join(n.Dir, "s3.yaml")
	text := fmt.Sprintf("id: s3\nsource: {url: \"s3://bucket/?endpoint=http://%s&region=r\", access_key: %s, secret_key: \"env:BRIGADE_TEST_SECRET\"}\ndestination: {url: %q}\n",
		treetest.ClosedPort(t), access, n.Dst)
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	n.Run(exitcode.OK, "ctl", "add", name)
	n.Reaches("s3", fsm.Paused) // nothing listens there
	if d := n.Status("s3"); !strings.Contains(d.Reason, "source") {
		t.Errorf("reason = %q, want it to mention the source", d.Reason)
	}
	out, _ := n.Run(exitcode.OK, "ctl", "look", "s3")
	output.Contains(t, "look", out, `access_key: "***"`, `secret_key: "***"`)
	n.Run(exitcode.OK, "node", "stop")
	if code := <-n.End; code != exitcode.OK {
		t.Errorf("node exit code = %d, want 0", code)
	}
	n.End <- exitcode.OK
	for _, where := range []string{out, n.Log.String()} {
		if strings.Contains(where, secret) || strings.Contains(where, access) {
			t.Error("a credential is shown")
		}
	}
	files := 0
	err := filepath.WalkDir(n.Data, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		files++
		content, err := os.ReadFile(path)
		if bytes.Contains(content, []byte(secret)) || bytes.Contains(content, []byte(access)) {
			t.Errorf("%s holds a credential", path)
		}
		return err
	})
	if err != nil || files < 4 {
		t.Errorf("%d files looked at: %v", files, err)
	}
}

// TestReferencesAreRefusedByNodes submits past ctl, which would have resolved them.
func TestReferencesAreRefusedByNodes(t *testing.T) {
	busy.Parallel(t)
	n := treetest.StartNode(t)
	c, err := n.Client()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for name, test := range map[string]struct{ text, want string }{
		"file":     {`{"id":"x","source":{"url":"s3://b/","access_key":"file:/etc/hostname","secret_key":"y"},"destination":{"url":"/d"}}`, "source.access_key"},
		"variable": {`{"id":"x","source":{"url":"s3://b/","access_key":"env:HOME","secret_key":"y"},"destination":{"url":"/d"}}`, "source.access_key"},
		"relative": {`{"id":"x","source":{"url":"a"},"destination":{"url":"/d"}}`, "source.url"},
		"no JSON":  {`{`, "job"},
		"dots":     {`{"id":"..","source":{"url":"/a"},"destination":{"url":"/d"}}`, "id"},
	} {
		_, err := c.Submit(t.Context(), []byte(test.text), []byte("0123456789abcdef"))
		var p *client.Problem
		if !errors.As(err, &p) || p.Code() != client.CodeInvalidJob || !strings.Contains(p.Detail, test.want) {
			t.Errorf("%s: error = %v, want code %q and a detail containing %q", name, err, client.CodeInvalidJob, test.want)
		}
	}
}

// TestStopKeepsTheState stops a node by signal and starts it again on the same data directory.
func TestStopKeepsTheState(t *testing.T) {
	busy.Parallel(t)
	n := treetest.StartNode(t)
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos"))
	n.Reaches("photos", fsm.Succeeded)
	n.Kill <- os.Interrupt
	if code := <-n.End; code != exitcode.OK {
		t.Fatalf("node exit code = %d, want 0; log:\n%s", code, n.Log.String())
	}
	n.End <- exitcode.OK
	if _, err := os.Stat(filepath.Join(n.Data, "api.addr")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the address stays: %v", err)
	}
	n.Start()
	if d := n.Status("photos"); d.State != fsm.Succeeded || d.Objects.Copied != 10 {
		t.Errorf("status = %+v, want succeeded with 10 copied", d)
	}
}

func TestKeygen(t *testing.T) {
	b := treetest.NewBench(t)
	key := filepath.Join(b.Dir, "cluster.key")
	out, _ := b.Run(exitcode.OK, "keygen", key)
	output.Contains(t, "keygen", out, key)
	if _, err := keyring.ReadKeyFile(key); err != nil {
		t.Error(err)
	}
	_, errs := b.Run(exitcode.Fatal, "keygen", key)
	output.Contains(t, "stderr", errs, "exists")
}
