package record

import "time"

// Version is the outcome of an additional record, which describes one entry in the history of a
// key. The key also has a record of its own, and only that one counts as an object.
const Version Outcome = "version"

// History summarizes the history of a key in a job that copies all versions. The Size of its record
// is that of all versions together, and the Version is a digest of the history rather than an ETag.
type History struct {
	Versions int64 `json:"versions"`           // versions that both stores have
	Markers  int64 `json:"markers,omitempty"`  // delete markers that both stores have
	Written  int64 `json:"written,omitempty"`  // versions and markers that the task wrote
	Surplus  int64 `json:"surplus,omitempty"`  // entries in the state EntrySurplus
	Omitted  int64 `json:"omitted,omitempty"`  // entries in the state EntryOmitted
	Withheld int64 `json:"withheld,omitempty"` // entries in the state EntryWithheld
	Locked   int64 `json:"locked,omitempty"`   // versions whose retention or legal hold was confirmed
	Deleted  bool  `json:"deleted,omitempty"`  // the newest entry is a delete marker
	// Own is set if an earlier pass wrote the destination's history, and the record may get no evidence.
	Own bool `json:"own,omitempty"`
}

// EntryState describes where an entry of a history exists.
type EntryState string

// The states of an entry.
const (
	EntryCopied  EntryState = "copied"  // written by this task
	EntryPresent EntryState = "present" // found at the destination
	// EntrySurplus is an entry of the destination that is not paired with one of the source, such as a
	// version that has expired there, a damaged copy, or another client's write.
	EntrySurplus EntryState = "surplus"
	// EntryOmitted is an entry without data that the destination does not store: a delete marker that
	// hides no version, or an entry of a folder marker.
	EntryOmitted EntryState = "omitted"
	// EntryWithheld is an entry that a job does not copy back to the old server, which already lacked it at
	// the switch.
	EntryWithheld EntryState = "withheld"
)

// SurplusCause explains a surplus version.
type SurplusCause string

// The known causes of a surplus version.
const (
	CauseRepeated SurplusCause = "repeated" // the source has the version, or another with its content
	CauseErased   SurplusCause = "erased"   // the job has copied it from a version that the source no longer has
)

// Entry maps a version or delete marker of the source to its copy.
type Entry struct {
	Index  int64      `json:"index"` // the position among the key's entries, from 0 for the oldest
	State  EntryState `json:"state"`
	Marker bool       `json:"marker,omitempty"` // the entry is a delete marker

	SourceID        string    `json:"source_id,omitempty"` // "" for a surplus entry
	SourceTime      time.Time `json:"source_time,omitzero"`
	DestinationID   string    `json:"destination_id,omitempty"` // "" for an omitted or withheld entry
	DestinationTime time.Time `json:"destination_time,omitzero"`

	// Cause may be set for a surplus version.
	Cause SurplusCause `json:"cause,omitempty"`
	// CopyOf is the ID of the source version from which a migration has copied this one in an earlier pass. It
	// is set only in a history with surplus entries.
	CopyOf string `json:"copy_of,omitempty"`

	// Lock is the lock that was read from the destination. It is nil if there is none, or if the job
	// does not preserve locks.
	Lock *Lock `json:"lock,omitempty"`
}

// Lock is the retention and legal hold of one version.
type Lock struct {
	Mode      string    `json:"mode,omitempty"` // GOVERNANCE or COMPLIANCE; "" without retention
	Until     time.Time `json:"until,omitzero"`
	LegalHold bool      `json:"legal_hold,omitempty"`
	EventHold bool      `json:"event_hold,omitempty"`
}
