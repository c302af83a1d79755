//go:build integration

package operators

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// This file has the steps of other clients, which use the stores without Brigade.

// newVersion returns a version that is about to be written, and its content.
func (s *sequence) newVersion(place string) (*version, string) {
	serial := len(s.versions)
	v := &version{name: fmt.Sprintf("%s#%d", place, serial), size: 40 + serial, written: time.Now()}
	if s.chance(25) {
		v.size += largeSize
		v.name += "(large)"
	}
	content := fmt.Sprintf("%-*s", v.size, v.name)
	s.versions[content] = v
	return v, content
}

func (s *sequence) putSource(src *source, key string, old bool) {
	v, content := s.newVersion(src.name + "/" + key)
	v.source, v.key, v.old = src, key, old
	modified := v.written
	if old {
		modified = time.Date(2001, 1, 1, 0, 0, v.size, 0, time.UTC)
		v.name += "(old)"
	}
	must(s.t, src.dir.write(key, content, modified))
	src.record(key, v)
	s.log("a client writes %v", v)
}

func (s *sequence) writeSource(j *job) { s.putSource(j.config.source, pick(s, sourceKeys), false) }

// revertSource restores a file from an old backup.
func (s *sequence) revertSource(j *job) { s.putSource(j.config.source, pick(s, sourceKeys), true) }

func (s *sequence) deleteSource(j *job) {
	src, key := j.config.source, pick(s, sourceKeys)
	must(s.t, src.dir.remove(key))
	src.record(key, nil)
	s.log("a client deletes %s/%s", src.name, key)
}

func (s *sequence) putDestination(at location, key string) {
	path := at.prefix + key
	v, content := s.newVersion(at.volume.name + "/" + path)
	v.protections = s.protectionsAt(at.volume, path)
	must(s.t, at.volume.store.write(path, content, v.written))
	at.volume.record(path, v)
	s.log("a client writes %v", v)
	if len(v.protections) > 0 {
		s.total.count("checked: write of a client after a cutover")
	}
}

func (s *sequence) writeDestination(j *job) {
	s.putDestination(j.config.destination, pick(s, destinationKeys))
}

func (s *sequence) deleteDestination(j *job) {
	v, path := j.config.destination.volume, j.config.destination.prefix+pick(s, sourceKeys)
	was := v.objects[path]
	must(s.t, v.store.remove(path))
	v.record(path, nil)
	for _, p := range s.protectionsAt(v, path) {
		if was != nil && p.copied[path] == was {
			v.erased[path] = p
		}
	}
	s.log("a client deletes %s/%s", v.name, path)
}

// emptyDestination deletes every object in the job's volume, or replaces the directory.
func (s *sequence) emptyDestination(j *job) {
	v := j.config.destination.volume
	// A cutover's protection need not apply to another directory with the same name.
	protected := slices.ContainsFunc(s.protections, func(p *protection) bool { return p.at.volume == v })
	if dir, ok := v.store.(directory); ok && s.chance(50) && !protected {
		must(s.t, dir.replace())
		s.log("a client replaces %s", v.name)
	}
	for _, path := range volumePaths {
		must(s.t, v.store.remove(path))
		v.record(path, nil)
	}
	s.log("a client empties %s", v.name)
}

// record notes that a client has just changed an object to now, which is nil for a deletion.
func (v *volume) record(path string, now *version) {
	v.objects[path], v.touched[path] = now, time.Now()
	delete(v.erased, path)
}

// protectionsAt returns the protections that cover an object.
func (s *sequence) protectionsAt(v *volume, path string) (found []*protection) {
	for _, p := range s.protections {
		key, under := p.at.keyOf(v, path)
		if under && !p.aborted && (!p.selection.has("filter.include") || strings.HasPrefix(key, "sub/")) {
			found = append(found, p)
		}
	}
	return found
}
