//go:build integration

package e2e_test

import (
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/faults"
	"github.com/bucketbrigade/brigade/test/s3op"
)

// TestFigureOutages: a destination that stops answering in the middle of an import costs no object, nothing that arrived is sent
// again, and next to nothing is sent in vain. Runs out of --patience, it ends, says why, and the next run goes on.
func TestFigureOutages(t *testing.T) {
	parallelInCI(t)
	const files, lasts = 300, 8 * time.Second
	for name, fault := range map[string]faults.Fault{
		"503":   {Status: 503, Code: "ServiceUnavailable"},
		"reset": {Reset: true},
	} {
		for _, patience := range []string{"10m", "2s"} {
			t.Run(name+"/"+patience, func(t *testing.T) {
				busy.Parallel(t)
				source, b := filepath.Join(t.TempDir(), "source"), newBucket(t)
				writeFiles(t, source, files, 20_000)
				p := b.behind(t)
				// The run gets no further than a third until the outage has begun.
				down := make(chan struct{})
				p.Add(faults.Rule{Ops: []s3op.Operation{s3op.PutObject}, Times: files / 3, Fault: faults.Fault{Latency: 20 * time.Millisecond}})
				hold(p, down)
				cmd := command{env: b.env("DST")}
				args := []string{"import", source, b.location("x/"), "--yes", "--concurrency", "8", "--patience", patience}
				run := cmd.start(t, args...)
				if err := p.Wait(t.Context(), s3op.PutObject, files/3); err != nil {
					t.Fatal(err)
				}
				p.Replace(faults.Rule{Fault: fault})
				close(down)
				if patience == "10m" {
					time.AfterFunc(lasts, p.Clear)
					run.wait().want(t, 0)
				} else {
					r := run.wait().want(t, 1)
					if !regexp.MustCompile(`destination has been unavailable since \d\d:\d\d:\d\d \(.+\), which exceeds --patience 2s; the job's state is saved`).MatchString(r.Stderr) {
						t.Errorf("it does not say why it ended: %s", r.Stderr)
					}
					p.Clear()
					cmd.run(t, args...).want(t, 0)
				}
				same(t, b.holdings(t, "x/"), holdings(t, source))
				puts := p.Count(s3op.PutObject)
				if puts > files+60 {
					t.Errorf("%d writes for %d objects", puts, files)
				}
				if patience == "10m" && name == "503" {
					record(t, !t.Failed(), "a destination that answers 503 to everything for 8 s", "no object failed, none sent twice that arrived", "exit 0, all equal")
				}
			})
		}
	}
}
