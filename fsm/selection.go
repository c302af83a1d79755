package fsm

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
)

// Selection returns a short hash of the patterns, minimum size and list of a description. It is
// empty if there are none, so that every key is selected. Filter.Since is not part of it.
func (s *Spec) Selection() string {
	f := &s.Filter
	if len(f.Include)+len(f.Exclude)+len(s.List) == 0 && f.MinSize == 0 && f.KeysFrom == "" {
		return ""
	}
	// These types always encode. The result is stored, so the order of the values must not change.
	text, _ := json.Marshal([]any{f.Include, f.Exclude, f.MinSize, f.KeysFrom, f.KeysHidden, s.List})
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:12])
}

// selection returns the Selection of the job's description, and whether its passes visit all of
// those keys, whatever their age.
func (j *Job) selection() (hash string, anyAge bool) {
	var spec Spec
	if json.Unmarshal(j.Spec, &spec) != nil {
		return "", false
	}
	return spec.Selection(), spec.Filter.Since == 0
}
