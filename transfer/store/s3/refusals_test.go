package s3

import (
	"context"
	"crypto/md5"
	"encoding/binary"
	"io"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/minio/crc64nvme"

	fake "github.com/bucketbrigade/brigade/test/fakes/s3"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// openPatient opens a store on a server with habits. On a slow machine, too, it waits for the answer that teaches.
func openPatient(t *testing.T, habits fake.Habits) (*Store, *fake.Server) {
	t.Helper()
	s, server := openHabits(t, habits)
	for _, g := range []*probeGate{s.conditions.first, s.reads.first, s.sums.first, s.sums.parts, s.sums.bare} {
		g.wait = time.Hour
	}
	s.client.Transport.ExpectContinueTimeout = time.Hour
	return s, server
}

// summed is content with the sums that the engine knows of it.
func summed(text string) store.Body {
	b, sum := content(text), md5.Sum([]byte(text))
	b.Sums = store.Checksums{MD5: string(sum[:]), CRC64NVME: string(binary.BigEndian.AppendUint64(nil, crc64nvme.Checksum([]byte(text))))}
	return b
}

// together does something 40 times at once.
func together(t *testing.T, do func(ctx context.Context, i int) error) {
	t.Helper()
	var all sync.WaitGroup
	for i := range 40 {
		all.Go(func() {
			if err := do(t.Context(), i); err != nil {
				t.Errorf("request %d: error = %v, want nil", i, err)
			}
		})
	}
	all.Wait()
}

// TestOneRefusalTeaches: whatever an endpoint does not know costs one refused request for each thing, however many are in flight.
func TestOneRefusalTeaches(t *testing.T) {
	t.Parallel()
	for name, habits := range map[string]fake.Habits{
		"conditions": {NoConditions: true}, "sums": {NoSumsTaken: true}, "stored sums": {NoSumsTold: true}, "uploads": {NoUploadList: true},
		"all": {NoConditions: true, NoSumsTaken: true, NoSumsTold: true, NoUploadList: true}, "nothing": {},
		"no sum": {WantsSum: true},
	} {
		for first, order := range map[string][]string{"objects first": {"objects", "parts"}, "parts first": {"parts", "objects"}} {
			t.Run(name+", "+first, func(t *testing.T) {
				t.Parallel()
				s, server := openPatient(t, habits)
				for _, what := range order {
					if what == "objects" {
						writeObjects(t, s)
					} else {
						writeParts(t, s)
					}
				}
				for message, n := range server.Refused() {
					if n > 1 {
						t.Errorf("%d requests were refused with %q", n, message)
					}
				}
				if s.conditions.state.Load() == headerRejected != habits.NoConditions {
					t.Errorf("conditional write state = %d, want headerRejected = %v", s.conditions.state.Load(), habits.NoConditions)
				}
			})
		}
	}
}

func writeObjects(t *testing.T, s *Store) {
	t.Helper()
	together(t, func(ctx context.Context, i int) error {
		_, err := s.Put(ctx, "object"+strconv.Itoa(i), summed(strconv.Itoa(i)), store.PutOptions{Condition: store.Condition{Absent: true}})
		return err
	})
	together(t, func(ctx context.Context, i int) error {
		_, err := s.Stat(ctx, "object"+strconv.Itoa(i))
		return err
	})
}

func writeParts(t *testing.T, s *Store) {
	t.Helper()
	for range 2 {
		if _, err := s.ListUploads(t.Context(), "large"); err != nil {
			t.Fatal(err)
		}
	}
	id, err := s.CreateUpload(t.Context(), "large", store.PutOptions{})
	if err != nil {
		t.Fatal(err)
	}
	parts := make([]store.Part, 40)
	together(t, func(ctx context.Context, i int) (err error) {
		parts[i], err = s.UploadPart(ctx, "large", id, i+1, summed(strconv.Itoa(i)))
		return err
	})
	if _, err := s.CompleteUpload(t.Context(), "large", id, parts, store.PutOptions{Condition: store.Condition{Absent: true}}); err != nil {
		t.Error(err)
	}
}

// TestStreamsWithoutSums: of the streams that begin together, one finds out that the bucket wants sums, before it has sent anything.
func TestStreamsWithoutSums(t *testing.T) {
	t.Parallel()
	for _, habits := range []fake.Habits{{WantsSum: true}, {}} {
		s, server := openPatient(t, habits)
		together(t, func(ctx context.Context, i int) error {
			read := &countingReader{r: strings.NewReader(strings.Repeat("x", 1<<20))}
			_, err := s.Put(ctx, strconv.Itoa(i), store.Body{Reader: read, Size: 1 << 20}, store.PutOptions{})
			if !wantsSum(err) {
				return err
			}
			if read.n.Load() > 0 {
				t.Errorf("%d bytes were read for a refusal", read.n.Load())
			}
			return nil
		})
		if want := map[bool]int{true: 1}[habits.WantsSum]; refusals(server) != want {
			t.Errorf("%d requests were refused, want %d", refusals(server), want)
		}
	}
}

type countingReader struct {
	r io.Reader
	n atomic.Int64
}

// Read reads and counts.
func (c *countingReader) Read(p []byte) (int, error) {
	n, err := c.r.Read(p)
	c.n.Add(int64(n))
	return n, err
}

// TestAmbiguousRefusals: a server that refuses sums as others refuse conditions keeps its conditions.
func TestAmbiguousRefusals(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		habits fake.Habits
		most   int // refused requests
	}{
		"vague sums": {fake.Habits{NoSumsTaken: true, Vague: true}, 2}, "vague both": {fake.Habits{NoSumsTaken: true, NoConditions: true, Vague: true}, 5},
		"mute sums": {fake.Habits{NoSumsTaken: true, Mute: true}, 2}, "mute conditions": {fake.Habits{NoConditions: true, Mute: true}, 6},
		"mute both": {fake.Habits{NoSumsTaken: true, NoConditions: true, Mute: true}, 8},
	} {
		s, server := openPatient(t, c.habits)
		writeObjects(t, s)
		if s.conditions.state.Load() == headerRejected != c.habits.NoConditions {
			t.Errorf("%s: conditions: %d after %v", name, s.conditions.state.Load(), server.Refused())
		}
		if n := refusals(server); n > c.most {
			t.Errorf("%s: %d requests were refused", name, n)
		}
	}
}
