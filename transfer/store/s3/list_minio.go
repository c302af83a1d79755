package s3

import (
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// At a listing's first continuation token, MinIO starts to copy the metadata of the whole rest of the bucket to
// a cache, and continues for three minutes after the client has left. The next page polls that cache, with a
// pause of 250 ms. See listAndSave in
// https://github.com/minio/minio/blob/RELEASE.2025-01-20T14-49-07Z/cmd/metacache-server-pool.go.
//
// A page that starts after a key avoids both, but MinIO then reads and sorts the names in each directory above
// that key again. It also needs the care that list_climb.go describes.

const (
	// maxPagesByKey limits the pages that start after a key. A longer listing gains from the cache.
	maxPagesByKey = 32
	// minKeysPerName is the number of keys per name in a directory from which reading the names again costs
	// little beside reading the keys' metadata.
	minKeysPerName = 10
	// minioTokenLife is well within the three minutes for which MinIO keeps an unused cache. Afterwards it
	// treats a token like a key to start after.
	minioTokenLife = time.Minute
)

// adaptToMinIO lets a listing do without tokens, unless it is long and nothing else would notice a missing key.
func adaptToMinIO(listing *wire.Listing, opts store.ListOptions) {
	listing.TokenLife = minioTokenLife
	if opts.Whole && opts.First == 0 {
		return
	}
	isShortRange := opts.To != "" && opts.First > 0
	listing.Seeks = false
	listing.AvoidsToken = func(pages int, latest []store.Object) bool {
		return avoidsMinIOToken(isShortRange, pages, latest)
	}
}

// avoidsMinIOToken implements wire.Listing.AvoidsToken for MinIO. A short range is that of a task, which would
// leave nearly all of the cache unread.
func avoidsMinIOToken(isShortRange bool, pages int, latest []store.Object) bool {
	switch {
	case pages >= maxPagesByKey:
		return false
	case isShortRange:
		return true
	case len(latest) == 0:
		return false
	}
	return namesInCommonDir(latest)*minKeysPerName <= len(latest)
}

// namesInCommonDir returns how many entries of their deepest common directory some sorted keys belong to.
func namesInCommonDir(objects []store.Object) (names int) {
	first, last := objects[0].Key, objects[len(objects)-1].Key
	dir := first[:strings.LastIndexByte(first, '/')+1]
	for !strings.HasPrefix(last, dir) {
		dir = dir[:strings.LastIndexByte(dir[:len(dir)-1], '/')+1]
	}
	previous := ""
	for i := range objects {
		name, _, _ := strings.Cut(objects[i].Key[len(dir):], "/")
		if i == 0 || name != previous {
			names++
		}
		previous = name
	}
	return names
}
