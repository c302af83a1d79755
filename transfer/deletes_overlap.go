package transfer

import (
	"context"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/versions"
)

// maxOverlaps is the maximum number of prefixes whose results are cached.
const maxOverlaps = 1 << 16

// overlaps caches, for each destination prefix, whether it is really the source under another name.
// That can happen with a server that exposes a directory as objects, with a second host name, or
// with a mount. No object property shows this reliably, so the check writes a temporary probe
// object to the destination and looks for it at the source.
type overlaps struct {
	mu    sync.Mutex
	pass  uint64
	inner map[string]*overlap // keyed by destination prefix
}

// overlap is the result of checking whether the source is located under one prefix. The check may
// still be running.
type overlap struct {
	known chan struct{} // closed when the check has finished
	found bool
	err   error
}

// of returns the entry for a prefix. If the entry is new, the result first is true, and the caller
// must run the check and then call settle.
func (o *overlaps) of(pass uint64, prefix string) (at *overlap, first bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	overflows := o.inner[prefix] == nil && len(o.inner) >= maxOverlaps
	if o.pass != pass || o.inner == nil || overflows {
		o.pass, o.inner = pass, map[string]*overlap{}
	}
	at = o.inner[prefix]
	if at == nil {
		at = &overlap{known: make(chan struct{})}
		o.inner[prefix] = at
		return at, true
	}
	return at, false
}

// settle wakes the goroutines waiting for a check. A failed check is forgotten, so that the next
// caller repeats it.
func (o *overlaps) settle(prefix string, at *overlap) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if at.err != nil && o.inner[prefix] == at {
		delete(o.inner, prefix)
	}
	close(at.known)
}

// probeName returns the name of the probe object for a prefix. It is a temporary file name that no
// copy uses, so a probe left by a crash is not mistaken for real data. A later owner of the task
// reuses the name. Each prefix gets a different name, because network file system clients cache
// failed lookups.
func (t *taskRun) probeName(prefix string) string {
	return fmt.Sprintf("%s%d.0%s", store.ProbePrefix(t.job.Nonce, prefix), t.task.ID, store.TempSuffix)
}

// currentSource returns the source with its current objects, instead of its histories or its past.
func (t *taskRun) currentSource() request.Store {
	s := t.requests.Source()
	if t.job.Histories != nil {
		s.Raw = t.job.Source
	}
	if past, ok := s.Raw.(interface{ Unwrap() store.Source }); ok {
		s.Raw = past.Unwrap()
	}
	return s
}

// currentDestination returns the destination with its current objects, instead of its histories.
func (t *taskRun) currentDestination() request.Store {
	s := t.requests.Destination()
	if t.job.Histories != nil {
		s.Raw = t.job.Destination
	}
	return s
}

// destinationKeeps reports whether the destination may keep the versions of deleted objects, and
// whether it is known to be able to lock new ones.
func (job *Job) destinationKeeps(ctx context.Context) (versions, locks bool) {
	if job.DestinationBucket == nil {
		return false, false
	}
	found, hidden := job.DestinationBucket.BucketFeatures(ctx)
	return hidden || found&store.FeatureVersions != 0, found&store.FeatureRetention != 0
}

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
func (t *taskRun) ruleOut(ctx context.Context, prefix string, at []string) (left []string, err error) {
	source, destination := t.currentSource(), t.currentDestination()
	for _, above := range at {
		differ, err := lacksWitness(ctx, destination, prefix, source, above)
		if err == nil && !differ && !t.job.Source.Abilities().HasDirectories() { // A gateway may hide files.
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

// appearsAtSource reports whether a destination prefix is visible at the source under any of the
// source prefixes at. A bucket that keeps versions gets a probe object only if its objects leave
// that open, and one with locks never does, because the probe could stay there for years.
func (t *taskRun) appearsAtSource(ctx context.Context, prefix string, at []string) (seen bool, err error) {
	versioned, locks := t.job.destinationKeeps(ctx)
	if versioned || locks {
		at, err = t.ruleOut(ctx, prefix, at)
		if err != nil || len(at) == 0 {
			return false, err
		}
	}
	if locks {
		return false, &store.Error{
			Op: "delete", Class: store.Permanent, Hint: "delete the objects yourself",
			Err: fmt.Errorf("cannot rule out that %q at the destination is %q at the source, "+
				"because a test object might be locked", "/"+prefix, "/"+at[0]),
		}
	}
	return t.probe(ctx, prefix, at, versioned)
}

// removeProbe deletes a probe object, with its versions if the destination may keep them.
func (t *taskRun) removeProbe(ctx context.Context, key string, versioned bool) error {
	to := t.currentDestination()
	if !versioned {
		return to.Delete(ctx, key)
	}
	err := t.requests.Retry(ctx, func() error {
		return to.Call(ctx, request.OpDelete, func(ctx context.Context) error { return versions.RemoveTemporary(ctx, to.Raw, key) })
	})
	if err == nil {
		return nil
	}
	t.engine.Log.Warn("the destination may keep a version of a temporary object", "job", t.job.ID, "task", t.task.ID, "key", key, "error", err)
	return to.Delete(ctx, key)
}

// putTemp writes a small temporary object to the destination, with retries. It asks for the
// standard storage class, because a bucket's default may be an archive that bills each object for
// months.
func (t *taskRun) putTemp(ctx context.Context, key string, condition store.Condition) error {
	to, name := t.requests.Destination(), key[len(parent(key)):]
	opts := store.PutOptions{ModTime: t.engine.Now(), Task: t.task.ID, Condition: condition}
	classes := store.StorageClasses(t.job.Destination.Abilities().Classes)
	opts.Meta.Class, _ = classes.For(store.StorageClass{Tier: store.TierStandard})
	body := store.Body{Bytes: []byte(name), Size: int64(len(name))}
	put := func() error {
		_, err := t.job.Destination.Put(t.requests.WithHooks(ctx), key, body, opts)
		// The write bypassed the request layers, so report its result to them now.
		return to.Call(ctx, request.OpPut, func(context.Context) error { return err })
	}
	err := t.requests.Retry(ctx, put)
	if class := store.ClassOf(err); opts.Meta.Class.Name != "" && (class == store.Permanent || class == store.Auth) {
		opts.Meta.Class = store.StorageClass{}
		err = t.requests.Retry(ctx, put)
	}
	return err
}

// probe writes a probe object under a destination prefix, and reports whether that object is visible
// at the source under any of the given source prefixes.
func (t *taskRun) probe(ctx context.Context, prefix string, at []string, versioned bool) (seen bool, err error) {
	name := t.probeName(prefix)
	err = t.putTemp(ctx, prefix+name, store.Condition{})
	if err != nil {
		return false, fmt.Errorf("check whether the source and destination overlap: %w", err)
	}
	defer func() {
		last, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
		defer cancel()
		gone := t.removeProbe(last, prefix+name, versioned)
		if gone != nil { // the destination denies deletes, or the lease is lost
			t.engine.Log.Warn("failed to delete a temporary object", "job", t.job.ID, "task", t.task.ID, "key", prefix+name, "error", gone)
		}
	}()
	for _, above := range at {
		_, err := t.currentSource().Stat(ctx, above+name)
		switch class := store.ClassOf(err); class {
		case "":
			return true, nil
		case store.NotFound, store.Permanent, store.Misconfigured:
			// Permanent and Misconfigured mean that the key is not valid at the source.
		default:
			return false, err
		}
	}
	return false, nil
}

// containsSource reports whether the given destination prefix is really the source under another
// name.
func (t *taskRun) containsSource(ctx context.Context, prefix string) (bool, error) {
	return t.job.Deletes.overlaps.check(ctx, t.job.Pass, prefix, func() (bool, error) {
		return t.appearsAtSource(ctx, prefix, []string{""})
	})
}

// The limits of prefixesApart.
const (
	witnessPage = 250              // keys in one page of the destination
	pageWorth   = 16               // lookups at the source that justify reading a page
	witnessTime = 30 * time.Second // after which the remaining prefixes are left to the lookups
)

// prefixesApart reports for prefixes of keys whether they are known not to be the source under another
// name, which saves belongsToSource a request for each key below them. The source's objects would all
// appear below such a prefix, so it is enough that the destination lacks one of them, the witness.
//
// One page covers many small directories. A listing may be incomplete, though, so a Stat confirms it
// for a prefix that has many deletions, or the name that the source would have there.
func (t *taskRun) prefixesApart(ctx context.Context, keys []string) map[string]bool {
	lookups, total := map[string]int{}, 0
	for _, key := range keys {
		for dir := parent(key); dir != ""; dir = parent(dir[:len(dir)-1]) {
			lookups[dir]++
			total++
		}
	}
	if total < pageWorth {
		return nil
	}
	witness := chooseWitness(ctx, t.currentSource())
	if witness == "" {
		return nil
	}
	var places []string
	for dir := range lookups {
		places = append(places, dir+witness)
	}
	slices.Sort(places)

	p := new(listing.Pager)
	defer func() { p.Close() }()
	apart, credit, deadline := map[string]bool{}, pageWorth, t.engine.Now().Add(witnessTime)
	for _, key := range places {
		dir := strings.TrimSuffix(key, witness)
		credit += lookups[dir]
		if !p.Ended && (len(p.Page) == 0 || p.Page[len(p.Page)-1].Key < key) {
			if credit < pageWorth || t.engine.Now().After(deadline) {
				continue
			}
			p.Close()
			p, credit = listing.PagerAt(t.currentDestination(), key, witnessPage), 0
		}
		o, err := p.Peek(ctx)
		for o != nil && o.Key < key {
			p.Take()
			o, err = p.Peek(ctx)
		}
		if err != nil {
			break
		}
		apart[dir] = o == nil || o.Key != key
		if apart[dir] && (lookups[dir] >= pageWorth || isNamed(t.currentSource().Raw, path.Base(dir))) {
			_, err := t.currentDestination().Stat(ctx, key)
			apart[dir] = store.ClassOf(err) == store.NotFound
		}
	}
	if _, err := t.currentSource().Stat(ctx, witness); err != nil { // It may have been deleted meanwhile.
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

// check returns the result of probe for a prefix. It calls probe once per pass, unless that fails.
func (o *overlaps) check(ctx context.Context, pass uint64, prefix string, probe func() (bool, error)) (bool, error) {
	for {
		at, first := o.of(pass, prefix)
		if first {
			at.err = store.CatchPanic(func() (err error) {
				at.found, err = probe()
				return err
			})
			o.settle(prefix, at)
			return at.found, at.err
		}
		select {
		case <-at.known:
			if at.err == nil {
				return at.found, nil
			}
		case <-ctx.Done():
			return false, request.Canceled(ctx.Err())
		}
	}
}

// withinSource reports whether the destination is a directory inside the source. In that case its
// path within the source is a suffix of its own path, so withinSource looks for a probe object
// under each such suffix.
func (t *taskRun) withinSource(ctx context.Context) (bool, error) {
	by, ok := t.job.Destination.(store.PathBacked)
	if !ok {
		return false, nil
	}
	place := strings.Trim(by.Place(), "/")
	if place == "" {
		return false, nil
	}
	var at []string
	// If the two are the same place, the last check of each deletion finds its object at the source.
	if versioned, locks := t.job.destinationKeeps(ctx); !versioned && !locks {
		at = append(at, "")
	}
	return t.appearsAtSource(ctx, "", append(at, pathSuffixes(place)...))
}

// pathSuffixes returns "b/" and "a/b/" for "a/b" or "a/b/".
func pathSuffixes(place string) (dirs []string) {
	place = strings.TrimSuffix(place, "/")
	for i := len(place) - 1; i >= 0; i-- {
		if i == 0 || place[i-1] == '/' {
			dirs = append(dirs, place[i:]+"/")
		}
	}
	return dirs
}
