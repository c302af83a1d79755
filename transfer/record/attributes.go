package record

import (
	"slices"
	"strings"
)

// EqualAttributes shows that a pass has found the attributes of a file and its copy equal, after it
// had read the ctimes in its record. The zero value shows nothing.
type EqualAttributes struct {
	// Scope identifies the attributes that were compared, and the conditions under which they were
	// read.
	Scope string
	// OneName is set if neither file had another hard link.
	OneName bool
}

// These entries of Record.Refreshed hold an EqualAttributes. They are not kinds of losses.
const (
	scopePrefix = "attributes "
	oneName     = "one_name"
)

// NoteEqualAttributes adds a to the record, unless it is zero.
func (r *Record) NoteEqualAttributes(a EqualAttributes) {
	if a.Scope == "" {
		return
	}
	r.Refreshed = append(slices.Clip(r.Refreshed), scopePrefix+a.Scope)
	if a.OneName {
		r.Refreshed = append(r.Refreshed, oneName)
	}
}

// EqualAttributes returns the argument of NoteEqualAttributes.
func (r *Record) EqualAttributes() EqualAttributes {
	for _, entry := range r.Refreshed {
		if scope, ok := strings.CutPrefix(entry, scopePrefix); ok {
			return EqualAttributes{Scope: scope, OneName: slices.Contains(r.Refreshed, oneName)}
		}
	}
	return EqualAttributes{}
}
