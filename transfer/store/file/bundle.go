package file

import (
	"context"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/groupsync"
)

var _ store.BundleWriter = (*disk)(nil)

// WantsBundles implements store.BundleWriter. Files share a flush only on a local file system, where
// the other steps of a write rarely block and so need no concurrency.
func (d *disk) WantsBundles() bool { return d.sharesFlushes.Load() }

// bundledWrite is a write of a bundle that has a temporary file.
type bundledWrite struct {
	*store.BundledFile
	temp *tempFile
}

// PutBundle implements store.BundleWriter. It takes the same steps as putFile, but finishes each
// step for all files before it begins the next.
func (d *disk) PutBundle(ctx context.Context, files []store.BundledFile) {
	writes := make([]bundledWrite, 0, len(files))
	defer func() {
		for _, w := range writes {
			w.temp.discard()
		}
	}()
	var previous *tempFile
	for i := range files {
		f := &files[i]
		if f.Err == nil {
			f.Err = d.writable(ctx, "put", f.Key, false)
		}
		if f.Err == nil {
			previous, f.Err = d.createTempAfter(previous, f.Key, &f.Options)
		}
		if f.Err == nil {
			writes = append(writes, bundledWrite{f, previous})
		}
	}
	eachWrite(writes, func(w bundledWrite) error {
		body := store.Body{Bytes: w.Content, Size: int64(len(w.Content))}
		return d.fillFile(ctx, w.temp.f, w.Key, body, w.Options.Source)
	})
	eachWrite(writes, func(w bundledWrite) error { return classify("put", w.Key, w.temp.setAttrs(&w.Options)) })
	d.syncBundle(writes)
	eachWrite(writes, func(w bundledWrite) error { return classify("put", w.Key, w.temp.close()) })
	eachWrite(writes, func(w bundledWrite) error { return w.temp.publish(ctx, w.Options) })
	eachWrite(writes, func(w bundledWrite) error {
		w.Stored = w.temp.published()
		return nil
	})
}

// eachWrite runs a step for the writes that have not failed, and records its errors.
func eachWrite(writes []bundledWrite, step func(bundledWrite) error) {
	for _, w := range writes {
		if w.Err == nil {
			w.Err = step(w)
		}
	}
}

// createTempAfter is like createTemp. If key is in the same directory as the file previous, which
// may be nil, it uses that file's handle instead of checking the directory's path again.
func (d *disk) createTempAfter(previous *tempFile, key string, opts *store.PutOptions) (*tempFile, error) {
	prefix, base := splitKey(key)
	replaces := !opts.Condition.Absent
	if previous != nil && previous.dir.users != nil && parentOf(previous.key) == prefix {
		dir, name := previous.dir, d.tempName(opts.Task)
		if f, perm, err := d.createFile(dir, name, key, opts.Source, replaces); err == nil {
			dir.users.Add(1)
			return &tempFile{d: d, op: "put", key: key, dir: dir, base: base, name: name, f: f, perm: perm}, nil
		}
	}
	return d.createTemp("put", key, opts, replaces)
}

// syncBundle makes the files of the writes that have not failed durable.
func (d *disk) syncBundle(writes []bundledWrite) {
	pending := make([]bundledWrite, 0, len(writes))
	entries := make([]groupsync.Entry, 0, len(writes))
	for _, w := range writes {
		if w.Err == nil {
			pending = append(pending, w)
			entries = append(entries, groupsync.Entry{File: w.temp.f, Info: w.temp.info})
		}
	}
	shared := false
	d.syncs.SyncAll(entries, func() {
		shared = true
		for _, w := range pending {
			if w.Options.Waiter != nil {
				w.Options.Waiter.AwaitsFlush()
			}
		}
	})
	d.sharesFlushes.Store(shared)
	for i, w := range pending {
		w.Err = classify("put", w.Key, entries[i].Err)
	}
}
