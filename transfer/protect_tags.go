package transfer

import (
	"context"
	"errors"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Tags have no time. A watching job therefore records the source's tags whenever a copy has them. If the
// source still has those after a switch, an application has changed the copy's.

// TagRecords is implemented by a SwitchedProtection that knows the recorded tags.
type TagRecords interface {
	// TagsOf returns the record.TagDigest of the tags that src had when its copy last had them too, or "" if
	// that is unknown. versionID is "" unless src is a version in a history.
	TagsOf(ctx context.Context, src *store.Object, versionID string) string
}

// errTagsSuperseded means that the tags differ because only the copy's have changed.
var errTagsSuperseded = errors.New("an application has changed the tags since the switch")

// noteTags adds the source's tags to the record of an object or version whose copy has them.
func (e *taskEnv) noteTags(r *record.Record, tags map[string]string) {
	if !e.policy.recordsTags {
		return
	}
	r.NoteTags(tags)
	if r.Entry != nil { // The record of a version has no time otherwise, and the latest one counts.
		r.At = e.engine.Now().UTC()
	}
}

// protectedTagsError returns the error for a protected copy that lacks the tags of its source.
func (r tagRefresher) protectedTagsError(ctx context.Context, source map[string]string) error {
	p, ok := r.job.Protection.(TagRecords)
	if ok && p.TagsOf(ctx, r.src, r.versionID) == record.TagDigest(source) {
		return errTagsSuperseded
	}
	return errConflict
}
