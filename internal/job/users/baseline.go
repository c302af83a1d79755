package users

import (
	"bytes"
	"compress/flate"
	"encoding/json"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

// Operators stop writes to the source by taking permissions away, and those changes must not reach the
// destination unnoticed. The baseline is the source's directory without them, and without secrets.

// restore returns the present directory with the earlier rules of each key that has lost write access,
// and the keys that could write and have been removed.
func restore(present, earlier *directory) (d *directory, removed []string) {
	d = present.clone()
	names := slices.Sorted(maps.Keys(earlier.Keys))
	// Restoring one key can affect another that shares a policy or a group.
	for before := 0; len(names) != before; {
		before = len(names)
		names = slices.DeleteFunc(names, func(name string) bool {
			now, exists := d.Keys[name]
			old, was := earlier.Keys[name], earlier.rightsOf(name)
			switch {
			case !old.Expires.IsZero() && old.Expires.Before(time.Now()), !old.Removed && !d.rightsOf(name).writesLess(was):
				return false
			case !exists:
				removed = append(removed, name)
			case !old.Removed && now.Parent == old.Parent:
				d.restoreKey(earlier, name)
				d.restoreKey(earlier, was.user)
			}
			return true
		})
	}
	return d, removed
}

func (d *directory) restoreKey(earlier *directory, name string) {
	k, exists := d.Keys[name]
	if !exists {
		return
	}
	old := earlier.Keys[name]
	k.Disabled, k.Policies, k.Inline = old.Disabled, old.Policies, old.Inline
	d.Keys[name] = k
	for _, id := range d.groupsOf(name) {
		g := d.Groups[id]
		g.Members = slices.DeleteFunc(slices.Clone(g.Members), func(member string) bool { return member == name })
		d.Groups[id] = g
	}
	policies := old.Policies
	for _, id := range earlier.groupsOf(name) {
		g := earlier.Groups[id]
		g.Members = slices.Sorted(slices.Values(slices.Concat(d.Groups[id].Members, []string{name})))
		d.Groups[id], policies = g, slices.Concat(policies, g.Policies)
	}
	for _, id := range policies {
		d.Policies[id] = earlier.Policies[id]
	}
}

// usedPolicies returns the names of the policies that a user or a group has.
func (d *directory) usedPolicies() map[string]bool {
	used := map[string]bool{}
	for _, k := range d.Keys {
		for _, name := range k.Policies {
			used[name] = true
		}
	}
	for _, g := range d.Groups {
		for _, name := range g.Policies {
			used[name] = true
		}
	}
	return used
}

// encodeBaseline returns nil if the baseline is too large for the state.
func encodeBaseline(d *directory, removed []string) []byte {
	d = d.clone()
	used := d.usedPolicies()
	maps.DeleteFunc(d.Policies, func(name string, _ policy) bool { return !used[name] })
	for _, name := range removed {
		d.Keys[name] = key{Removed: true}
	}
	var data bytes.Buffer
	w, _ := flate.NewWriter(&data, flate.BestCompression) // The level is valid.
	if json.NewEncoder(w).Encode(d) != nil || w.Close() != nil || data.Len() > fsm.MaxUsersBaseline {
		return nil
	}
	return data.Bytes()
}

// decodeBaseline returns an empty directory if there is no baseline.
func decodeBaseline(data []byte) *directory {
	d := newDirectory()
	_ = json.NewDecoder(io.LimitReader(flate.NewReader(bytes.NewReader(data)), 4*maxArchive)).Decode(d)
	return d
}
