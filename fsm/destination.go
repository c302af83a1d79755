package fsm

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"iter"
	"reflect"
	"slices"
	"strings"
)

// A destination has a record of its own, because its protection, its deletion baseline and its other
// writers concern every job that writes there. admission.go applies the records to jobs.

// MaxFormerWriters is the number of entries for removed jobs that all records together may have.
const MaxFormerWriters = 10_000

// Location is a resolved source or destination, which is the same however its URL is spelled.
type Location struct {
	// Server is the URL scheme, followed by the scope in which bucket names are unique.
	Server string `json:"server,omitempty" level:"3"`
	// Path is BUCKET/PREFIX/ or an absolute directory. It ends in a slash, except for a single object.
	Path []byte `json:"path,omitempty" level:"3"`
	// Machine is set for a directory on a local file system.
	Machine string `json:"machine,omitempty" level:"3"`
	// View is a digest of the mount and the options that determine which files a directory shows.
	View string `json:"view,omitempty" level:"3"`
	// Node resolved the location, and found the directory on Volume. Together they distinguish
	// machines that were cloned from one image.
	Node   string `json:"node,omitempty" level:"3"`
	Volume string `json:"volume,omitempty" level:"3"`
}

// Ends holds the locations of a job. It is immutable. Destination is zero for a list job.
type Ends struct {
	Source      Location `json:"source,omitzero" level:"3"`
	Destination Location `json:"destination,omitzero" level:"3"`
	// Inode identifies a destination directory wherever it is moved within its file system, or is "".
	Inode string `json:"inode,omitempty" level:"3"`
	// Moved holds the protected directories that have been moved to a path that overlaps Destination.
	Moved []Move `json:"moved,omitempty" level:"3"`
	// SourceInode is like Inode, for a source directory.
	SourceInode string `json:"source_inode,omitempty" level:"5"`
	// RetiredInode is the Writer.SourceInode of a retired directory that contains the source, or "".
	RetiredInode string `json:"retired_inode,omitempty" level:"5"`
	// Named is the path by which the job names its destination directory, if that leads through a link.
	Named []byte `json:"named,omitempty" level:"6"`
	// SourceMoved is like Moved, for the source of a migration.
	SourceMoved []Move `json:"source_moved,omitempty" level:"6"`
	// SourceAliases holds other paths that lead to the source through links, in the form of Location.Path.
	SourceAliases [][]byte `json:"source_aliases,omitempty" level:"6"`
	// WriteOnly is set if the destination denies listing, so that the pass records only the source's keys.
	WriteOnly bool `json:"write_only,omitempty" level:"6"`
}

// At returns the ends without the fields that a feature level lacks. e may be nil.
func (e *Ends) At(level int) *Ends {
	if e == nil || level >= 6 {
		return e
	}
	e = clone(e)
	e.Named, e.SourceMoved, e.SourceAliases, e.WriteOnly = nil, nil, nil, false
	if level < 5 {
		e.SourceInode, e.RetiredInode = "", ""
	}
	return e
}

func (e *Ends) check() error {
	if e == nil {
		return nil
	}
	tooLong := func(m Move) bool { return max(len(m.From), len(m.To)) > 2*maxKey }
	if len(e.Moved) > MaxMoves || len(e.Inode) > maxName || slices.ContainsFunc(e.Moved, tooLong) {
		return invalid("a job has too many moved directories, or their paths are too long")
	}
	if len(e.SourceMoved) > MaxMoves || len(e.Named) > 2*maxKey || slices.ContainsFunc(e.SourceMoved, tooLong) {
		return invalid("a job has too many moved directories, or their paths are too long")
	}
	isLongAlias := func(alias []byte) bool { return len(alias) > 2*maxKey }
	if len(e.SourceAliases) > MaxMoves || slices.ContainsFunc(e.SourceAliases, isLongAlias) {
		return invalid("a job's source has too many other paths, or they are too long")
	}
	if max(len(e.SourceInode), len(e.RetiredInode)) > maxName {
		return invalid("the identity of a job's source is too long")
	}
	for _, l := range []*Location{&e.Source, &e.Destination} {
		if len(l.Path) > 2*maxKey || max(len(l.Server), len(l.Machine), len(l.View), len(l.Node), len(l.Volume)) > maxKey {
			return invalid("the location of a job is too long")
		}
	}
	return nil
}

// compare orders locations so that those below a path follow it.
func (l *Location) compare(m *Location) int {
	return cmp.Or(strings.Compare(l.Server, m.Server), bytes.Compare(l.Path, m.Path), strings.Compare(l.Machine, m.Machine))
}

// Is reports whether l and m are the same place.
func (l *Location) Is(m *Location) bool { return l.compare(m) == 0 }

// Overlaps reports whether one location may contain the other.
func (l *Location) Overlaps(m *Location) bool {
	if l.Server != m.Server || onDifferentMachines(l.Machine, m.Machine) {
		return false
	}
	return bytes.HasPrefix(l.Path, m.Path) || bytes.HasPrefix(m.Path, l.Path)
}

// onDifferentMachines reports whether two values of Location.Machine are certainly different disks. A
// directory without a machine is on a network file system, which any machine may have mounted.
func onDifferentMachines(a, b string) bool { return a != b && a != "" && b != "" }

// directory returns the path to which the keys at l are relative.
func (l *Location) directory() []byte { return l.Path[:bytes.LastIndexByte(l.Path, '/')+1] }

// sameStorage reports whether equal paths in l and m are certainly the same objects.
func (l *Location) sameStorage(m *Location) bool {
	if l.Server != m.Server || l.Machine != m.Machine || l.View != m.View {
		return false
	}
	return l.Node == m.Node || l.Volume == m.Volume // Otherwise one machine may be a clone of the other.
}

// Destination is the record of one location that jobs write to. It is immutable.
type Destination struct {
	At      Location `json:"at,omitzero" level:"3"` // only Server, Path and Machine are set
	Writers []Writer `json:"writers,omitempty" level:"3"`
}

// is reports whether w is the current entry of the job with the given ID.
func (w *Writer) is(job string) bool { return w.Job == job && w.Left == 0 }

// Matters reports whether other jobs need w.
func (w *Writer) Matters() bool { return w.Restricts() || w.informs() }

// informs reports whether w has facts that let other jobs do more.
func (w *Writer) informs() bool {
	switch {
	case w.Bucket != nil, w.Wrote != 0: // They describe the job's work to later migrations.
		return true
	case w.BoundPass != 0: // A later job with the same route may change its copies.
		return true
	case w.Relocated != "": // It keeps a released copy from being made again.
		return true
	}
	return w.Sightings != nil
}

// Restricts reports whether w can still restrict a job.
func (w *Writer) Restricts() bool {
	switch {
	case !w.Disowned: // Other jobs must not delete its objects.
		return true
	case w.Protected != 0, w.Attempted != 0: // Applications may be writing here.
		return true
	case w.Brought > 0: // The next job with the same ends inherits the baseline.
		return true
	case w.Found != nil: // The next copy job must replace the objects that differ.
		return true
	}
	return w.HoldsMoved()
}

// HoldsMoved reports whether the destination may have the only copies of objects that the job has moved.
// For a current entry, call State.Complete first.
func (w *Writer) HoldsMoved() bool { return w.NamesMoved() || w.Moves && w.Moving }

// NamesMoved reports whether w has records of objects that the job has, or may have, moved.
func (w *Writer) NamesMoved() bool { return w.Moves && (w.Moved != nil || w.Unsettled != nil) }

// Complete returns an entry with what a current one leaves to its job: Moved, Moving, Bucket,
// Sightings, BoundPass, and the part of Filled that the present pass adds.
func (s *State) Complete(w Writer) Writer {
	job := s.jobs[w.Job]
	if w.Left != 0 || job == nil {
		return w
	}
	if w.Moves {
		s.addMoved(&w, job)
	}
	ranAfterSwitch := w.Protected != 0 && job.Started > w.Protected
	copiedAfterSwitch := s.level >= 4 && ranAfterSwitch && job.Counts.Copied > 0
	w.BoundPass = s.boundPass(job)
	if copiedAfterSwitch || w.BoundPass != 0 {
		w.Filled = slices.Concat(w.Filled, job.records())
	}
	w.Bucket, w.Sightings = job.Bucket.shared(), job.Sightings
	w.Activity, w.BusySince = s.activityOf(job)
	return w
}

func (s *State) addMoved(w *Writer, job *Job) {
	root := cmp.Or(s.jobs[job.Root()], job)
	hasBegun := job.Limits.Move && job.Pass > 0
	inPass := !job.Rests() && job.Held == nil
	w.Moving = hasBegun && (inPass || root.Watching())
	if s.hasMoved(job) {
		w.Moved = s.movedRecords(job)
	}
	w.addUnsettled(slices.Concat(s.unsettled(job.ID), s.unsettled(FollowerID(job.ID))))
}

// Segments returns the segments that the entry refers to.
func (w *Writer) Segments() []Segment {
	return slices.Concat(w.Filled, w.Moved, w.Unsettled, w.Sightings, w.Copies, cmp.Or(w.Found, &Finding{}).Failed)
}

// ID returns the name under which operators see the record.
func (d *Destination) ID() string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q", d.At.Server, d.At.Path, d.At.Machine))
	return hex.EncodeToString(sum[:6])
}

// Overlapping yields those of the ordered records that are at, above or below a location.
func Overlapping(records []*Destination, at *Location) iter.Seq[*Destination] {
	return destinations(records).overlapping(at)
}

// WithWriters returns the ordered records in which a location has the given writers, apart from those
// that do not matter. It does not modify records.
func WithWriters(records []*Destination, at *Location, writers []Writer) []*Destination {
	return destinations(records).with(at, writers)
}

// Destinations returns all records, ordered by server and path. The caller must not modify them.
func (s *State) Destinations() []*Destination { return s.destinations }

// destinations is a list of records in the order of Location.compare. It is copied on write.
type destinations []*Destination

func (list destinations) search(at *Location) (i int, found bool) {
	return slices.BinarySearchFunc(list, at, func(d *Destination, at *Location) int { return d.At.compare(at) })
}

// overlapping yields the records at, above and below a location.
func (list destinations) overlapping(at *Location) iter.Seq[*Destination] {
	return func(yield func(*Destination) bool) {
		for n := 1; n <= len(at.Path); n++ {
			path, whole := at.Path[:n], n == len(at.Path)
			isDir := path[n-1] == '/'
			if !isDir && !whole {
				continue
			}
			i, _ := list.search(&Location{Server: at.Server, Path: path})
			withDescendants := whole && isDir // Those of a parent directory include the siblings of at.
			for _, d := range list[i:] {
				if d.At.Server != at.Server || !bytes.HasPrefix(d.At.Path, path) {
					break
				}
				if len(d.At.Path) > n && !withDescendants {
					break
				}
				if !onDifferentMachines(d.At.Machine, at.Machine) && !yield(d) {
					return
				}
			}
		}
	}
}

// writersAt returns the writers of exactly the given location, in a new slice.
func (list destinations) writersAt(at *Location) []Writer {
	if i, found := list.search(at); found {
		return slices.Clone(list[i].Writers)
	}
	return nil
}

// with returns the list in which a location has the given writers. It omits those that do not matter.
func (list destinations) with(at *Location, writers []Writer) destinations {
	writers = slices.DeleteFunc(writers, func(w Writer) bool { return !w.Matters() })
	for i := range writers {
		if !writers[i].NeedsFilled() {
			writers[i].Filled = nil
		}
	}
	i, found := list.search(at)
	rest := list[i:]
	if found {
		rest = rest[1:]
	}
	if len(writers) == 0 {
		return slices.Concat(list[:i], rest)
	}
	d := &Destination{Location{Server: at.Server, Path: at.Path, Machine: at.Machine}, writers}
	return slices.Concat(list[:i], destinations{d}, rest)
}

// writes reports whether a job has an entry in the record of its destination.
func (j *Job) writes() bool { return j.Type == TypeCopy && j.Ends != nil && !j.IsFollower() }

// updateWriter changes the entry of a job, which it creates if necessary.
func (s *State) updateWriter(job *Job, change func(*Writer)) {
	if !job.writes() {
		return
	}
	at := &job.Ends.Destination
	writers := s.destinations.writersAt(at)
	i := slices.IndexFunc(writers, func(w Writer) bool { return w.is(job.ID) })
	if i < 0 {
		i, writers = len(writers), append(writers, Writer{Job: job.ID})
	}
	was := writers[i]
	w := &writers[i]
	w.Source, w.Inode, w.Moves = job.Ends.Source, job.Ends.Inode, w.Moves || job.Limits.Move && s.level < 4
	if job.Ends.Named != nil {
		w.Named = job.Ends.Named
	}
	change(w)
	readmit := changesGuards(&was, w) // The next step may overwrite *w.
	if !reflect.DeepEqual(&was, w) {
		s.destinations = s.destinations.with(at, writers)
	}
	if readmit || was.Activity != w.Activity {
		s.admitAround(at)
	}
}

// changesGuards reports whether the change of an entry from was to now may change the Guard of a job,
// apart from a change of Activity.
func changesGuards(was, now *Writer) bool {
	switch {
	case !was.Source.Is(&now.Source), !was.Source.sameStorage(&now.Source): // It copies other objects.
		return true
	case was.Left != now.Left:
		return true
	case was.Protected != now.Protected, was.Attempted != now.Attempted: // A cutover has begun or ended.
		return true
	case len(was.Released) != len(now.Released), len(was.Only) != len(now.Only): // It covers other keys.
		return true
	}
	return was.Moves != now.Moves || len(was.ReleasedMoves) != len(now.ReleasedMoves)
}

// saveBaseline copies a job's deletion baseline to its entry.
func (s *State) saveBaseline(job *Job) {
	s.updateWriter(job, func(w *Writer) { w.Brought, w.Filter = job.PendingBaseline() })
}

// PendingBaseline returns the DeleteLimits.Brought and PendingFilter with which another job would have
// to start, to continue where this one is.
func (j *Job) PendingBaseline() (brought int64, filter string) {
	l := j.heldUntilNow(3)
	if l.Brought+l.Shelved == 0 {
		return 0, ""
	}
	return l.Brought + l.Shelved, cmp.Or(l.PendingFilter, j.filterKey())
}

// leave ends a job's part in its destination. If disown is set, other jobs may delete its objects.
func (s *State) leave(job *Job, disown bool) {
	s.saveBaseline(job)
	s.keepBucket(job)
	if job.Sightings != nil {
		s.forgetOldestBucket()
	}
	if s.level >= 4 {
		s.extendFilled(job)
	}
	if s.level >= 6 && job.writes() {
		s.formerRoutes = WithFormerRoutes(s.formerRoutes, job.route())
	}
	s.updateWriter(job, func(w *Writer) {
		w.BoundPass = s.boundPass(job)
		if !disown {
			w.Copies = s.copiesToLeave(job, w)
		}
		if w.Moves && s.level >= 4 {
			s.addMoved(w, job)
			w.Moving = w.Moving && !job.Rests()
		}
		if w.Activity != "" {
			w.Activity, w.BusySince = MoveStopped, 0
		}
		w.Left, w.Disowned, w.Wrote, w.Sightings = s.index, disown, 0, job.Sightings
	})
}

// roomToLeave reports whether the records can keep the entries of a job and its children after it has
// been removed.
func (s *State) roomToLeave(job *Job, disown bool) bool {
	leaving := map[string]bool{}
	for _, j := range s.family(job) {
		leaving[j.ID] = true
	}
	former, added := 0, 0
	for _, d := range s.destinations {
		for _, w := range d.Writers {
			if s.level >= 4 {
				w = s.Complete(w)
			}
			counts := w.Left != 0 && w.Restricts()
			w.Disowned = disown
			leaves := leaving[w.Job] && (w.Left == 0 || w.Found != nil)
			if leaves && w.Restricts() {
				added++
			} else if counts {
				former++
			}
		}
	}
	return added == 0 || former+added <= MaxFormerWriters
}

// family returns a job followed by its children.
func (s *State) family(job *Job) []*Job { return append([]*Job{job}, s.allChildren(job.ID)...) }

// locate records the locations that a stored job resolves to. At a new destination, the job takes
// over the baseline of the jobs that copied the same source there, so that submitting it again does
// not get around delete.max_share.
func (s *State) locate(old *Job, ends *Ends) {
	if ends == nil {
		return
	}
	job := clone(old)
	job.Ends = ends
	arrives := old.Ends == nil || old.Ends.Destination.compare(&ends.Destination) != 0
	if arrives {
		s.leave(old, true)
		job.Adopted = 0
	}
	if arrives && job.writes() {
		s.inheritBaseline(job)
	}
	s.storeJob(job)
	s.updateWriter(job, func(w *Writer) {
		if job.Limits.Move {
			w.Moves, w.ReleasedMoves = true, nil
		}
		if s.level >= 6 {
			w.SourceNamed = job.namedPath("source", &ends.Source)
		}
	})
	if s.level >= 4 && job.writes() { // The guard also depends on the spec.
		s.admit(s.jobs[job.ID])
	}
	if at := &ends.Destination; at.Server == "file" {
		for _, m := range ends.Moved {
			s.carryProtection(m.From, &Location{Server: at.Server, Path: m.To, Machine: at.Machine})
		}
		if old.Ends != nil {
			s.carryProtection(old.Ends.Destination.Path, at)
		}
	}
}

// inheritBaseline raises a job's DeleteLimits.Brought to that of other jobs with the same ends. The
// caller must own job.
func (s *State) inheritBaseline(job *Job) {
	at, l := &job.Ends.Destination, &job.Limits.Delete
	writers := s.destinations.writersAt(at)
	for i := range writers {
		w := &writers[i]
		if w.Brought == 0 || w.Source.compare(&job.Ends.Source) != 0 {
			continue
		}
		if w.Brought > l.Brought {
			l.Brought, l.PendingFilter = w.Brought, w.Filter
		}
		if w.Left != 0 {
			w.Brought, w.Filter = 0, "" // The job carries it from now on.
		}
	}
	s.destinations = s.destinations.with(at, writers)
}

// LocateJob records the locations of a job whose last pass began below level 3. Later passes have
// them in StartPass. It has no effect on a job that has been located.
type LocateJob struct {
	Job   string `json:"job,omitempty" level:"3"`
	Nonce []byte `json:"nonce,omitempty" level:"3"`
	Ends  Ends   `json:"ends,omitzero" level:"3"`
}

// Unlocated returns the jobs that need a LocateJob, ordered by ID.
func (s *State) Unlocated() []*Job {
	return slices.DeleteFunc(s.AllJobs(""), func(j *Job) bool {
		copiesObjects := j.Type == TypeCopy && !j.IsParent()
		hasRun := j.Pass > 0 || j.Incarnation > 0
		return j.Ends != nil || !copiesObjects || !hasRun
	})
}

func (s *State) locateJob(old *Job, c LocateJob) error {
	if err := c.Ends.check(); err != nil || old.Ends != nil {
		return err
	}
	if old.IsParent() {
		return ErrJobState
	}
	s.locate(old, &c.Ends)
	job := s.jobs[old.ID]
	s.saveBaseline(job)
	cutover := s.jobs[job.Root()].Cutover()
	s.updateWriter(job, func(w *Writer) { w.Protected = cutover.Ready })
	if cutover.Stage == CutoverReady { // Below level 3, that did not require a verdict.
		root := s.jobs[job.Root()].withOwnWatch()
		root.openGap("the cutover became ready before the upgrade", cutover.Ready)
		s.putJob(root)
	}
	return nil
}
