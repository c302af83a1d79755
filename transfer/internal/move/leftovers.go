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

// A move that is killed may leave its marker or a probe behind. Release 0.7.0 also left temporary
// objects beside the copies: claims while it deleted their sources, and intents while it uploaded
// them.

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

// claimOn returns the key of the claim on an object.
func claimOn(key string) string {
	dir := parent(key)
	return dir + store.ProbePrefix("claim", key[len(dir):]) + claimSuffix[1:]
}

func isClaim(key string) bool {
	return store.IsTemporary(key) && (strings.HasSuffix(key, claimSuffix) || strings.HasSuffix(key, turnSuffix))
}

// MeetTemporary handles a temporary key that a scan has found. src and dst may be nil. It removes
// what earlier moves have left at the destination. If the object shows that a request of another
// move may still be on its way, it returns a record for Task.AddUnanswered.
func (r Rules) MeetTemporary(ctx context.Context, env Env, src, dst *store.Object) *record.Record {
	late := new(record.Record)
	if src != nil { // A move to this source may rely on the claimed object.
		late.SetKey(src.Key)
		late.Class, late.At = string(store.Mismatch), storedAt(src).Add(markerLifetime-r.SourceOffset)
		if !isClaim(src.Key) || r.Now().After(late.At) {
			return nil
		}
		return late
	}
	written := storedAt(dst).Add(-r.Skew) // by the source's clock
	late.ModTime, late.At = written, written.Add(markerLifetime-r.SourceOffset)
	expired, isIntent := r.Now().After(late.At), strings.HasPrefix(dst.Key[len(parent(dst.Key)):], intentPrefix)
	switch {
	case dst.Key == markerOf(r.Options.From):
		r.Marker.adopt(env, dst.Key)
	case isIntent && !expired:
		late.SetKey(dst.Key[:strings.LastIndexByte(dst.Key, '-')])
		return late
	case isClaim(dst.Key), expired && (isIntent || strings.HasSuffix(dst.Key, ".0"+store.TempSuffix)):
		env.RemoveTemp(ctx, dst.Key)
	}
	return nil
}

// removeClaims removes the claims that an earlier owner of the task may have left in a directory.
func (t *Task) removeClaims(ctx context.Context, dir string) {
	to, prefix := t.env.Requests().Destination(), dir+store.TempPrefix
	if !t.Takeover || t.cleaned != nil && *t.cleaned == dir || !to.Raw.Abilities().CanSeek() {
		return
	}
	t.cleaned = &dir
	p := listing.NewPager(to, store.ListOptions{Prefix: prefix, From: store.Next(prefix), To: prefix + "g"})
	defer p.Close()
	for o, _ := p.Peek(ctx); o != nil; o, _ = p.Peek(ctx) { // After an error, the next pass removes them.
		if isClaim(o.Key) {
			t.env.RemoveTemp(ctx, o.Key)
		}
		p.Take()
	}
}
