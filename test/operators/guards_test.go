//go:build integration

package operators

import (
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/conf"
)

// change is a difference between two readings of an object that the test did not cause. The test
// cannot see which job made a change, so it accepts one that any job was allowed to make.
type change struct {
	volume        *volume
	path          string
	before, after *version  // nil if the object does not exist
	since         time.Time // the change happened after this time
}

// observe reads the destinations, and checks every change that jobs have made to them.
func (s *sequence) observe() {
	for _, v := range s.volumes {
		since := v.read
		v.read = time.Now()
		for _, path := range volumePaths {
			content, err := v.store.read(path)
			must(s.t, err)
			now := s.versions[content]
			if now == nil && content != "" {
				s.fail("corrupt object", "%s/%s contains %q, which nobody wrote", v.name, path, content)
			}
			if before := v.objects[path]; now != before {
				s.log("a job changed %s/%s from %v to %v", v.name, path, before, now)
				s.checkChange(change{volume: v, path: path, before: before, after: now, since: since})
				v.objects[path] = now
				delete(v.erased, path)
			}
		}
	}
}

func (s *sequence) checkChange(ch change) {
	action := "overwrite"
	switch {
	case ch.before == nil:
		action = "write"
	case ch.after == nil:
		action = "deletion"
	}
	s.total.count("checked: " + action)
	if ch.before != nil {
		for _, p := range ch.before.protections {
			if !p.aborted && !s.mayBeByApplication(p, ch) {
				s.fail(action+" after a cutover", "a client wrote %v after the cutover of %s", ch.before, p.job.id)
			}
		}
	}
	if len(s.possibleAuthors(ch)) == 0 {
		s.fail(action+" that no job's options allow",
			"%s/%s changed from %v to %v", ch.volume.name, ch.path, ch.before, ch.after)
	}
	if p := ch.volume.erased[ch.path]; p != nil && !p.aborted && p.copied[ch.path] == ch.after {
		s.refreshJobs()
		if !s.hasOtherAuthor(p.job, ch) {
			s.fail("deleted object brought back", "%s copied %v again after its cutover", p.job.id, ch.after)
		}
	}
}

// mayBeByApplication reports whether a job that a cutover does not bind can have made a change: one that has
// another source, from which no job has certainly written there before.
func (s *sequence) mayBeByApplication(p *protection, ch change) bool {
	return slices.ContainsFunc(s.configs, func(c *config) bool {
		earlier := c.job.ranBefore(p.ready) || s.sourceWroteBefore(c.source, p, ch)
		if earlier || c.source == p.selection.source {
			return false
		}
		// If it has deleted the object, any job may have written the key since.
		return s.mayDelete(c, ch) || ch.after != nil && s.mayWrite(c, ch)
	})
}

func (j *job) ranBefore(t time.Time) bool { return !j.ran.IsZero() && latest(j.ran, j.moved).Before(t) }

// sourceWroteBefore reports whether a job had copied a source to the place of a change before a cutover.
func (s *sequence) sourceWroteBefore(from *source, p *protection, ch change) bool {
	return slices.ContainsFunc(s.jobs, func(j *job) bool {
		_, under := j.config.destination.keyOf(ch.volume, ch.path)
		isCopy := j.base == nil && j.config.copies()
		return isCopy && under && j.config.source == from && j.ranBefore(p.ready)
	})
}

// possibleAuthors returns the jobs whose options allow a change.
func (s *sequence) possibleAuthors(ch change) (jobs []*job) {
	for _, c := range s.configs {
		if ch.after == nil && s.mayDelete(c, ch) || ch.after != nil && s.mayWrite(c, ch) {
			jobs = append(jobs, c.job)
		}
	}
	return jobs
}

// hasOtherAuthor reports whether a job other than j can have made a change.
func (s *sequence) hasOtherAuthor(j *job, ch change) bool {
	return slices.ContainsFunc(s.possibleAuthors(ch), func(other *job) bool {
		return other != j && other.workedSince(ch.since)
	})
}

func (s *sequence) mayWrite(c *config, ch change) bool {
	key, under := c.destination.keyOf(ch.volume, ch.path)
	v := ch.after
	if !under || !c.copies() || !c.usableSince(ch.since) || v.source != c.source || v.key != key {
		return false
	}
	// A file can cross a size limit after the job has selected it.
	allowed := func(v *version) bool { return v != nil && !c.excludes(v) }
	if !allowed(v) && !slices.ContainsFunc(c.recentVersions(key, ch.since), allowed) {
		return false
	}
	if ch.before == nil || c.job.repair {
		return true
	}
	newer := v.old && ch.before.source == nil && ch.before.written.Before(v.written)
	if c.options["compare"] != "missing" && (c.options["update"] != "true" || !newer) {
		return true
	}
	// The job must keep the object, but another may have deleted or overwritten it first.
	return slices.ContainsFunc(s.configs, func(other *config) bool {
		_, under := other.destination.keyOf(ch.volume, ch.path)
		overwrites := other.job != c.job && under && other.usableSince(ch.since) && !other.keepsObjects()
		return s.mayDelete(other, ch) || overwrites && c.options["compare"] != "missing"
	})
}

func (s *sequence) mayDelete(c *config, ch change) bool {
	key, under := c.destination.keyOf(ch.volume, ch.path)
	if !under || !c.copies() || c.job.repair || !c.usableSince(ch.since) || s.belongsToNeighbor(c, ch) {
		return false
	}
	if c.options["delete.mode"] != conf.DeleteApply && !slices.Contains(c.job.approved, key) {
		return false
	}
	versions := c.recentVersions(key, ch.since)
	if c.options["delete.excluded"] == "true" {
		return !c.selectsAll(versions)
	}
	return !c.excludesKey(key) && slices.Contains(versions, nil)
}

// belongsToNeighbor reports whether an object is under the destination of a job with another source
// than c, and that job had run a pass before c can have selected the object for deletion. A copy from the
// source of c does not belong to the other job.
func (s *sequence) belongsToNeighbor(c *config, ch change) bool {
	if key, _ := c.destination.keyOf(ch.volume, ch.path); ch.before.isCopyOf(c.source, key) {
		return false
	}
	selected := latest(c.began, ch.since.Add(-maxDelay))
	if ch.before != nil {
		selected = latest(selected, ch.before.written)
	}
	return slices.ContainsFunc(s.jobs, func(j *job) bool {
		if slices.ContainsFunc(s.protections, func(p *protection) bool { return p.job == j }) {
			return false // Its cutover has given its objects to the applications.
		}
		_, under := j.config.destination.keyOf(ch.volume, ch.path)
		return j != c.job && j.base == nil && !j.removed && j.config.copies() && j.config.source != c.source &&
			under && !j.ran.IsZero() && j.ran.Before(selected)
	})
}
