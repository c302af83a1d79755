//go:build integration && nightly

package interop_test

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/s3op"
)

// moveWithLateUploads kills a move while a gateway holds the request that makes its object visible.
// The resumed move brings another object to that key, and then the request arrives.
func (s *scenario) moveWithLateUploads() {
	for i, c := range []struct {
		op   s3op.Operation
		size int
	}{{s3op.PutObject, 10}, {s3op.PutObject, 4<<20 + 1}, {s3op.CompleteMultipartUpload, 6 << 20}} {
		key, file := fmt.Sprintf("move/9/%d/k", i), filepath.Join(s.t.TempDir(), "k")
		old := bytes.Repeat([]byte("o"), c.size)
		must(s.t, os.WriteFile(file, old, 0o644))
		args, deliver := s.killMoveAt(c.op, file, key)
		must(s.t, os.WriteFile(file, []byte("new"), 0o644))
		res, err := s.program(s.server, s.server).Run(s.t.Context(), args...)
		must(s.t, err)
		deliver()
		_, err = os.Stat(file)
		kept, replaced := err == nil, string(s.get(s.server, s.bucket, key)) != "new"
		if replaced && !kept || kept != (res.Code == exitcode.Failed) {
			s.t.Fatalf("%s of %d bytes: exit code %d, source kept: %v, copy replaced: %v\n%s", c.op, c.size, res.Code, kept, replaced, res.Stdout)
		}
		s.t.Logf("late %s of %d bytes: source kept: %v, copy replaced: %v", c.op, c.size, kept, replaced)
		if kept { // A new job need not wait until the request could no longer arrive.
			s.run(exitcode.OK, append(args, "--state-dir="+s.t.TempDir())...)
		}
		if got := s.get(s.server, s.bucket, key); string(got) != "new" {
			s.t.Errorf("%s of %d bytes: the copy begins with %.10q, want %q", c.op, c.size, got, "new")
		}
	}
	s.resumeMoveWithLateUpload()
}

// resumeMoveWithLateUpload checks that an unanswered upload does not keep the version that it would
// store.
func (s *scenario) resumeMoveWithLateUpload() {
	const key = "move/10/k"
	file := filepath.Join(s.t.TempDir(), "k")
	must(s.t, os.WriteFile(file, bytes.Repeat([]byte("o"), 4<<20+1), 0o644))
	args, _ := s.killMoveAt(s3op.PutObject, file, key)
	s.run(exitcode.OK, args...)
}

// killMoveAt moves the directory of file, and kills the job when a gateway gets the operation op for key. It
// returns the arguments of the command, and a function that delivers the request.
func (s *scenario) killMoveAt(op s3op.Operation, file, key string) (args []string, deliver func()) {
	started := make(chan *driver.Captured, 1)
	through, deliver := s.delaying(func(q s3op.Request) bool { return q.Op == op && q.Key == key }, func() { (<-started).Kill() })
	args = []string{
		"move", filepath.Dir(file), through.url(s.bucket + "/" + strings.TrimSuffix(key, "k")), "--move-min-age=0s",
		"--set=multipart.threshold=5MiB", "--set=multipart.part_size=5MiB",
	}
	ctx, cancel := context.WithTimeout(s.t.Context(), timeout)
	defer cancel()
	run, err := driver.Capture(s.program(s.server, s.server).Command(ctx, args...))
	must(s.t, err)
	started <- run
	if res := run.Result(); res.Code >= 0 || ctx.Err() != nil {
		s.t.Fatalf("the move sent no %s: %+v", op, res)
	}
	return args, deliver
}
