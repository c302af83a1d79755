package tick

import (
	"context"
	"iter"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestTicksEndWithTheContext(t *testing.T) {
	for name, tt := range map[string]struct {
		ticks func(context.Context, time.Duration) iter.Seq[time.Time]
		want  []time.Duration
	}{
		"Every":       {Every, []time.Duration{time.Second, 2 * time.Second}},
		"NowAndEvery": {NowAndEvery, []time.Duration{0, time.Second, 2 * time.Second}},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 2500*time.Millisecond)
			defer cancel()
			start := time.Now()
			var got []time.Duration
			for now := range tt.ticks(ctx, time.Second) {
				got = append(got, now.Sub(start))
			}
			if !slices.Equal(got, tt.want) {
				t.Errorf("%s yielded at %v, want %v", name, got, tt.want)
			}
		})
	}
}

func TestSleep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		start := time.Now()
		for _, step := range []struct {
			d, elapsed time.Duration
			want       bool
		}{{0, 0, true}, {time.Second, time.Second, true}, {time.Hour, time.Minute, false}, {0, time.Minute, false}} {
			if got := Sleep(ctx, step.d); got != step.want || time.Since(start) != step.elapsed {
				t.Errorf("Sleep(%v) = %v at %v, want %v at %v", step.d, got, time.Since(start), step.want, step.elapsed)
			}
		}
	})
}
