package fsm

// Writer is a job that writes, or wrote, to a destination, or that has found differences there. The
// fields of the embedded types are stored as its own, in this order.
type Writer struct {
	Job    string   `json:"job,omitempty" level:"3"`
	Source Location `json:"source,omitzero" level:"3"`
	Inode  string   `json:"inode,omitempty" level:"3"` // see Ends
	// Left is the Raft index at which the job was removed or pointed elsewhere, or 0.
	Left uint64 `json:"left,omitempty" level:"3"`
	// Disowned is set if an operator has given up the job's objects, so that other jobs may delete them.
	Disowned bool `json:"disowned,omitempty" level:"3"`
	// Protected is when the job's cutover became ready, or 0. No job changes newer objects.
	Protected int64 `json:"protected,omitempty" level:"3"`
	// Filled holds records of the job's passes, oldest first, if a cutover protects the destination or the
	// job keeps newer objects. They show which objects are the job's, and which have been deleted since.
	Filled []Segment `json:"filled,omitempty" level:"3"`
	// Brought and Filter are DeleteLimits.Brought and PendingFilter as of the job's last pass.
	Brought int64  `json:"brought,omitempty" level:"3"`
	Filter  string `json:"filter,omitempty" level:"3"`
	// Found is set in the entry of a verify job. Left is then the index of its latest difference.
	Found *Finding `json:"found,omitempty" level:"3"`
	// Moves is set once the job has begun a pass that deletes source objects, which leaves their only
	// copies here.
	Moves bool `json:"moves,omitempty" level:"3"`

	// ID is set in an entry that was loaded from another local job; see LoadDestinations.
	ID string `json:"id,omitempty" level:"4"`
	// Attempted is when the first attempt to finish the job's migration began, or 0. It is kept only
	// while no attempt has succeeded.
	Attempted int64 `json:"attempted,omitempty" level:"4"`
	MovedRecords
	SwitchScope
	// Bucket describes a bucket that Brigade manages or has migrated to, or is nil. For a current entry, see
	// State.Complete.
	Bucket *Bucket `json:"bucket,omitempty" level:"4"`
	MoveActivity

	// Exempt holds the jobs that wrote here before the cutover, and that an operator has released.
	Exempt []string `json:"exempt,omitempty" level:"5"`
	// Waves holds the later cutovers that have extended Protected, oldest first.
	Waves []Wave `json:"waves,omitempty" level:"5"`
	// Aliases holds further values of Source.Server, at which its remotes have pointed.
	Aliases []string `json:"aliases,omitempty" level:"5"`
	// SourceInode is the Ends.SourceInode with which the job set Protected.
	SourceInode string `json:"source_inode,omitempty" level:"5"`
	Provenance
	EarlierWriters
	PathNames

	// Copies holds all records of a finished job that expired while it had a neighbor, unless it is Disowned.
	Copies []Segment `json:"copies,omitempty" level:"6"`
	// Vanished is set if the source's bucket no longer existed when Protected was set.
	Vanished bool `json:"vanished,omitempty" level:"6"`
	// Identities is the Users.Shared with which the job's parent set Protected. Only the entries of its
	// first buckets have it.
	Identities []byte `json:"identities,omitempty" level:"7"`
}

// MovedRecords names the objects that a move has brought to a destination.
type MovedRecords struct {
	// Moved holds the records that name the objects that the job has moved here. Moving is set if they
	// may lack some, because its pass has not ended. For a current entry, see State.Complete.
	Moved  []Segment `json:"moved,omitempty" level:"4"`
	Moving bool      `json:"moving,omitempty" level:"4"`
	// Unsettled holds the records of objects that may have left the source although Moved lacks them,
	// because their tasks were interrupted. For a current entry, State.Complete adds the running tasks.
	Unsettled []Segment `json:"unsettled,omitempty" level:"4"`
}

// SwitchScope limits the keys and the objects that a Writer protects.
type SwitchScope struct {
	// Released and ReleasedMoves hold the parts of the destination to which Protected and Moves no
	// longer apply.
	Released      Paths `json:"released,omitempty" level:"4"`
	ReleasedMoves Paths `json:"released_moves,omitempty" level:"4"`
	// Only, if not nil, holds the prefixes to which Protected is limited.
	Only Paths `json:"only,omitempty" level:"4"`
	// Selection is the Spec.Selection with which the job set Protected.
	Selection string `json:"selection,omitempty" level:"4"`
	// Accounted is a time by the destination's clock, or 0. Filled has all of the job's objects that were
	// stored since then. It is set when the first pass with MigrationSpec.KeepNewer has compared all keys.
	Accounted int64 `json:"accounted,omitempty" level:"4"`
	// Wrote is when the last pass of such a job that copied anything ended, by the destination's clock, or 0.
	// Other migrations from the same source do not take earlier objects for an application's.
	Wrote int64 `json:"wrote,omitempty" level:"4"`
}

// MoveActivity lets other jobs see whether a move is deleting objects.
type MoveActivity struct {
	// Activity is "" unless the job is a move. BusySince is when it became MoveBusy, by the leader's clock,
	// and ActivityIndex is the Raft index at which Activity last changed.
	Activity      Activity `json:"activity,omitempty" level:"5"`
	BusySince     int64    `json:"busy_since,omitempty" level:"5"`
	ActivityIndex uint64   `json:"activity_index,omitempty" level:"5"`
	// Sightings is the job's Job.Sightings. For a current entry, see State.Complete.
	Sightings []Segment `json:"sightings,omitempty" level:"5"`
}

// Provenance is set in a copy of an entry that has followed its objects to another location.
type Provenance struct {
	// Origin identifies the entry that a Carrier has copied, and is "" unless this entry is such a copy.
	Origin string `json:"origin,omitempty" level:"5"`
	// Via holds the locations from which a copy has come.
	Via []Location `json:"via,omitempty" level:"5"`
	// Within is set in a copy of a part of an entry. The key K here is Within+K in its records.
	Within []byte `json:"within,omitempty" level:"5"`
}

// EarlierWriters identifies the jobs that wrote to a destination before its cutover.
type EarlierWriters struct {
	// Earlier holds the sources of jobs that wrote to any address of the location before the cutover.
	Earlier []Location `json:"earlier,omitempty" level:"5"`
	// Routes holds the routes of the jobs that wrote here before the cutover, and ExemptRoutes those that an
	// operator has released.
	Routes       []Route `json:"routes,omitempty" level:"6"`
	ExemptRoutes []Route `json:"exempt_routes,omitempty" level:"6"`
	// BoundPass is when the job's last pass began if it has Guard.Earlier, and otherwise 0. For a current
	// entry, see State.Complete.
	BoundPass int64 `json:"bound_pass,omitempty" level:"6"`
}

// PathNames holds the paths by which a job has named its directories.
type PathNames struct {
	// Named is the last Ends.Named that the job has had here.
	Named []byte `json:"named,omitempty" level:"6"`
	// SourceNamed is the path by which the job names its source, if that differs from Source.Path.
	SourceNamed []byte `json:"source_named,omitempty" level:"6"`
	// Relocated is set in the copy of an entry whose directory has been moved, and identifies the version that
	// was copied. It outlasts a release of the copy.
	Relocated string `json:"relocated,omitempty" level:"6"`
}
