package destinations

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

// Release 0.7.0 had no record. It kept cutovers and deletion baselines in files of their own, and
// everything else only in the state of each job. This file is the only reader of those files.

// legacyFile is the content of destinations/protected/JOB.json, which describes a cutover, or of
// destinations/HASH.json, which has the deletion baseline of a source and a destination.
type legacyFile struct {
	Job string `json:"job"`

	Since     time.Time      `json:"since"`
	Protected []fsm.Location `json:"destinations"`

	Brought int64    `json:"brought"`
	Filter  string   `json:"filter"`
	Ends    fsm.Ends `json:"ends"`
}

// rebuild returns the record for a state directory that has none.
func (r *Record) rebuild(ctx context.Context) (c contents, err error) {
	c = contents{ID: rand.Uint64() | 1, Rebuilt: map[string]fsm.Digests{}} //nolint:gosec // not a secret
	jobs, err := os.ReadDir(filepath.Join(r.StateDir, "jobs"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return c, err
	}
	for _, job := range jobs {
		if err := context.Cause(ctx); err != nil {
			return c, err
		}
		if !job.IsDir() {
			continue
		}
		if err := r.addState(ctx, &c, job.Name()); err != nil {
			return c, err
		}
	}
	dir := filepath.Dir(Dir(r.StateDir))
	return c, errors.Join(addFiles(&c, dir), addFiles(&c, filepath.Join(dir, "protected")))
}

// addState adds the entries in the state of one job.
func (r *Record) addState(ctx context.Context, c *contents, id string) error {
	machine, from, err := r.Peek(id)
	if err != nil {
		r.Warnf("other jobs do not know what job %s has moved or protected, because its state cannot be read: %v", id, err)
	}
	if machine == nil {
		return nil
	}
	var own map[string]entry
	machine.Read(func(s *fsm.State) { own = entriesOf(s, true) })
	for id, e := range own {
		if e.stored.ID != "" || !e.Matters() {
			continue
		}
		c.Rebuilt[id] = digestsOf(&e.Writer)
		if err := r.keepSegments(ctx, from, &e.Writer); err != nil {
			return err
		}
		c.put(&e)
	}
	return nil
}

// addFiles adds what the files in dir know beyond the states, which --restart may have discarded.
func addFiles(c *contents, dir string) error {
	files, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, file := range files {
		if filepath.Ext(file.Name()) != ".json" {
			continue
		}
		var f legacyFile
		path := filepath.Join(dir, file.Name())
		text, err := os.ReadFile(path)
		if err == nil {
			err = json.Unmarshal(text, &f)
		}
		if err != nil {
			return fmt.Errorf("read %s: %w", path, err)
		}
		w := fsm.Writer{Job: f.Job, Source: f.Ends.Source, Left: 1, Disowned: true, Brought: f.Brought, Filter: f.Filter}
		locations := []fsm.Location{f.Ends.Destination}
		if f.Brought == 0 {
			w.Protected, locations = f.Since.UnixNano(), f.Protected
		}
		for i, at := range locations {
			w.ID = fmt.Sprint(file.Name(), " ", i)
			if !c.has(&at, &w) {
				c.put(&entry{Writer: w, at: at})
			}
		}
	}
	return err
}

// has reports whether the record of a location already has the cutover or the baseline of w.
func (c *contents) has(at *fsm.Location, w *fsm.Writer) bool {
	for d := range fsm.Overlapping(c.Destinations, at) {
		if d.At.Is(at) && slices.ContainsFunc(d.Writers, func(v fsm.Writer) bool {
			hasCutover := w.Protected != 0 && v.Protected != 0
			hasBaseline := w.Brought != 0 && v.Brought == w.Brought && v.Job == w.Job
			return hasCutover || hasBaseline
		}) {
			return true
		}
	}
	return false
}
