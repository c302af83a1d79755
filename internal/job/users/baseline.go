package users

import (
	"bytes"
	"compress/flate"
	"encoding/json"
	"io"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

// baseline is the source's directory without the revocations that the operator has yet to accept.
// Operators stop writes by revoking permissions, and that must not reach the destination unnoticed.
type baseline struct {
	*directory
	Removed []string `json:",omitempty"` // keys that could write, and whose removal has not been accepted
	Kept    []string `json:",omitempty"` // keys whose removal or loss of write access has been accepted
}

// next returns the baseline for the present directory. If keep is set, it accepts all revocations, so that
// they can no longer be restored.
func (b baseline) next(present *directory, keep bool) baseline {
	restored, removed := restore(present, b.directory)
	removed = slices.DeleteFunc(append(removed, b.Removed...), present.has)
	kept := slices.DeleteFunc(slices.Clone(b.Kept), func(name string) bool {
		return b.rightsOf(name).writesLess(restored.rightsOf(name)) // The key has regained write access.
	})
	if !keep {
		return baseline{restored, removed, kept}
	}
	kept = append(kept, removed...)
	for name := range present.Keys {
		if !sameRights(restored, present, name) {
			kept = append(kept, name)
		}
	}
	slices.Sort(kept)
	return baseline{directory: present, Kept: slices.Compact(kept)}
}

func sameRights(a, b *directory, name string) bool {
	return reflect.DeepEqual(a.rightsOf(name), b.rightsOf(name))
}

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
			case !old.Expires.IsZero() && old.Expires.Before(time.Now()), !d.rightsOf(name).writesLess(was):
				return false
			case !exists:
				removed = append(removed, name)
			case now.Parent == old.Parent:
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

// encode returns the baseline without secrets, or nil if it is too large for the state.
func (b baseline) encode() []byte {
	b.directory = b.clone()
	used := b.usedPolicies()
	maps.DeleteFunc(b.Policies, func(name string, _ policy) bool { return !used[name] })
	var data bytes.Buffer
	w, _ := flate.NewWriter(&data, flate.BestCompression) // The level is valid.
	if json.NewEncoder(w).Encode(b) != nil || w.Close() != nil || data.Len() > fsm.MaxUsersBaseline {
		return nil
	}
	return data.Bytes()
}

// decodeBaseline returns an empty baseline if data is empty.
func decodeBaseline(data []byte) baseline {
	b := baseline{directory: newDirectory()}
	_ = json.NewDecoder(io.LimitReader(flate.NewReader(bytes.NewReader(data)), 4*maxArchive)).Decode(&b)
	return b
}
