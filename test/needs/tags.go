package needs

import (
	"runtime/debug"
	"slices"
	"strings"
)

// Nightly is true in the nightly suite, in which a test may run more of its variants.
var Nightly = hasTag("nightly")

// hasTag reports whether the test binary was built with a build tag. Files with build constraints would
// make Go compile every package that imports this one again for each suite, and once more for the linter.
func hasTag(tag string) bool {
	info, ok := debug.ReadBuildInfo()
	return ok && slices.ContainsFunc(info.Settings, func(s debug.BuildSetting) bool {
		return s.Key == "-tags" && slices.Contains(strings.Split(s.Value, ","), tag)
	})
}
