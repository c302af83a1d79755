//go:build integration

package operators

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

// This file has the rules of docs/reference/protection.md, and the meaning of each verdict.

// clearlyNewer is a difference between two modification times that no estimate of a clock's offset can hide.
const clearlyNewer = 10 * time.Minute

// run runs one pass of a job.
func (m *world) run(k *task) {
	pass := func() outcome { return m.host.run(k) }
	due := m.dueDeletions(k)
	o := m.observe(k, false, pass)
	// A response that is slow on a busy machine makes a pass keep recent objects, so it gets more tries.
	for try := 1; o.code == exitcode.OK && len(due) > 0; try++ {
		m.total.count("checked: sync deletes")
		due = slices.DeleteFunc(due, func(path string) bool { return k.to.cells[path].content == "" })
		if len(due) > 0 && try == 3 {
			m.failAfter(o, "sync keeps an object that no rule protects", "%v", due)
		} else if len(due) > 0 {
			time.Sleep(time.Duration(try) * patience)
			o = m.observe(k, false, pass)
		}
	}
}

// dueDeletions returns the paths that a successful sync must delete.
func (m *world) dueDeletions(k *task) []string {
	return slices.DeleteFunc(k.scope(), func(path string) bool {
		if m.mayBeUnmounted(k, path) {
			return true
		}
		c := k.to.cells[path]
		return k.verb != "sync" || c.content == "" || k.from.cells[path].content != "" ||
			c.mayBind(k) || c.shelved || time.Since(c.changed) < quietPeriod || m.isShared(k, path)
	})
}

// mayBeUnmounted reports whether the source directory of a path is empty, and has not changed since the object
// was copied. docs/reference/deletion.md takes that for a disk that is not mounted.
func (m *world) mayBeUnmounted(k *task, path string) bool {
	if m.layout != directories {
		return false
	}
	for dir := filepath.Dir(m.url(k.from, path)); ; dir = filepath.Dir(dir) {
		if info, err := os.Stat(dir); err == nil {
			entries, err := os.ReadDir(dir)
			must(m.t, err)
			return len(entries) == 0 && info.ModTime().Before(k.to.cells[path].changed)
		}
	}
}

func (m *world) isShared(k *task, path string) bool {
	for _, other := range m.tasks {
		same := other.from == k.from && strings.HasPrefix(k.prefix, other.prefix)
		handedOver := other.switched && k.from == m.other && k.to.cells[path].retired != nil
		if other.verb == "check" || other.verb == "move" || handedOver {
			continue
		}
		if k.to.cells[path].writer == k && other.finished && !other.had[path] {
			continue // A sync deletes its own copy of a key that a finished job never had.
		}
		if other.to == k.to && !same && strings.HasPrefix(path, other.prefix) {
			return m.host.traits().jobsShare
		}
	}
	return false
}

// mayBeContested reports whether an unfinished job may keep a sync from deleting its own copies.
func (m *world) mayBeContested(k *task) bool {
	for _, other := range m.tasks {
		if other != k && other.to == k.to && !other.finished {
			return k.verb == "sync" && m.host.traits().jobsShare
		}
	}
	return false
}

// observe calls a function that runs a job, and checks the changes at all sites and the verdict. final is
// set if exit code 0 means that it is safe to switch.
func (m *world) observe(k *task, final bool, run func() outcome) outcome {
	newer, mayConflict := m.newerObjects(k), m.mayConflict(k) || m.mayBeContested(k)
	versions := map[*cell][]string{}
	for _, s := range []*site{k.from, k.to} {
		for path, c := range s.cells {
			versions[c] = m.versions(s, path)
		}
	}
	for _, path := range k.scope() {
		k.had[path] = k.had[path] || k.from.cells[path].content != "" || m.versioned // A delete marker counts too.
	}
	o := run()
	k.finished = o.code == exitcode.OK
	for _, s := range []*site{k.to, k.from, m.other, m.old} { // The source of a move follows its destination.
		for _, path := range paths {
			c, now := s.cells[path], m.read(s, path)
			if !isSubsequence(versions[c], m.versions(s, path)) {
				m.failAfter(o, "version deleted", "%s/%s had the versions %q", s.name, path, versions[c])
			}
			if now == c.content {
				continue
			}
			m.log("  %s/%s changed from %s to %s", s.name, path, label(c.content), label(now))
			if rule := m.brokenRule(k, s, path, now, newer); rule != "" {
				m.failAfter(o, rule, "%s/%s was %+v", s.name, path, *c)
			}
			m.noteChange(k, s, path, now)
		}
	}
	for _, path := range k.scope() {
		switch c := k.to.cells[path]; {
		case k.verb == "check":
			c.found = c.found || c.damaged && o.code == exitcode.Differs && k.from.cells[path].content != ""
		case c.content != "" && c.content == k.from.cells[path].content:
			c.written, c.claimed, c.late, c.damaged = false, false, false, false
		}
	}
	m.noteMoved(k, o)
	k.ran = k.ran || o.code == exitcode.OK
	switch {
	case o.safe && !m.host.traits().resumesAttempt:
		m.failAfter(o, "pass finishes a migration", "%v", k)
	case o.safe || final && o.code == exitcode.OK:
		m.checkSafe(k, o)
	case o.code == exitcode.OK:
		m.checkSuccess(k, o)
	case !mayConflict && k.verb != "check" && (!final && o.code == exitcode.Differs && k.verb != "migrate" || advisesRelease(o)):
		m.failAfter(o, "conflict without a cause", "%v", k)
	case final && (o.code == exitcode.Failed || o.code == exitcode.Differs):
		for _, path := range k.scope() {
			k.to.cells[path].attempted = k.to.cells[path].retired == nil
		}
	}
	return o
}

// binds reports whether a switch binds a job for all objects: it is a migration, or reads the retired source.
func (c *cell) binds(k *task) bool {
	return c.retired != nil && (k.verb == "migrate" || k.from == c.retired)
}

// bindsEarlier reports whether a switch certainly binds a job for the objects that others wrote.
func (c *cell) bindsEarlier(k *task) bool {
	return slices.ContainsFunc(c.earlier, func(e *task) bool { return e.from == k.from && strings.HasPrefix(k.prefix, e.prefix) })
}

// mayBind reports whether a job may be anything but one of the applications.
func (c *cell) mayBind(k *task) bool {
	return c.binds(k) || slices.Contains(c.earlierSources, k.from)
}

// isOnlyCopyFor reports whether a job must not replace the content, or delete it if now is "".
func (c *cell) isOnlyCopyFor(k *task, now string) bool {
	if !c.moved && (!c.inherited || k.verb == "migrate") {
		return false
	}
	return now == "" || k.verb != "move" && !slices.Contains(c.heldBy, k.from) // A move saves what it replaces.
}

// noteMoved updates what is known about moved objects after a job has run.
func (m *world) noteMoved(k *task, o outcome) {
	for _, path := range pathsUnder(k.prefix) {
		from, c := k.from.cells[path], k.to.cells[path]
		equal := c.content != "" && c.content == from.content
		if equal {
			c.heldBy = append(c.heldBy, k.from)
		}
		if k.verb == "migrate" && from.everShelved {
			c.everShelved, c.shelved = true, true
			c.inherited = c.inherited || equal && from.moved && o.code == exitcode.OK
		}
	}
}

// noteEarlier notes the jobs that precede the switch of a path.
func (m *world) noteEarlier(s *site, path string) {
	c := s.cells[path]
	for _, k := range m.tasks {
		wrote := k.to == s && k.ran && k.verb != "check"
		if wrote && c.retired == nil && strings.HasPrefix(path, k.prefix) {
			c.earlier = append(slices.Clip(c.earlier), k)
		}
	}
}

func (k *task) keepsNewer() bool {
	return k.verb == "migrate" && k.advised["migration.keep_newer"] != "false"
}

// newerObjects returns the paths that the fourth rule certainly makes conflicts.
func (m *world) newerObjects(k *task) []string {
	return slices.DeleteFunc(k.scope(), func(path string) bool {
		c, source := k.to.cells[path], k.from.cells[path].content
		return !k.keepsNewer() || !c.written || c.retired != nil || c.moved || source == "" || source == c.content ||
			m.modified(k.to, path).Sub(m.modified(k.from, path)) < clearlyNewer
	})
}

// mayConflict reports whether any rule can apply to a job. By the third, none does if the job has no
// switched path and finds only its own copies.
func (m *world) mayConflict(k *task) bool {
	return slices.ContainsFunc(k.scope(), func(path string) bool {
		c := k.to.cells[path]
		foreign := c.writer != k && (c.content != k.from.cells[path].content || m.versioned && m.history(k.to, path) != nil)
		return c.mayBind(k) || k.keepsNewer() && foreign && !c.changed.IsZero()
	})
}

// brokenRule returns the violation that a job has committed by changing an object, or "". newer holds the
// result of newerObjects from before the job ran.
func (m *world) brokenRule(k *task, s *site, path, now string, newer []string) string {
	c := s.cells[path]
	bound := c.binds(k) || c.bindsEarlier(k)
	claimed := bound && c.claimed
	sameBucket := func(other string) bool { return m.layout != allBuckets || areaOf(other) == areaOf(path) }
	switch {
	case !slices.Contains(k.scope(), path) || k.verb == "check":
		return "change outside the job's scope"
	case s == k.from && k.verb == "move" && now == "":
		if k.to.cells[path].content != c.content {
			return "move loses an object"
		}
	case s != k.to:
		return "change outside the destination"
	case now != k.from.cells[path].content || now == "" && k.verb != "sync" && k.verb != "migrate" && k.typed["versions"] == "":
		return "change that the source does not call for"
	// To a job without versions, the version that such a deletion uncovers is an object from before the switch.
	case claimed && c.content != "" && (!c.byID || k.verb == "migrate" || k.typed["versions"] != ""):
		return "rule 1: an application's write is undone"
	case c.claimed && c.content == "" && c.filled && c.binds(k):
		return "rule 1: an application's deletion is undone"
	case bound && now == "" && (c.retired == k.from || c.origin != k.from):
		return "rule 1: a deletion is carried to a switched location"
	case c.isOnlyCopyFor(k, now):
		return "rule 2: a moved object is deleted or replaced"
	case slices.Contains(newer, path):
		return "rule 4: a newer object is replaced"
	case now == "" && c.written && slices.ContainsFunc(newer, sameBucket):
		return "rule 4: a pass with a conflict deletes"
	case now == "" && c.late && k.keepsNewer():
		return "rule 4: an object from after an attempt is deleted"
	}
	return ""
}

// noteChange updates the model after a job has changed a path.
func (m *world) noteChange(k *task, s *site, path, now string) {
	was := *s.cells[path]
	c := &cell{content: now, changed: time.Now(), origin: k.from}
	c.known = known{writer: k, retired: was.retired, filled: was.retired != nil && now != "", attempted: was.attempted}
	c.everShelved, c.shelved = was.everShelved, was.shelved
	c.earlier, c.earlierSources, c.lacked = was.earlier, was.earlierSources, was.lacked
	if was.retired != nil && !was.binds(k) {
		c.claimed, c.filled = !was.mayBind(k), was.filled && !was.mayBind(k)
	}
	foundGone := was.content == "" && time.Since(was.changed) > quietPeriod
	if foundGone && k.verb == "sync" && k.from == m.other {
		c.shelved = false
	}
	s.cells[path] = c
	if s == k.from {
		to := k.to.cells[path]
		to.moved, to.everShelved, to.shelved, to.heldBy = true, true, true, nil
		m.total.count("checked: moved object")
	} else if was.retired != nil {
		m.total.count("checked: change at a switched location")
	}
}

// noteRelease ends the protection of the paths that a release for a job gives up.
func (m *world) noteRelease(k *task) {
	m.total.count("releases")
	for _, other := range m.tasks {
		other.switched = false
	}
	for _, path := range k.reach() {
		c := k.to.cells[path]
		c.known = known{
			writer: c.writer, moved: c.moved, inherited: c.inherited, everShelved: c.everShelved, shelved: c.shelved, heldBy: c.heldBy,
		}
	}
	for _, c := range k.to.cells { // A record forgets its findings and attempts as a whole.
		c.found, c.attempted, c.late = false, false, false
	}
}

// checkSuccess checks exit code 0 of a pass. Only a check must notice damage that no check has found.
func (m *world) checkSuccess(k *task, o outcome) {
	m.total.countVerdict("exit code 0 of " + k.verb)
	for _, path := range k.scope() {
		c, want := k.to.cells[path], k.from.cells[path].content
		if want != "" && (k.verb == "move" || c.content != want && (!c.damaged || c.found || k.verb == "check")) {
			m.failAfter(o, "false verdict: exit code 0 of "+k.verb, "%s is %s at the source, and %s at the destination",
				path, label(want), label(c.content))
		}
	}
}

// checkSafe checks that it is safe to switch, and notes that the job's paths are switched.
func (m *world) checkSafe(k *task, o outcome) {
	m.total.countVerdict("safe to switch, " + m.host.traits().name)
	k.switched = true
	checks := k.advised["migration.check"] != "false"
	for _, path := range k.scope() {
		c, want := k.to.cells[path], k.from.cells[path].content
		problem := ""
		switch {
		case want != "" && c.content != want && (checks || !c.damaged || c.found):
			problem = "is " + label(c.content) + ", want " + label(want)
		case want == "" && c.content != "" && c.origin == k.from && !c.moved && checks:
			problem = "was deleted at the source, but remains"
		case checks && !c.moved && !isSubsequence(m.dueVersions(k, path), m.versions(k.to, path)):
			problem = fmt.Sprintf("has the versions %q, want %q among them", m.versions(k.to, path), m.dueVersions(k, path))
		case m.lacksPolicy(k, path):
			problem = "is in a bucket without its policy"
		}
		if problem != "" {
			m.failAfter(o, "false verdict: safe to switch", "%s %s", path, problem)
		}
		m.noteEarlier(k.to, path)
		if c.retired != k.from {
			c.lacked = m.surplusVersions(k, path)
		}
		c.retired, c.filled, c.attempted, c.late = k.from, want != "", false, false
		c.claimed = c.claimed && c.content != ""
		m.safe[path] = k.to
	}
	for _, path := range k.covered() { // A switch binds the sources of earlier jobs in excluded paths too.
		c := k.to.cells[path]
		c.earlierSources = slices.Concat(c.earlierSources, m.sources[k.to])
	}
}

// surplusVersions returns the IDs of the versions that only a job's destination has.
func (m *world) surplusVersions(k *task, path string) (ids []string) {
	unmatched := m.versions(k.from, path)
	for _, o := range m.history(k.to, path) {
		if o.Marker {
			continue
		}
		if i := slices.Index(unmatched, string(o.Data)); i >= 0 {
			unmatched = slices.Delete(unmatched, i, i+1)
		} else {
			ids = append(ids, o.Version)
		}
	}
	return ids
}

// dueVersions is like versions for a job's source. If the job goes back, it omits the versions that the old
// site already lacked at the switch, unless they are current.
func (m *world) dueVersions(k *task, path string) (contents []string) {
	c := k.from.cells[path]
	for i, o := range slices.Backward(m.history(k.from, path)) {
		withheld := i > 0 && c.retired == k.to && slices.Contains(c.lacked, o.Version)
		if !o.Marker && !withheld {
			contents = append(contents, string(o.Data))
		}
	}
	return contents
}

func (m *world) lacksPolicy(k *task, path string) bool {
	if m.layout == directories {
		return false
	}
	_, wanted := k.from.server.policies.Load(k.from.buckets[areaOf(path)])
	_, installed := k.to.server.policies.Load(k.to.buckets[areaOf(path)])
	return wanted && !installed
}

func isSubsequence(part, whole []string) bool {
	for _, s := range whole {
		if len(part) > 0 && part[0] == s {
			part = part[1:]
		}
	}
	return len(part) == 0
}

// failAfter is like fail, and adds the output of a command.
func (m *world) failAfter(o outcome, fault, format string, args ...any) {
	m.fail(fault, "%s; the output was:\n%s", fmt.Sprintf(format, args...), m.abridge(o.text))
}
