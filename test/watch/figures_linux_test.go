//go:build integration && figures

package watch_test

import (
	"net/http"
	"os"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/s3op"
	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/test/sink"
)

// The targets.
const (
	maxLag      = 5 * time.Second // 99th percentile
	maxDrain    = 10 * time.Second
	drainJitter = 1500 * time.Millisecond // draining ends with a ping from MinIO and a poll
	maxIdleCPU  = 1.0                     // percent of one core that a watch adds on all nodes together
	maxGrowth   = 1.2                     // from the third quarter of a soak to the last
	minSoak     = 20 * time.Minute        // a shorter run is still filling its logs and caches
)

// TestFigureWatch follows a MinIO bucket of WATCH_OBJECTS objects for WATCH_MINUTES. A run of one
// minute with a tenth of the objects shows whether the drain time depends on the bucket's size.
func TestFigureWatch(t *testing.T) {
	objects, minutes := envNumber(t, "WATCH_OBJECTS", 200_000), envNumber(t, "WATCH_MINUTES", 30)
	// The servers share the machine with the nodes.
	t.Setenv("MINIO_SCANNER_SPEED", "slowest")
	defer debug.SetGCPercent(debug.SetGCPercent(400))
	var small, full time.Duration
	t.Run("tenth", func(t *testing.T) { small = newMeasurement(t, objects/10).run(time.Minute) })
	t.Run("full", func(t *testing.T) { full = newMeasurement(t, objects).run(time.Duration(minutes) * time.Minute) })
	if small > 0 && full > small+drainJitter {
		t.Errorf("draining took %v, want no longer than the %v with a tenth of the objects", full, small)
	}
}

// measurement is one job from MinIO to a sink. Its figures come from the stores and the kernel.
type measurement struct {
	*cluster
	objects                int
	minio                  *servers.S3Server
	sink                   *sink.Server
	srcTraffic, dstTraffic traffic
	lag                    lagMeter
}

func newMeasurement(t *testing.T, objects int) *measurement {
	m := &measurement{objects: objects, minio: servers.StartMinIO(t), sink: sink.New(sink.Options{})}
	m.lag.pending = map[string]time.Time{}
	fillMinIO(t, m.minio, objects)
	dir, err := os.MkdirTemp(diskDir, "nodes") // The lag includes real flushes of the log and the spool.
	must(t, err)
	m.cluster = startCluster(t, dir)
	m.timeout += time.Duration(objects) * 5 * time.Millisecond
	return m
}

func (m *measurement) serveDestination(w http.ResponseWriter, r *http.Request) {
	m.sink.ServeHTTP(w, r)
	if q := s3op.Parse(r); q.Op == s3op.PutObject && w.Header().Get("ETag") != "" || q.Op == s3op.DeleteObject {
		m.lag.arrived(q.Key)
	}
}

func (m *measurement) logTraffic(phase string) {
	m.t.Helper()
	m.t.Logf("%s, source: %s", phase, m.srcTraffic.take())
	m.t.Logf("%s, destination: %s", phase, m.dstTraffic.take())
}

// run takes all figures, and returns the drain time.
func (m *measurement) run(length time.Duration) (drain time.Duration) {
	t, without := m.t, m.idleCPU()
	anyKeys := &servers.S3Server{Region: "us-east-1", AccessKey: "sink", SecretKey: "not-verified"}
	m.addJob(map[string]any{
		"source":      side(m.minio, serve(t, m.srcTraffic.count(forwardTo(m.minio))), bucket),
		"destination": side(anyKeys, serve(t, m.dstTraffic.count(http.HandlerFunc(m.serveDestination))), bucket),
		"watch":       true, "delete": unlimitedDeletes,
	})
	m.awaitSync(time.Time{})
	m.logTraffic("first pass")
	with := m.idleCPU()
	t.Logf("idle CPU of each node, in percent of one core: %.2f without a job, %.2f with a watch", without, with)
	if added := sum(with) - sum(without); added >= maxIdleCPU {
		t.Errorf("an idle watch uses %.2f%% of a core, want less than %v%%", added, maxIdleCPU)
	}

	samples := m.sampleUnderLoad(length)
	stopped := time.Now()
	m.cutover(0, "stopped")
	drain = time.Since(stopped).Round(time.Millisecond)
	if drain >= maxDrain {
		t.Errorf("draining took %v, want less than %v", drain, maxDrain)
	}
	if n := m.srcTraffic.large.Load() + m.dstTraffic.large.Load(); n > 0 {
		t.Errorf("the job sent %d large listings after its first pass, want 0", n)
	}
	m.logTraffic("following and draining")
	m.checkLag(length)
	if length >= minSoak {
		m.checkFlat(samples)
	}
	m.checkEqual() // No event was lost, so this must hold before the final comparison.
	m.confirmSwitch(0)
	m.logTraffic("final comparison")
	return drain
}

// sampleUnderLoad changes the source for the given time, and logs the resources used meanwhile.
func (m *measurement) sampleUnderLoad(length time.Duration) []usage {
	samples, seen, done := []usage{m.usage()}, 0, make(chan error, 1)
	go func() { done <- generateLoad(m.t.Context(), account.New(m.minio), &m.lag, m.objects, length) }()
	for tick := time.Tick(min(length/4, 30*time.Second)); ; {
		select {
		case err := <-done:
			must(m.t, err)
			return samples
		case <-tick:
		}
		u := m.usage()
		lags, pending := m.lag.read(seen)
		m.t.Logf("%6v: %d changes, p99 %v, %d pending; CPU %.0f %%, resident %.0f MiB, data %.1f MiB, snapshot %.1f KiB",
			u.at.Sub(samples[0].at).Round(time.Second), len(lags), percentile(lags, 99), pending,
			u.cpuSince(samples[len(samples)-1]), u.resident, u.data, u.snapshot)
		samples, seen = append(samples, u), seen+len(lags)
	}
}

func (m *measurement) checkLag(length time.Duration) {
	lags, pending := m.lag.read(0)
	rate, p99 := float64(len(lags)+pending)/length.Seconds(), percentile(lags, 99)
	m.t.Logf("%d objects, %d changes at %.1f per second: lag p50 %v, p99 %v, max %v",
		m.objects, len(lags), rate, percentile(lags, 50), p99, percentile(lags, 100))
	if rate < 0.99*changesPerSecond {
		m.t.Errorf("the source accepted %.1f changes per second, want %d; the machine is too busy", rate, changesPerSecond)
	}
	if p99 >= maxLag || pending > 0 {
		m.t.Errorf("the p99 lag is %v and %d changes never arrived, want less than %v and 0", p99, pending, maxLag)
	}
}

// checkFlat compares the peaks of the last two quarters of a run.
func (m *measurement) checkFlat(samples []usage) {
	for name, value := range map[string]func(usage) float64{
		"resident memory (MiB)":  func(u usage) float64 { return sum(u.resident) },
		"data directories (MiB)": func(u usage) float64 { return sum(u.data) },
		"snapshot (KiB)":         func(u usage) float64 { return u.snapshot },
	} {
		var peaks [4]float64
		for i, u := range samples {
			quarter := 4 * i / len(samples)
			peaks[quarter] = max(peaks[quarter], value(u))
		}
		m.t.Logf("%s, peak of each quarter: %.1f", name, peaks)
		if peaks[3] > maxGrowth*peaks[2] {
			m.t.Errorf("%s grew from %.1f to %.1f, want at most a factor of %v", name, peaks[2], peaks[3], maxGrowth)
		}
	}
}

// checkEqual compares the source's ETags with the MD5 of the content that the destination received.
func (m *measurement) checkEqual() {
	received, listed, wrong := m.sink.Received(bucket), 0, 0
	pages := s3.NewListObjectsV2Paginator(account.New(m.minio).S3, &s3.ListObjectsV2Input{Bucket: aws.String(bucket)})
	for pages.HasMorePages() {
		page, err := pages.NextPage(m.t.Context())
		must(m.t, err)
		for _, o := range page.Contents {
			listed++
			if parts := received[*o.Key]; len(parts) != 1 || parts[0].MD5 != strings.Trim(*o.ETag, `"`) {
				wrong++
			}
		}
	}
	if wrong > 0 || listed != len(received) || listed < m.objects {
		m.t.Errorf("the source has %d objects and the destination %d, and %d are missing or differ; want at least %d, all equal",
			listed, len(received), wrong, m.objects)
	}
}
