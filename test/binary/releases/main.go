// Command releases builds every released version that is not yet in bin/released, so that the tests
// find them there.
package main

import (
	"log"

	"github.com/bucketbrigade/brigade/test/binary"
)

func main() {
	for _, release := range binary.Releases {
		if _, err := binary.Released(release.Commit); err != nil {
			log.Fatalf("build release %s: %v", release.Version, err)
		}
	}
}
