// Package buildinfo reports the version of the running program.
package buildinfo

import (
	"runtime/debug"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// Release is the version of this source tree. It is used for binaries built without a Stamp.
const Release = "0.11.0"

// pseudo matches the end of a Go pseudo-version: the time of an untagged commit and 12 digits of
// its hash.
var pseudo = lazyre.New(`[.-]\d{14}-([0-9a-f]{12})$`)

// Stamp is the version set by the linker, or "". Package main assigns it before anything else runs.
var Stamp string

// Version returns Stamp if it is set, and otherwise the version that the Go tool recorded.
func Version() string {
	if Stamp != "" {
		return Stamp
	}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return Release
	}
	return recordedVersion(info)
}

// recordedVersion returns the tag that the binary was built from, which `go install ...@latest`
// records as the module version. Without a tag it returns Release, followed by the commit hash if
// that is known.
func recordedVersion(info *debug.BuildInfo) string {
	// A suffix after "+" marks a modified working tree.
	tag, _, _ := strings.Cut(strings.TrimPrefix(info.Main.Version, "v"), "+")
	if commit := pseudo.FindStringSubmatch(tag); commit != nil {
		return Release + "+" + commit[1]
	}
	if tag != "" && tag != "(devel)" {
		return tag
	}
	for _, s := range info.Settings {
		if s.Key == "vcs.revision" && len(s.Value) >= 12 {
			return Release + "+" + s.Value[:12]
		}
	}
	return Release
}
