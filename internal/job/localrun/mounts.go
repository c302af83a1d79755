package localrun

import (
	"context"
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

// slowMount is how long a directory may take to respond before the user is notified.
const slowMount = 5 * time.Second

// awaitMount waits for at most patience until the file system of a side responds. Preparing a run
// involves many file calls, none of which could be reported or interrupted on a hung mount.
func awaitMount(ctx context.Context, side *job.Side, patience time.Duration, notef func(string, ...any)) error {
	began := time.Now()
	if side == nil || side.Responds(slowMount) {
		return nil
	}
	notef("waiting for the file system of %s, which does not respond; check for a hung mount", side.At.Plain())
	for range tick.Every(ctx, 200*time.Millisecond) {
		if side.Responds(slowMount) {
			return nil
		}
		if time.Since(began) >= patience {
			return fmt.Errorf("the file system of %s has not responded within --patience %s", side.At.Plain(), patience)
		}
	}
	return ctx.Err()
}
