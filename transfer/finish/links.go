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
		if src.Links > 1 || dst.Links > 1 {
			t.keepNote(note{Key: []byte(key)})
		}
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
	for g := range t.links.Wrong() {
		if err := t.progress(ctx, 1); err != nil {
			return err
		}
		for key := range g.Keys() {
			t.relinked[dirOf(key)] = key
		}
		if err := p.run(ctx, func() error { return r.Relink(ctx, g) }); err != nil {
			return err
		}
	}
	return nil
}

// removeTemp removes the temporary files that a previous owner left next to the links.
func (t *Task) removeTemp(ctx context.Context, p *pool) error {
	cleaner, ok := t.to.(store.TempCleaner)
	if !ok || !t.Takeover {
		return nil
	}
	for key := range t.links.Keys() {
		t.relinked[dirOf(key)] = key
	}
	for _, key := range t.relinked {
		remove := func() error { return cleaner.RemoveTemp(ctx, t.ID, []string{key}) }
		if err := p.run(ctx, func() error { return t.attempt(ctx, key, hardLinkLoss, remove) }); err != nil {
			return err
		}
	}
	return nil
}

// refinish makes the new links durable, and restores the times that they changed.
func (t *Task) refinish(ctx context.Context, p *pool) error {
	for dir := range t.relinked {
		if err := p.run(ctx, func() error { return t.refinishDir(ctx, dir) }); err != nil {
			return err
		}
	}
	return nil
}

func (t *Task) refinishDir(ctx context.Context, dir string) error {
	if flusher, ok := t.to.(store.Flusher); ok {
		// Flush syncs the directory that contains a key, which need not exist.
		flush := func() error { return flusher.Flush(ctx, []string{dir + "entry"}) }
		if err := t.attempt(ctx, dir, hardLinkLoss, flush); err != nil {
			return err
		}
	}
	return t.finishDir(ctx, dir)
}
