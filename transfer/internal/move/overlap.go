package move

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/internal/overlap"
	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// The two sides may be the same storage under different names: a second host name, a mount, or a
// server that exposes a directory. Only a probe object that is written on one side and found on the
// other proves that. A move writes one only if it has seen objects that suggest it, and only if it
// can remove it.

var (
	errSameObject = &refusal{"", "the source and the destination overlap under another name"}
	errSameFile   = &refusal{"", "the source and the destination are the same file, through a link or a mount"}
	errMayOverlap = &refusal{"", "the copy may be the source object under another name, and a test object could not be " +
		"removed from the destination; if the two are separate, as replicas are, run again with --compare always (compare: always)"}
)

// mayBeSame reports whether two objects could be one. A mount or gateway shows either the time of
// the upload or the time in the metadata.
func mayBeSame(a, b *store.Object) bool {
	if a.Kind != store.KindObject || b.Kind != store.KindObject { // Their sizes and times show nothing.
		return true
	}
	if a.Size != b.Size {
		return false
	}
	near := func(x, y time.Time) bool { return x.Sub(y).Abs() <= compare.CoarsestTime }
	recordedA, _ := compare.RecordedTime(a.Meta)
	recordedB, _ := compare.RecordedTime(b.Meta)
	return near(a.ModTime, b.ModTime) || near(a.ModTime, recordedB) || near(recordedA, b.ModTime)
}

// probe finds out whether the destination's directory dir is one of the source's directories at. The
// result is unknown if no probe can be written. sample is the key of an object at the destination.
func probe(ctx context.Context, env Env, dir string, at []string, sample string) (mount.Result, error) {
	if removable, err := env.CanRemoveTemp(ctx, sample); !removable {
		return mount.Unknown, err
	}
	name := strings.Join(append([]string{"probe", dir}, at...), "\x00")
	switch shared, err := env.Once(ctx, name, func() (bool, error) { return env.Probe(ctx, dir, at) }); {
	case shared:
		return mount.Same, err
	case err != nil:
		return mount.Unknown, err
	}
	return mount.Different, nil
}

// compareFiles compares the source's file at from with the destination's at to. Inode numbers decide
// that only if both are on one mounted file system.
func compareFiles(c request.Client, from, to string) mount.Result {
	source, fromDisk := c.Source().Raw.(store.FileSystem)
	destination, toDisk := c.Destination().Raw.(store.FileSystem)
	if !fromDisk || !toDisk {
		return mount.Unknown
	}
	a, errA := source.Status(from)
	b, errB := destination.Status(to)
	if errA != nil || errB != nil {
		return mount.Unknown
	}
	switch {
	case a.ID == store.FileID{}, a.ID.Device != b.ID.Device:
		return mount.Unknown
	case a.ID == b.ID:
		return mount.Same
	}
	return mount.Different
}

// checkSeparate returns an error if deleting src might also delete its copy dst, which may be nil.
func (m *mover) checkSeparate(ctx context.Context, src, dst *store.Object) error {
	hasFiles := m.source.Raw.Abilities().HasDirectories()
	switch files := compareFiles(m.env.Requests(), m.key, m.key); {
	case files == mount.Same:
		return errSameFile
	case files == mount.Different, dst == nil:
		return nil
	case m.copied.Created && m.isUntouched(src): // The key was free while the source object existed.
		return nil
	case m.env.OverlapIsVisible() && !hasFiles: // Only links and mounts could hide a second overlap.
		return nil
	case m.Marker.overlap.Load() != nil:
		return m.Marker.overlap.Load()
	case !mayBeSame(src, dst):
		return nil
	}
	result, err := probe(ctx, m.env, parent(m.key), []string{parent(m.key)}, m.key)
	m.mayOverlap = result == mount.Unknown && hasFiles // removeFile finds out, without deleting anything.
	why := errMayOverlap
	switch {
	case result == mount.Same:
		why = errSameObject
	case err != nil:
		return err
	case result == mount.Different, hasFiles, m.looksSeparate(ctx, src, dst):
		return nil
	}
	if (result == mount.Same || m.Options.From == m.Options.To) && !m.Follower {
		m.Marker.overlap.Store(why)
	}
	return why
}

// looksSeparate reports whether two objects in buckets differ in a way that one object cannot.
func (m *mover) looksSeparate(ctx context.Context, src, dst *store.Object) bool {
	// Writing the source object itself would have changed its time, unless that was in the same second.
	written := m.copied.Fingerprint != "" && m.isUntouched(src)
	if src.ModTime.Unix() != dst.ModTime.Unix() { // A gateway, which has no versions, may show a recorded time.
		return written || dst.Features&store.FeatureVersions != 0 || src.Kind == store.KindDir
	}
	elsewhere := written && !m.mayHaveOneName()
	if elsewhere && src.Features&store.FeatureVersions == 0 || (src.Features^dst.Features)&store.FeatureVersions != 0 {
		return true
	}
	listedFraction := func(s request.Store) int {
		if page, _ := listing.PageAt(ctx, s, m.key, 1); len(page) > 0 && page[0].Key == m.key {
			return page[0].ModTime.Nanosecond() / int(time.Millisecond)
		}
		return 0
	}
	a, b := listedFraction(m.source), listedFraction(m.destination)
	if a == 0 || b == 0 {
		return elsewhere
	}
	return a != b
}

// mayHaveOneName reports whether the object and its copy may have the same bucket name and key. The
// locations of a single object do not show the key of its copy.
func (m *mover) mayHaveOneName() bool {
	from, _, _ := strings.Cut(m.Options.From, "/")
	to, _, _ := strings.Cut(m.Options.To, "/")
	return m.Options.From == m.Options.To || m.Single && from == to
}

// CheckReplace returns an error if a move must not overwrite dst with src. Both come from a Stat.
func CheckReplace(ctx context.Context, env Env, src, dst *store.Object) error {
	fail := func(text string) error {
		return &store.Error{Op: "move", Key: dst.Key, Class: store.Permanent, Err: errors.New(text)}
	}
	if replacesContentWithLink(src, dst) {
		return fail("not overwritten: a move does not replace a file or an object with a symbolic link; " +
			"remove one of them, or exclude the link")
	}
	if env.OverlapIsVisible() {
		return nil
	}
	// If the source is inside the destination, it shows the directory without its first elements.
	dir := parent(dst.Key)
	shared, err := env.Once(ctx, "replace "+dir, func() (bool, error) {
		var at []string
		for _, above := range append(overlap.Suffixes(dir), "") {
			key := above + dst.Key[len(dir):]
			twin, err := env.Requests().Source().Stat(ctx, key)
			if request.IsAborted(err) {
				return false, err
			}
			if store.ClassOf(err).MayPass() || err == nil && mayBeTwin(env.Requests(), key, &twin, dst) {
				at = append(at, above)
			}
		}
		if len(at) == 0 {
			return false, nil
		}
		result, err := probe(ctx, env, dir, at, dst.Key)
		return result == mount.Same, err
	})
	if shared {
		return fail(errSameObject.text)
	}
	return err
}

// replacesContentWithLink reports whether src is a symbolic link, and dst holds content. The link may
// lead to that content in a way that cannot be seen: through another link that has been moved since,
// or because a server keeps its objects in files.
func replacesContentWithLink(src, dst *store.Object) bool {
	if dst.Kind != store.KindObject || proof.RepresentsLink(dst) {
		return false
	}
	return src.Kind == store.KindSymlink || proof.RepresentsLink(src)
}

// mayBeTwin reports whether src, which is the source's object at key, could be dst under another name.
func mayBeTwin(c request.Client, key string, src, dst *store.Object) bool {
	if compareFiles(c, key, dst.Key) == mount.Different {
		return false
	}
	return mayBeSame(src, dst)
}

// writesIntoSource reports whether the destination is known to be inside the source. key is that of
// any source object.
func (r Rules) writesIntoSource(ctx context.Context, env Env, key string) (bool, error) {
	if r.Single || env.OverlapIsVisible() {
		return false, nil
	}
	result, err := nestingOf(env).DestinationInSource(ctx, key)
	return result == mount.Same, err
}

// isNested is like writesIntoSource, but also detects a source that is inside the destination.
func (r Rules) isNested(ctx context.Context, env Env, key string) (bool, error) {
	if r.Single || env.OverlapIsVisible() {
		return false, nil
	}
	if nested, err := r.writesIntoSource(ctx, env, key); nested || err != nil {
		return nested, err
	}
	result, err := nestingOf(env).SourceInDestination(ctx, key)
	return result == mount.Same, err
}

func nestingOf(env Env) overlap.Nesting {
	return overlap.Nesting{
		Source:      env.Requests().Source(),
		Destination: env.Requests().Destination(),
		Probe: func(ctx context.Context, dir string, at []string, sample string) (mount.Result, error) {
			return probe(ctx, env, dir, at, sample)
		},
	}
}
