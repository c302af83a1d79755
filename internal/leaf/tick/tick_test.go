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
