package machine

import (
	"fmt"
	"log/slog"
	"runtime"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/process"
	"github.com/bucketbrigade/brigade/transfer/limit"
)

func TestDefaultsFollowTheMachine(t *testing.T) {
	for _, c := range []struct {
		memory, files, buffers int64
		asked, concurrency     int
	}{
		{64 << 30, 1 << 20, 1 << 30, 512, 512},
		{1 << 30, 1 << 20, 256 << 20, 512, 512},
		{256 << 20, 1 << 20, 64 << 20, 512, 128},
		{64 << 30, 1024, 1 << 30, 512, 128},
		{16 << 20, 1024, 8 << 20, 512, 64},
		{64 << 30, 64, 1 << 30, 512, 8},
		{64 << 30, 0, 1 << 30, 512, 64},
		{0, 1 << 20, 96 << 20, 3, 3},
	} {
		if buffers, n := autoBufferSize(c.memory, 2), capConcurrency(c.asked, c.files, c.memory); buffers != c.buffers || n != c.concurrency {
			t.Errorf("%+v: %d bytes, %d in flight", c, buffers, n)
		}
	}
	if memoryLimit() <= 0 || process.MaxOpenFiles() <= 0 {
		t.Errorf("this machine: %d bytes, %d files", memoryLimit(), process.MaxOpenFiles())
	}
}

func TestDefaultsGrowWithTheCores(t *testing.T) {
	for _, c := range []struct {
		cores           int
		memory, buffers int64
		concurrency     int
	}{
		{8, 64 << 30, 1 << 30, 512},
		{32, 64 << 30, 4 << 30, 2048},
		{192, 1 << 40, 8 << 30, 4096},
		{32, 2 << 30, 512 << 20, 1024}, // a container with little memory
	} {
		buffers := autoBufferSize(c.memory, c.cores)
		n := capConcurrency(raiseDefault(DefaultConcurrency, c.cores), 1<<20, c.memory)
		if buffers != c.buffers || n != c.concurrency {
			t.Errorf("%d cores and %d bytes get %d bytes and %d in flight, want %d and %d", c.cores, c.memory, buffers, n, c.buffers, c.concurrency)
		}
	}
}

func TestStoresGetAConnectionForEachSlot(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(16))
	for explicit, want := range map[bool]int{true: 512, false: max(512, capConcurrency(1024, process.MaxOpenFiles(), memoryLimit()))} {
		limits := Limits{Concurrency: DefaultConcurrency, ExplicitConcurrency: explicit}
		slots := NewEngine("n", nil, slog.New(slog.DiscardHandler), limits).Slots.Size()
		if got := limits.Connections(); got != want || slots > got {
			t.Errorf("%+v: Connections() = %d with %d slots, want %d and no more slots", limits, got, slots, want)
		}
	}
}

func TestLoadFromCounters(t *testing.T) {
	after := func(s int64, speed string) *counters {
		file := func(format string, args ...any) *fstest.MapFile {
			return &fstest.MapFile{Data: fmt.Appendf(nil, format, args...)}
		}
		c := readCounters(fstest.MapFS{
			"proc/stat":                              file("cpu  %d 0 %d %d %d 0 0 0 %d 0\ncpu0 1 2 3\n", 100*s, 50*s, 40*s, 10*s, 30*s),
			"proc/self/task/7/schedstat":             file("1 %d 3\n", s*25e7),
			"proc/self/task/8/schedstat":             file("1 %d 3\n", s*25e7),
			"sys/class/net/eth0/device":              file(""),
			"sys/class/net/eth0/speed":               file("%s\n", speed),
			"sys/class/net/eth0/statistics/tx_bytes": file("%d\n", s*120e6),
			"sys/class/net/veth/speed":               file("1000\n"),
			"sys/class/net/veth/statistics/tx_bytes": file("%d\n", s*125e6),
		})
		c.at, c.ran = time.Unix(s, 0), time.Duration(s)*time.Second
		return &c
	}
	for speed, link := range map[string]float64{"1000": 120e6, "10000": 0, "100": 0, "-1": 0, "": 0} {
		if got, want := after(5, speed).since(after(3, speed)), (limit.Load{Running: 1, Demand: 1.5, Machine: 0.75, Link: link}); got != want {
			t.Errorf("at %q Mbit/s: %+v, want %+v", speed, got, want)
		}
	}
}

func TestOnlyTheDefaultConcurrencyIsLowered(t *testing.T) {
	fits := Concurrency(1 << 30)
	for chosen, want := range map[bool]int{false: fits, true: fits + 1} {
		var log strings.Builder
		n := NewEngine("n", nil, slog.New(slog.NewTextHandler(&log, nil)), Limits{Concurrency: fits + 1, ExplicitConcurrency: chosen})
		if n.Slots.Size() != want || (n.StartAt == want) != chosen || (log.Len() > 0) != chosen {
			t.Errorf("chosen %v: %d slots, want %d; starts at %d; log %q", chosen, n.Slots.Size(), want, n.StartAt, log.String())
		}
	}
}
