package transfer

import (
	"context"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// A migration deletes the symbolic links that its source has had. Any other link belongs to the destination,
// as it does for a sync, and stays unless it is in the way of the source's objects.

const reasonLink = "it is a symbolic link"

// isForeignLink reports whether a migration has neither copied the destination-only link o, nor found it equal.
func (e *taskEnv) isForeignLink(o *store.Object) bool {
	return o.Kind == store.KindSymlink && e.job.Same.AllKinds && e.writerOf(o) == AuthorUnknown
}

// foreignLinkReason returns the reason to keep a foreign link, or "" if the source has a directory in its
// place. It returns an error only if the task must end.
func (t *taskRun) foreignLinkReason(ctx context.Context, link *store.Object) (string, error) {
	dir := link.Key + "/"
	p := listing.NewPager(t.requests.Source(), store.ListOptions{From: dir, To: link.Key + "0", Prefix: dir, First: 1})
	defer p.Close()
	below, err := p.Peek(ctx)
	switch {
	case ctx.Err() != nil:
		return "", context.Cause(ctx)
	case request.IsAborted(err):
		return "", err
	case err == nil && below != nil && strings.HasPrefix(below.Key, dir):
		return "", nil
	}
	return reasonLink, nil
}

// excusesLink reports whether the job checks a migration, and the destination-only object o is a link. The
// check has no records that show whose link it is, and the last pass has deleted those of the migration.
func (job *Job) excusesLink(o *store.Object) bool {
	return job.Type == TypeVerify && job.Same.AllKinds && o.Kind == store.KindSymlink
}
