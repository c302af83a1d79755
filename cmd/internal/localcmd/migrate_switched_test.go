//go:build integration

package localcmd_test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/test/servers"
)

// switchedBucket is a bucket on two servers.
type switchedBucket struct {
	t          *testing.T
	name       string
	kind       account.Kind
	old, fresh *account.Client
}

func (s *switchedBucket) put(c *account.Client, data string, keys ...string) {
	for _, key := range keys {
		if _, err := c.Put(s.t.Context(), s.name, key, account.Object{Data: []byte(data)}); err != nil {
			s.t.Error(err)
		}
	}
}

func (s *switchedBucket) remove(c *account.Client, id string, keys ...string) {
	for _, key := range keys {
		if err := c.Delete(s.t.Context(), s.name, key, id); err != nil {
			s.t.Error(err)
		}
	}
}

func (s *switchedBucket) listNew() map[string][]account.Version {
	keys, err := s.fresh.List(s.t.Context(), s.name)
	if err != nil {
		s.t.Error(err)
	}
	return keys
}

// writeLast makes the changes that only events carry to the new server.
func (s *switchedBucket) writeLast() {
	s.put(s.old, "last", "last-replaced", "last-deleted", "pruned")
	s.remove(s.old, "", "recreated", "deleted-again")
}

// useNew does what applications do after the switch.
func (s *switchedBucket) useNew() {
	s.put(s.fresh, "apps", "replaced", "last-replaced", "added", "temporary", "recreated", "deleted-again")
	s.put(s.fresh, "data", "same")
	s.remove(s.fresh, "", "deleted", "last-deleted", "temporary", "deleted-again")
	if s.kind == account.Enabled {
		for _, key := range []string{"pruned", "purged"} {
			s.remove(s.fresh, s.listNew()[key][0].ID, key)
		}
	}
}

// cutOverFunc migrates with the short cutover, and returns its output. It calls stopping before it confirms
// that writes have stopped, and switching before it confirms the switch.
type cutOverFunc func(t *testing.T, ends func(*treetest.Bench) (string, string), stopping, switching func(), code int, report string) string

func cutOverLocally(t *testing.T, ends func(*treetest.Bench) (string, string), stopping, switching func(), code int, report string) string {
	b := treetest.NewBench(t)
	from, to := ends(b)
	answers := strings.NewReader("yes\nyes\n")
	onTerminal(b, readerFunc(func(p []byte) (int, error) {
		switch answers.Len() {
		case len("yes\nyes\n"):
			stopping()
		case len("yes\n"):
			switching()
		}
		return answers.Read(p)
	}))
	out, log := b.Run(code, "migrate", from, to, "--watch", "--strict=false", "--yes", "-o", report)
	verified, _ := b.Run(exitcode.OK, "verify-report", report, "--json")
	return log + out + verified
}

func cutOverOnANode(t *testing.T, ends func(*treetest.Bench) (string, string), stopping, switching func(), code int, report string) string {
	n := treetest.StartNode(t)
	from, to := ends(n.Bench)
	n.Run(exitcode.OK, "ctl", "add", from, to, "--id", "m", "--yes", "--set=preset=migrate", "--set=watch=true", "--set=migration.check=false")
	step := func(code int, name string) (string, string) {
		return n.Run(code, "ctl", "cutover", "m", "--step", name, "--timeout", treetest.Patience.String(), "-o", report)
	}
	step(exitcode.OK, "wait")
	stopping()
	step(exitcode.OK, "stopped")
	switching()
	out, log := step(code, "switched")
	verified, _ := n.Run(exitcode.OK, "verify-report", report, "--json")
	return log + out + verified
}

var cutoverHosts = map[string]cutOverFunc{"local": cutOverLocally, "node": cutOverOnANode}

// bypasses holds what clients do that still use the old server.
var bypasses = map[string]struct {
	put, remove []string
	copied      []string // sorted
	code        int
	want        []string
}{
	"none": {want: []string{"more changed by applications"}},
	"safe": {
		put: []string{"late", "untouched"}, copied: []string{"late", "untouched"},
		want: []string{"2 objects still had to be copied"},
	},
	"contested": {
		put: []string{"replaced", "deleted", "added"}, remove: []string{"untouched"},
		code: exitcode.Differs, want: []string{"4 objects differ"},
	},
}

func TestWritesAfterTheSwitch(t *testing.T) {
	t.Parallel()
	src, dst := servers.StartMinIO(t), servers.StartMinIO(t)
	for host, cutOver := range cutoverHosts {
		for _, kind := range []account.Kind{account.Unversioned, account.Enabled} {
			for name, bypass := range bypasses {
				bucket := fmt.Sprintf("%s-%s-%s", host, kind, name)
				t.Run(bucket, func(t *testing.T) {
					t.Parallel()
					s := &switchedBucket{t, bucket, kind, account.New(src), account.New(dst)}
					mustSucceed(t, s.old.CreateBucket(t.Context(), bucket, kind))
					s.put(s.old, "data", "untouched", "replaced", "deleted", "same", "recreated", "deleted-again", "pruned", "purged")
					var before map[string][]account.Version
					report := filepath.Join(t.TempDir(), "report.html")
					ends := func(b *treetest.Bench) (string, string) { return serverPair(b, src, dst, bucket) }
					out := cutOver(t, ends, s.writeLast, func() {
						s.useNew()
						before = s.listNew()
						s.put(s.old, "late", bypass.put...)
						s.remove(s.old, "", bypass.remove...)
					}, bypass.code, report)
					page, _ := os.ReadFile(report)
					output.Contains(t, "the output and the report", out+string(page), bypass.want...)
					if concerned := strings.Contains(out, `"concerns"`); concerned != (name != "none") {
						t.Errorf("the report has concerns: %v, want them only after writes to the old server:\n%s", concerned, out)
					}
					if got := changedKeys(before, s.listNew()); !slices.Equal(got, bypass.copied) {
						t.Errorf("the comparison changed %v at the new server, want %v", got, bypass.copied)
					}
				})
			}
		}
	}
}

// changedKeys returns the sorted keys in which two listings differ.
func changedKeys(before, after map[string][]account.Version) []string {
	all := maps.Clone(before)
	maps.Copy(all, after)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(key string) bool { return reflect.DeepEqual(before[key], after[key]) })
}

func TestWritesAfterTheSwitchOfADirectory(t *testing.T) {
	t.Parallel()
	var b *treetest.Bench
	var intact func() bool
	ends := func(bench *treetest.Bench) (string, string) {
		b = bench
		return b.Src, b.Dst
	}
	out := cutOverLocally(t, ends, func() {}, func() { intact = useDestination(b) }, exitcode.OK, filepath.Join(t.TempDir(), "report.html"))
	if !intact() {
		t.Errorf("the comparison undid a change at the destination:\n%s", out)
	}
}
