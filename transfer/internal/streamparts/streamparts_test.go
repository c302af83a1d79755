package streamparts

import (
	"context"
	"errors"
	"io"
	"math"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"
)

const mib, gib, tib = 1 << 20, 1 << 30, 1 << 40

func TestSchedule(t *testing.T) {
	for name, c := range map[string]struct {
		limits                      Limits
		first, largest, minCapacity int64
	}{
		"S3":                {Limits{FirstSize, gib, 10000, false, 0}, FirstSize, 124 * mib, tib},
		"low estimate":      {Limits{FirstSize, gib, 10000, false, mib}, FirstSize, 124 * mib, tib},
		"128 MiB of memory": {Limits{FirstSize, 128 * mib, 10000, false, 0}, FirstSize, 124 * mib, tib},
		"8 MiB of memory":   {Limits{FirstSize, 8 * mib, 10000, false, 0}, FirstSize, 8 * mib, 78 * gib},
		"Azure":             {Limits{FirstSize, gib, 49999, false, 0}, FirstSize, 22 * mib, tib},
		"5 TiB":             {Limits{FirstSize, gib, 10000, false, 5 * tib}, FirstSize, 931 * mib, 6 * tib},
		"barely fits":       {Limits{FirstSize, gib, 10000, false, 9 * tib}, gib, gib, 9 * tib},
		"absurd estimate":   {Limits{FirstSize, gib, 10000, false, math.MaxInt64}, gib, gib, 9 * tib},
		"equal":             {Limits{EqualSize, gib, 10000, true, 0}, EqualSize, EqualSize, 312 * gib},
		"equal, 1 TiB":      {Limits{EqualSize, gib, 10000, true, tib}, 132 * mib, 132 * mib, tib},
	} {
		s := NewSchedule(c.limits)
		if first, largest := s.Size(0), s.Size(s.Parts()-1); first != c.first || largest != c.largest {
			t.Errorf("%s: parts of %d to %d MiB, want %d to %d", name, first/mib, largest/mib, c.first/mib, c.largest/mib)
		}
		var total int64
		for i := range c.limits.MaxParts {
			if s.Offset(i) != total || s.Size(i) > c.limits.MaxSize {
				t.Fatalf("%s: part %d has %d bytes at %d, want at most %d at %d", name, i, s.Size(i), s.Offset(i), c.limits.MaxSize, total)
			}
			total += s.Size(i)
		}
		if s.Capacity() != total || total < c.minCapacity {
			t.Errorf("%s: Capacity() = %d and the parts total %d, want both at least %d", name, s.Capacity(), total, c.minCapacity)
		}
	}
}

func TestBuffersStayWithinMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := NewBuffers(25, 0)
		get := func(size int64, want error) []byte {
			t.Helper()
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
			defer cancel()
			buf, err := b.Get(ctx, size)
			if !errors.Is(err, want) || err == nil && int64(len(buf)) != size {
				t.Fatalf("Get(%d) = %d bytes, %v, want the error %v", size, len(buf), err, want)
			}
			return buf
		}
		first, second := get(10, nil), get(10, nil)
		get(10, context.DeadlineExceeded)
		b.Put(first[:3])
		b.Put(get(10, nil))
		get(20, context.DeadlineExceeded)
		b.Put(second)
		get(20, nil)
		get(20, context.DeadlineExceeded)
	})
}

func TestInputEndsOnlyAtACleanEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in := NewInput(iotest.OneByteReader(strings.NewReader("abcd")))
		for _, want := range []string{"ab", "cd"} {
			got, err := in.Fill(t.Context(), make([]byte, 2))
			if string(got) != want || err != nil || in.Ended() != (want == "cd") {
				t.Errorf("Fill() = %q, %v, and Ended() = %t, want %q", got, err, in.Ended(), want)
			}
		}
		if _, err := NewInput(iotest.ErrReader(io.ErrUnexpectedEOF)).Fill(t.Context(), make([]byte, 2)); err == nil {
			t.Error("Fill() of truncated input succeeded, want an error")
		}
		ctx, cancel := context.WithTimeout(t.Context(), signalGrace/2)
		defer cancel()
		if _, err := NewInput(strings.NewReader("a")).Fill(ctx, make([]byte, 2)); err == nil {
			t.Error("Fill() succeeded, want the cancellation that came just after the end")
		}
		time.Sleep(signalGrace)
	})
}
