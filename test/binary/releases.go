package binary

import (
	"slices"

	"github.com/bucketbrigade/brigade/internal/leaf/buildinfo"
)

// Release is a published version of the program. Later versions must stay compatible with it.
type Release struct {
	Version string
	Commit  string // the full hash, for use with Released
	Format  int    // the version of the data directories it writes: its state level plus one
}

// ShortCommit returns the abbreviated hash, which names the release's directory in
// test/testdata/released.
func (r Release) ShortCommit() string { return r.Commit[:7] }

// Releases lists every release, oldest first.
var Releases = []Release{
	{Version: "0.4.0", Commit: "cb03c3d4586a4b1cb143f7fa4638b5dd6e610be2", Format: 1},
	{Version: "0.5.0", Commit: "574b61caaf51210e9fe8ce3428ea03bbb5da04b4", Format: 2},
	{Version: "0.6.0", Commit: "36368a0cc3579dc94f95a186a7bc93b8ba778fa9", Format: 3},
	{Version: "0.7.0", Commit: "aa145a10a26b84a84ee45f759e7ad61c5ca67262", Format: 4},
	{Version: "0.8.0", Commit: "818a0acf2bb51fbb592bbf1105236495d66822ed", Format: 5},
	{Version: "0.9.0", Commit: "948c929937d78b61aa518509fde31757940c66c0", Format: 6},
	{Version: "0.10.0", Commit: "a7d9f83ed20682279c8b8b9d94ae351a519ad340", Format: 7},
	{Version: "0.11.0", Commit: "145482f03ae677989dd46e14ce3ee0aa31918402", Format: 8},
}

// LatestRelease returns the newest of Releases.
func LatestRelease() Release { return Releases[len(Releases)-1] }

// PreviousRelease returns the release from which a rolling upgrade starts.
func PreviousRelease() Release { return Releases[len(OlderReleases())] }

// OlderReleases returns the releases before PreviousRelease, whose clusters must stop to be upgraded.
func OlderReleases() []Release {
	i := slices.IndexFunc(Releases, func(r Release) bool { return r.Version == buildinfo.Previous })
	return Releases[:i:i]
}
