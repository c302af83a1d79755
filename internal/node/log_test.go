package node

import (
	"bytes"
	"encoding/json"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func openTestLog(t *testing.T, stderr io.Writer, cfg *Config) *nodeLog {
	t.Helper()
	l, err := openLog(cfg, stderr, false)
	if err != nil {
		t.Fatal(err)
	}
	if l.file != nil {
		t.Cleanup(func() { l.file.Close() })
	}
	return l
}

// TestLogForms: the same line as text and as JSON, and levels that change while the log is in use.
func TestLogForms(t *testing.T) {
	for form, want := range map[string]string{"text": `level=INFO msg="a b" job=j task=7`, "json": `"level":"INFO","msg":"a b","job":"j","task":7}`} {
		var out bytes.Buffer
		l := openTestLog(t, &out, &Config{LogJSON: form == "json"})
		l.logger.Info("a b", "job", "j", "task", 7)
		l.logger.Debug("not yet")
		l.level.Set(slog.LevelDebug)
		l.logger.With("x", 1).Debug("from now on")
		l.level.Set(slog.LevelError)
		l.logger.Info("no more")
		if text := out.String(); !strings.Contains(text, want) || strings.Contains(text, "not yet") || !strings.Contains(text, "from now on") || strings.Contains(text, "no more") {
			t.Errorf(`%s log = %s, want %q and "from now on", but not "not yet" or "no more"`, form, text, want)
		}
	}
}

// TestLogFiles: a file that is full is put aside, the oldest goes, and no line is lost before that or torn.
func TestLogFiles(t *testing.T) {
	dir := t.TempDir()
	name := filepath.Join(dir, "node.log")
	if err := os.WriteFile(name, []byte("{\"msg\":\"from before\"}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	var stderr bytes.Buffer
	l := openTestLog(t, &stderr, &Config{LogJSON: true, LogFile: name, LogMaxSize: 1 << 20, LogMaxFiles: 3})
	const lines, size = 5000, 1000
	for i := range lines {
		l.logger.Info("line", "number", i, "text", strings.Repeat("x", size))
	}
	var files []string
	eventually(t, "the oldest files are gone", func() bool {
		files, _ = filepath.Glob(filepath.Join(dir, "*"))
		return len(files) == 3
	})
	numbers := map[int]bool{}
	for _, file := range files {
		info, err := os.Stat(file)
		if err != nil || info.Size() > 1<<20 || info.Mode().Perm() != 0o600 {
			t.Errorf("Stat(%s) = %v, %v; want at most 1 MiB and mode 0600", file, info, err)
		}
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for line := range bytes.Lines(text) {
			var d struct{ Number int }
			if err := json.Unmarshal(line, &d); err != nil {
				t.Fatalf("cannot decode a line of %s as JSON: %v", file, err)
			}
			numbers[d.Number] = true
		}
	}
	for i := lines - 1; i > lines-len(numbers); i-- {
		if !numbers[i] {
			t.Errorf("line %d is lost, of the %d that are kept", i, len(numbers))
		}
	}
	if len(numbers) < 1500 || stderr.Len() > 0 {
		t.Errorf("%d lines are kept; stderr has %q", len(numbers), stderr.String())
	}
}

// eventually waits for a condition without a node.
func eventually(t *testing.T, what string, is func() bool) {
	t.Helper()
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	over := time.After(time.Minute)
	for !is() {
		select {
		case <-tick.C:
		case <-over:
			t.Fatalf("timed out waiting for: %s", what)
		}
	}
}
