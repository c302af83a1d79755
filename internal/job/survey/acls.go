package survey

import (
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/clip"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// The limits of one sample of ACLs.
const (
	maxSampled        = 64 // objects
	maxSamplePages    = 16
	samplePageSize    = 1000
	sampleConcurrency = 8
	sampleTimeout     = 20 * time.Second
)

// sampleACLs returns the sample of a migration between buckets that leaves ACLs behind, and otherwise nil.
// Only the first pass sends requests for it.
func (p Pair) sampleACLs(ctx context.Context, spec *fsm.Spec) *fsm.ACLSample {
	switch {
	case spec.Type != fsm.TypeCopy, spec.Buckets.LateSettings != fsm.LateAtCutover:
		return nil
	case p.Previous != nil && p.Previous.ACLs != nil:
		return p.Previous.ACLs
	case spec.Preserve.ACL, !hasObjectACLs(p.Source.store):
		return nil
	case p.Destination.store.Abilities().HasDirectories():
		return nil
	case p.Previous != nil: // An earlier release, or a pass with preserve.acl, took no sample.
		return &fsm.ACLSample{}
	}
	ctx, cancel := context.WithTimeout(ctx, sampleTimeout)
	defer cancel()
	source := p.Source.store
	keys, all := p.Source.listAcrossPrefixes(ctx)
	sample, gone := p.Source.readACLs(ctx, spread(keys, "", maxSampled))
	// MinIO reports every object as private, so only a gateway in front of it can have had ACLs.
	lacksACLs := !hasObjectACLs(source) || store.SoftwareOf(source) == store.SoftwareMinIO && sample.Public == 0
	sample.Complete = lacksACLs || all && sample.Read+gone == len(keys)
	return &sample
}

func hasObjectACLs(s store.Source) bool {
	_, reads := s.(store.TagACLReader)
	return reads && s.Abilities().Access && !store.LacksObjectACLs(s)
}

// listAcrossPrefixes returns the sorted keys of a few pages, and reports whether they are all keys. It
// continues after the folders in which a page has ended, the outermost first, so that a large folder does
// not hide those that follow it.
func (b *Bucket) listAcrossPrefixes(ctx context.Context) (keys []string, all bool) {
	keys, last, err := b.listPage(ctx, "")
	if last == "" || !b.store.Abilities().CanSeek() {
		return keys, last == "" && err == nil
	}
	skipped := map[string]bool{}
	folders := foldersOf(last)
	for len(folders) > 0 && len(skipped) < maxSamplePages-1 {
		folder := folders[0]
		folders = folders[1:]
		if skipped[folder] {
			continue
		}
		skipped[folder] = true
		more, last, _ := b.listPage(ctx, store.Next(folder+"\U0010FFFF")) // The sample is then smaller.
		keys, folders = append(keys, more...), append(folders, foldersOf(last)...)
		slices.SortStableFunc(folders, func(x, y string) int { return cmp.Compare(strings.Count(x, "/"), strings.Count(y, "/")) })
	}
	slices.Sort(keys)
	return slices.Compact(keys), false
}

// listPage returns the keys of the objects in one page, and its last key if another page may follow.
func (b *Bucket) listPage(ctx context.Context, from string) (keys []string, last string, err error) {
	err = b.retry(ctx, func() error {
		lister := b.store.List(store.ListOptions{From: from, Page: samplePageSize, MayOmit: true})
		defer lister.Close()
		page, err := lister.Next(ctx)
		if err != nil {
			return ignoreEOF(err)
		}
		keys, last = nil, page[len(page)-1].Key
		for i := range page {
			if page[i].Kind == store.KindObject {
				keys = append(keys, page[i].Key)
			}
		}
		if from == "" && len(page) <= maxSampled { // Only then can the sample be complete.
			if _, err := lister.Next(ctx); errors.Is(err, io.EOF) {
				last = ""
			}
		}
		return nil
	})
	slices.Sort(keys)
	return keys, last, err
}

func ignoreEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// foldersOf returns the prefixes of key that end with a slash.
func foldersOf(key string) (folders []string) {
	for i := range len(key) {
		if key[i] == '/' {
			folders = append(folders, key[:i+1])
		}
	}
	return folders
}

// spread selects up to n of the sorted keys, which all begin with prefix. Each subfolder gets an equal
// share, as far as it has that many keys, and so do the objects directly under prefix together.
func spread(keys []string, prefix string, n int) (chosen []string) {
	if len(keys) <= n {
		return keys
	}
	groups := map[string][]string{}
	for _, key := range keys {
		folder := key[:len(prefix)+strings.IndexByte(key[len(prefix):], '/')+1]
		groups[folder] = append(groups[folder], key)
	}
	folders := evenly(slices.Sorted(maps.Keys(groups)), n)
	slices.SortStableFunc(folders, func(x, y string) int { return cmp.Compare(len(groups[x]), len(groups[y])) })
	for i, folder := range folders {
		share := (n - len(chosen)) / (len(folders) - i)
		if folder == prefix {
			chosen = append(chosen, evenly(groups[folder], share)...)
		} else {
			chosen = append(chosen, spread(groups[folder], folder, share)...)
		}
	}
	return chosen
}

// evenly selects up to n elements at equal distances. If n exceeds 1, they include the first and the last.
func evenly(all []string, n int) (chosen []string) {
	if len(all) <= n {
		return all
	}
	for i := range n {
		chosen = append(chosen, all[i*(len(all)-1)/max(1, n-1)])
	}
	return chosen
}

// readACLs reads the ACLs of keys, and counts the keys that no longer exist. It gives up if the first
// requests are all denied.
func (b *Bucket) readACLs(ctx context.Context, keys []string) (sample fsm.ACLSample, gone int) {
	for batch := range slices.Chunk(keys, sampleConcurrency) {
		found, errs := make([]store.Metadata, len(batch)), make([]error, len(batch))
		var reading sync.WaitGroup
		for i, key := range batch {
			reading.Go(func() { errs[i] = b.readACL(ctx, key, &found[i]) })
		}
		reading.Wait()
		for i, key := range batch {
			switch access := found[i].Access; {
			case store.ClassOf(errs[i]) == store.NotFound:
				gone++
			case errs[i] != nil:
			case access == store.AccessPublicRead, access == store.AccessPublicWrite:
				sample.Read, sample.Public = sample.Read+1, sample.Public+1
				sample.Example = cmp.Or(sample.Example, clip.Fit(key, fsm.MaxExampleKey, "…"))
			default:
				sample.Read++
			}
		}
		if sample.Read == 0 && slices.ContainsFunc(errs, store.IsDenied) {
			break
		}
	}
	return sample, gone
}

func (b *Bucket) readACL(ctx context.Context, key string, m *store.Metadata) error {
	return store.CatchPanic(func() error {
		return b.retry(ctx, func() error {
			_, err := b.store.(store.TagACLReader).Detail(ctx, key, store.Details{Access: true}, m)
			return err
		})
	})
}
