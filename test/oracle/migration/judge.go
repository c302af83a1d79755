package migration

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/test/account"
)

// Job holds the options of a job that affect its result.
type Job struct {
	Bucket           string   // the source bucket of a single-bucket job; "" for all buckets
	Include, Exclude []string // patterns for bucket names
	Rename           map[string]string
	ExcludeDir       string    // a filter excludes the keys with this prefix, unless it is ""
	Settings         []string  // the settings that are copied to the buckets that the job creates
	Versions         bool      // whole histories are copied
	At               time.Time // the zero time selects the current versions
	Locks, Tags      bool      // preserve.object_lock and preserve.tags
	Deletes          bool      // the job deletes the objects that the source no longer has
	RemovesMarkers   bool      // remove_stale_markers
}

// Selects reports whether the job copies a source bucket.
func (j Job) Selects(bucket string) bool {
	if j.Bucket != "" {
		return bucket == j.Bucket
	}
	matches := func(pattern string) bool {
		ok, _ := path.Match(pattern, bucket) // the program rejects invalid patterns
		return ok
	}
	return (j.Include == nil || slices.ContainsFunc(j.Include, matches)) && !slices.ContainsFunc(j.Exclude, matches)
}

func (j Job) excludes(key string) bool {
	return j.ExcludeDir != "" && strings.HasPrefix(key, j.ExcludeDir)
}

// selectedKeys returns a bucket without the keys that the job excludes.
func (j Job) selectedKeys(b *account.Bucket) *account.Bucket {
	keys := maps.Clone(b.Keys)
	maps.DeleteFunc(keys, func(key string, _ []account.Version) bool { return j.excludes(key) })
	return &account.Bucket{Settings: b.Settings, Keys: keys}
}

// Target returns the name of a source bucket at the destination.
func (j Job) Target(bucket string) string {
	if name, ok := j.Rename[bucket]; ok {
		return name
	}
	return bucket
}

// Pass describes one pass of a job. The source must not have changed during the pass.
type Pass struct {
	Job           Job
	Source        account.State
	Past          Past          // nil if the source has never lost an entry
	Before, After account.State // the destination
	// Foreign has the destination buckets that the job did not create, whose settings must not change.
	Foreign   map[string]bool
	KeepsIDs  bool // the destination can keep the source's version IDs and times
	Succeeded bool
	// LateWrites is set if delayed requests may have added duplicates, which the report must call surplus.
	LateWrites bool
	// Report is nil if the pass has none. No difference is then excused by being named.
	Report *Report
}

// Promise names a guarantee of the program.
type Promise string

// The promises.
const (
	// Preserves: no pass, even a failed or killed one, changes a bucket that the job does not select,
	// the settings of a bucket that the job did not create, or an existing version.
	Preserves Promise = "preserves"
	// AddsOnce: no pass writes an entry that the source never had, or writes one twice or out of order,
	// except to make it current again.
	AddsOnce Promise = "adds once"
	// Restrains: a key, a setting or a lock is copied only on request.
	Restrains Promise = "restrains"
	// Completes: after a bucket has succeeded, its report names every difference from the source.
	Completes Promise = "completes"
	// Reports: the report's outcomes, version IDs and times are true.
	Reports Promise = "reports"
)

// Breach is a broken promise.
type Breach struct {
	Promise     Promise
	Bucket, Key string
	Detail      string
}

// String describes the breach in one line.
func (b Breach) String() string {
	return fmt.Sprintf("%s: %s/%s: %s", b.Promise, b.Bucket, b.Key, b.Detail)
}

// Summary returns the number of breaches and the first ten, for a test's failure message.
func Summary(breaches []Breach) string {
	lines := []string{fmt.Sprintf("%d breaches", len(breaches))}
	for _, b := range breaches[:min(len(breaches), 10)] {
		lines = append(lines, b.String())
	}
	return strings.Join(lines, "\n\t")
}

// Judge returns the promises that a pass has broken.
func Judge(p Pass) []Breach {
	if p.Past == nil {
		p.Past = Past{}
		p.Past.Add(p.Source)
	}
	var breaches []Breach
	otherBefore, otherAfter := maps.Clone(p.Before), maps.Clone(p.After)
	for _, name := range slices.Sorted(maps.Keys(p.Source)) {
		if !p.Job.Selects(name) {
			continue
		}
		target := p.Job.Target(name)
		delete(otherBefore, target)
		delete(otherAfter, target)
		b := &bucketJudge{Pass: &p, name: name, source: p.Job.selectedKeys(p.Source[name]), before: p.Before[target], after: p.After[target]}
		b.judge()
		breaches = append(breaches, b.breaches...)
	}
	everything := account.Options{IDs: true, Tags: true, Locks: true, Settings: account.AllSettings()}
	for _, d := range account.Diff(otherBefore, otherAfter, everything) {
		breaches = append(breaches, Breach{Preserves, d.Bucket, d.Key, "the bucket is not selected, but " + d.String()})
	}
	return breaches
}

// bucketJudge checks one selected bucket.
type bucketJudge struct {
	*Pass
	name                  string
	source, before, after *account.Bucket // before and after are nil if the bucket did not exist
	claim                 *BucketClaim
	breaches              []Breach
}

func (b *bucketJudge) breach(promise Promise, key, format string, args ...any) {
	b.breaches = append(b.breaches, Breach{promise, b.name, key, fmt.Sprintf(format, args...)})
}

func (b *bucketJudge) judge() {
	b.claim = &BucketClaim{}
	if b.Report != nil {
		b.claim = b.Report.Bucket(b.name)
		if b.Succeeded && b.claim.State != "succeeded" {
			b.breach(Reports, "", "the job succeeded, but the bucket's state is %q", b.claim.State)
		}
	}
	succeeded := b.Succeeded || b.claim.State == "succeeded"
	if b.after == nil {
		if succeeded || b.before != nil {
			b.breach(Completes, "", "the destination bucket is missing")
		}
		return
	}
	if b.before == nil {
		b.before = &account.Bucket{}
	}
	b.judgeSettings(succeeded)
	b.judgeWrites()
	if succeeded {
		b.judgeKeys()
	}
}

func (b *bucketJudge) judgeSettings(succeeded bool) {
	foreign := b.Foreign[b.Job.Target(b.name)]
	for _, name := range account.AllSettings() {
		want, was, got := b.source.Settings[name], b.before.Settings[name], b.after.Settings[name]
		var claim SettingClaim
		for _, s := range b.claim.Settings {
			if s.Name == name {
				claim = s
			}
		}
		requested := slices.Contains(b.Job.Settings, name) ||
			!foreign && want != "" && (name == account.Versioning && b.Job.Versions || name == account.ObjectLock && b.Job.Locks)
		switch {
		case foreign && got != was:
			b.breach(Preserves, "", "%s of an existing bucket changed from %q to %q", name, was, got)
		case !requested && got != was:
			b.breach(Restrains, "", "%s changed from %q to %q, but was not requested", name, was, got)
		case !succeeded || !requested || got == want || want == "":
		case claim.Outcome == "copied":
			b.breach(Reports, "", "%s is reported as copied, but is %q, want %q", name, got, want)
		case claim.Reason == "":
			b.breach(Completes, "", "%s is %q, want %q or a reason in the report", name, got, want)
		}
	}
}

// copiesHistories reports whether the pass replays this bucket's histories. A bucket that never had
// versioning is copied in the ordinary way.
func (b *bucketJudge) copiesHistories() bool {
	return b.Job.Versions && b.source.Settings[account.Versioning] != ""
}

// probePrefix starts the name of the object that a deleting job writes, and that a kill leaves behind.
const probePrefix = ".brigade-"

// mayDelete reports whether the job may remove a key from a bucket without histories.
func (b *bucketJudge) mayDelete(key string) bool {
	return b.Job.Deletes && !b.copiesHistories() && !b.Job.excludes(key) && b.source.Keys[key] == nil
}

// withoutStaleMarkers returns an earlier history of the destination without the markers that the pass has
// rightly removed. Those are at most as many as the source has lost.
func (b *bucketJudge) withoutStaleMarkers(key string, was []account.Version) []account.Version {
	if !b.Job.RemovesMarkers {
		return was
	}
	isMarkerMissingFrom := func(history []account.Version) func(account.Version) bool {
		return func(v account.Version) bool {
			return v.Marker && !slices.ContainsFunc(history, func(other account.Version) bool { return sameEntry(v, other) })
		}
	}
	past := b.Past[[2]string{b.name, key}]
	stale := len(past) - len(slices.DeleteFunc(slices.Clone(past), isMarkerMissingFrom(b.source.Keys[key])))
	rest := slices.DeleteFunc(slices.Clone(was), isMarkerMissingFrom(b.after.Keys[key]))
	if len(was)-len(rest) > stale {
		return was
	}
	return rest
}

// judgeWrites checks the promises that hold whatever the outcome of the pass.
func (b *bucketJudge) judgeWrites() {
	for key, was := range b.before.Keys {
		got := b.after.Keys[key]
		was = b.withoutStaleMarkers(key, was)
		kept := len(got) >= len(was) && slices.EqualFunc(was, got[:len(was)], sameEntry)
		if len(got) == 0 && !b.mayDelete(key) || b.copiesHistories() && !kept {
			b.breach(Preserves, key, "the history %v became %v", was, got)
		}
	}
	for key, got := range b.after.Keys {
		if slices.EqualFunc(b.before.Keys[key], got, sameEntry) || b.mayDelete(key) && strings.HasPrefix(path.Base(key), probePrefix) {
			continue
		}
		if b.Job.excludes(key) {
			b.breach(Restrains, key, "the key is excluded, but the pass wrote %v", got)
		}
		written := got
		if !b.copiesHistories() {
			written = got[len(got)-1:]
		}
		named := b.LateWrites && b.Report != nil && b.claim.Keys[key] != nil &&
			slices.ContainsFunc(b.claim.Keys[key].Entries, func(e Entry) bool { return e.State == "surplus" })
		if past := b.Past[[2]string{b.name, key}]; !named && !isSubsequence(written, past) {
			b.breach(AddsOnce, key, "the destination has %v, but the source has only had %v", got, past)
		}
		locked := slices.ContainsFunc(got, func(v account.Version) bool { return v.Lock != account.Lock{} })
		if locked && !b.Job.Locks && b.after.Settings[account.Retention] == "" {
			b.breach(Restrains, key, "a version is locked, but locks were not requested")
		}
	}
}
