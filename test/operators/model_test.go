//go:build integration

package operators

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
)

const (
	// bindTime is how soon an accepted edit must take effect.
	bindTime = 3 * time.Second
	// maxDelay replaces bindTime on a busy machine, for a job that has not been seen at rest since.
	maxDelay = 30 * time.Second
	// largeSize is the minimum size of a large object, in bytes. The size filters' samples match it.
	largeSize = 1000
)

var (
	sourceKeys = []string{"a", "b", "c.log", "d.tmp", "sub/a", "sub/b"}
	// destinationKeys adds the keys that only other clients write.
	destinationKeys = append([]string{"own", "sub/own"}, sourceKeys...)
	// prefixes holds the prefixes at which jobs write. A job at the second overlaps one at the first.
	prefixes = []string{"", "sub/"}
)

// version is the content of one write by the test. No two versions of a sequence have the same size,
// so every comparison mode but "missing" can distinguish them.
type version struct {
	name    string
	size    int
	written time.Time
	source  *source // nil if a client wrote the version at a destination
	key     string  // the key in source
	old     bool    // whether the modification time is decades ago
	// protections holds the cutovers that were ready when a client wrote the version.
	protections []*protection
}

func (v *version) String() string {
	if v == nil {
		return "nothing"
	}
	return v.name
}

// isCopyOf reports whether v, which may be nil, comes from a key of a source.
func (v *version) isCopyOf(from *source, key string) bool {
	return v != nil && v.source == from && v.key == key
}

// source is a directory that jobs copy. Only the test writes to it.
type source struct {
	name    string
	dir     directory
	history map[string][]revision // by key, oldest first
}

// revision is the state of a source key until its next change.
type revision struct {
	version *version  // nil if the key does not exist
	ended   time.Time // zero for the current revision
}

// since returns the versions that a key has had since t, oldest first. An absence is nil.
func (s *source) since(key string, t time.Time) (versions []*version) {
	for _, r := range s.history[key] {
		if r.ended.IsZero() || !r.ended.Before(t) {
			versions = append(versions, r.version)
		}
	}
	if versions == nil {
		return []*version{nil}
	}
	return versions
}

// record notes that a key has just changed to v.
func (s *source) record(key string, v *version) {
	if s.history[key] == nil {
		s.history[key] = []revision{{}}
	}
	s.history[key][len(s.history[key])-1].ended = time.Now()
	s.history[key] = append(s.history[key], revision{version: v})
}

// volume is a directory or bucket that holds destinations. Its maps are keyed by path.
type volume struct {
	name     string
	store    store
	endpoint string // empty for a directory

	objects map[string]*version    // the contents when the volume was last read or written
	read    time.Time              // when the last reading began
	touched map[string]time.Time   // when a client last wrote or deleted the object
	erased  map[string]*protection // the cutover whose job must not bring the object back
}

// volumePaths holds every path that a job or a client can write in a volume, apart from backups.
var volumePaths = func() (paths []string) {
	for _, prefix := range prefixes {
		for _, key := range destinationKeys {
			paths = append(paths, prefix+key)
		}
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}()

// location is a resolved destination.
type location struct {
	volume *volume
	prefix string
}

func (l location) String() string { return l.volume.name + "/" + l.prefix }

// keyOf returns the key of an object relative to l, and whether the object is under l.
func (l location) keyOf(v *volume, path string) (string, bool) {
	key, ok := strings.CutPrefix(path, l.prefix)
	return key, ok && v == l.volume
}

// protection is the effect of a cutover that has been ready. Only an abort ends it.
type protection struct {
	job     *job
	at      location
	ready   time.Time
	aborted bool
	// selection is the job's config at the cutover, which protects only the directory that it includes.
	selection *config
	copied    map[string]*version // by path, the job's copies when it first said that it was safe to switch
}

// job is the model of a job.
type job struct {
	id     string
	config *config
	base   *job // the job that this job verifies or repairs, or nil
	repair bool

	added     time.Time // when the request that created the job was sent
	moved     time.Time // when the destination was last edited; zero if it never was
	removed   bool
	ran       time.Time // when the job was first seen to have finished a pass to its destination
	idleSince time.Time // since when the job has done nothing; zero if it may be working
	idlePass  uint64    // the job's pass at idleSince
	approved  []string  // the keys whose deletion an operator has approved

	lastCheck *job // the latest verification of this job, or nil
}

// workedSince reports whether the job may have written or deleted an object since t.
func (j *job) workedSince(t time.Time) bool { return j.idleSince.IsZero() || !j.idleSince.Before(t) }

// config is a job's configuration between two edits.
type config struct {
	job         *job
	options     conf.Fields
	source      *source
	destination location

	began    time.Time // when the request that set it was sent
	replaced time.Time // when an edit or the job's removal was accepted; zero for a current config
	expires  time.Time // when a replaced config can no longer be in use
}

func (c *config) String() string {
	text := c.source.name + " -> " + c.destination.String()
	for _, key := range slices.Sorted(maps.Keys(c.options)) {
		if key != "id" && key != "source.url" {
			text += fmt.Sprintf(" %s=%s", key, c.options[key])
		}
	}
	return text
}

// clone returns a copy of a current config for a request that is about to be sent.
func (c *config) clone() *config {
	next := *c
	next.options, next.began = maps.Clone(c.options), time.Now()
	return &next
}

// set sets an option, together with the options that it requires. An empty value resets it.
func (c *config) set(key, value string) {
	section, _, _ := strings.Cut(key, ".")
	switch {
	case key == "watch" && value == "true":
		c.options["watch.source"] = fsm.WatchAuto
		return
	case key == "watch", key == "delete.mode" && (value == "" || value == conf.DeleteOff):
		maps.DeleteFunc(c.options, func(k, _ string) bool { return strings.HasPrefix(k, section+".") })
		return
	case value == "":
		delete(c.options, key)
		return
	case section == "delete" && !c.has("delete.mode"):
		// The default share would prevent every deletion from so small a destination.
		c.options["delete.mode"], c.options["delete.max_share"] = conf.DeleteApply, "100%"
	case key == "schedule.zone":
		c.options["schedule.cron"] = samples["schedule.cron"][0]
	}
	c.options[key] = value
}

func (c *config) has(key string) bool { return c.options[key] != "" }

func (c *config) copies() bool { return !c.has("type") || c.options["type"] == fsm.TypeCopy }

// keepsObjects reports whether the job leaves some differing objects alone by design.
func (c *config) keepsObjects() bool {
	return c.options["compare"] == "missing" || c.options["update"] == "true"
}

// usableSince reports whether the job may have worked with this config since t.
func (c *config) usableSince(t time.Time) bool { return c.expires.IsZero() || !c.expires.Before(t) }

// recentVersions returns the versions of a source key on which the job may have based a change that
// it made after t.
func (c *config) recentVersions(key string, t time.Time) []*version {
	return c.source.since(key, latest(c.job.added, t.Add(-maxDelay)))
}

func (c *config) excludesKey(key string) bool {
	return c.has("filter.include") && !strings.HasPrefix(key, "sub/") ||
		c.has("filter.exclude") && strings.HasSuffix(key, ".log") ||
		c.has("filter.rules") && strings.HasSuffix(key, ".tmp")
}

// excludes reports whether the job must not copy a source version.
func (c *config) excludes(v *version) bool {
	return c.excludesKey(v.key) ||
		c.has("filter.min_size") && v.size < largeSize || c.has("filter.max_size") && v.size >= largeSize
}

// selects reports whether the job must copy a source version, which may be nil. With a time filter, a
// version can be neither selected nor excluded, because the change time of an old file is recent.
func (c *config) selects(v *version) bool {
	return v != nil && !c.excludes(v) && !c.has("filter.min_age") &&
		(!v.old || !c.has("filter.since") && !c.has("filter.max_age"))
}

// selectsAll reports whether the job must copy each of the versions.
func (c *config) selectsAll(versions []*version) bool {
	return !slices.ContainsFunc(versions, func(v *version) bool { return !c.selects(v) })
}

func latest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }
