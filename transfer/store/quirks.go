package store

// Compatible is a store whose server may be any implementation of its API.
type Compatible interface {
	// MayIgnoreHeaders reports whether the server might accept a write although its condition is
	// false, or store other metadata than it was sent. A successful response then proves neither.
	MayIgnoreHeaders() bool
	// Workarounds describes, in one sentence each, how the store has adapted to its server so far.
	Workarounds() []string
}

// MayIgnoreHeaders is like Compatible.MayIgnoreHeaders, and returns false for other stores.
func MayIgnoreHeaders(s Source) bool {
	c, ok := s.(Compatible)
	return ok && c.MayIgnoreHeaders()
}

// The results of Recognizer.Software on which behavior depends.
const (
	SoftwareMinIO     = "MinIO"
	SoftwareSeaweedFS = "SeaweedFS"
)

// Recognizer is a store that recognizes its server's software from earlier responses.
type Recognizer interface {
	// Software returns the name of the software behind any proxy, or "" if it is unknown.
	Software() string
}

// SoftwareOf is like Recognizer.Software, and returns "" for other stores.
func SoftwareOf(s Source) string {
	if r, ok := s.(Recognizer); ok {
		return r.Software()
	}
	return ""
}

// LacksTagging reports whether a store's server is known to be unable to tag the object at key.
func LacksTagging(s Source, key string) bool {
	t, ok := s.(interface{ LacksTagging(key string) bool })
	return ok && t.LacksTagging(key)
}

// NoteWorkaround reports to a store how its caller has adapted to the server, so that the store warns of it
// once and lists it among its Workarounds. It returns false if the store keeps no such list.
func NoteWorkaround(s any, text string) bool {
	noter, ok := s.(interface{ NoteWorkaround(text string) bool })
	return ok && noter.NoteWorkaround(text)
}
