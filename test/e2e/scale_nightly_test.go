//go:build integration && nightly

package e2e_test

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/test/figure"
	"github.com/bucketbrigade/brigade/test/s3op"
)

// forgetful starts a synthetic server that keeps no contents, in a process of its own so that its memory is not ours. Flags are
// those of the command.
func forgetful(t *testing.T, name string, flags ...string) *bucket {
	t.Helper()
	path, err := shared.sink()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(path, flags...)
	cmd.Env = append(os.Environ(), "GOGC=400")
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cmd.Process.Signal(syscall.SIGTERM)
		cmd.Wait()
	})
	line, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		t.Fatalf("read address of sink: %v", err)
	}
	url := strings.TrimSpace(line)
	return &bucket{name: name, access: "ak", secret: "sk", url: url, client: clientOf(url, "ak", "sk")}
}

// Memory does not depend on how much there is to copy, and neither does the replicated state.
func TestFigureMemoryIsBounded(t *testing.T) {
	parallelInCI(t)
	for _, c := range []struct {
		objects int
		bytes   int64
	}{
		{size(200_000, 20_000), 1 << 10},
		{1, size[int64](5<<30, 1<<30)},
	} {
		name := fmt.Sprintf("%d objects of %d bytes", c.objects, c.bytes)
		t.Run(name, func(t *testing.T) {
			from, to := forgetful(t, fmt.Sprintf("syn%d-%d", c.objects, c.bytes)), forgetful(t, "to")
			cmd := command{env: append(from.env("SRC"), to.env("DST")...)}
			// Left to themselves, buffers grow beyond their first 96 MiB where the machine has time to spare.
			r := cmd.run(t, "import", from.location(""), to.location(""), "--json", "--yes", "--memory", "96MiB").want(t, 0)
			if doc := r.document(t); doc.Objects["copied"] != int64(c.objects) || doc.Bytes["copied"] != int64(c.objects)*c.bytes {
				t.Errorf("object counts = %v, byte counts = %v; want %d objects of %d bytes copied",
					doc.Objects, doc.Bytes, c.objects, c.bytes)
			}
			if n := len(to.keys(t)); n != c.objects {
				t.Errorf("%d objects arrived, want %d", n, c.objects)
			}
			record(t, !t.Failed() && r.maxRSS < maxMemory, name+", S3 to S3, 96 MiB of buffers", "< 256 MiB of resident memory",
				fmt.Sprintf("%d MiB at most, in %.0f s", r.maxRSS>>20, r.Elapsed.Seconds()))
		})
	}
}

// The replicated state holds decisions: ten times the objects must not make it grow. Only its list of
// segments does, by one for each commit, until the leader compacts it.
func TestFigureStateDoesNotGrow(t *testing.T) {
	parallelInCI(t)
	small, large := size(20_000, 2_000), size(200_000, 20_000)
	sizes := map[int]stateSize{}
	for _, n := range []int{small, large} {
		from, to := forgetful(t, fmt.Sprintf("syn%d-1024", n)), forgetful(t, "to")
		cmd := command{env: append(from.env("SRC"), to.env("DST")...)}
		cmd.run(t, "import", from.location(""), to.location(""), "--yes").want(t, 0)
		sizes[n] = finalStateSize(t, cmd.state)
	}
	const maxGrowth = 1 << 10 // in bytes, for longer numbers
	record(t, sizes[large].rest-sizes[small].rest < maxGrowth && sizes[large].segments <= fsm.MaxSegments,
		fmt.Sprintf("replicated state after %d objects, and after %d", small, large),
		fmt.Sprintf("grows by less than %d bytes, apart from at most %d segments", maxGrowth, fsm.MaxSegments),
		fmt.Sprintf("%d bytes and %d segments, and %d and %d",
			sizes[small].rest, sizes[small].segments, sizes[large].rest, sizes[large].segments))
}

// A whole import of ten files takes less than a second, and the cluster of one is up before the first byte is missed.
func TestFigureStartIsFast(t *testing.T) {
	source, b := filepath.Join(t.TempDir(), "source"), newBucket(t)
	writeFiles(t, source, 10, 1000)
	p := b.behind(t)
	const maxWhole, maxFirst = time.Second, 300 * time.Millisecond
	var whole, first []time.Duration
	for range 5 {
		var c command
		c.env = b.env("DST")
		began := time.Now()
		run := c.start(t, "import", source, b.location(fmt.Sprintf("%d/", len(whole))), "--yes")
		ctx, cancel := context.WithTimeout(t.Context(), runTimeout)
		if err := p.Wait(ctx, s3op.PutObject, p.Count(s3op.PutObject)+1); err != nil {
			t.Fatal(err)
		}
		cancel()
		first = append(first, time.Since(began))
		whole = append(whole, run.wait().want(t, 0).Elapsed)
	}
	w, f := middle(whole), middle(first)
	record(t, w < maxWhole || !figure.Enforced(), "a whole import of ten files to S3", fmt.Sprintf("< %v", maxWhole), fmt.Sprintf("%v, the middle of 5", w.Round(time.Millisecond)))
	record(t, f < maxFirst || !figure.Enforced(), "from start to the first byte moved, embedded cluster and all", fmt.Sprintf("<= %v", maxFirst),
		fmt.Sprintf("%v, the middle of 5", f.Round(time.Millisecond)))
}

func middle(d []time.Duration) time.Duration { return slices.Sorted(slices.Values(d))[len(d)/2] }
