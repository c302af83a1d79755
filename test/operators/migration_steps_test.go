//go:build integration

package operators

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/conf"
)

// migrationSteps holds everything that can happen under a prefix. Jobs copy to the new site, except in
// a rollback.
var migrationSteps = map[string]func(m *world, prefix string){
	// These steps change the site that applications use.
	"write":   func(m *world, p string) { m.writeAny(p, m.used) },
	"delete":  func(m *world, p string) { m.deleteAny(p, m.used) },
	"drain":   func(m *world, p string) { m.empty(p, m.used) },
	"expire":  func(m *world, p string) { m.deleteVersion(p, false) },
	"replace": func(m *world, p string) { m.deleteVersion(p, true) },
	// These change the other one, as a rehearsal does before the switch and a forgotten client after it.
	"scribble": func(m *world, p string) { m.writeAny(p, m.unused) },
	"erase":    func(m *world, p string) { m.deleteAny(p, m.unused) },
	"empty":    func(m *world, p string) { m.empty(p, m.unused) },
	"damage":   (*world).damage,
	"feed":     (*world).feed,
	"age":      func(m *world, _ string) { m.awaitQuiet(m.next) },

	"migrate": func(m *world, p string) { m.run(m.forward(p)) },
	"final":   func(m *world, p string) { m.final(m.forward(p)) },
	"finish":  func(m *world, p string) { m.finish(m.forward(p)) },
	"release": (*world).release,
	"force":   (*world).force,
	"switch":  (*world).switchIfSafe,
	"rush":    (*world).rush,
	"back":    (*world).rollBack,

	"copy":   func(m *world, p string) { m.run(m.ordinary("copy", m.old, p)) },
	"sync":   func(m *world, p string) { m.run(m.ordinary("sync", m.old, p)) },
	"check":  func(m *world, p string) { m.run(m.ordinary("check", m.old, p)) },
	"move":   func(m *world, p string) { m.run(m.ordinary("move", m.old, p)) },
	"import": func(m *world, p string) { m.run(m.ordinary("sync", m.other, p)) },
	"gather": func(m *world, p string) { m.run(m.ordinary("move", m.other, p)) },
	"forget": func(m *world, _ string) { m.removeJobs("move") },
	"redate": func(m *world, _ string) { m.removeJobs("sync") }, // The next sync has a new ID.
	"lose":   (*world).loseState,

	"archive":   (*world).archive,
	"readdress": (*world).readdress,
	"fetch":     forMoved((*world).fetch),
	"revise":    forMoved(func(m *world, path string) { m.put(m.other, path, time.Now()) }),
	"discard":   forMoved(func(m *world, path string) { m.remove(m.other, path) }),
	"purge":     forMoved(func(m *world, path string) { m.remove(m.next, path) }),
}

// migrationStories holds the runs of steps of which migrations are made. A story is about one part. A step
// with ":above" takes a prefix that encloses the part, and one with ":below" a prefix within it.
var migrationStories = []string{
	// Moves.
	"move scribble age sync:above forget write sync:above",
	"copy:above move forget delete:above age sync:above",
	"gather forget age sync:above import:below",
	"move:below forget write write copy migrate",
	"migrate gather:below age finish switch sync",
	"gather fetch import discard feed age import",
	"gather fetch import revise import",
	"gather purge age revise import discard feed age import",
	"gather readdress age sync:above revise import",
	"archive finish:above switch:above feed age import readdress import",
	"archive:above migrate delete finish switch revise import",
	// Later jobs at a switched location.
	"finish switch write delete readdress age sync import",
	"import finish switch write write feed age import",
	"import finish switch write write feed age redate import redate import:below",
	"finish switch write write delete delete:above age sync:below sync:above",
	"finish switch write delete scribble erase migrate sync:above",
	"finish switch empty force sync:above",
	"finish switch import feed feed write age import",
	"finish switch replace expire scribble force",
	"finish switch write delete gather copy:below",
	// Waves and rehearsals.
	"finish switch write delete migrate:above write:above",
	"migrate:above finish switch write scribble:above scribble:above delete:above",
	"finish scribble scribble erase write delete",
	"finish:above scribble erase write release:below switch:above sync:above",
	"finish:above scribble:above scribble finish:below switch write:above sync:above",
	// Rollbacks.
	"finish switch write write delete back write delete",
	"finish:above switch:above write delete scribble back sync",
	"finish switch replace write back:below sync",
	// Lost state and failed attempts.
	"finish switch write write write delete lose migrate:above",
	"migrate write scribble delete lose",
	"migrate damage delete final rush write write age force",
	"move lose write migrate",
	// Obstacles.
	"migrate expire replace write delete",
	"migrate write migrate replace replace expire migrate",
	"migrate:above drain final",
	"migrate damage check copy",
	"copy:above damage delete age check sync",
	"migrate damage damage delete write",
	"import copy:below delete delete age sync",
	"sync import delete delete age sync",
}

// clientSteps holds the steps that are inserted at random. They run no command, so they cost nothing.
var clientSteps = strings.Fields("write write delete expire replace scribble erase damage feed")

// play takes the steps of one or two stories, and then finishes the migration.
func (m *world) play() {
	defer func() {
		m.host.leave()
		if r := recover(); r != nil && r != (givenUp{}) {
			panic(r)
		}
	}()
	for i, step := range m.plan() {
		m.rand = rand.New(rand.NewPCG(m.seed, uint64(i+1)))
		m.total.count("step: " + step[0])
		migrationSteps[step[0]](m, step[1])
	}
	if m.inUse(paths, m.next) == len(paths) || m.finish(m.forward("")) {
		return
	}
	for _, area := range areas { // The advice would have given up objects that applications use.
		if m.inUse(pathsUnder(area), m.next) == 0 {
			m.finish(m.forward(area))
		}
	}
}

// plan draws the name and the prefix of each step.
func (m *world) plan() (plan [][2]string) {
	for range pick(m, []int{1, 1, 1, 2}) {
		part := pick(m, parts)
		for step := range strings.FieldsSeq(pick(m, migrationStories)) {
			name, where, _ := strings.Cut(step, ":")
			prefixes := slices.DeleteFunc(slices.Clone(parts), func(p string) bool {
				return p == part || !(where == "above" && strings.HasPrefix(part, p) || where == "below" && strings.HasPrefix(p, part))
			})
			if len(prefixes) == 0 {
				prefixes = []string{part}
			}
			if m.chance(95) {
				plan = append(plan, [2]string{name, pick(m, prefixes)})
			}
			if m.chance(15) {
				plan = append(plan, [2]string{pick(m, clientSteps), pick(m, parts)})
			}
		}
	}
	return plan
}

func (m *world) used(path string) *site { return m.live[path] }

func (m *world) unused(path string) *site {
	if m.live[path] == m.old {
		return m.next
	}
	return m.old
}

// inUse returns the number of the given paths for which applications use s.
func (m *world) inUse(paths []string, s *site) (n int) {
	for _, path := range paths {
		if m.live[path] == s {
			n++
		}
	}
	return n
}

// put writes content of a size that no other has.
func (m *world) put(s *site, path string, modified time.Time) {
	m.serial++
	st, key := m.locate(s, path)
	must(m.t, st.write(key, fmt.Sprintf("%-*s", 20+m.serial, fmt.Sprint(s.name, "#", m.serial)), modified))
	m.noteClient(s, path, "writes")
	c := s.cells[path]
	c.written, c.late = true, c.attempted
}

// noteClient updates the model after a client has changed a path.
func (m *world) noteClient(s *site, path, verb string) {
	was := *s.cells[path]
	now := &cell{content: m.read(s, path), changed: time.Now()}
	now.known = known{retired: was.retired, filled: was.filled, claimed: was.retired != nil, attempted: was.attempted}
	now.everShelved, now.shelved = was.everShelved, was.everShelved
	now.earlier, now.earlierSources, now.lacked = was.earlier, was.earlierSources, was.lacked
	if now.content != was.content {
		s.cells[path] = now
	}
	m.log("a client %s %s/%s, which is now %s", verb, s.name, path, label(now.content))
}

func label(content string) string {
	if content == "" {
		return "absent"
	}
	return strings.TrimSpace(content)
}

func (m *world) writeAny(prefix string, at func(string) *site) {
	path := pick(m, pathsUnder(prefix))
	// Another object with the key of a moved one ends a sequence early, so that is rare.
	if at(path) == m.next || !m.next.cells[path].moved || m.chance(10) {
		m.put(at(path), path, time.Now())
	}
}

func (m *world) deleteAny(prefix string, at func(string) *site) {
	path := pick(m, pathsUnder(prefix))
	m.remove(at(path), path)
}

func (m *world) remove(s *site, path string) {
	if st, key := m.locate(s, path); s.cells[path].content != "" {
		must(m.t, st.remove(key))
		m.noteClient(s, path, "deletes")
	}
}

func (m *world) feed(prefix string) {
	pick(m, []func(string, func(string) *site){m.writeAny, m.deleteAny})(prefix, func(string) *site { return m.other })
}

// empty deletes all objects, and sometimes their versions or directories too.
func (m *world) empty(prefix string, at func(string) *site) {
	thorough := m.chance(50)
	for _, path := range pathsUnder(prefix) {
		s := at(path)
		m.remove(s, path)
		if !thorough {
			continue
		}
		st, key := m.locate(s, path)
		for _, o := range m.history(s, path) {
			st.(bucket).fake.DeleteVersion(key, o.Version)
		}
		if m.layout == directories {
			_ = os.Remove(filepath.Dir(m.url(s, path))) // It may not be empty yet.
		}
	}
	m.log("%q was emptied, thoroughly: %t", prefix, thorough)
}

// deleteVersion deletes the current or the oldest entry of a history by its ID.
func (m *world) deleteVersion(prefix string, current bool) {
	path := pick(m, pathsUnder(prefix))
	s := m.live[path]
	history, was := m.history(s, path), s.cells[path]
	if len(history) < 2 {
		return
	}
	st, key := m.locate(s, path)
	if !current {
		st.(bucket).fake.DeleteVersion(key, history[len(history)-1].Version)
		m.log("the oldest entry of %s/%s expires", s.name, path)
		return
	}
	st.(bucket).fake.DeleteVersion(key, history[0].Version)
	m.noteClient(s, path, "deletes the current entry of")
	// A client that takes back its own change may leave a job's copy, which the job can then update.
	s.cells[path].claimed = s.cells[path].claimed && was.origin != nil && was.content != ""
	s.cells[path].byID = true
}

// damage alters a copy that applications do not use yet.
func (m *world) damage(prefix string) {
	path := pick(m, pathsUnder(prefix))
	c := m.next.cells[path]
	if c.content == "" || c.origin == nil || c.moved || c.damaged || m.live[path] == m.next {
		return
	}
	m.serial++
	c.content = fmt.Sprintf("%-*s", len(c.content), fmt.Sprint("damaged#", m.serial))
	c.damaged, c.writer, c.changed = true, nil, time.Now()
	st, key := m.locate(m.next, path)
	must(m.t, st.alter(key, c.content))
	m.log("new/%s is now %s", path, label(c.content))
}

// quietPeriod is the age from which a pass may delete an object. Stores report whole seconds.
const quietPeriod = 4 * time.Second

func (m *world) awaitQuiet(s *site) {
	for _, c := range s.cells {
		time.Sleep(time.Until(c.changed.Add(quietPeriod)))
	}
}

func (m *world) forward(prefix string) *task {
	return m.task("migrate", m.old, m.next, prefix, m.habits)
}

// unlimited holds the keys that leave only the rules of protection to prevent a deletion.
var unlimited = conf.Fields{"delete.max_share": "100%", "delete.allow_empty": "true"}

// force runs a migration without limits on its deletions.
func (m *world) force(prefix string) {
	keys := maps.Clone(m.habits)
	maps.Copy(keys, unlimited)
	m.run(m.task("migrate", m.old, m.next, prefix, keys))
}

// ordinary returns a job that is not a migration.
func (m *world) ordinary(verb string, from *site, prefix string) *task {
	keys := conf.Fields{}
	switch verb {
	case "move":
		keys["move.min_age"] = "0s"
	case "sync":
		keys["delete.max_share"] = "100%"
		if m.seed%2 == 0 {
			maps.Copy(keys, unlimited)
		}
	}
	if m.versioned && verb != "move" && m.seed%3 == 0 {
		keys["versions"] = "all"
	}
	return m.task(verb, from, m.next, prefix, keys)
}

// release ends a rehearsal.
func (m *world) release(prefix string) {
	k := m.forward(prefix)
	local, ok := m.host.(*machine)
	if !ok || m.inUse(k.reach(), m.next) > 0 {
		m.finish(k) // The advice names the record to release.
		return
	}
	m.noteRelease(k)
	k.advised["migration.keep_newer"] = "false"
	m.observe(k, false, func() outcome { return local.command(local.line(k, "--release")) })
}

func (m *world) switchIfSafe(prefix string) {
	for _, path := range pathsUnder(prefix) {
		if s := m.safe[path]; s != nil && s != m.live[path] {
			m.live[path] = s
			m.log("applications use %s/%s", s.name, path)
		}
	}
}

// rush switches whether or not that is safe.
func (m *world) rush(prefix string) {
	for _, path := range pathsUnder(prefix) {
		m.safe[path] = m.next
	}
	m.switchIfSafe(prefix)
}

func (m *world) rollBack(prefix string) {
	if m.inUse(pathsUnder(prefix), m.old) == 0 && m.finish(m.task("migrate", m.next, m.old, prefix, m.habits)) {
		m.total.count("rollbacks")
		m.switchIfSafe(prefix)
	}
}

func (m *world) removeJobs(verb string) {
	for _, name := range slices.Sorted(maps.Keys(m.tasks)) {
		if k := m.tasks[name]; k.verb == verb {
			m.host.remove(k)
			delete(m.tasks, name)
			m.log("%s is removed", k.id)
		}
	}
}

// loseState continues with a new state directory, or on the node if that has no records of the sites yet.
func (m *world) loseState(string) {
	m.host.leave()
	m.useHost(!m.usedNode && m.chance(50))
	for _, s := range []*site{m.old, m.next} {
		for _, c := range s.cells {
			c.known = known{}
		}
	}
}
