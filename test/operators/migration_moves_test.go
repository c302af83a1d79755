//go:build integration

package operators

import (
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/fakes/fakehttp"
)

// This file has the steps that decide how long, and where, a protection applies.

// archive moves objects to the old site, unless that would replace any.
func (m *world) archive(prefix string) {
	collides := func(path string) bool { return m.other.cells[path].content != "" && m.old.cells[path].content != "" }
	if !slices.ContainsFunc(pathsUnder(prefix), collides) && m.inUse(paths, m.next) == 0 {
		m.run(m.task("move", m.other, m.old, prefix, map[string]string{"move.min_age": "0s"}))
	}
}

// forMoved returns a step that acts on each path to which an object was moved at the new site.
func forMoved(act func(m *world, path string)) func(*world, string) {
	return func(m *world, prefix string) {
		for _, path := range pathsUnder(prefix) {
			if m.next.cells[path].everShelved {
				act(m, path)
			}
		}
	}
}

// fetch reads an object back from the new site.
func (m *world) fetch(path string) {
	if content := m.next.cells[path].content; content != "" {
		st, key := m.locate(m.other, path)
		must(m.t, st.write(key, content, time.Now()))
		m.noteClient(m.other, path, "reads back")
	}
}

// remoteName is the remote through which local commands reach the new site if world.viaRemote is set.
const remoteName = "site"

func (m *world) pointRemote(verb string) {
	o := m.host.command([]string{
		"remote", verb, remoteName, "--endpoint", m.next.server.endpoint, "--region", "us-east-1",
		"--access-key", "env:BRIGADE_SRC_ACCESS_KEY", "--secret-key", "env:BRIGADE_SRC_SECRET_KEY",
	})
	if o.code != exitcode.OK {
		m.failAfter(o, "remote command fails", "%s", verb)
	}
}

// readdress gives the new site another port. All jobs are new ones then, but switches and moved objects
// stay protected.
func (m *world) readdress(string) {
	if !m.viaRemote {
		return
	}
	m.next.server.endpoint = fakehttp.Start(m.t, m.next.server)
	m.pointRemote("edit")
	m.total.count("new addresses")
	clear(m.tasks)
	for _, c := range m.next.cells {
		c.writer, c.found, c.attempted, c.late = nil, false, false, false
	}
}
