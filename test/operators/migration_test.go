//go:build integration

package operators

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/test/fakes/memory"
)

// The layouts of a migration's sites. The first segment of a path is its area.
const (
	directories = "directories"
	oneBucket   = "one bucket"
	allBuckets  = "all buckets" // each area is a bucket
)

var (
	areas = []string{"one/", "two/"}
	// parts holds the prefixes of jobs, each after those that enclose it.
	parts = []string{"", "one/", "one/sub/", "two/"}
	paths = []string{"one/a", "one/b", "one/own", "one/sub/a", "one/sub/b", "one/sub/own", "two/a", "two/b", "two/own"}
)

func pathsUnder(prefix string) []string {
	return slices.DeleteFunc(slices.Clone(paths), func(path string) bool { return !strings.HasPrefix(path, prefix) })
}

func areaOf(path string) string { return path[:strings.Index(path, "/")+1] }

// world is the model of a migration: a sequence in which applications go from one site to another.
// Only one command runs at a time, so the model knows which job has made each change.
type world struct {
	player
	layout    string
	versioned bool
	inWaves   bool        // a migration of one bucket selects it with buckets.include
	habits    conf.Fields // the keys that the operator gives to every migration

	host      host
	usedNode  bool
	viaRemote bool              // see remoteName
	tasks     map[string]*task  // the jobs of the present host, by description
	sources   map[*site][]*site // by destination, the sources of its jobs, including removed ones
	serial    int               // the last number in a content or an ID

	old, next, other *site            // other is a source that is never migrated
	live             map[string]*site // by path, the site that applications use
	safe             map[string]*site // by path, the site to which it was last safe to switch
}

// site is a directory, a bucket or a server.
type site struct {
	name    string
	dir     directory         // "" unless the layout is directories
	server  *s3Server         // nil if the layout is directories
	buckets map[string]string // the name of each area's bucket
	cells   map[string]*cell  // by path
}

// cell is the model of one path at a site.
type cell struct {
	content string    // "" if there is no object
	changed time.Time // the content has been there since before this time
	origin  *site     // the site from which a job copied the content; nil if a client wrote it
	written bool      // a client wrote the content, and no job has found it equal to its source
	damaged bool      // the content was altered, but kept its size and time
	known
}

// known holds the facts about a cell that Brigade must remember until its state is lost.
type known struct {
	writer  *task // the job that wrote the content, or nil
	retired *site // the source that a switch has replaced; nil if the path is not switched
	filled  bool  // a job had put an object there at the switch, or has since
	claimed bool  // the last change is a client's, and followed the switch
	moved   bool  // the content is the only copy of a moved object
	// lacked holds the IDs of the versions that retired did not have at the switch.
	lacked []string
	// inherited is set if the content is a migration's copy of a moved object.
	inherited bool
	// everShelved is set once an object has been moved there, and shelved until a job has found it gone.
	everShelved, shelved bool
	// heldBy holds the sources in which a job has found the content since it was moved.
	heldBy []*site
	// earlier holds the jobs that had certainly run there before the first switch, and earlierSources the
	// sources of all jobs that may have run at the site before any switch.
	earlier        []*task
	earlierSources []*site
	byID           bool // the client's last change was a deletion by version ID
	found          bool // a check has found the damage
	// attempted is set once an attempt to finish has failed, and late if a client has written since.
	attempted, late bool
}

func newWorld(t *testing.T, seed uint64, n *node, total *totals) *world {
	m := &world{
		player: newPlayer(t, seed, n, total), habits: conf.Fields{},
		live: map[string]*site{}, safe: map[string]*site{},
	}
	must(t, os.MkdirAll(m.dir, 0o755))
	t.Cleanup(func() { must(t, os.RemoveAll(m.dir)) })
	m.layout = pick(m, []string{directories, directories, oneBucket, allBuckets, allBuckets})
	m.versioned, m.inWaves = m.chance(80) && m.layout != directories, m.chance(50) && m.layout == allBuckets
	m.old, m.next, m.other = m.newSite("old"), m.newSite("new"), m.newSite("other")
	if m.chance(50) {
		m.habits["delete.max_share"] = "100%"
	}
	if m.chance(30) && m.layout != directories {
		m.publish()
	}
	m.useHost(m.chance(50))
	m.log("%s, versioned: %t, in waves: %t", m.layout, m.versioned, m.inWaves)
	total.count(fmt.Sprintf("sequence: %s, %s, versioned: %t", m.host.traits().name, m.layout, m.versioned))
	header := len(m.trace)
	for _, path := range paths {
		m.live[path] = m.old
		if !strings.HasSuffix(path, "own") {
			m.put(m.old, path, m.began.Add(-2*time.Hour))
			m.put(m.old, path, m.began.Add(-time.Hour))
		}
		if strings.HasSuffix(path, "own") || m.chance(8) {
			m.put(m.other, path, m.began.Add(-time.Hour))
		}
	}
	m.trace = m.trace[:header] // Every sequence begins with such writes.
	return m
}

func (m *world) newSite(name string) *site {
	s := &site{name: name, cells: map[string]*cell{}}
	for _, path := range paths {
		s.cells[path] = &cell{}
	}
	if m.layout == directories {
		s.dir = directory(filepath.Join(m.dir, name))
		must(m.t, os.MkdirAll(string(s.dir), 0o755))
		return s
	}
	s.server, s.buckets = startS3(m.t), map[string]string{}
	for _, area := range areas {
		s.buckets[area] = m.name // A later server may get the same port, so the names must be unique.
		if m.layout == allBuckets {
			s.buckets[area] += "-" + strings.TrimSuffix(area, "/")
		}
		if b := s.server.addBucket(s.buckets[area]); m.versioned {
			b.fake.SetVersioning(memory.Enabled)
		}
	}
	return s
}

// publish gives a bucket at the old site a public policy.
func (m *world) publish() {
	const policy = `{"Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::%s/*"}]}`
	name := m.old.buckets["two/"]
	m.old.server.policies.Store(name, fmt.Sprintf(policy, name))
	if m.chance(50) {
		m.habits["buckets.existing"] = "configure"
	}
}

// locate returns the store and the key of a path or a prefix that has an area.
func (m *world) locate(s *site, path string) (store, string) {
	if m.layout == directories {
		return s.dir, path
	}
	b := s.server.bucket(s.buckets[areaOf(path)])
	if m.layout == allBuckets {
		return b, strings.TrimPrefix(path, areaOf(path))
	}
	return b, path
}

func (m *world) url(s *site, prefix string) string {
	switch m.layout {
	case directories:
		return string(s.dir) + "/" + prefix
	case oneBucket:
		prefix = m.name + "/" + prefix
	case allBuckets:
		if prefix != "" {
			prefix = m.name + "-" + prefix
		}
	}
	if m.viaRemote && s == m.next {
		return remoteName + ":" + prefix
	}
	return "s3://" + prefix + "?endpoint=" + s.server.endpoint + "&region=us-east-1&path_style=true"
}

func (m *world) read(s *site, path string) string {
	st, key := m.locate(s, path)
	content, err := st.read(key)
	must(m.t, err)
	return content
}

// modified returns the modification time of an object that exists.
func (m *world) modified(s *site, path string) time.Time {
	st, key := m.locate(s, path)
	t, err := st.modified(key)
	must(m.t, err)
	return t
}

// history returns the versions and delete markers of a path, newest first, or nil without versioning.
func (m *world) history(s *site, path string) []*memory.Object {
	if !m.versioned {
		return nil
	}
	st, key := m.locate(s, path)
	return st.(bucket).fake.History(key)
}

// versions returns the contents in the history of a path, oldest first.
func (m *world) versions(s *site, path string) (contents []string) {
	for _, o := range slices.Backward(m.history(s, path)) {
		if !o.Marker {
			contents = append(contents, string(o.Data))
		}
	}
	return contents
}

// task is the model of a job. Its prefix is the same at both sites.
type task struct {
	id       string
	verb     string // the local command
	from, to *site
	prefix   string
	typed    conf.Fields     // the keys that the operator has chosen
	advised  conf.Fields     // the keys that remedies have set
	switched bool            // the job has reported that it is safe to switch, and nothing has been released since
	ran      bool            // a pass has succeeded
	added    bool            // a node has the job
	finished bool            // the last pass has succeeded
	had      map[string]bool // the paths that a pass may have copied or found equal
}

func (k *task) String() string {
	return fmt.Sprintf("%s %s/%s to %s %v", k.verb, k.from.name, k.prefix, k.to.name, k.typed)
}

// task returns the job with the given properties, which is new if the present host has not run it.
func (m *world) task(verb string, from, to *site, prefix string, typed conf.Fields) *task {
	m.serial++
	k := &task{
		id: fmt.Sprintf("%s-%s%d", m.name, verb, m.serial), verb: verb, from: from, to: to, prefix: prefix,
		typed: typed, advised: conf.Fields{}, had: map[string]bool{},
	}
	if m.tasks[k.String()] == nil {
		m.tasks[k.String()] = k
		m.sources[to] = append(m.sources[to], from)
	}
	k = m.tasks[k.String()]
	if !m.host.traits().storesAdvice {
		clear(k.advised)
	}
	if m.layout == directories {
		must(m.t, os.MkdirAll(m.url(from, prefix), 0o755))
	}
	return k
}

// describe returns the URLs of a job, and its keys apart from those that its verb implies.
func (m *world) describe(k *task) (from, to string, keys conf.Fields) {
	prefix, keys := k.prefix, conf.Fields{"retries": "0"}
	maps.Copy(keys, k.typed)
	if m.inWaves && k.verb == "migrate" && slices.Contains(areas, prefix) {
		prefix, keys["buckets.include"] = "", k.from.buckets[prefix]
	}
	if m.layout == allBuckets && prefix == "" {
		keys["buckets.all"] = "true"
	}
	return m.url(k.from, prefix), m.url(k.to, prefix), keys
}

// covered returns the paths that a switch of the job covers: those of its prefix and its buckets.
func (k *task) covered() []string {
	excluded := strings.Split(k.advised["buckets.exclude"], ",")
	return slices.DeleteFunc(pathsUnder(k.prefix), func(path string) bool {
		return k.from.server != nil && slices.Contains(excluded, k.from.buckets[areaOf(path)])
	})
}

// reach returns the paths that a release for the job gives up: the covered ones that it does not exclude.
func (k *task) reach() []string {
	prefixes := strings.FieldsFunc(k.advised["filter.exclude_paths"], func(r rune) bool { return strings.ContainsRune(`[]",`, r) })
	return slices.DeleteFunc(k.covered(), func(path string) bool {
		bucket := k.from.buckets[areaOf(path)]
		inBucket := bucket + "/" + strings.TrimPrefix(path, areaOf(path))
		leftOut := func(prefix string) bool {
			return strings.HasPrefix(path, k.prefix+prefix) || strings.HasPrefix(inBucket, prefix)
		}
		return slices.ContainsFunc(prefixes, leftOut)
	})
}

// scope returns the paths that the job selects.
func (k *task) scope() []string { return k.reach() }
