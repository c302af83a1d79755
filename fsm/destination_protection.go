package fsm

import (
	"bytes"
	"cmp"
	"encoding/json"
	"slices"
)

// A cutover gives a destination to the applications. Writer.Protected keeps jobs from changing objects
// there, and Writer.Filled shows which objects a job wrote itself, and which the applications have deleted.

// maxFilled is the length of Writer.Filled from which later passes are no longer added to a protecting
// entry, and replace the oldest ones in any other.
const maxFilled = 1024

// protect is called when the Cutover.Ready of a job has changed from was to since. It sets or, if since
// is 0, ends the protection of the job's destinations. From level 4, it leaves alone the buckets that
// the job does not select now, and those of an earlier cutover.
func (s *State) protect(root *Job, was, since int64) {
	for _, job := range slices.Concat(s.members(root), s.goneChildren(root)) {
		only, selection := s.scopeOf(job)
		s.updateWriter(job, func(w *Writer) {
			switch {
			case s.level >= 4 && w.Protected != 0 && since != 0:
				if s.level >= 5 {
					w.noteWave(since)
				}
				w.extendProtection(only, job.records())
			case since != 0:
				if only == nil { // Otherwise the next wave needs the records of the other keys.
					w.Filled = nil
				}
				w.Protected, w.Attempted, w.Only, w.Selection = since, 0, only, selection
				w.SourceInode = job.Ends.SourceInode
				w.Vanished = s.level >= 6 && job.Child != nil && !job.Child.Listed()
				w.Filled = slices.Concat(w.Filled, job.records())
			case s.level < 4 || w.Protected == was:
				w.endSwitch()
			}
		})
		if since != 0 && job.writes() {
			s.carry(func(c *Carrier) { c.Inherit(&job.Ends.Source, &job.Ends.Destination) })
		}
	}
	if since != 0 {
		s.noteIdentities(root)
		s.noteRoutes()
	}
}

// extendProtection adds the prefixes of a later cutover, or all keys if only is nil, and the records of its pass.
func (w *Writer) extendProtection(only Paths, records []Segment) {
	if w.Only != nil || w.Released != nil {
		w.Attempted, w.Filled = 0, slices.Concat(w.Filled, records)
	}
	released, all := w.Released, only == nil
	w.Released = nil
	for _, p := range released {
		if !all && !only.Contains(string(p)) && !slices.ContainsFunc(only, func(o []byte) bool { return bytes.HasPrefix(o, p) }) {
			w.Released = append(w.Released, p)
		}
	}
	if all || len(w.Only) > maxReleased {
		w.Only = nil
	} else if w.Only != nil {
		w.Only = slices.Concat(w.Only, slices.DeleteFunc(only, w.protects))
	}
}

// protects reports whether w's cutover applies to a path within its destination.
func (w *Writer) protects(path []byte) bool {
	selected := w.Only == nil || w.Only.Contains(string(path))
	return w.Protected != 0 && selected && !w.Released.Contains(string(path))
}

// ProtectedPaths returns the paths at and below the location own that w's cutover protects, at least in
// part. at is the location of w's record, which must overlap own.
func (w *Writer) ProtectedPaths(at, own *Location) (paths Paths) {
	for _, part := range w.Only.OrAll() {
		path := slices.Concat(at.Path, part)
		if bytes.HasPrefix(own.Path, path) {
			path = own.Path
		}
		if bytes.HasPrefix(path, own.Path) && w.protects(path[len(at.Path):]) {
			paths = append(paths, path)
		}
	}
	return paths
}

// literalDirectory matches the directory to which a pattern of Brigade's dialect is confined.
var literalDirectory = lazyRegexp(`^/?([^*?[{\\/][^*?[{\\]*/)`)

// LiteralPrefix returns the prefix that all keys have which match a stored pattern, or nil.
func LiteralPrefix(pattern string) []byte {
	if match := literalDirectory().FindStringSubmatch(pattern); match != nil {
		return []byte(match[1])
	}
	return nil
}

// Prefixes returns the prefixes to which the include patterns evidently limit a job, or nil if they do not.
func (f *FilterSpec) Prefixes() (prefixes Paths) {
	for _, pattern := range f.Include {
		prefix := LiteralPrefix(pattern)
		if prefix == nil || f.Patterns != "" || len(prefixes) == maxReleased {
			return nil
		}
		if !prefixes.Contains(string(prefix)) {
			prefixes = append(prefixes, prefix)
		}
	}
	return prefixes
}

// scopeOf returns the FilterSpec.Prefixes and the Spec.Selection of a job. Both are zero below level 4.
func (s *State) scopeOf(job *Job) (Paths, string) {
	var spec Spec
	if s.level < 4 || json.Unmarshal(job.Spec, &spec) != nil {
		return nil, ""
	}
	return spec.Filter.Prefixes(), spec.Selection()
}

// members returns a job followed by its children. From level 4, it omits those that are not selected.
func (s *State) members(root *Job) []*Job {
	if s.level < 4 {
		return s.family(root)
	}
	return append([]*Job{root}, s.Children(root.ID)...)
}

// isProtected reports whether a job's own cutover protects all that it selects. job may be nil.
func (s *State) isProtected(job *Job) bool {
	if job == nil || !job.writes() {
		return false
	}
	only, _ := s.scopeOf(job)
	return slices.ContainsFunc(s.destinations.writersAt(&job.Ends.Destination), func(w Writer) bool {
		unprotected := func(prefix []byte) bool { return !w.protects(prefix) }
		return w.is(job.ID) && w.Released == nil && !slices.ContainsFunc(only.OrAll(), unprotected)
	})
}

// reopenMigration forgets the cutover of a job that does not watch its source, if its next pass writes
// where that cutover does not apply: to other buckets, or to a destination that has been released. The
// records keep protecting the rest. It returns the job as it is stored then.
func (s *State) reopenMigration(old *Job) *Job {
	if s.level < 4 || old.Cutover().Ready == 0 || old.Limits.Watch.Enabled() {
		return old
	}
	protected := s.isProtected(old)
	if old.IsParent() {
		protected = !slices.ContainsFunc(cmp.Or(old.NextBuckets, &BucketList{}).Buckets, func(pair BucketPair) bool {
			child := s.jobs[ChildID(old.ID, pair.Source)]
			return !s.isProtected(child) || child.Child.Bucket.Destination != pair.Destination
		})
	}
	if protected {
		return old
	}
	job := old.withOwnWatch()
	job.Watch.Cutover = Cutover{}
	s.storeJob(job)
	return job
}

// records returns the records of a job's pass, followed by those of the changes since it began.
func (j *Job) records() []Segment { return slices.Concat(j.Audit, j.ChangeRecords) }

// remembersCopies reports whether the job's entry needs Writer.Filled.
func (j *Job) remembersCopies() bool { return j.Guard.ProtectedSince() != 0 || j.keepsNewer() }

// accountSlack is added to Writer.Accounted, in nanoseconds, because stores report whole seconds.
const accountSlack = 1e9

// account sets Writer.Accounted, once a pass has compared all keys: to the start of the pass, or to the
// time of the newest copy that it found. It also sets Writer.Wrote, and returns the job as it is stored then.
func (s *State) account(job *Job, at int64) *Job {
	if s.level < 4 || !job.writes() || !job.keepsNewer() {
		return job
	}
	if job.TasksLost > 0 { // Some keys were not compared.
		return job
	}
	began := cmp.Or(job.PassClock, job.Started) + job.SkewNanos
	s.updateWriter(job, func(w *Writer) {
		w.Accounted = cmp.Or(w.Accounted, earliest(began, job.NewestFound)+accountSlack)
		if job.Counts.Copied > 0 {
			w.Wrote = began + at - job.Started + accountSlack
		}
	})
	if job.Counts.ToDelete > 0 { // Otherwise the next pass does that, and nodes need not reopen the job.
		s.admit(job)
	}
	return s.jobs[job.ID]
}

// followsAttempt reports whether an attempt to finish a migration had begun when the job's pass did.
func (j *Job) followsAttempt() bool {
	return j.Guard != nil && j.Guard.Attempted != 0 && j.Started >= j.Guard.Attempted
}

// extendFilled keeps the records of a job's pass if they are needed, before the next pass replaces them.
func (s *State) extendFilled(job *Job) {
	c := job.Counts
	wrote := c.Copied+c.Deleted+job.Followed > 0
	foundEqual := s.level >= 4 && c.Skipped != 0
	if !job.remembersCopies() || !wrote && !foundEqual {
		return
	}
	whole := job.recordedAllOwnObjects() // The earlier records then add nothing.
	s.updateWriter(job, func(w *Writer) {
		switch renews := s.level >= 4 && w.Protected == 0; {
		case renews && (whole || w.Filled == nil):
			w.Filled = job.records()
		case renews && wrote:
			w.Filled = slices.Concat(w.Filled[max(len(w.Filled)-maxFilled, 0):], job.records())
		case wrote && len(w.Filled) < maxFilled:
			w.Filled = slices.Concat(w.Filled, job.records())
		}
	})
}

// recordedAllOwnObjects reports whether the pass has a record of every object that the job has at its
// destination.
func (j *Job) recordedAllOwnObjects() bool {
	c := j.Counts
	switch {
	case !j.passCompleted(), j.State == Failed, !j.ListedAll():
		return false
	case c.Filtered+c.Conflicts+c.Changed != 0: // An earlier pass may have copied those keys.
		return false
	}
	return c.Extra == c.Deleted // Otherwise a copy may have outlived its source.
}

// Filling is the Writer.Filled of some job, as another job sees it. The key Prefix+K of that job is the
// key Within+K in the records.
type Filling struct {
	Prefix  []byte    `json:"prefix,omitempty" level:"3"`
	Within  []byte    `json:"within,omitempty" level:"3"`
	Records []Segment `json:"records,omitempty" level:"3"`
	Own     bool      `json:"own,omitempty" level:"4"` // the records are the job's or a predecessor's
}

// FilledFor returns what is known about the objects that jobs have put at a job's destination, if it is
// protected or the job keeps newer objects. The job's own records come first.
func (s *State) FilledFor(job *Job) []Filling {
	if job.IsFollower() {
		job = s.jobs[job.Owner]
	}
	var recent []Segment // Only a watching job copies a key more than once in a pass.
	if follower := s.jobs[FollowerID(job.ID)]; follower != nil && s.level >= 4 {
		recent = slices.Concat(job.records(), follower.Audit)
	}
	return s.filledFor(job, recent)
}

// filledFor is like FilledFor, and adds recent to the job's own records.
func (s *State) filledFor(job *Job, recent []Segment) []Filling {
	if !job.writes() || !job.remembersCopies() {
		return nil
	}
	all, own := []Filling{{Records: recent, Own: s.level >= 4}}, job.Ends.Destination.Path
	for d := range s.destinations.overlapping(&job.Ends.Destination) {
		shared := min(len(own), len(d.At.Path))
		f := Filling{Prefix: d.At.Path[shared:], Within: own[shared:]}
		for i := range d.Writers {
			switch w := &d.Writers[i]; {
			case w.is(job.ID):
				all[0].Records = slices.Concat(w.Filled, recent)
			case job.Guard.ProtectedSince() == 0:
			case bytes.Equal(own, d.At.Path), isDirectory(own) && isDirectory(d.At.Path):
				f.Records = s.Complete(*w).Filled
				f.Own = s.level >= 6 && job.Guard.Earlier && w.copiesAlike(job.Ends, &d.At)
				all = append(all, f)
			}
		}
	}
	return slices.DeleteFunc(all, func(f Filling) bool { return f.Records == nil })
}

func isDirectory(path []byte) bool { return bytes.HasSuffix(path, []byte("/")) }

// Move says that the directory that was at the path From is now at To.
type Move struct {
	From []byte `json:"from,omitempty" level:"3"`
	To   []byte `json:"to,omitempty" level:"3"`
}

// MaxMoves is the maximum length of Ends.Moved.
const MaxMoves = 1024

// carryProtection extends the protection of a path to the place that its directory has been moved to.
func (s *State) carryProtection(path []byte, to *Location) {
	from := Location{Server: to.Server, Path: path, Machine: to.Machine}
	if from.Is(to) || !isDirectory(path) {
		return
	}
	for d := range s.destinations.overlapping(&from) {
		at := *to
		at.Path = slices.Concat(to.Path, d.At.Path[min(len(path), len(d.At.Path)):])
		for _, w := range d.Writers {
			writers := s.destinations.writersAt(&at)
			if w.Protected == 0 || slices.ContainsFunc(writers, func(v Writer) bool { return v.Protected == w.Protected }) {
				continue
			}
			version := shortDigest("switch", w.Protected)
			if s.destinations.hasRelocated(&at, version) {
				continue
			}
			carried := Writer{Job: w.Job, Source: w.Source, Inode: w.Inode, Left: s.index, Disowned: true, Protected: w.Protected}
			carried.Exempt, carried.Aliases, carried.SourceInode = w.Exempt, w.Aliases, w.SourceInode
			carried.Routes = movedRoutes(w.Routes, path, to.Path)
			carried.ExemptRoutes = movedRoutes(w.ExemptRoutes, path, to.Path)
			if s.level >= 6 {
				carried.Relocated = version
			}
			if len(d.At.Path) >= len(path) {
				carried.Filled, carried.Released, carried.Only = w.Filled, w.Released, w.Only
			}
			s.destinations = s.destinations.with(&at, append(writers, carried))
			s.admitAround(&at)
		}
	}
}

// segments returns the segments that the records refer to.
func (list destinations) segments() (all []Segment) {
	for _, d := range list {
		for i := range d.Writers {
			all = append(all, d.Writers[i].Segments()...)
		}
	}
	return all
}
