package client

// Request and response headers.
const (
	IndexHeader   = "Brigade-Index"        // the log index at the time of the response
	StaleHeader   = "Brigade-Stale"        // "true" if the node knows no leader, so the state may be out of date
	KeyHeader     = "Idempotency-Key"      // makes a request safe to repeat
	ReplayHeader  = "Idempotency-Replayed" // "true" if the request had already taken effect under its key
	RequestHeader = "Brigade-Request-Id"   // identifies the request in the log and the history
	VersionHeader = "Brigade-Version"      // the sender's version; nodes send it only to callers with a token
)

// Freshness identifies the version of the state that a response reflects. Its fields are empty if
// the document does not come from a cluster.
type Freshness struct {
	Index uint64 `json:"index,omitempty"` // Log index, which increases with every change.
	// Whether the node has no contact with a leader, so that the state may be out of date.
	Stale bool `json:"stale,omitempty"`
	// What the cluster needs to elect a leader. It is set only with stale, and only if the node knows.
	Halt *Halt `json:"halt,omitempty"`
}

// Stamp sets f to v. The server calls it on every response that embeds a Freshness.
func (f *Freshness) Stamp(v Freshness) { *f = v }
