package transfer

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/hardlink"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// savesAtEveryKey makes a checkpoint due whenever the task looks at the clock.
func (f *finishBench) savesAtEveryKey() {
	var looks atomic.Int64
	f.n.Now = func() time.Time { return time.Now().Add(time.Duration(looks.Add(1)) * advanceEvery) }
}

// watchedDirs is a destination that calls a function before it opens a directory.
type watchedDirs struct {
	hardlink.Destination
	opens func(key string)
}

func (d watchedDirs) OpenDir(key string) (*os.File, error) {
	d.opens(key)
	return d.Destination.OpenDir(key)
}

// onOpenDir calls opens, one call at a time, for each directory that a task opens at the
// destination.
func (f *finishBench) onOpenDir(opens func(key string)) {
	var mu sync.Mutex
	f.job.Destination = watchedDirs{f.job.Destination.(hardlink.Destination), func(key string) {
		mu.Lock()
		defer mu.Unlock()
		opens(key)
	}}
}

// stopBefore runs the task until it has committed all keys below key.
func (f *finishBench) stopBefore(key string) {
	f.t.Helper()
	f.savesAtEveryKey()
	for f.task.From < key {
		f.yields = 1
		if done, err := f.one(&f.task); done || err != nil {
			f.t.Fatalf("Run from %q = %v with done = %v, want it to yield", f.task.From, err, done)
		}
	}
	f.yields = 0
}

func TestFinishResumesAfterItsCheckpoint(t *testing.T) {
	f := newFinishBench(t)
	for _, root := range []string{f.src, f.dst} {
		if err := os.Mkdir(root+"/a", 0o700); err != nil {
			t.Fatal(err)
		}
	}
	f.stopBefore("tue/") // One name of f is below the bound, and two are above it.
	var opened []string
	f.onOpenDir(func(key string) { opened = append(opened, key) })
	f.takeOver()
	if slices.Contains(opened, "a/") || slices.Contains(opened, "") {
		t.Errorf("the next owner opened the directories %q, want neither the root nor a/ again", opened)
	}
}

func TestFinishStartsOverIfItsNotesAreLost(t *testing.T) {
	for name, lose := range map[string]func(*Finishing){
		"a segment": func(in *Finishing) { in.Notes[0].Name[0]++ },
		"the list":  func(in *Finishing) { in.Notes, in.NotesLost = nil, true },
	} {
		t.Run(name, func(t *testing.T) {
			f := newFinishBench(t)
			f.stopBefore("tue/")
			lose(&f.task.Finishing)
			f.takeOver()
		})
	}
}

func TestFinishCountsTheLossesOfEarlierOwnersOnce(t *testing.T) {
	f := newFinishBench(t)
	f.job.ProtectSince = time.Now().Add(-time.Hour) // Every directory loses its attributes.
	f.stopBefore("tue/")
	if done, err := f.one(&f.task); !done || err != nil {
		t.Fatalf("Run = %v with done = %v, want it to finish", err, done)
	}
	var dirs []string
	for _, r := range f.records {
		if r.IsFolder() {
			dirs = append(dirs, r.Key)
		}
	}
	want := []string{"./", "mon/", "odd/", "split/", "tue/", "wed/"}
	if !slices.Equal(dirs, want) || f.totals.Lossy != int64(len(f.records)) {
		t.Errorf("%d keys were counted, with records of the directories %q, want %d with %q", f.totals.Lossy, dirs, len(f.records), want)
	}
}

func TestFinishUsesAllSlotsOfTheNode(t *testing.T) {
	f := newFinishBench(t)
	slots := f.n.Slots.Size()
	for i := range 2 * slots {
		name := fmt.Sprint("/d", i)
		if err := errors.Join(os.Mkdir(f.src+name, 0o700), os.Mkdir(f.dst+name, 0o700)); err != nil {
			t.Fatal(err)
		}
	}
	waiting, allArrived := context.WithTimeout(t.Context(), time.Minute)
	defer allArrived()
	var arrived atomic.Int64
	f.job.Destination = watchedDirs{f.job.Destination.(hardlink.Destination), func(string) {
		if arrived.Add(1) == int64(slots) {
			if used := f.n.Slots.InUse(); used != slots {
				t.Errorf("%d directories hold %d slots, want one each", slots, used)
			}
			allArrived()
		}
		<-waiting.Done()
	}}
	f.takeOver()
	if !errors.Is(waiting.Err(), context.Canceled) {
		t.Errorf("waiting for %d directories at once ended with %v, want all to arrive", slots, waiting.Err())
	}
	f.checkReleased()
}

// unlistedFiles is a source that must not be listed.
type unlistedFiles struct {
	trackedFiles
	t *testing.T
}

type trackedFiles interface {
	hardlink.Destination
	store.ChangeTracker
}

func (s unlistedFiles) List(opts store.ListOptions) store.Lister {
	s.t.Error("the task listed the source, want it to use the records")
	return s.trackedFiles.List(opts)
}

// hasRecords gives the task the records of a pass that refreshes its copies, one segment for each
// key.
func (f *finishBench) hasRecords(keys ...string) {
	f.job.Keep.Refresh = true
	for _, key := range keys {
		var records record.Buffer
		added := records.Add(&record.Record{Key: key, Outcome: record.Skipped})
		segment, err := records.Spool(f.t.Context(), f.n.Spool, record.AnyLine)
		if err := errors.Join(added, err); err != nil {
			f.t.Fatal(err)
		}
		f.task.Finishing.Records = append(f.task.Finishing.Records, *segment)
	}
}

func TestFinishTakesItsKeysFromRecordsInAnyOrder(t *testing.T) {
	f := newFinishBench(t)
	f.hasRecords("wed/f", "odd/2", "split/1", "mon/f", "odd/1", "tue/f", "split/2", "wed/f")
	f.job.Source = unlistedFiles{f.job.Source.(trackedFiles), t}
	f.stopBefore("split/")
	f.takeOver()
}

func TestFinishListsIfARecordIsLost(t *testing.T) {
	f := newFinishBench(t)
	f.hasRecords("mon/f", "tue/f")
	f.task.Finishing.Records[1].Name[0]++
	f.takeOver()
}

func TestIsSelectedFile(t *testing.T) {
	for want, records := range map[bool][]record.Record{
		true: {
			{Key: "k", Outcome: record.Skipped}, {Key: "k", Outcome: record.Copied}, {Key: "k", Outcome: record.Failed},
			{Key: "k", Outcome: record.Filtered, Reason: record.ReasonConflict},
		},
		false: {
			{Key: "k/", Outcome: record.Skipped}, {Key: "k", Outcome: record.Vanished}, {Key: "k", Outcome: record.Deleted},
			{Key: "k", Outcome: record.Filtered, Reason: store.ReasonSymlink},
		},
	} {
		for _, r := range records {
			if got := isSelectedFile(&r); got != want {
				t.Errorf("isSelectedFile(%s %q, %q) = %t, want %t", r.Outcome, r.Key, r.Reason, got, want)
			}
		}
	}
}

func TestFindOutdatedNoticesWhatAResumedFinishHasPassed(t *testing.T) {
	for name, c := range map[string]struct {
		change func(src string) error
		want   string
	}{
		"unchanged":        {func(string) error { return nil }, ""},
		"mode":             {func(src string) error { return os.Chmod(src+"/d", 0o750) }, "d/"},
		"mode of the root": {func(src string) error { return os.Chmod(src, 0o751) }, "./"},
		"time":             {func(src string) error { return os.Chtimes(src+"/d", hour(0), hour(0)) }, "d/"},
		"attribute":        {func(src string) error { return syscall.Setxattr(src+"/d", "user.a", []byte("b"), 0) }, "d/"},
		"hard link":        {func(src string) error { return os.Link(src+"/d/f", filepath.Join(t.TempDir(), "f")) }, "d/f"},
	} {
		f := newFinishBench(t)
		for _, dir := range finishDirs[1:] {
			if err := errors.Join(os.RemoveAll(filepath.Join(f.src, dir)), os.RemoveAll(filepath.Join(f.dst, dir))); err != nil {
				t.Fatal(err)
			}
		}
		began := time.Now().Add(-time.Second)
		if err := errors.Join(os.Mkdir(f.src+"/d", 0o700), os.WriteFile(f.src+"/d/f", nil, 0o600)); err != nil {
			t.Fatal(err)
		}
		f.pass()
		if _, err := f.one(&f.task); errors.Join(err, c.change(f.src)) != nil {
			t.Fatalf("%s: Run = %v, or the change failed", name, err)
		}
		if key, _, err := f.n.FindOutdated(t.Context(), f.job, began); key != c.want || err != nil {
			t.Errorf("%s: FindOutdated() = %q, %v, want %q", name, key, err, c.want)
		}
	}
}

func TestAttributeScopeCoversWhatIsPreserved(t *testing.T) {
	f := newFinishBench(t)
	scope := func(change func(*Job)) string {
		job := &Job{Type: TypeCopy, Stores: Stores{Source: f.job.Source, Destination: f.job.Destination}}
		job.Keep = Preserve{Refresh: true, Owner: true, Xattrs: true, HardLinks: true}
		change(job)
		return (&taskEnv{job: job, policy: job.choosePolicy()}).attributeScope()
	}
	full := scope(func(*Job) {})
	if check := scope(func(j *Job) { j.Type, j.Ledger = TypeVerify, sceneLedger{} }); check != full || full == "" {
		t.Errorf("the scopes of a migration and its check are %q and %q, want the same one", full, check)
	}
	for name, change := range map[string]func(*Job){
		"no owner":       func(j *Job) { j.Keep.Owner = false },
		"no attributes":  func(j *Job) { j.Keep.Xattrs = false },
		"no hard links":  func(j *Job) { j.Keep.HardLinks = false },
		"no refresh":     func(j *Job) { j.Keep.Refresh = false },
		"a plain verify": func(j *Job) { j.Type = TypeVerify },
		"record_md5":     func(j *Job) { j.RecordMD5 = true },
		"another mount":  func(j *Job) { j.Source = remounted{j.Source.(trackedFiles)} },
	} {
		if scope(change) == full {
			t.Errorf("%s: attributeScope() is that of the migration, want another or none", name)
		}
	}
}

type remounted struct{ trackedFiles }

func (remounted) AttributeView() string { return "nfs4 vers=4.2" }
