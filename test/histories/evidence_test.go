//go:build integration

package histories_test

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/s3op"
	"github.com/bucketbrigade/brigade/test/servers"
)

// encrypted returns an object whose ETag does not show its content.
func encrypted(text string) account.Object {
	return account.Object{Data: []byte(text), ContentType: "text/plain", Encryption: "aws:kms"}
}

// migrator runs the migration of a world. run makes one pass, and finish returns what the check compared.
type migrator struct {
	run    func()
	finish func() client.Compared
}

// presetArgs is like args, but leaves it to the job whether it copies versions.
func (w *world) presetArgs(command string, flags ...string) []string {
	return append(w.args(command)[:3], flags...)
}

func (w *world) localMigrator(flags ...string) migrator {
	flags = append(flags, "--yes")
	return migrator{func() { w.exec(0, w.presetArgs("migrate", flags...)...) }, func() client.Compared {
		out, err := w.program.Output(w.Context(), w.presetArgs("migrate", append(flags, "--final", "--json")...)...)
		must(w.T, err)
		var result struct{ Check client.Job }
		must(w.T, json.Unmarshal(out, &result))
		return result.Check.Compared
	}}
}

// startNode starts a node, and returns a function that runs brigade ctl for it.
func (w *world) startNode() func(args ...string) ([]byte, error) {
	ports, err := driver.ReservePorts()
	must(w.T, err)
	data := filepath.Join(w.TempDir(), "node")
	node, err := driver.StartLogged(w.program.Command(w.Context(), ports.NodeArgs(data)...), data+".log")
	must(w.T, err)
	w.Cleanup(node.Kill)
	return func(args ...string) ([]byte, error) {
		return w.program.Output(w.Context(), slices.Concat([]string{"ctl"}, args, []string{"--data", data})...)
	}
}

func (w *world) nodeMigrator(flags ...string) migrator {
	ctl := w.startNode()
	var err error
	var job client.Job
	await := func(what string, done func() bool) {
		for began := time.Now(); !done(); time.Sleep(50 * time.Millisecond) {
			if time.Since(began) > 2*time.Minute {
				w.Fatalf("timed out waiting until %s; the job is %q, and the last error %v", what, job.State, err)
			}
		}
	}
	return migrator{func() {
		pass, args := job.Pass, []string{"run", "m"}
		if pass == 0 {
			args = w.presetArgs("add", append(flags, "--yes", "--id", "m", "--set", "preset=migrate")...)
		}
		await("the node has accepted "+args[0], func() bool { _, err = ctl(args...); return err == nil })
		await("the pass has succeeded", func() bool {
			out, _ := ctl("status", "--jobID", "m", "--json")
			return json.Unmarshal(out, &job) == nil && job.Pass > pass && job.State == "succeeded"
		})
	}, func() client.Compared {
		_, err := ctl("cutover", "m", "--step", client.StepStopped)
		must(w.T, err)
		out, err := ctl("report", fsm.CheckID("m"), "--json")
		must(w.T, err)
		lines := strings.Split(strings.TrimSpace(string(out)), "\n")
		var last struct{ Totals client.Totals }
		must(w.T, json.Unmarshal([]byte(lines[len(lines)-1]), &last))
		return last.Totals.Evidence.Compared
	}}
}

func TestFinalReadsOnlyWhatHasChanged(t *testing.T) {
	t.Parallel()
	src, dst := servers.StartMinIOWithKMS(t), servers.StartMinIOWithKMS(t)
	for name, c := range map[string]struct {
		kind account.Kind
		host func(*world, ...string) migrator
	}{
		"local":    {account.Unversioned, (*world).localMigrator},
		"versions": {account.Enabled, (*world).localMigrator},
		"node":     {account.Unversioned, (*world).nodeMigrator},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t, src, dst)
			w.create(c.kind, c.kind)
			for _, key := range []string{"a-copied", "b-present", "changed", "deleted", "z"} {
				w.src.put(key, encrypted(key))
			}
			if c.kind == account.Unversioned {
				w.dst.put("b-present", encrypted("b-present"))
			}
			// A refresh would compare the headers of objects that are only seconds old.
			m := c.host(w, "--set", "preserve.encryption=true", "--set", "preserve.refresh=false")
			m.run()
			m.run()
			w.src.put("changed", encrypted("CHANGED"))
			if c.kind == account.Unversioned { // With versions, the job would have to hide another client's write.
				must(t, w.dst.Delete(t.Context(), w.dst.name, "deleted", ""))
			}
			requests := func() (n int) {
				for _, key := range []string{"a-copied", "b-present"} {
					n += w.proxy.KeyCount(s3op.GetObject, key) + w.proxy.KeyCount(s3op.HeadObject, key) + w.proxy.KeyCount(s3op.PutObject, key)
				}
				return n
			}
			before := requests()
			if got, want := m.finish(), (client.Compared{Earlier: 5}); got != want {
				t.Errorf("the check compared %+v, want %+v", got, want)
			}
			if n := requests() - before; n != 0 {
				t.Errorf("the last pass and its check sent %d requests for unchanged objects, want 0", n)
			}
			w.wantEqual()
		})
	}
}

func TestEvidenceHidesNoReplacedCopy(t *testing.T) {
	t.Parallel()
	w := newWorld(t, servers.StartMinIOWithKMS(t), servers.StartMinIOWithKMS(t))
	w.create(account.Unversioned, account.Unversioned)
	for _, key := range []string{"intact", "replaced"} {
		w.src.put(key, encrypted("right"))
	}
	flags := []string{"--set", "preserve.encryption=true", "--set", "migration.keep_newer=false"}
	m := w.localMigrator(flags...)
	m.run()
	// The other content has the same size, and the same time in its metadata.
	copied, err := w.dst.S3.HeadObject(t.Context(), &s3.HeadObjectInput{Bucket: &w.dst.name, Key: new("replaced")})
	must(t, err)
	wrong := encrypted("wrong")
	wrong.Metadata = copied.Metadata
	w.dst.put("replaced", wrong)
	m.finish()
	w.wantEqual()
	if got := w.proxy.KeyCount(s3op.PutObject, "intact"); got != 1 {
		t.Errorf("the intact copy was written %d times, want 1", got)
	}
}

func TestCopyThatWasRewrittenWithOtherHeadersIsReplaced(t *testing.T) {
	t.Parallel()
	w := newWorld(t, servers.StartMinIO(t), servers.StartMinIO(t))
	w.create(account.Unversioned, account.Unversioned)
	w.src.put("k", account.Object{Data: []byte("same"), ContentType: "text/x-application"})
	m := w.localMigrator("--set", "migration.keep_newer=false")
	m.run()
	w.dst.put("k", account.Object{Data: []byte("same"), ContentType: "text/x-rehearsal"})
	m.finish()
	w.wantEqual()
}
