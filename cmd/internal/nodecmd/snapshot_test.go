//go:build integration

package nodecmd_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/backup"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/snapshot"
	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func readBytes(t *testing.T, path string) []byte {
	t.Helper()
	data, err := os.ReadFile(path)
	must(t, err)
	return data
}

func writeFile(t *testing.T, path string, data []byte) string {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(path), 0o700))
	must(t, os.WriteFile(path, data, 0o600))
	return path
}

// dirTree maps each path below dir to a digest of its content and modification time.
func dirTree(t *testing.T, dir string) map[string]string {
	t.Helper()
	all := map[string]string{}
	must(t, filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := e.Info()
		if err != nil {
			return err
		}
		all[path] = info.ModTime().String()
		if !e.IsDir() {
			all[path] += fmt.Sprintf(" %x", sha256.Sum256(readBytes(t, path)))
		}
		return nil
	}))
	return all
}

func stop(n *treetest.Node) {
	n.Kill <- os.Interrupt
	n.End <- <-n.End
}

// moveTo makes dir the data directory of the node's next start, and of its commands.
func moveTo(n *treetest.Node, dir string) { n.Data, n.Env["BRIGADE_DATA"] = dir, dir }

func inspect(b *treetest.Bench, args ...string) (d backup.Description) {
	b.T.Helper()
	out, _ := b.Run(exitcode.OK, append([]string{"raft", "inspect", "--json"}, args...)...)
	must(b.T, json.Unmarshal([]byte(out), &d))
	return d
}

func wantText(t *testing.T, what, got string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(got, part) {
			t.Errorf("%s printed %q, want it to contain %q", what, got, part)
		}
	}
}

// blockWrites makes writes to the destination hang until the returned function is called, and waits
// for the first of them after add has run.
func blockWrites(n *treetest.Node, add func()) (unblock func()) {
	var open, reached atomic.Bool
	n.Put = func(ctx context.Context, _ string) error {
		if open.Load() {
			return nil
		}
		reached.Store(true)
		<-ctx.Done()
		return ctx.Err()
	}
	add()
	n.Eventually("the job writes", reached.Load)
	return func() { open.Store(true) }
}

// TestStandaloneNodeIsRestored restores a job with an uploaded key list onto a node without a cluster key.
func TestStandaloneNodeIsRestored(t *testing.T) {
	busy.Parallel(t)
	n := treetest.StartNode(t)
	var keys []string
	for i := range 10 {
		keys = append(keys, fmt.Sprintf("d/%d", i))
	}
	unblock := blockWrites(n, func() {
		n.Run(exitcode.OK, "ctl", "add", n.JobFile("listed", "filter: {keys_from: "+n.List(strings.Join(keys, "\n"))+"}"))
	})
	secrets := []string{"mail-password-1", "hook-secret-2", "https://127.0.0.1:1/hook-path-3"}
	set := []string{"ctl", "set", "webhook.chat.private=true"}
	for i, name := range []string{"mail.password", "webhook.chat.secret", "webhook.chat.url"} {
		set = append(set, name+"=file:"+writeFile(t, filepath.Join(n.Dir, name), []byte(secrets[i])))
	}
	n.Run(exitcode.OK, set...)
	token := filepath.Join(n.Dir, "ann.token")
	n.Run(exitcode.OK, "ctl", "token", "add", "ann", "--role", "operator", "--out", token)
	const older = "brigade snapshot 1\nolder"
	file := writeFile(t, filepath.Join(t.TempDir(), "backup.snap"), []byte(older))
	must(t, os.Chmod(file, 0o644))

	_, errs := n.Run(exitcode.Fatal, "ctl", "snapshot", "save", file, "--token-file", token)
	wantText(t, "save as an operator", errs, "requires the admin role")
	if got := readBytes(t, file); string(got) != older {
		t.Errorf("a refused save left %q, want the older file", got)
	}
	n.Run(exitcode.OK, "ctl", "snapshot", "save", file)
	if info, err := os.Stat(file); err != nil || runtime.GOOS != "windows" && info.Mode().Perm() != 0o600 {
		t.Errorf("Stat(snapshot) = %v, %v; want mode 0600", info, err)
	}
	ownKey := readBytes(t, n.Data+".key")
	secrets = append(secrets, n.Src, strings.TrimSpace(string(ownKey)), strings.Split(string(readBytes(t, token)), ".")[2])
	for _, secret := range secrets {
		if bytes.Contains(readBytes(t, file), []byte(strings.TrimSpace(secret))) {
			t.Errorf("the snapshot contains %q in clear", secret)
		}
	}
	_, errs = n.Run(exitcode.Fatal, "raft", "inspect")
	wantText(t, "inspect of a running node", errs, "a node is running", fmt.Sprint(os.Getpid()), "snapshot save")
	n.Run(exitcode.OK, "ctl", "pause", "listed")
	stop(n)

	before := dirTree(t, n.Data)
	saved, left := inspect(n.Bench, file), inspect(n.Bench, "--data", n.Data)
	if left.Index <= saved.Index || left.Time.Before(saved.Time) || saved.Jobs[0].State != "running" || left.Jobs[0].State != "paused" {
		t.Errorf("inspect = %+v for the file and %+v for the directory, want the directory to have the later pause", saved, left)
	}
	out, _ := n.Run(exitcode.OK, "raft", "inspect", n.Data)
	wantText(t, "inspect", out, "index", "term", "time", "level", "listed")
	if !maps.Equal(dirTree(t, n.Data), before) {
		t.Error("inspect changed the data directory")
	}

	unblock()
	moveTo(n, filepath.Join(t.TempDir(), "new"))
	n.Run(exitcode.OK, "raft", "restore", file, "--cluster-key-file", writeFile(t, n.Data+".key", ownKey), "--yes")
	if got := inspect(n.Bench); got.Index <= left.Index || got.Term <= left.Term || got.Node == left.Node {
		t.Errorf("inspect of the restored directory = %+v, want another node that is later than %+v", got, left)
	}
	n.Start()
	wantText(t, "status", n.Status("listed").Reason, "restored from a snapshot")
	out, _ = n.Run(exitcode.OK, "ctl", "history")
	wantText(t, "history", out, "restore", "ann")
	n.Run(exitcode.OK, "ctl", "continue", "listed", "--token-file", token)
	n.Reaches("listed", fsm.Succeeded)
	n.CheckCopied()
	stop(n)
	n.Start()
	n.Reaches("listed", fsm.Succeeded)
}

// savedNode returns a stopped standalone node with a finished job, and a snapshot of it.
func savedNode(t *testing.T) (n *treetest.Node, file string) {
	t.Helper()
	n, file = treetest.StartNode(t), filepath.Join(t.TempDir(), "backup.snap")
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos"))
	n.Reaches("photos", fsm.Succeeded)
	n.Run(exitcode.OK, "ctl", "snapshot", "save", file)
	stop(n)
	return n, file
}

// startSwept starts a stopped standalone node, and waits for the sweep of its spool, which runs
// while the node already responds. The sweep removes unused segments in the order of their names.
func startSwept(n *treetest.Node) {
	n.T.Helper()
	last := writeFile(n.T, filepath.Join(n.Data, "spool", "ff", strings.Repeat("f", 2*sha256.Size)), nil)
	n.Start()
	n.Eventually("the spool is swept", func() bool {
		_, err := os.Stat(last)
		return errors.Is(err, fs.ErrNotExist)
	})
}

func TestRefusedRestoreChangesNothing(t *testing.T) {
	busy.Parallel(t)
	n, file := savedNode(t)
	good, key, dir := readBytes(t, file), n.Data+".key", t.TempDir()
	in := func(name string) string { return filepath.Join(dir, name) }
	flipped := bytes.Clone(good)
	flipped[len(flipped)/2] ^= 1
	forged := bytes.Replace(good, []byte(`"state":"succeeded"`), []byte(`"state":"succeedex"`), 1)
	sum := sha256.Sum256(forged[:len(forged)-37])
	copy(forged[len(forged)-32:], sum[:])
	n.Run(exitcode.OK, "keygen", in("other.key"))
	writeFile(t, in("used/photo.jpg"), nil)
	running, err := cluster.OpenDir(in("locked"))
	must(t, err)
	defer running.Close()

	for _, test := range []struct{ name, file, data, key, want string }{
		{"truncated", writeFile(t, in("cut"), good[:len(good)-1]), "", key, "truncated"},
		{"empty", writeFile(t, in("empty"), nil), "", key, "truncated"},
		{"corrupt", writeFile(t, in("flipped"), flipped), "", key, "corrupt"},
		{"forged", writeFile(t, in("forged"), forged), "", key, "authentication failed"},
		{"another file", key, "", key, "not a Brigade snapshot"},
		{"directory", n.Data, "", key, "not a regular file"},
		{"no file", in("none"), "", key, "none"},
		{"newer level", writeFile(t, in("newer"), newerSnapshot(t, key)), "", key, "newer version"},
		{"wrong key", file, "", in("other.key"), "wrong cluster key"},
		{"no key file", file, "", in("none.key"), "read key file"},
		{"other files", file, in("used"), key, "not empty"},
		{"a node's directory", file, n.Data, key, "not empty"},
		{"locked", file, in("locked"), key, "in use by another process"},
	} {
		if test.data == "" {
			test.data = in("parent/data")
		}
		before, beforeNode := dirTree(t, dir), dirTree(t, n.Dir)
		_, errs := n.Run(exitcode.Fatal, "raft", "restore", test.file, "--data", test.data, "--cluster-key-file", test.key, "--yes")
		wantText(t, "restore with "+test.name, errs, test.want)
		if !maps.Equal(dirTree(t, dir), before) || !maps.Equal(dirTree(t, n.Dir), beforeNode) {
			t.Errorf("restore with %s changed files, want none changed", test.name)
		}
	}
	before := dirTree(t, dir)
	_, errs := n.Run(exitcode.Usage, "raft", "restore", file, "--data", in("data"), "--cluster-key-file", key)
	wantText(t, "restore without --yes", errs, "--yes")
	_, errs = n.Run(exitcode.Usage, "raft", "restore", file, "--data", in("data"), "--yes")
	wantText(t, "restore without a key", errs, "--cluster-key-file")
	for path, want := range map[string]string{in("cut"): "truncated", in("flipped"): "corrupt", in("used"): "no state", in("data"): "data"} {
		_, errs := n.Run(exitcode.Fatal, "raft", "inspect", path)
		wantText(t, "inspect of "+path, errs, want)
	}
	if !maps.Equal(dirTree(t, dir), before) {
		t.Error("a refused command changed files, want none changed")
	}
}

// newerSnapshot returns a file whose state has a level that this program does not know.
func newerSnapshot(t *testing.T, keyFile string) []byte {
	t.Helper()
	return snapshotWith(t, keyFile, snapshot.Header{Level: fsm.MaxLevel + 1})
}

// TestInterruptedRestoreNeverStarts copies the directory in the middle of a restore, which is what a
// kill leaves, and then lets the restore fail.
func TestInterruptedRestoreNeverStarts(t *testing.T) {
	busy.Parallel(t)
	n, file := savedNode(t)
	parent, killed := filepath.Join(t.TempDir(), "parent"), filepath.Join(t.TempDir(), "killed")
	_, err := backup.Restore(t.Context(), file, backup.Target{
		Dir: filepath.Join(parent, "data"), KeyFile: n.Data + ".key",
		PinKey: func(dir string, _ fsm.Keys) error {
			must(t, os.CopyFS(killed, os.DirFS(dir)))
			return fs.ErrPermission
		},
	})
	if _, left := os.Stat(parent); err == nil || left == nil {
		t.Errorf("Restore() = %v and Stat(parent) = %v, want an error and no directory", err, left)
	}
	for _, line := range [][]string{{"node", "start", "--http", "127.0.0.1:0"}, {"raft", "inspect"}, {"raft", "recover", "--yes"}} {
		_, errs := n.Run(exitcode.Fatal, append(line, "--data", killed)...)
		wantText(t, fmt.Sprint(line), errs, "restore into this directory was interrupted")
	}
	n.Run(exitcode.OK, "raft", "restore", file, "--data", killed, "--cluster-key-file", n.Data+".key", "--yes")
	_, errs := n.Run(exitcode.Fatal, "node", "start", "--http", "127.0.0.1:0", "--data", killed)
	wantText(t, "start without the key", errs, "--cluster-key-file")
}

func TestSaveReportsMissingSegments(t *testing.T) {
	busy.Parallel(t)
	n, file := savedNode(t)
	startSwept(n)
	n.Reaches("photos", fsm.Succeeded)
	must(t, os.RemoveAll(filepath.Join(n.Data, "spool")))
	_, errs := n.Run(exitcode.Failed, "ctl", "snapshot", "save", file)
	wantText(t, "save", errs, "incomplete", "missing")
	file += ".new" // The complete snapshot is kept.
	if got := inspect(n.Bench, file); got.Missing == 0 {
		t.Errorf("inspect = %+v, want missing segments", got.Trailer)
	}
	_, errs = n.Run(exitcode.OK, "raft", "restore", file, "--data", t.TempDir(), "--cluster-key-file", n.Data+".key", "--yes")
	wantText(t, "restore", errs, "the snapshot is missing")
}

// TestFailedSaveKeepsOlderFile fails the save after its stream has begun.
func TestFailedSaveKeepsOlderFile(t *testing.T) {
	busy.Parallel(t)
	n, file := savedNode(t)
	startSwept(n)
	n.Reaches("photos", fsm.Succeeded)
	segments, err := filepath.Glob(filepath.Join(n.Data, "spool", "*", "*"))
	must(t, err)
	for _, path := range segments {
		must(t, os.Remove(path))
		must(t, os.Mkdir(path, 0o700)) // Reading a directory is an I/O error, not a missing segment.
	}
	older := readBytes(t, file)
	_, errs := n.Run(exitcode.Fatal, "ctl", "snapshot", "save", file)
	wantText(t, "save", errs, "not saved", "could not finish", "read segment")
	if files := dirTree(t, filepath.Dir(file)); len(files) != 2 || !bytes.Equal(readBytes(t, file), older) {
		t.Errorf("a failed save left %v, want only the older snapshot", slices.Collect(maps.Keys(files)))
	}
}

// TestSaveNamesBothKeysWhileSecretsAreResealed covers the moments after a switch of the key.
func TestSaveNamesBothKeysWhileSecretsAreResealed(t *testing.T) {
	dir := t.TempDir()
	old, err := keyring.NewKeyFile(filepath.Join(dir, "old.key"))
	must(t, err)
	next, err := keyring.NewKeyFile(filepath.Join(dir, "next.key"))
	must(t, err)
	sealer, err := old.Sealer()
	must(t, err)
	state := fsm.NewMachine()
	for i, c := range []fsm.Command{
		fsm.SetSettings{Settings: map[string]string{"mail.password": fsm.SealedSetting(sealer.Seal([]byte("secret"), nil))}},
		fsm.SwitchKey{From: old.ID(), To: next.ID()},
	} {
		entry, err := fsm.Encode(c)
		must(t, err)
		state.Apply(uint64(i+1), entry)
	}
	var saved bytes.Buffer
	_, err = backup.Save(t.Context(), &saved, backup.Source{State: state, Keys: []keyring.Key{old, next}})
	must(t, err)
	file := writeFile(t, filepath.Join(dir, "during"), saved.Bytes())
	_, err = backup.Restore(t.Context(), file, backup.Target{Dir: filepath.Join(dir, "data"), KeyFile: filepath.Join(dir, "next.key")})
	wantText(t, "Restore with the new key alone", fmt.Sprint(err), "needs keys "+next.ID()+" and "+old.ID())
}

// The two packages may not import each other.
func TestStateAndStoresAgreeOnTaskGenerations(t *testing.T) {
	if fsm.TaskGeneration != store.TaskGeneration {
		t.Errorf("fsm.TaskGeneration = %d, want store.TaskGeneration, %d", fsm.TaskGeneration, store.TaskGeneration)
	}
}
