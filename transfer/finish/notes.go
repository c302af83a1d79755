package finish

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Checkpoints lets a task resume. A checkpoint consists of a bound, below which all keys have been
// visited, and of the notes about those keys.
type Checkpoints struct {
	From  string           // the latest bound; "" if there is none
	Notes []record.Segment // the notes below From
	// NotesLost is set if the list of those notes cannot be read.
	NotesLost bool

	Spool record.Spool
	Now   func() time.Time
	Every time.Duration // the minimum time between two checkpoints
	// Commit replaces the checkpoint. It is nil if the task cannot save any.
	Commit func(ctx context.Context, from, to string, notes []record.Segment) error
}

// note is a finding that the rest of the task needs. It is stored as a line of JSON.
type note struct {
	Key []byte `json:"key"`
	// Lost is a loss of Key. If it is nil, Key is a hard link on either side. Only its name is
	// kept, because a store.FileID means nothing on another node.
	Lost *store.Loss `json:"lost,omitempty"`
}

// readNotes calls visit for each note of the checkpoint.
func (c *Checkpoints) readNotes(ctx context.Context, visit func(note) error) error {
	for _, s := range c.Notes {
		data, err := c.Spool.Get(ctx, s.Name)
		if err != nil {
			return fmt.Errorf("read the task's notes: %w", err)
		}
		for line, err := range record.Lines(data) {
			var n note
			if err == nil {
				err = json.Unmarshal(line, &n)
			}
			if err != nil {
				return fmt.Errorf("decode the task's notes: %w", err)
			}
			if err := visit(n); err != nil {
				return err
			}
		}
	}
	return nil
}

// save commits a checkpoint at the bound to, with the given notes in addition to the earlier ones.
func (c *Checkpoints) save(ctx context.Context, to string, notes []note) error {
	var text bytes.Buffer
	var lines int64
	all := slices.Clip(c.Notes)
	for i, n := range notes {
		if err := json.NewEncoder(&text).Encode(n); err != nil {
			return fmt.Errorf("encode the task's notes: %w", err)
		}
		lines++
		if text.Len() < record.MaxText && i < len(notes)-1 {
			continue
		}
		data, err := record.Compress(text.Bytes())
		if err != nil {
			return err
		}
		name, err := c.Spool.Put(ctx, data)
		if err != nil {
			return err
		}
		all, lines = append(all, record.Segment{Name: name, Lines: lines}), 0
		text.Reset()
	}
	if err := c.Commit(ctx, c.From, to, all); err != nil {
		return err
	}
	c.From, c.Notes = to, all
	return nil
}

// restore takes over the findings of the task's earlier owners, and returns the bound at which the
// walk resumes. If their notes are lost, the walk starts over.
func (t *Task) restore(ctx context.Context, p *pool) (from string, err error) {
	var names []string
	err = t.Checkpoints.readNotes(ctx, func(n note) error {
		if n.Lost == nil {
			names = append(names, string(n.Key))
		} else {
			t.losses.add(string(n.Key), []store.Loss{*n.Lost})
		}
		return t.progress(ctx, 1)
	})
	if err != nil || t.Checkpoints.NotesLost {
		t.losses, t.Checkpoints.Notes = losses{}, nil
		return "", t.progress(ctx, 1) // It fails if the task was interrupted instead.
	}
	for _, key := range names {
		// An earlier owner may have relinked the name, and not restored the time of its directory.
		t.relinked[dirOf(key)] = key
	}
	for _, key := range names {
		if err := p.run(ctx, func() error { return t.addName(ctx, key) }); err != nil {
			return "", err
		}
	}
	if err := p.wait(ctx); err != nil {
		return "", err
	}
	t.unsaved = slices.DeleteFunc(t.unsaved, func(n note) bool { return n.Lost == nil })
	return t.Checkpoints.From, nil
}

// keepNote adds n to the next checkpoint. The caller must hold t.mu.
func (t *Task) keepNote(n note) {
	if t.Checkpoints != nil && t.Checkpoints.Commit != nil {
		t.unsaved = append(t.unsaved, n)
	}
}

// checkpoint waits for the work on all keys up to t.visited, and commits it.
func (t *Task) checkpoint(ctx context.Context, p *pool) error {
	c, to := t.Checkpoints, store.Next(t.visited)
	if c.Commit == nil || t.visited == "" || to <= c.From { // A walk that has started over must first catch up.
		return nil
	}
	if err := p.wait(ctx); err != nil {
		return err
	}
	if err := c.save(ctx, to, t.unsaved); err != nil {
		return err
	}
	t.unsaved, t.savedAt = nil, c.Now()
	return nil
}
