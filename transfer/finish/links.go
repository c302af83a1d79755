package finish

import (
	"context"

	"github.com/bucketbrigade/brigade/transfer/hardlink"
	"github.com/bucketbrigade/brigade/transfer/store"
)

const hardLinkLoss = "hard link not restored"

// addName adds key to the set of links, if it exists on both sides.
func (t *Task) addName(ctx context.Context, key string) error {
	return t.attempt(ctx, key, hardLinkLoss, func() error {
		src, err := t.from.Status(key)
		if err != nil {
			return ignoreUnreadable(err)
		}
		dst, err := t.to.Status(key)
		if err != nil {
			return ignoreUnreadable(err)
		}
		if t.protectsFile(key, src, dst) {
			return nil
		}
		t.mu.Lock()
		defer t.mu.Unlock()
		t.links.Add(key, src, dst)
		return nil
	})
}

// ignoreUnreadable returns nil for an invalid or inaccessible key, which the pass has already
// reported as failed.
func ignoreUnreadable(err error) error {
	if class := store.ClassOf(err); class == store.Permanent || class == store.Auth {
		return nil
	}
	return err
}

// relink corrects each group of names whose links differ from those at the source.
func (t *Task) relink(ctx context.Context, p *pool) error {
	r := &hardlink.Relinker{
		Destination: t.to, Task: t.ID, KeepTimes: t.Update, KeepAttributes: t.KeepFiles, SourceOwner: t.Owner,
		Progress: func(n int) error { return t.progress(ctx, n) },
		Attempt:  func(key string, work func() error) error { return t.attempt(ctx, key, hardLinkLoss, work) },
	}
	if err := t.removeTemp(ctx); err != nil {
		return err
	}
	for g := range t.links.Wrong() {
		if err := t.progress(ctx, 1); err != nil {
			return err
		}
		for key := range g.Keys() {
			t.relinked[dirOf(key)] = true
		}
		p.run(func() error { return r.Relink(ctx, g) })
	}
	return nil
}

// removeTemp removes the temporary files that a previous owner left next to the links.
func (t *Task) removeTemp(ctx context.Context) error {
	cleaner, ok := t.to.(store.TempCleaner)
	if !ok || !t.Takeover {
		return nil
	}
	for key := range t.links.Keys() {
		if t.relinked[dirOf(key)] {
			continue
		}
		t.relinked[dirOf(key)] = true
		if err := t.attempt(ctx, key, hardLinkLoss, func() error { return cleaner.RemoveTemp(ctx, t.ID, []string{key}) }); err != nil {
			return err
		}
	}
	return nil
}

// refinish makes the new links durable, and restores the times that they changed.
func (t *Task) refinish(ctx context.Context, p *pool) error {
	for dir := range t.relinked {
		p.run(func() error {
			if flusher, ok := t.to.(store.Flusher); ok {
				// Flush syncs the directory that contains a key, which need not exist.
				if err := t.attempt(ctx, dir, hardLinkLoss, func() error { return flusher.Flush(ctx, []string{dir + "entry"}) }); err != nil {
					return err
				}
			}
			return t.finishDir(ctx, dir)
		})
	}
	return nil
}
