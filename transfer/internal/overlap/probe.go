package overlap

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
	"github.com/bucketbrigade/brigade/transfer/versions"
)

// Prober gathers evidence for one task.
type Prober struct {
	Requests request.Client
	// Source and Destination show the current objects, instead of histories or an earlier time.
	Source, Destination request.Store
	Writer              store.Destination     // the job's destination, without any request layer
	Bucket              store.BucketInspector // the destination's; may be nil
	Nonce               string                // the job's, in hexadecimal
	Task                uint64
	Now                 func() time.Time
	Log                 *slog.Logger
}

// ProbeName returns the name of a task's probe object for a prefix. It is a temporary file name that no
// copy uses, so a probe left by a crash is not mistaken for real data. A later owner of the task
// reuses the name. Each prefix gets a different name, because network file system clients cache
// failed lookups.
func ProbeName(nonce string, task uint64, prefix string) string {
	return fmt.Sprintf("%s%d.0%s", store.ProbePrefix(nonce, prefix), task, store.TempSuffix)
}

// Keeps reports whether a bucket, which may be nil, may keep the versions of deleted objects, and whether
// it is known to be able to lock new ones.
func Keeps(ctx context.Context, bucket store.BucketInspector) (versions, locks bool) {
	if bucket == nil {
		return false, false
	}
	found, hidden := bucket.BucketFeatures(ctx)
	return hidden || found&store.FeatureVersions != 0, found&store.FeatureRetention != 0
}

// Compare finds out whether a destination prefix is any of the source prefixes at. Unknown always comes
// with an error.
//
// A bucket that keeps versions gets a probe object only if its objects leave that open, and one with locks
// never does, because the probe could stay there for years.
func (p *Prober) Compare(ctx context.Context, prefix string, at []string) (mount.Result, error) {
	versioned, locks := Keeps(ctx, p.Bucket)
	if versioned || locks {
		left, err := p.ruleOut(ctx, prefix, at)
		if err != nil {
			return mount.Unknown, err
		}
		if len(left) == 0 {
			return mount.Different, nil
		}
		at = left
	}
	if locks {
		return mount.Unknown, &store.Error{
			Op: "delete", Class: store.Permanent, Hint: "delete the objects yourself",
			Err: fmt.Errorf("cannot rule out that %q at the destination is %q at the source, "+
				"because a test object might be locked", "/"+prefix, "/"+at[0]),
		}
	}
	return p.Probe(ctx, prefix, at, versioned)
}

// WithinSource is like Compare for the root of the destination and any directory of the source. That
// directory would be a suffix of the destination's path, so WithinSource searches for a probe object
// under each such suffix.
func (p *Prober) WithinSource(ctx context.Context) (mount.Result, error) {
	by, ok := p.Writer.(store.PathBacked)
	if !ok {
		return mount.Different, nil
	}
	place := strings.Trim(by.Place(), "/")
	if place == "" {
		return mount.Different, nil
	}
	var at []string
	// If the two are the same place, the last check of each deletion finds its object at the source.
	if versioned, locks := Keeps(ctx, p.Bucket); !versioned && !locks {
		at = append(at, "")
	}
	return p.Compare(ctx, "", append(at, Suffixes(place)...))
}

// Probe writes a probe object under a destination prefix, and searches for it at the source under each of
// the prefixes at. versioned is set if the destination may keep versions.
func (p *Prober) Probe(ctx context.Context, prefix string, at []string, versioned bool) (mount.Result, error) {
	name := ProbeName(p.Nonce, p.Task, prefix)
	err := p.PutTemp(ctx, prefix+name, store.Condition{})
	if err != nil {
		return mount.Unknown, fmt.Errorf("check whether the source and destination overlap: %w", err)
	}
	defer func() {
		last, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
		defer cancel()
		gone := p.Remove(last, prefix+name, versioned)
		if gone != nil { // the destination denies deletes, or the lease is lost
			p.Log.Warn("failed to delete a temporary object", "key", prefix+name, "error", gone)
		}
	}()
	for _, above := range at {
		_, err := p.Source.Stat(ctx, above+name)
		switch class := store.ClassOf(err); class {
		case "":
			return mount.Same, nil
		case store.NotFound:
			if result, err := p.findInListing(above + name); result != mount.Different {
				return result, err
			}
		case store.Permanent, store.Misconfigured: // The key is not valid at the source.
		default:
			return mount.Unknown, err
		}
	}
	return mount.Different, nil
}

// findInListing searches a new listing for a probe that a Stat of the source has not found. On a mount, the result
// of the Stat may have come from the cache.
func (p *Prober) findInListing(key string) (mount.Result, error) {
	names, ok := p.Source.Raw.(store.NameChecker)
	if !ok {
		return mount.Different, nil
	}
	switch listed, err := names.IsListed(key); {
	case err != nil:
		return mount.Unknown, fmt.Errorf("check whether the source and destination overlap: %w", err)
	case listed:
		return mount.Same, nil
	}
	return mount.Different, nil
}

// PutTemp writes a small temporary object to the destination, with retries. It asks for the
// standard storage class, because a bucket's default may be an archive that bills each object for
// months.
func (p *Prober) PutTemp(ctx context.Context, key string, condition store.Condition) error {
	to, name := p.Destination, key[len(parent(key)):]
	opts := store.PutOptions{ModTime: p.Now(), Task: p.Task, Condition: condition}
	classes := store.StorageClasses(p.Writer.Abilities().Classes)
	opts.Meta.Class, _ = classes.For(store.StorageClass{Tier: store.TierStandard})
	body := store.Body{Bytes: []byte(name), Size: int64(len(name))}
	put := func() error {
		_, err := p.Writer.Put(p.Requests.WithHooks(ctx), key, body, opts)
		// The write bypassed the request layers, so report its result to them now.
		return to.Call(ctx, request.OpPut, func(context.Context) error { return err })
	}
	err := p.Requests.Retry(ctx, put)
	if class := store.ClassOf(err); opts.Meta.Class.Name != "" && (class == store.Permanent || class == store.Auth) {
		opts.Meta.Class = store.StorageClass{}
		err = p.Requests.Retry(ctx, put)
	}
	return err
}

// Remove deletes a probe object, with its versions if the destination may keep them.
func (p *Prober) Remove(ctx context.Context, key string, versioned bool) error {
	to := p.Destination
	if !versioned {
		return to.Delete(ctx, key)
	}
	err := p.Requests.Retry(ctx, func() error {
		return to.Call(ctx, request.OpDelete, func(ctx context.Context) error { return versions.RemoveTemporary(ctx, to.Raw, key) })
	})
	if err == nil {
		return nil
	}
	p.Log.Warn("the destination may keep a version of a temporary object", "key", key, "error", err)
	return to.Delete(ctx, key)
}
