package transfer

import (
	"errors"
	"io/fs"
	"os"
	"runtime"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestSafeMode(t *testing.T) {
	const setuid = fs.ModeSetuid | 0o755
	status := func(mode fs.FileMode, uid int) store.FileStatus {
		return store.FileStatus{Mode: mode, Owner: store.Owner{UID: uid}, Changed: hour(0)}
	}
	copyOf := func(read, written float64) *Result {
		return &Result{SourceCtime: hour(read), Destination: store.Object{Written: hour(written)}}
	}
	source := status(setuid, 1)
	for name, c := range map[string]struct {
		have   store.FileStatus
		copied *Result
		want   fs.FileMode
	}{
		"new copy":                     {status(0o755, 2), copyOf(0, 0), setuid},
		"the source has changed since": {status(0o755, 2), copyOf(-1, 0), 0o755},
		"the copy has changed since":   {status(0o755, 2), copyOf(0, -1), 0o755},
		"an old copy gains no bit":     {status(0o755, 1), nil, 0o755},
		"it keeps its bit":             {status(setuid, 1), nil, setuid},
		"unless its owner changes":     {status(setuid, 2), nil, 0o755},
	} {
		if got := safeMode(source, c.have, c.copied); got != c.want {
			t.Errorf("%s: safeMode = %v, want %v", name, got, c.want)
		}
	}
}

func TestModeOfAnEqualFile(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows has no modes")
	}
	for name, c := range map[string]struct {
		change func(*Job)
		want   fs.FileMode
		lossy  int64
	}{
		"refreshed":  {func(*Job) {}, 0o600, 0},
		"no refresh": {func(job *Job) { job.Keep.Refresh = false }, 0o640, 0},
		"missing":    {func(job *Job) { job.Compare = "missing" }, 0o640, 0},
		"protected":  {func(job *Job) { job.ProtectSince = job.PassStart.Add(time.Hour) }, 0o640, 1},
	} {
		b, src, dst := newDirBench(t)
		for dir, mode := range map[string]fs.FileMode{src: 0o600, dst: 0o640} {
			writeNamed(t, dir, "data", "k")
			if err := errors.Join(os.Chmod(dir+"/k", mode), os.Chtimes(dir+"/k", hour(0), hour(0))); err != nil {
				t.Fatal(err)
			}
		}
		b.job.Keep.Refresh = true
		c.change(b.job)
		b.pass()
		info, err := os.Stat(dst + "/k")
		if err != nil {
			t.Fatal(err)
		}
		if info.Mode() != c.want || b.totals.Lossy != c.lossy {
			t.Errorf("%s: mode = %v with %d losses, want %v with %d", name, info.Mode(), b.totals.Lossy, c.want, c.lossy)
		}
	}
}
