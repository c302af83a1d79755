package plan

import (
	"fmt"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/transfer"
)

func TestCopyBetweenFileSystemsIsEstimatedFromMeasurements(t *testing.T) {
	const files = 6400
	for _, c := range []struct {
		name        string
		perDir      int
		call        float64
		listed      time.Duration
		boundBy     string
		least, most int64 // seconds
	}{
		{"a local disk", 100, 5e-6, time.Millisecond, "processor", 1, 2},
		{"a NAS", 100, 0.01, time.Second, "latency", 15, 16},
		{"one directory of a NAS", files, 0.01, time.Second, "disk", 256, 257},
		{"a slow listing", 100, 0.01, time.Minute, "listing", 60, 61},
	} {
		f := newForecaster(conf.New("test"), "file:///a", "file:///b", capacity{concurrency: 64, memory: 96 << 20})
		for i := range files {
			key := fmt.Sprintf("d%03d/f%04d", i/c.perDir, i)
			if err := f.add(transfer.Preview{Key: key, Action: "copy", Effort: transfer.Cost{Reads: 1, Writes: 1}}); err != nil {
				t.Fatal(err)
			}
		}
		f.Measured = Measurements{SourceLatency: c.call, DestinationLatency: c.call, SourceCall: c.call, DestinationCall: c.call}
		f.noteListing(c.listed)
		if err := f.finish(t.Context()); err != nil {
			t.Fatal(err)
		}
		if f.Seconds < c.least || f.Seconds > c.most {
			t.Errorf("%s: the estimate is %d s, want %d to %d", c.name, f.Seconds, c.least, c.most)
		}
		if f.Seconds > 2 && f.BoundBy != c.boundBy { // The bottleneck of a fast copy depends on the cores.
			t.Errorf("%s: the bottleneck is %s, want %s", c.name, f.BoundBy, c.boundBy)
		}
	}
}

func TestListingIsNotedOnlyIfAFileSystemDecidedItsTime(t *testing.T) {
	const bucket, dir = "s3://b/", "file:///d"
	for _, c := range []struct {
		source, destination string
		atDestination       int64
		took                time.Duration // ten pages take one second
		noted               bool
	}{
		{dir, dir, 0, time.Second, true},
		{dir, bucket, 9000, time.Second, false},
		{dir, bucket, 9000, 3 * time.Second, true},
		{bucket, dir, 9000, time.Second, false},
		{bucket, dir, 9000, 3 * time.Second, true},
		{bucket, dir, 0, 3 * time.Second, false},
		{bucket, bucket, 9000, 3 * time.Second, false},
	} {
		f := newForecaster(conf.New("test"), c.source, c.destination, capacity{})
		f.Objects, f.atDestination, f.Measured = 9000, c.atDestination, Measurements{SourceLatency: 0.1, DestinationLatency: 0.1}
		f.noteListing(c.took)
		if got := f.Measured.Listing > 0; got != c.noted {
			t.Errorf("%+v: the listing is noted: %t, want %t", c, got, c.noted)
		}
	}
}

func TestBusiestDirectoryCountsAcrossItsSubdirectories(t *testing.T) {
	var b busiestDirectory
	for _, key := range []string{"a/1", "a/2/x", "a/2/y", "a/3", "a/4/x", "a/5", "ab/1", "ab/2", "b"} {
		b.add(key)
	}
	if b.files != 3 {
		t.Errorf("the busiest directory has %d files, want 3", b.files)
	}
}
