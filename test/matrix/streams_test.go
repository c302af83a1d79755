//go:build integration

package matrix_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/faults"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/test/s3op"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/filter"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/s3"
)

// streamTarget is an object that rcat writes. It starts with the content oldStream.
type streamTarget struct {
	*stand
	t   *testing.T
	dst store.Destination
	url string
}

var oldStream = []byte("yesterday's dump")

func streamContent(size int) []byte { return (&thing{key: partsKey, size: size}).content() }

func newStreamTarget(t *testing.T, s *stand, options ...string) *streamTarget {
	at := s.location("stream", options...)
	at.Path += partsKey
	target := &streamTarget{s, t, s.open(t, "stream", store.RoleDestination), at.String()}
	target.write(0, oldStream)
	return target
}

// proxiedStreamTarget returns a target on an S3 server behind a proxy.
func proxiedStreamTarget(t *testing.T) (*streamTarget, *faults.Proxy) {
	s := &stand{place{scheme: "s3", provider: s3.Provider()}, startVersityGW(t)}
	proxy := faults.Start(t, faults.Target{
		URL: s.options.Get("endpoint"), Region: s.options.Get("region"), AccessKey: s.account.AccessKey, SecretKey: s.account.SecretKey,
	})
	return newStreamTarget(t, s, "endpoint", proxy.URL), proxy
}

// runningStream is a process of rcat, with the pipe to its standard input.
type runningStream struct {
	*driver.Captured
	process *os.Process
	input   io.WriteCloser
}

// start starts rcat, and returns once it has taken the content or has exited.
func (s *streamTarget) start(content []byte, flags ...string) runningStream {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), runTimeout)
	s.t.Cleanup(cancel)
	program := driver.Program{Path: shared.binary, Env: append(s.env("DST"), "TMPDIR=/nonexistent")}
	cmd := program.Command(ctx, append([]string{"rcat", s.url, "--json", "--state-dir", s.t.TempDir()}, flags...)...)
	input, pipeErr := cmd.StdinPipe()
	run, err := driver.Capture(cmd)
	if err := errors.Join(pipeErr, err); err != nil {
		s.t.Fatal(err)
	}
	input.Write(content) // It fails if rcat does.
	return runningStream{run, cmd.Process, input}
}

func (s *streamTarget) await(code int, run runningStream) driver.Result {
	s.t.Helper()
	result := run.Result()
	if result.Code != code {
		s.t.Fatalf("rcat exited with %d, want %d\n%s", result.Code, code, result.Stderr)
	}
	return result
}

func (s *streamTarget) write(code int, content []byte, flags ...string) driver.Result {
	s.t.Helper()
	run := s.start(content, flags...)
	run.input.Close()
	return s.await(code, run)
}

// check checks the content of the object, and that no upload or temporary file remains.
func (s *streamTarget) check(want []byte) store.Object {
	s.t.Helper()
	r, o, err := s.dst.Open(s.t.Context(), partsKey, store.OpenOptions{Length: -1})
	if err != nil {
		s.t.Fatal(err)
	}
	defer r.Close()
	if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, want) {
		s.t.Errorf("the object has %d bytes, %v, want other content of %d bytes", len(got), err, len(want))
	}
	to, hasParts := s.dst.(store.MultipartUploader)
	if !hasParts {
		if entries, err := os.ReadDir(s.root + "stream"); len(entries) != 1 {
			s.t.Errorf("the directory holds %v, %v, want one file", entries, err)
		}
	} else if open := openUploads(s.t, s.stand, to); len(open) > 0 && !s.keepsUploads {
		s.t.Errorf("the uploads %q are open, want none", open)
	}
	return o
}

func TestStreamToEveryStore(t *testing.T) {
	busy.Parallel(t)
	content := streamContent(12<<20 + 1)
	for _, s := range stands(t) {
		t.Run(s.scheme, func(t *testing.T) {
			target := newStreamTarget(t, s)
			target.write(1, nil)
			stalled := target.start(content, "--memory=8MiB")
			stalled.process.Signal(syscall.SIGTERM)
			target.await(130, stalled)
			target.check(oldStream)
			if s.scheme == "file" {
				target.write(0, content)
				target.check(content)
				return
			}
			result := target.write(0, content, "--memory=8MiB", "--content-type=text/x-sql", "--set-metadata=db=shop")
			output.Contains(t, "the result", result.Stdout, "verified_by")
			if meta := target.check(content).Meta; meta.ContentType != "text/x-sql" || meta.User["db"] != "shop" {
				t.Errorf("the metadata is %+v, want the requested values", meta)
			}
			if !store.NeedsEqualParts(target.dst) {
				target.checkGrowingParts()
			}
		})
	}
}

type summingUploader interface {
	store.Destination
	store.MultipartUploader
	store.SumChooser
}

// fewParts allows so few parts that they grow from the second one on.
type fewParts struct{ summingUploader }

func (fewParts) PartLimits() (smallest, largest int64, limit int) { return 1, 9 << 20, 20 }

func (s *streamTarget) checkGrowingParts() {
	content := streamContent(17<<20 + 1)
	job := &transfer.Job{
		Type:    transfer.TypeCopy,
		Options: transfer.Options{Verify: "checksum", Filter: &filter.Filter{}, SingleKey: new(partsKey)},
		Stores:  transfer.Stores{Destination: fewParts{s.dst.(summingUploader)}},
	}
	engine := transfer.NewEngine("test", nil, slog.New(slog.DiscardHandler), 8, 32<<20)
	stream := transfer.Stream{Content: bytes.NewReader(content), Memory: 32 << 20}
	res, err := engine.WriteStream(s.t.Context(), job, request.NoLease{}, stream)
	if err != nil || res.Parts != 3 || res.SentChecked == "" {
		s.t.Errorf("WriteStream() = %d parts verified by %q, %v, want 3 verified parts", res.Parts, res.SentChecked, err)
	}
	s.check(content)
}

func TestStreamUnderFaults(t *testing.T) {
	busy.Parallel(t)
	long, short := streamContent(8<<20+1), streamContent(1000)
	on := func(op s3op.Operation, times int, fault faults.Fault) faults.Rule {
		return faults.Rule{Ops: []s3op.Operation{op}, Times: times, Fault: fault}
	}
	denied, lost := faults.Fault{Status: http.StatusForbidden, Code: "AccessDenied"}, faults.Fault{DropAnswer: true}
	unsupported := faults.Fault{Status: http.StatusNotImplemented, Code: "NotImplemented"}
	writeOnly := faults.Rule{Fault: denied, Ops: []s3op.Operation{
		s3op.HeadObject, s3op.GetObject, s3op.HeadBucket, s3op.ListObjects, s3op.ListMultipartUploads,
	}}
	for name, c := range map[string]struct {
		rule    faults.Rule
		content []byte
		code    int
	}{
		"corrupt put":              {on(s3op.PutObject, 1, faults.Fault{CorruptOnWire: true}), short, 0},
		"lost put response":        {on(s3op.PutObject, 1, lost), short, 0},
		"corrupt parts":            {on(s3op.UploadPart, 2, faults.Fault{CorruptOnWire: true}), long, 0},
		"broken parts":             {on(s3op.UploadPart, 2, faults.Fault{CutRequest: 1000}), long, 0},
		"lost creation response":   {on(s3op.CreateMultipartUpload, 1, lost), long, 0},
		"lost completion response": {on(s3op.CompleteMultipartUpload, 1, lost), long, 0},
		"no multipart uploads":     {on(s3op.CreateMultipartUpload, 0, unsupported), long, 0},
		"write-only":               {writeOnly, long, 0},
		"write-only and empty":     {writeOnly, nil, 1},
		"denied parts":             {on(s3op.UploadPart, 0, denied), long, 1},
		"denied completion":        {on(s3op.CompleteMultipartUpload, 0, denied), long, 1},
	} {
		t.Run(name, func(t *testing.T) {
			target, proxy := proxiedStreamTarget(t)
			proxy.Add(c.rule)
			target.write(c.code, c.content)
			if c.code != 0 {
				c.content = oldStream
			}
			target.check(c.content)
		})
	}
	t.Run("lost object", func(t *testing.T) {
		target, proxy := proxiedStreamTarget(t)
		proxy.Add(on(s3op.PutObject, 0, faults.Fault{Lose: true}))
		target.write(1, short)
	})
	t.Run("signal while the upload is created", func(t *testing.T) {
		target, proxy := proxiedStreamTarget(t)
		proxy.Add(on(s3op.CreateMultipartUpload, 0, faults.Fault{Latency: 300 * time.Millisecond}))
		run := target.start(long)
		proxy.Wait(t.Context(), s3op.CreateMultipartUpload, 1)
		run.process.Signal(syscall.SIGINT)
		target.await(130, run)
		target.check(oldStream)
	})
	t.Run("outage", func(t *testing.T) {
		target, proxy := proxiedStreamTarget(t)
		run := target.start(long)
		proxy.Wait(t.Context(), s3op.UploadPart, 1)
		proxy.Add(faults.Rule{Times: 2 * request.MaxAttempts, Fault: faults.Fault{Reset: true}})
		run.input.Close()
		target.await(0, run)
		target.check(long)
	})
}

func TestStreamKeepsItsLimits(t *testing.T) {
	busy.Parallel(t)
	target, proxy := proxiedStreamTarget(t)
	content := streamContent(96 << 20)
	if took := target.write(0, content[:9<<20], "--bandwidth=4MiB").Elapsed; took < 2*time.Second {
		t.Errorf("9 MiB at 4 MiB/s took %v, want at least 2s", took)
	}
	target.check(content[:9<<20])

	proxy.Add(faults.Rule{Ops: []s3op.Operation{s3op.UploadPart}, Fault: faults.Fault{Latency: 200 * time.Millisecond}})
	run := target.start(content, "--memory=16MiB")
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", run.process.Pid))
	_, field, _ := strings.Cut(string(status), "RssAnon:")
	var kib int
	if _, err := fmt.Sscan(field, &kib); err != nil || kib > 64<<10 {
		t.Errorf("rcat --memory=16MiB uses %d KiB, %v, want at most 64 MiB", kib, err)
	}
	run.input.Close()
	target.await(0, run)
	target.check(content)
}
