//go:build integration && linux

package main

import (
	"bufio"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/tools/bench/results"
)

// scripted returns a program that runs a shell script, with the source's and the destination's
// directories as its arguments.
func scripted(name, script string) program {
	return program{name: name, path: "sh", durable: true, everyday: func(t *trial) (command, error) {
		return t.invoke(exitAtOnce, "-c", script, "sh", t.source.Dir, t.destination.Dir)
	}}
}

// measureEveryday returns the results of one round of the programs on the selected workloads.
func measureEveryday(t *testing.T, only string, programs ...program) []workload {
	t.Helper()
	b := testBench(t, only)
	b.contenders, b.settleTime = programs, 0
	if err := b.measure(t.Context()); err != nil {
		t.Fatal(err)
	}
	return b.workloads
}

func TestEverydayRowsOnDisksCheckTheirRuns(t *testing.T) {
	const mirror = `mkdir -p "$2" && cp -Rn "$1"/. "$2"; true`
	for _, c := range []struct{ id, script, failure string }{
		{"disk-small", mirror, ""},
		{"disk-small", `mkdir "$2"`, "has 0 objects"},
		{"names", mirror, "has 250 objects, want 12"},
		{"move-disk", `mv "$1" "$2"`, ""},
		{"move-disk", mirror, "the source still has"},
		{"rerun-disk", mirror, ""},
		{"rerun-disk", `[ -d "$2" ] || cp -R "$1" "$2"`, "has 249 objects"},
		{"rerun-disk", `mkdir -p "$2" && cp -R "$1"/. "$2"`, "want no change"},
	} {
		p := measureEveryday(t, "^"+c.id+"$", scripted(results.Rclone, c.script))[0].Program(results.Rclone)
		if (len(p.Runs) == 1) != (c.failure == "") || !strings.Contains(p.Failure, c.failure) {
			t.Errorf("%s with %q has %d runs and the failure %q, want %q", c.id, c.script, len(p.Runs), p.Failure, c.failure)
		}
	}
}

func TestEverydayRowsOnMinIOCheckTheirRuns(t *testing.T) {
	needs.Tool(t, "minio", "minio-server on conda-forge")
	for _, w := range measureEveryday(t, "^(tiny|ls-one|far|check|s3-large|delete)$", scripted(results.Rclone, "true")) {
		if p := w.Program(results.Rclone); len(p.Runs) != 0 || !strings.Contains(p.Failure, "want") {
			t.Errorf("%s: the result of a program that does nothing is %+v, want a failed check", w.ID, p)
		}
	}
}

func TestCheckNamedWantsExactlyTheKeys(t *testing.T) {
	for printed, right := range map[string]bool{
		"differs: p1/d1/f2.bin\n1 error, p1/d1/f2.bin": true, "": false, "p1/d1/f22.bin": false, "p1/d1/f2.bin p1/d1/f3.bin": false,
	} {
		if err := checkNamed(printed, []string{"p1/d1/f2.bin"}); (err == nil) != right {
			t.Errorf("checkNamed(%q) = %v, want success = %t", printed, err, right)
		}
	}
}

func TestSeedDeterminesTheTree(t *testing.T) {
	generate := func(seed uint64) *dataset {
		d := &dataset{dir: t.TempDir()}
		d.shape, d.kind = shape{count: 5, size: 1 << 10, perDir: 2, sizes: uniformSizes}, disk
		if err := d.generateSeeded(seed); err != nil {
			t.Fatal(err)
		}
		return d
	}
	first := generate(1)
	if err := first.checkDir(generate(1).dir); err != nil {
		t.Errorf("two trees of the seed 1 differ: %v", err)
	}
	if slices.Equal(first.objects, generate(2).objects) {
		t.Errorf("the seeds 1 and 2 both give %v, want other sizes", first.objects)
	}
}

func TestRelayDelaysTheConnectionAndBothDirections(t *testing.T) {
	const roundTrip = 10 * time.Millisecond
	echo, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer echo.Close()
	go func() {
		if conn, err := echo.Accept(); err == nil {
			io.Copy(conn, conn)
			conn.Close()
		}
	}()
	listener, err := startRelay(echo.Addr().String(), roundTrip)
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	began := time.Now()
	conn, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	io.WriteString(conn, "ping\n")
	got, err := bufio.NewReader(conn).ReadString('\n')
	if took := time.Since(began); got != "ping\n" || took < 2*roundTrip {
		t.Errorf("the echo is %q, %v after %v; want ping after at least %v", got, err, took, 2*roundTrip)
	}
}
