//go:build integration && linux && !nightly

package stories_test

import "time"

const defaultWeeks = 62 * time.Second
