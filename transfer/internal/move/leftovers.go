package move

import (
	"context"
	"crypto/sha256"
	"fmt"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// A move that is killed may leave its marker, a probe or partial files behind. Release 0.7.0 also
// left claims beside the copies while it deleted their sources, and intents while it uploaded them.

const (
	intentPrefix = store.TempPrefix + "00000000"
	claimSuffix  = "-0.0" + store.TempSuffix
	turnSuffix   = "-0.1" + store.TempSuffix // of the second object that some claims had
)

// intentsOf returns the common prefix of the intents for a key.
func intentsOf(key string) string {
	dir := parent(key)
	sum := sha256.Sum256([]byte(key[len(dir):]))
	return fmt.Sprintf("%s%s%x", dir, intentPrefix, sum[:12])
}

func isClaim(key string) bool {
	return store.IsTemporary(key) && (strings.HasSuffix(key, claimSuffix) || strings.HasSuffix(key, turnSuffix))
}

// MeetTemporary removes a temporary object that a scan has found at the destination, unless a job may
// still be using it. For an upload that may be on its way, it returns a record for NewTask.
// suspect is set for a partial file that is older than the pass, but too recent to be removed.
func (r Rules) MeetTemporary(env Env, dst *store.Object) (_ *record.Record, suspect bool) {
	key, written := dst.Key, storedAt(dst).Add(-r.Skew) // by the source's clock
	late := &record.Record{ModTime: written, At: written.Add(markerLifetime - r.SourceOffset)}
	switch {
	case key == markerOf(r.Options.From): // It may be in use, so it stays until the end of the pass.
		r.Marker.remove.Store(new(func() { env.RemoveTemp(key) }))
	case isClaim(key), r.Now().After(late.At):
		env.RemoveTemp(key)
	case strings.HasPrefix(key[len(parent(key)):], intentPrefix):
		late.SetKey(key[:strings.LastIndexByte(key, '-')])
		return late, false
	default: // Markers and probes have the counter 0.
		suspect = written.Before(r.Started) && !strings.HasSuffix(key, ".0"+store.TempSuffix)
	}
	return nil, suspect
}

// removeClaims removes the claims that an earlier owner of the task may have left in a directory.
func (t *Task) removeClaims(ctx context.Context, dir string) {
	to, prefix := t.env.Requests().Destination(), dir+store.TempPrefix
	if !t.Takeover || !to.Raw.Abilities().CanSeek() {
		return
	}
	if t.cleaned != nil && *t.cleaned == dir {
		return
	}
	t.cleaned = &dir
	p := listing.NewPager(to, store.ListOptions{Prefix: prefix, From: store.Next(prefix), To: prefix + "g"})
	defer p.Close()
	for o, _ := p.Peek(ctx); o != nil; o, _ = p.Peek(ctx) { // After an error, the next pass removes them.
		if isClaim(o.Key) {
			t.env.RemoveTemp(o.Key)
		}
		p.Take()
	}
}
