package transfer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/concurrency"
	"github.com/bucketbrigade/brigade/transfer/internal/blame"
	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// broken is a server that responds with status 500.
func broken(_ context.Context, op string) error {
	return &store.Error{Op: op, Class: store.Transient, Status: 500, Err: errors.New("HTTP 500")}
}

// denied is a server whose policy forbids a request.
func denied(_ context.Context, op string) error {
	return new(store.Permissions).Deny(&store.Error{Op: op, Class: store.Auth, Status: 403, Code: "AccessDenied", Err: errors.New("no")})
}

type fault = func(ctx context.Context, op string) error

// sicken makes each call to s take 10 ms. Those of one operation, or of all if op is "", then fail
// for the keys with the given prefixes.
func sicken(s *memstore.Store, how fault, op string, prefixes ...string) {
	s.Line = func(ctx context.Context, called, key string) error {
		time.Sleep(10 * time.Millisecond)
		for _, prefix := range prefixes {
			if (op == "" || op == called) && strings.HasPrefix(key, prefix) {
				return how(ctx, called)
			}
		}
		return nil
	}
}

// withDirs returns a store with n objects below each prefix.
func withDirs(n int, prefixes ...string) *memstore.Store {
	s := memstore.New()
	for _, prefix := range prefixes {
		for i := range n {
			s.Set(fmt.Sprintf("%s%04d", prefix, i), []byte("x"))
		}
	}
	return s
}

// runRange runs one task for all keys, and returns how long it took.
func (b *bench) runRange() (time.Duration, error) {
	began := time.Now()
	err := b.endEarly(Task{ID: 1, Kind: Range}, time.Hour, waysToEnd["stopped"])
	return time.Since(began), err
}

// lastCopy returns a function that returns the time from now until the engine's latest copy.
func (b *bench) lastCopy() func() time.Duration {
	began, last := time.Now(), new(atomic.Int64)
	b.n.OnSettled = func(s Settled) {
		if s.Class == "" {
			last.Store(int64(time.Since(began)))
		}
	}
	return func() time.Duration { return time.Duration(last.Load()) }
}

// checkReleased fails the test if the engine's tasks have kept anything.
func (b *bench) checkReleased() {
	b.t.Helper()
	if slots, memory := b.n.Slots.InUse(), b.n.Memory.InUse(); slots != 0 || memory != 0 {
		b.t.Errorf("%d slots and %d bytes are in use after the end, want none", slots, memory)
	}
}

// The parts of a hanging object must not keep the slots from the objects that follow.
func TestHangingPartsKeepNoSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, dst := withDirs(1500, "b/"), memstore.New()
		src.Set("a", content(50_000, 1))
		b := newOutageBench(t, src, memstore.Multipart{Store: dst})
		b.n.Tuning.BufferedMax, b.n.Tuning.MultipartMin, b.n.Tuning.PartSize, b.n.Tuning.PartUnit, b.n.Tuning.PartMin = 500, 1000, 500, 1, 5
		sicken(dst, hanging, "part", "")
		healthy := b.lastCopy()
		time.AfterFunc(20*time.Second, func() {
			if n := b.n.Slots.InUse(); n != 0 {
				t.Errorf("the hanging object holds %d slots, want 0", n)
			}
		})
		if took, err := b.runRange(); err != nil || b.totals.Failed != 1 || healthy() > 10*time.Second || took > 5*time.Minute {
			t.Errorf("task returned %v after %v with %d failed, and the others took %v; want nil within 5m, 1 and 10s", err, took, b.totals.Failed, healthy())
		}
		b.checkReleased()
	})
}

func TestHeavyHangingObjectsKeepNoMemory(t *testing.T) {
	for _, op := range []string{"open", "put"} {
		synctest.Test(t, func(t *testing.T) {
			src, dst := memstore.New(), memstore.New()
			for i := range 80 {
				src.Set(fmt.Sprintf("%c/%02d", 'a'+i/40, i), make([]byte, 128<<10))
			}
			b := newOutageBench(t, src, dst)
			b.n.Memory = limit.NewBufferPool(1 << 20)
			sicken(map[string]*memstore.Store{"open": src, "put": dst}[op], hanging, op, "a/")
			healthy := b.lastCopy()
			took, err := b.runRange()
			if err != nil || b.totals.Copied != 40 || healthy() > 30*time.Second || took > 4*time.Minute {
				t.Errorf("%s: task returned %v after %v with %d copied in %v, want nil within 4m and 40 in 30s", op, err, took, b.totals.Copied, healthy())
			}
			b.checkReleased()
		})
	}
}

func TestServerWithManyBucketsIsOneOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const buckets, lasts = 16, 10 * time.Minute
		var log bytes.Buffer
		var l outageLine
		var probes atomic.Int64
		var running sync.WaitGroup
		engine := newOutageBench(t, memstore.New(), memstore.New()).n
		engine.Log, engine.Slots = slog.New(slog.NewTextHandler(&log, nil)), limit.NewSlots(4*concurrency.Initial)
		for i := range buckets {
			dst := memstore.New()
			dst.Line = l.pass
			b := newOutageBench(t, withDirs(100, "a/"), dst)
			b.n, b.job.ID, b.job.DestinationBucketName = engine, fmt.Sprint("j~", i), fmt.Sprint(i)
			running.Go(func() {
				if took, err := b.runRange(); err != nil || b.totals.Copied != 100 || took > lasts+20*time.Second {
					t.Errorf("task returned %v after %v, totals = %+v; want 100 copied soon after %v", err, took, b.totals, lasts)
				}
			})
		}
		time.Sleep(25 * time.Millisecond)
		l.fail(func(ctx context.Context, op string) error {
			if op == "check" {
				probes.Add(1)
			}
			return refused(ctx, op)
		}, lasts)
		time.Sleep(time.Minute)
		if out := engine.Outages(); len(out) != 1 || len(out[0].Sides) != buckets || out[0].Reason != "connection refused" {
			t.Errorf("Outages() = %+v, want one for all buckets", out)
		}
		running.Wait()
		if lines := strings.Count(log.String(), "\n"); lines != 2 || probes.Load() > int64(lasts/time.Second)+2*buckets {
			t.Errorf("%d probes, and the log:\n%s\nwant one probe a second and two lines", probes.Load(), &log)
		}
	})
}

func TestDenialsStopOnlyAJobThatIsDeniedEverywhere(t *testing.T) {
	for name, c := range map[string]struct {
		op      string
		denied  []string
		present []string // the prefixes that an earlier pass has copied
		failed  int64    // -1 if the job must stop
	}{
		"the first writes":          {op: "put", denied: []string{"a/"}, failed: 300},
		"the only writes":           {op: "put", denied: []string{"b/"}, present: []string{"a/", "c/"}, failed: 300},
		"one prefix is permitted":   {op: "put", denied: []string{".", "a/", "b/"}, failed: 600},
		"an earlier one is":         {op: "put", denied: []string{".", "b/", "c/"}, present: []string{"a/"}, failed: 600},
		"a read-only key":           {op: "put", denied: []string{""}, failed: -1},
		"the first reads":           {op: "open", denied: []string{"a/", "b/"}, failed: 600},
		"reads of part of a name":   {op: "open", denied: []string{"a/00", "a/01"}, failed: 200},
		"a key that may only list":  {op: "open", denied: []string{""}, failed: -1},
		"the rest of a second pass": {op: "open", denied: []string{"c/"}, present: []string{"a/", "b/"}, failed: 300},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				src, dst := withDirs(300, "a/", "b/", "c/"), withDirs(300, c.present...)
				b := newOutageBench(t, src, dst)
				sicken(map[string]*memstore.Store{"open": src, "put": dst}[c.op], denied, c.op, c.denied...)
				took, err := b.runRange()
				stop, stopped := errors.AsType[*JobError](err)
				if stopped != (c.failed < 0) || stopped && stop.Class != store.Auth || b.totals.Failed != max(c.failed, 0) || took > 3*time.Second {
					t.Errorf("task returned %v after %v with %d failed, want %d (-1: a JobError and none) within 3s", err, took, b.totals.Failed, c.failed)
				}
				for key := range dst.Objects {
					if src.Objects[key] == nil {
						t.Errorf("%q was left at the destination", key)
					}
				}
			})
		})
	}
}

func TestRejectedCredentialsStopAVerification(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, dst := silentObjects(300, 10), silentObjects(300, 10)
		b := newOutageBench(t, src, dst)
		b.job.Type = TypeVerify
		expired := &store.Error{Op: "get", Class: store.Auth, Code: "ExpiredToken", Err: errors.New("expired")}
		for _, op := range []string{"stat", "open", "check"} {
			dst.Fail(memstore.Fault{Op: op, Times: -1, Err: expired})
		}
		_, err := b.runRange()
		if stop, ok := errors.AsType[*JobError](err); !ok || stop.Class != store.Auth || b.totals.Failed != 0 || dst.Count("stat") > 32 {
			t.Errorf("task returned %v with %d failed after %d stats, want a JobError at once and none", err, b.totals.Failed, dst.Count("stat"))
		}
	})
}

// urlBench returns a job for a list with n URLs at each of the hosts "sick" and "well". The format
// turns a number and a host into a key, and so determines the order.
func urlBench(t *testing.T, n int, format string) (*bench, *memstore.Store) {
	src := memstore.New()
	var list strings.Builder
	for i := range n {
		for _, host := range []string{"sick", "well"} {
			url := "http://" + host + "/" + fmt.Sprintf(format, i, host)
			src.Set(url, []byte("x"))
			list.WriteString(url + "\n")
		}
	}
	src.Caps.Order = store.OrderNone
	b := newOutageBench(t, src, memstore.New())
	b.n.Slots, b.n.Tuning.FirstCuts = limit.NewSlots(512), 0
	b.job.SourceEndpoint, b.job.List = "urllist", &keylist.List{URLs: true, Text: pack(t, b.n.Spool, list.String())}
	return b, src
}

// passAtOnce runs a scan, and then all of its tasks concurrently.
func (b *bench) passAtOnce() time.Duration {
	began := time.Now()
	if _, err := b.one(&Task{ID: 1000, Kind: Scan}); err != nil {
		b.t.Fatal(err)
	}
	var running sync.WaitGroup
	for _, task := range b.todo {
		running.Go(func() {
			if _, err := b.one(&task); err != nil {
				b.t.Errorf("task returned %v, want nil", err)
			}
		})
	}
	running.Wait()
	b.todo = nil
	return time.Since(began)
}

const interleaved, sickFirst = "%05d-%s", "%[2]s-%05[1]d"

func TestRestartingHostFailsNoURL(t *testing.T) {
	for name, c := range map[string]struct {
		how  fault
		urls int
	}{"refused": {refused, 300}, "refused, one URL": {refused, 1}, "503": {unavailable, 300}, "hanging": {hanging, 300}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b, src := urlBench(t, c.urls, interleaved)
				began := time.Now()
				sicken(src, func(ctx context.Context, op string) error {
					if since := time.Since(began); since < 15*time.Millisecond || since > 15*time.Second {
						return nil
					}
					return c.how(ctx, op)
				}, "", "http://sick/")
				if took := b.passAtOnce(); b.totals.Copied != 2*int64(c.urls) || took > blame.WriteGrace {
					t.Errorf("totals = %+v after %v, want all copied", b.totals, took)
				}
			})
		})
	}
}

func TestSlowHostIsNotBlamed(t *testing.T) {
	for _, latency := range []time.Duration{3 * time.Second, 45 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			const urls, requests = 2 * concurrency.Initial, 2
			b, src := urlBench(t, urls, sickFirst)
			sicken(src, func(context.Context, string) error { time.Sleep(latency); return nil }, "", "http://sick/")
			most := urls/concurrency.Initial*requests*latency + time.Second
			if took := b.passAtOnce(); b.totals.Copied != 2*urls || took > most {
				t.Errorf("latency %v: totals = %+v after %v, want all copied within %v", latency, b.totals, took, most)
			}
		})
	}
}

func TestHeldKeysAreLeftToTheNextOwner(t *testing.T) {
	for name, end := range waysToEnd {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				src, dst := withDirs(200, "a/", "b/", "c/"), memstore.New()
				b := newOutageBench(t, src, dst)
				sicken(dst, broken, "put", "b/")
				began := time.Now()
				err := b.endEarly(Task{ID: 1, Kind: Range}, 10*time.Second, end)
				if took := time.Since(began); err == nil || b.totals.Failed != 0 || took > 11*time.Second {
					t.Errorf("task returned %v after %v with %d failed, want an error within 11s and none", err, took, b.totals.Failed)
				}
				b.checkReleased()
			})
		})
	}
}
