package transfer

import (
	"fmt"

	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// rootMarkerReason returns why src is filtered if it is the marker of the source's own prefix and is
// bound for a file system, where it has no name. Otherwise it returns "".
func (job *Job) rootMarkerReason(src *store.Object) string {
	switch {
	case src.Key != "" || !job.hasDirectories():
		return ""
	case src.Size > 0:
		return "directory marker of the source itself; a directory cannot hold its content, which is lost"
	}
	return "directory marker of the source itself"
}

// isFilledMarker reports whether src is a directory marker with content that is bound for a file
// system, where it becomes a plain directory.
func (job *Job) isFilledMarker(src *store.Object) bool {
	return proof.IsMarkerWithContent(src) && job.hasDirectories()
}

// wouldEmptyMarker reports whether copying the directory src from a file system would erase the
// content of the marker dst. The bucket may have the only copy of that content.
func (job *Job) wouldEmptyMarker(src, dst *store.Object) bool {
	return src.Kind == store.KindDir && dst != nil && proof.IsMarkerWithContent(dst) && job.Type == TypeCopy && job.Source.Abilities().HasDirectories()
}

// markerLoss returns the loss for the content of a marker.
func markerLoss(src *store.Object) store.Loss {
	return store.Loss{What: "marker content", Reason: fmt.Sprintf("the marker became a directory, which cannot hold its %d B", src.Size)}
}
