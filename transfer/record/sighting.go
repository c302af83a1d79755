package record

// Sighting is what a job has found out about a key to which another job has moved an object.
type Sighting string

// The values of Record.Sighting.
const (
	SightingGone    Sighting = "gone"    // the key had no object, so the job has created one
	SightingHeld    Sighting = "held"    // the job's source has the content of the destination object
	SightingDropped Sighting = "dropped" // the job's source no longer has the key
)
