package job

import (
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

func TestSharedBucketGetsNoSettingsAndIsNotRead(t *testing.T) {
	for sameServer, want := range map[bool][]string{true: {"all"}, false: nil} {
		spec := fsm.BucketsSpec{All: true, Settings: fsm.EarlySettings()}
		for range 2 { // A node resolves the job again.
			spec = sharedBucketSpec(spec, "all", sameServer)
		}
		if spec.Settings != nil || !slices.Equal(spec.Exclude, want) {
			t.Errorf("sharedBucketSpec(sameServer: %v) = %+v, want no settings and the exclusions %q", sameServer, spec, want)
		}
	}
}
