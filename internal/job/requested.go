package job

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// requestedOf returns the values that a job gives its copies, or nil if there are none.
func requestedOf(spec *fsm.Spec) *transfer.Requested {
	set, lock := &spec.Set, spec.ObjectLock
	if spec.Destination == nil || !conf.SetsValues(spec) && lock == (fsm.LockSpec{}) && !spec.Destination.CustomerKey {
		return nil
	}
	until, _ := time.Parse(time.RFC3339, lock.RetainUntil) // It is valid, or empty like the mode.
	return &transfer.Requested{
		Meta: store.Metadata{
			CacheControl: set.CacheControl, ContentType: set.ContentType, ContentDisposition: set.ContentDisposition,
			ContentEncoding: set.ContentEncoding, ContentLanguage: set.ContentLanguage, Expires: set.Expires,
			User: pairsOf(set.Metadata), Tags: pairsOf(set.Tags),
		},
		Lock: store.VersionLock{Mode: strings.ToUpper(lock.Mode), Until: until, LegalHold: lock.LegalHold},

		OnlyCopied: set.OnlyCopied,
	}
}

// pairsOf converts entries of the form NAME=VALUE to a map.
func pairsOf(entries []string) map[string]string {
	pairs := map[string]string{}
	for _, entry := range entries {
		name, value, _ := strings.Cut(entry, "=")
		pairs[name] = value
	}
	return pairs
}

// unsupportedRequest returns the key that asks for a value that dst cannot store. It sends no requests.
func unsupportedRequest(dst store.Destination, spec *fsm.Spec) unsupportedKey {
	want := requestedOf(spec)
	if _, locks := dst.(store.CurrentLocker); !locks && spec.ObjectLock != (fsm.LockSpec{}) {
		return unsupportedKey{"object_lock", "the destination does not support Object Lock", ""}
	}
	if want == nil || !conf.SetsValues(spec) {
		return unsupportedKey{}
	}
	adapter, ok := dst.(store.MetadataAdapter)
	if !ok {
		return unsupportedKey{"set", "the destination cannot store headers, user metadata or tags", ""}
	}
	if _, lost := adapter.Fit(want.Meta); len(lost) > 0 {
		return unsupportedKey{"set", "the destination cannot store the " + lost[0].String(), ""}
	}
	return unsupportedKey{}
}

// checkRequested returns an error if the copies at an opened destination cannot get the values that the
// job requests.
func checkRequested(ctx context.Context, dst *OpenedSide, spec *fsm.Spec) error {
	misconfigured := func(err error) error { return &store.Error{Op: "open", Class: store.Misconfigured, Err: err} }
	if m := unsupportedRequest(dst.Store, spec); m.key != "" {
		return misconfigured(fmt.Errorf("%s: %s", m.key, m.problem))
	}
	if spec.ObjectLock == (fsm.LockSpec{}) || spec.Type != fsm.TypeCopy {
		return nil
	}
	if lock := requestedOf(spec).Lock; lock.Mode != "" && !lock.Until.After(time.Now()) {
		return misconfigured(errors.New("object_lock.retain_until has passed; set a later date"))
	}
	var enabled bool
	err := dst.retry(ctx, func() (err error) {
		enabled, err = dst.Store.(store.CurrentLocker).HasObjectLock(ctx)
		return err
	})
	switch {
	case store.IsDenied(err): // Each lock is still read back.
	case err != nil && (!spec.Buckets.Create || store.CodeOf(err) != "NoSuchBucket"):
		return err
	case err == nil && !enabled:
		return misconfigured(errors.New("object_lock: the bucket does not have Object Lock; enable it, or choose another bucket"))
	}
	return nil
}
