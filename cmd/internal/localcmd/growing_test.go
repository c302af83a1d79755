//go:build integration && linux

package localcmd_test

import (
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

// keepWriting writes a file anew, and appends to it until the test ends.
func keepWriting(t *testing.T, name string) {
	f, err := os.Create(name)
	if err != nil {
		t.Fatal(err)
	}
	var writer sync.WaitGroup
	writer.Go(func() {
		for t.Context().Err() == nil {
			_, _ = f.WriteString("more\n") // The test notices a file that does not grow.
			time.Sleep(time.Millisecond)
		}
	})
	t.Cleanup(func() {
		writer.Wait()
		_ = f.Close() // The content is no longer needed.
	})
}

func TestSyncKeepsTheCopyOfAnUnfinishedFile(t *testing.T) {
	t.Parallel()
	b := diverged(t)
	copied := func() string {
		data, err := os.ReadFile(filepath.Join(b.Dst, "changed"))
		if err != nil {
			t.Fatal(err)
		}
		return string(data)
	}
	keepWriting(t, filepath.Join(b.Src, "changed"))
	args := []string{"sync", b.Src, b.Dst, "--yes", "--set", "delete.max_share=100%"}
	out, _ := b.Run(exitcode.Failed, args...)
	output.Contains(t, "sync", out, "changed while being read", "log_files")
	if got := copied(); got != "changed" {
		t.Errorf("the copy is %.20q, want the previous one", got)
	}
	if _, err := os.Stat(filepath.Join(b.Dst, "gone")); !os.IsNotExist(err) {
		t.Errorf("Stat(gone) = %v, want the file to be deleted", err)
	}

	b.Run(exitcode.OK, append(args, "--set", "log_files=chang*")...)
	if got := copied(); !strings.HasPrefix(got, "more\n") {
		t.Errorf("the copy of the log is %.20q, want its beginning", got)
	}
}
