package overlap

import (
	"context"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// maxWitnesses is the number of objects among which a witness is sought.
const maxWitnesses = 20

// isWitness reports whether an entry is one that no gateway would hide.
func isWitness(kind store.Kind, name string) bool {
	return kind == store.KindObject && fs.ValidPath(name) && !store.IsTemporary(name)
}

// lacksWitness reports whether one of the first objects under a prefix of one store is missing under
// a prefix of another. That proves that the two prefixes are different places.
func lacksWitness(ctx context.Context, from request.Store, prefix string, in request.Store, under string) (bool, error) {
	var opts store.ListOptions
	if prefix != "" {
		opts.From = store.Next(prefix)
	}
	opts.First = maxWitnesses
	p := listing.NewPager(from, opts)
	defer p.Close()
	for range maxWitnesses {
		o, err := p.Peek(ctx)
		if o == nil || err != nil || !strings.HasPrefix(o.Key, prefix) {
			return false, err
		}
		name, kind := o.Key[len(prefix):], o.Kind
		p.Take()
		if !isWitness(kind, name) {
			continue
		}
		if _, err := in.Stat(ctx, under+name); store.ClassOf(err) != store.NotFound {
			if request.IsAborted(err) {
				return false, err
			}
			continue
		}
		if _, err := from.Stat(ctx, prefix+name); err == nil { // It was not deleted after it was listed.
			return true, nil
		}
	}
	return false, nil
}

// ruleOut returns those of the source prefixes at that may be the same place as a destination
// prefix. It writes nothing.
func (p *Prober) ruleOut(ctx context.Context, prefix string, at []string) (left []string, err error) {
	source, destination := p.Source, p.Destination
	for _, above := range at {
		differ, err := lacksWitness(ctx, destination, prefix, source, above)
		if err == nil && !differ && !p.Source.Raw.Abilities().HasDirectories() { // A gateway may hide files.
			differ, err = lacksWitness(ctx, source, above, destination, prefix)
		}
		if err != nil {
			return nil, fmt.Errorf("check whether the source and destination overlap: %w", err)
		}
		if !differ {
			left = append(left, above)
		}
	}
	return left, nil
}

// The limits of PrefixesApart.
const (
	witnessPage = 250              // keys in one page of the destination
	PageWorth   = 16               // lookups at the source that justify reading a page
	witnessTime = 30 * time.Second // after which the remaining prefixes are left to the lookups
)

// PrefixesApart reports for prefixes of keys whether they are known not to be the source under another
// name, which saves a deletion one request for each key below them. The source's objects would all
// appear below such a prefix, so it is enough that the destination lacks one of them, the witness.
//
// One page covers many small directories. A listing may be incomplete, though, so a Stat confirms it
// for a prefix that has many deletions, or the name that the source would have there.
func (p *Prober) PrefixesApart(ctx context.Context, keys []string) map[string]bool {
	lookups, total := map[string]int{}, 0
	for _, key := range keys {
		for dir := parent(key); dir != ""; dir = parent(dir[:len(dir)-1]) {
			lookups[dir]++
			total++
		}
	}
	if total < PageWorth {
		return nil
	}
	witness := chooseWitness(ctx, p.Source)
	if witness == "" {
		return nil
	}
	var places []string
	for dir := range lookups {
		places = append(places, dir+witness)
	}
	slices.Sort(places)

	pager := new(listing.Pager)
	defer func() { pager.Close() }()
	apart, credit, deadline := map[string]bool{}, PageWorth, p.Now().Add(witnessTime)
	for _, key := range places {
		dir := strings.TrimSuffix(key, witness)
		credit += lookups[dir]
		if !pager.Ended && (len(pager.Page) == 0 || pager.Page[len(pager.Page)-1].Key < key) {
			if credit < PageWorth || p.Now().After(deadline) {
				continue
			}
			pager.Close()
			pager, credit = listing.PagerAt(p.Destination, key, witnessPage), 0
		}
		o, err := pager.Peek(ctx)
		for o != nil && o.Key < key {
			pager.Take()
			o, err = pager.Peek(ctx)
		}
		if err != nil {
			break
		}
		apart[dir] = o == nil || o.Key != key
		if apart[dir] && (lookups[dir] >= PageWorth || isNamed(p.Source.Raw, path.Base(dir))) {
			_, err := p.Destination.Stat(ctx, key)
			apart[dir] = store.ClassOf(err) == store.NotFound
		}
	}
	if _, err := p.Source.Stat(ctx, witness); err != nil { // It may have been deleted meanwhile.
		return nil
	}
	return apart
}

// isNamed reports whether name is the last element of a store's bucket and prefix. A second host
// name or a gateway keeps that element.
func isNamed(s store.Source, name string) bool {
	by, ok := s.(store.PathBacked)
	return ok && path.Base(by.Place()) == name
}

// chooseWitness returns the longest key among the first objects of a store, which is the least likely
// to occur elsewhere. It returns "" if there is none, or if the listing fails.
func chooseWitness(ctx context.Context, s request.Store) (witness string) {
	page, _ := listing.PageAt(ctx, s, "", maxWitnesses)
	for _, o := range page {
		if isWitness(o.Kind, o.Key) && len(o.Key) > len(witness) {
			witness = o.Key
		}
	}
	return witness
}

// parent returns key up to and including its last "/".
func parent(key string) string { return key[:strings.LastIndexByte(key, '/')+1] }
