//go:build integration

package matrix_test

import (
	"context"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// runTimeout bounds one run of the binary; far more than any needs.
const runTimeout = 10 * time.Minute

// outcome is what a run left.
type outcome struct {
	driver.Result
	driver.Job
	records map[string]record.Record // by key
}

// importing is a run under way.
type importing struct {
	*driver.Captured
	state string
}

// start runs an import with a state folder of its own.
func start(t *testing.T, state string, env []string, args ...string) *importing {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), runTimeout)
	t.Cleanup(cancel)
	args = append([]string{"import", "--json", "--yes", "--state-dir", state}, args...)
	run, err := driver.Capture(driver.Program{Path: shared.binary, Env: env}.Command(ctx, args...))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(run.Kill)
	return &importing{run, state}
}

// wait returns how the run ended.
func (p *importing) wait(t *testing.T) *outcome {
	t.Helper()
	out := &outcome{Result: p.Result()}
	if out.Code != 0 && out.Code != 3 {
		t.Fatalf("exit %d\nstdout: %s\nstderr: %s", out.Code, tail(out.Stdout), tail(out.Stderr))
	}
	if err := json.Unmarshal([]byte(out.Stdout), &out.Job); err != nil {
		t.Fatalf("read document: %v\nstdout: %s", err, tail(out.Stdout))
	}
	out.records = readRecords(t, p.state)
	return out
}

func tail(s string) string { return s[max(0, len(s)-2000):] }

// readRecords reads the report that a run leaves beside its state.
func readRecords(t *testing.T, state string) map[string]record.Record {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(state, "*", "*", "report.jsonl.zst"))
	if more, _ := filepath.Glob(filepath.Join(state, "*", "report.jsonl.zst")); len(more) > 0 {
		found = append(found, more...)
	}
	if err != nil || len(found) != 1 {
		t.Fatalf("found reports %v, %v", found, err)
	}
	f, err := os.Open(found[0])
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	dec, err := zstd.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	defer dec.Close()
	all := map[string]record.Record{}
	for lines := json.NewDecoder(dec); ; {
		var r record.Record
		if err := lines.Decode(&r); err == io.EOF {
			return all
		} else if err != nil {
			t.Fatalf("read records: %v", err)
		}
		all[r.RawKey()] = r
	}
}
