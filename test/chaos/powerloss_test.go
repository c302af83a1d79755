//go:build integration && linux

package chaos_test

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/loopdisk"
	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/test/oracle"
	"github.com/bucketbrigade/brigade/test/servers"
)

const (
	// smallFiles is the number of files that change before a pass. Half of them replace a file.
	smallFiles = 200
	// bundledFiles is the length of a run of new files.
	bundledFiles = 600
	// rangedSize exceeds the job's multipart threshold, so such a file is written in ranges.
	rangedSize = partSize + 1<<20
)

// batchFlush matches the line in a trace that flushes a batch of temporary files.
var batchFlush = regexp.MustCompile(`syncfs\(\d+<[^>]*\.brigade-`)

// TestPowerLoss cuts the power of an import's destination at the moments when a missing flush does
// harm: right after a rename, and right after the job has succeeded. The job's state is on another
// disk and survives, so every key that was counted stays counted.
func TestPowerLoss(t *testing.T) {
	t.Parallel()
	needs.Root(t, "the destination is a file system on a loop device")
	seed := number(t, "CHAOS_SEED", known)
	t.Log("seed", seed)
	t.Run("disk to ext4", func(t *testing.T) { newPowerRig(t, loopdisk.Ext4, seed).play(t) })
	t.Run("disk to XFS", func(t *testing.T) { newPowerRig(t, loopdisk.XFS, seed).play(t) })
	t.Run("S3 to ext4", func(t *testing.T) {
		r := newPowerRig(t, loopdisk.Ext4, seed)
		r.useBucket(t)
		r.play(t)
	})
}

// powerRig runs the passes of one import to a disk that can lose power.
type powerRig struct {
	rand    *rand.Rand
	disk    *loopdisk.Disk
	program driver.Program
	strace  string
	dir     string // holds the job's state, its output and the traces
	from    string // the source's location
	to      string // the destination's root, which the first pass creates

	put        func(key string, data []byte) (oracle.Object, error) // writes to the source
	readSource func() (oracle.Shelf, error)
	sourceSums []string // the checksums that the source reports

	history  oracle.History
	versions int          // the number of files written to the source so far
	before   oracle.Shelf // the destination before the current pass
	pass     *oracle.Pass // the current pass; nil between passes
}

func newPowerRig(t *testing.T, kind loopdisk.FileSystem, seed uint64) *powerRig {
	t.Helper()
	dir := loopdisk.MemoryDir(t)
	from := filepath.Join(dir, "from")
	return &powerRig{
		rand: rand.New(rand.NewPCG(seed, 0)), disk: loopdisk.New(t, kind, filepath.Join(dir, "disk")),
		program: driver.Program{Path: program, Env: []string{"HOME=" + dir}, Wrap: hideDirtyPages(t, dir)},
		strace:  needs.Tool(t, "strace", "strace"), dir: dir, from: from + "/", to: filepath.Join(dir, "disk", "to"),
		put:        func(key string, data []byte) (oracle.Object, error) { return putFile(filepath.Join(from, key), data) },
		readSource: func() (oracle.Shelf, error) { return readFolder(from) },
	}
}

// putFile writes a file that was last modified an hour ago, so that it does not appear to be in use.
func putFile(path string, data []byte) (oracle.Object, error) {
	o := oracle.Object{Data: data, Modified: time.Now().Add(-time.Hour), Arrived: time.Now()}
	return o, errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, data, 0o644), os.Chtimes(path, o.Modified, o.Modified))
}

// hideDirtyPages returns a command that runs its arguments with a /proc/meminfo that shows no
// unwritten data. Otherwise the writes of other tests could keep the program from using batches.
func hideDirtyPages(t *testing.T, dir string) []string {
	t.Helper()
	clean := regexp.MustCompile(`(?m)^(Dirty|Writeback):.*`).ReplaceAllString(readText(t, "/proc/meminfo"), "$1: 0 kB")
	meminfo := filepath.Join(dir, "meminfo")
	must(t, os.WriteFile(meminfo, []byte(clean), 0o644))
	return []string{"unshare", "--mount", "sh", "-c", `mount --bind "$0" /proc/meminfo && exec "$@"`, meminfo}
}

// useBucket replaces the source with an empty bucket.
func (r *powerRig) useBucket(t *testing.T) {
	t.Helper()
	server := servers.StartVersityGW(t)
	b := newBucket(t, server)
	r.from = fmt.Sprintf("s3://%s/?endpoint=%s&region=%s", b.name, server.URL, server.Region)
	r.program.Env = append(r.program.Env, driver.Credentials(server.AccessKey, server.SecretKey, "SRC")...)
	r.put = func(key string, data []byte) (oracle.Object, error) { return b.put(t.Context(), key, data) }
	r.readSource = func() (oracle.Shelf, error) { return b.all(t.Context()) }
	r.sourceSums = sums
}

func (r *powerRig) play(t *testing.T) {
	t.Helper()
	r.finishInBatches(t)
	for _, keepNames := range []bool{true, false} {
		keys := r.changeSmallFiles(t)
		r.killAfterRename(t, keys[len(keys)/2+r.rand.IntN(len(keys)/2)])
		r.interrupt(t, fmt.Sprintf("a batch (names kept: %v)", keepNames), keepNames)
	}

	r.write(t, largeKey, rangedSize)
	r.finish(t, "a new large file")
	r.write(t, largeKey, rangedSize)
	r.killAfterRename(t, largeKey)
	r.interrupt(t, "the replacement of a large file", true)

	// The resumed pass has nothing to write, but must flush the name that the killed process left.
	r.write(t, "d0/recovered", 100)
	r.killAfterRename(t, "d0/recovered")
	r.finish(t, "a pass that recovered a file")

	r.interruptBundles(t)
}

// interruptBundles cuts the power during and after a long run of new small files. Most of them
// are written in bundles.
func (r *powerRig) interruptBundles(t *testing.T) {
	t.Helper()
	key := func(i int) string { return fmt.Sprintf("bundled/b%04d", i) }
	for i := range bundledFiles {
		r.write(t, key(i), 0)
	}
	r.killAfterRename(t, key(bundledFiles/2))
	r.interrupt(t, "a run of new files", true)
}

// finishInBatches runs uninterrupted passes until one has flushed files in a batch. A batch forms
// only if files arrive faster than they are synced, so each further pass gets a slower disk.
func (r *powerRig) finishInBatches(t *testing.T) {
	t.Helper()
	for delay := time.Duration(0); delay < 2*time.Second; delay = 4*delay + 20*time.Millisecond {
		r.changeSmallFiles(t)
		trace := r.finish(t, "an uninterrupted pass", fmt.Sprintf("--inject=fsync:delay_exit=%d", delay.Microseconds()))
		if batches := len(batchFlush.FindAllString(trace, -1)); batches > 0 {
			t.Logf("%d files took %d batches and %d calls of fsync in all", smallFiles, batches, strings.Count(trace, "fsync("))
			return
		}
	}
	t.Fatal("no pass called syncfs for a temporary file, want batches of small files (they need Linux 5.8 or later)")
}

// write puts random content at key. Its size exceeds minSize by an amount that is new each time, so
// that the next pass sees the change however coarse the source's times are.
func (r *powerRig) write(t *testing.T, key string, minSize int) {
	t.Helper()
	r.versions++
	data := make([]byte, minSize+r.versions)
	rand.NewChaCha8([32]byte{byte(r.rand.Uint32()), byte(r.versions), byte(r.versions >> 8)}).Read(data)
	var o oracle.Object
	must(t, r.history.Change(key, &o, func() (err error) {
		o, err = r.put(key, data)
		return err
	}))
}

// changeSmallFiles replaces and adds source files, some in new directories, and returns their keys
// in order. No two keys have the same base name.
func (r *powerRig) changeSmallFiles(t *testing.T) []string {
	t.Helper()
	keys := r.history.Keys()
	r.rand.Shuffle(len(keys), func(i, j int) { keys[i], keys[j] = keys[j], keys[i] })
	keys = keys[:min(len(keys), smallFiles/2)]
	for len(keys) < smallFiles {
		keys = append(keys, fmt.Sprintf("d%d/e%d/f%d", r.rand.IntN(3), r.versions, r.versions+len(keys)))
	}
	for _, key := range keys {
		r.write(t, key, 4000)
	}
	slices.Sort(keys)
	return keys
}

// start starts or resumes a pass under strace, and returns the process and the path of its trace.
func (r *powerRig) start(t *testing.T, straceFlags ...string) (p *driver.Process, trace string) {
	t.Helper()
	if r.pass == nil {
		r.pass = &oracle.Pass{Source: &r.history, Began: time.Now(), Before: r.before,
			Job: oracle.Job{Type: "copy", SourceSums: r.sourceSums, Hurt: func(string) bool { return false }}}
	} else {
		r.pass.Interrupted = true
	}
	f, err := os.CreateTemp(r.dir, "trace")
	must(t, err)
	f.Close()
	traced := r.program
	// With -D, the child process is the program itself rather than strace.
	traced.Wrap = slices.Concat(r.program.Wrap, []string{r.strace, "-D", "-f", "-o", f.Name()}, straceFlags)
	cmd := traced.Command(t.Context(), "import", r.from, r.to, "--yes", "--json", "--id", "power", "--state-dir", r.path("state"),
		"--set", "task.objects=100", "--set", "multipart.threshold=5MiB", "--set", "multipart.part_size=5MiB")
	stdout, errOut := os.Create(r.path("stdout"))
	stderr, errErr := os.Create(r.path("stderr"))
	must(t, errors.Join(errOut, errErr))
	defer stdout.Close()
	defer stderr.Close()
	cmd.Stdout, cmd.Stderr = stdout, stderr
	p, err = driver.Start(cmd)
	must(t, err)
	t.Cleanup(p.Kill)
	return p, f.Name()
}

func (r *powerRig) path(name string) string { return filepath.Join(r.dir, name) }

// output returns everything that the latest process has printed.
func (r *powerRig) output(t *testing.T) string {
	t.Helper()
	return readText(t, r.path("stdout")) + readText(t, r.path("stderr"))
}

// killAfterRename runs a pass until it has renamed a temporary file to key, and kills it before it
// can act on that.
func (r *powerRig) killAfterRename(t *testing.T, key string) {
	t.Helper()
	p, trace := r.start(t, "--trace=/^rename", "--trace-path="+path.Base(key), "--inject=/^rename:signal=STOP")
	for end := time.Now().Add(longest); !strings.Contains(readText(t, trace), "stopped by SIGSTOP"); {
		if !p.Running() || time.Now().After(end) {
			t.Fatalf("the import did not rename a file to %q:\n%s", key, r.output(t))
		}
		tick.Sleep(t.Context(), 5*time.Millisecond)
	}
	p.Kill()
}

// interrupt cuts the power during a pass whose process was killed, checks the destination, and
// finishes the pass. If keepNames is set, the journal is committed first.
func (r *powerRig) interrupt(t *testing.T, during string, keepNames bool) {
	t.Helper()
	if keepNames {
		r.disk.CommitJournal(t)
	}
	out, err := r.program.Output(t.Context(), "ctl", "report", "power", "--json", "--state-dir", r.path("state"))
	must(t, err)
	records, err := oracle.ReadRecords(bytes.NewReader(out))
	must(t, err)
	after := r.losePower(t, "during "+during, records)
	t.Logf("the power loss during %s left %d temporary files", during, len(after.Uploads))
	r.finish(t, "the pass that was resumed after "+during)
}

// finish runs a pass to its end, cuts the power, and has the oracle check the pass against the files
// that survived. It returns the trace of the flushes.
func (r *powerRig) finish(t *testing.T, pass string, straceFlags ...string) string {
	t.Helper()
	p, trace := r.start(t, append(straceFlags, "--seccomp-bpf", "--decode-fds=path", "--trace=fsync,syncfs")...)
	if code, err := p.Wait(longest); code != 0 || err != nil {
		t.Fatalf(finding+" %s ended with exit code %d and error %v, want success:\n%s", pass, code, err, r.output(t))
	}
	r.pass.Ended = time.Now()
	records, err := oracle.ReadReport(strings.NewReader(readText(t, r.path("state/jobs/power/report.jsonl.zst"))))
	must(t, err)
	r.pass.Outcome, err = oracle.NewOutcome(0, []byte(readText(t, r.path("stdout"))), records)
	must(t, err)
	r.pass.SourceAfter, err = r.readSource()
	must(t, err)
	r.pass.After = r.losePower(t, "after "+pass, records)
	if breaches := oracle.Judge(r.pass); len(breaches) > 0 {
		t.Fatalf(finding+" %s broke %d promises, of which the first is:\n%v", pass, len(breaches), breaches[0])
	}
	r.before, r.pass = r.pass.After, nil
	return readText(t, trace)
}

// losePower cuts the power, and checks and returns the files that survived. A key that the records
// count must have the source's content. Any other key may also be as it was before the pass.
func (r *powerRig) losePower(t *testing.T, when string, records []oracle.Record) oracle.Shelf {
	t.Helper()
	r.disk.LosePower(t)
	after, err := readFolder(r.to)
	must(t, err)
	counted := map[string]bool{}
	for _, record := range records {
		counted[record.Key] = record.Outcome == "copied" || record.Outcome == "skipped"
	}
	for _, key := range r.history.Keys() {
		want, _ := r.history.Now(key)
		got, exists := after.Objects[key]
		old, existed := r.before.Objects[key]
		switch {
		case exists && bytes.Equal(got.Data, want.Data):
		case exists != existed || !bytes.Equal(got.Data, old.Data):
			t.Fatalf(finding+" a power loss %s damaged %q:\nit has %d bytes (exists: %v), want the source's %d bytes or the old %d (existed: %v)",
				when, key, len(got.Data), exists, len(want.Data), len(old.Data), existed)
		case counted[key]:
			t.Fatalf(finding+" a power loss %s undid the copy of %q,\nalthough the job has counted it", when, key)
		}
	}
	return after
}

func readText(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	must(t, err)
	return string(text)
}
