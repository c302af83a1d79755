//go:build integration && linux && nightly

package stories_test

import "time"

const defaultWeeks = 21 * time.Minute
