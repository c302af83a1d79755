// Command releases builds the released versions that are not yet in bin/released, so that the tests
// find them there.
package main

import (
	"flag"
	"log"

	"github.com/bucketbrigade/brigade/test/binary"
)

func main() {
	all := flag.Bool("all", false, "also build the releases before the one from which a rolling upgrade starts")
	flag.Parse()
	releases := binary.Releases
	if !*all {
		releases = releases[len(binary.OlderReleases()):]
	}
	for _, release := range releases {
		if _, err := binary.Released(release.Commit); err != nil {
			log.Fatalf("build release %s: %v", release.Version, err)
		}
	}
}
