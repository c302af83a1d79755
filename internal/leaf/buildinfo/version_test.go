package buildinfo

import (
	"runtime/debug"
	"testing"
)

// TestRecordedVersion tells the tag of a build, or its commit.
func TestRecordedVersion(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ module, revision, want string }{
		{"v0.5.0", "", "0.5.0"},
		{"v1.2.0-rc.1", "", "1.2.0-rc.1"},
		{"v0.0.0-20260818120000-0123456789ab", "", Release + "+0123456789ab"},
		{"v0.5.1-0.20260818120000-0123456789ab", "", Release + "+0123456789ab"},
		{"v0.5.1-rc.1.0.20260818120000-0123456789ab+dirty", "", Release + "+0123456789ab"},
		{"v0.5.0+dirty", "", "0.5.0"},
		{"(devel)", "0123456789abcdef0123456789abcdef01234567", Release + "+0123456789ab"},
		{"(devel)", "", Release},
		{"", "", Release},
	} {
		info := &debug.BuildInfo{Main: debug.Module{Version: c.module}}
		if c.revision != "" {
			info.Settings = []debug.BuildSetting{{Key: "vcs.revision", Value: c.revision}}
		}
		if got := recordedVersion(info); got != c.want {
			t.Errorf("module %q, commit %q: %q, want %q", c.module, c.revision, got, c.want)
		}
	}
}
