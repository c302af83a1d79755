package fsm

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strings"
)

// Limits on stored remotes.
const (
	MaxRemotes    = 256
	MaxRemoteSize = 32 << 10 // size of a remote's sealed definition, in bytes
)

// Remote is a named store with its credentials. It is immutable, and its definition is opaque to
// this package.
//
// Apply copies the definition into the spec of every job that uses the remote (see
// Side.RemoteSealed). A change therefore reaches the workers just as an edit of the job does, even
// on nodes that do not replicate the log.
type Remote struct {
	Name string `json:"name,omitempty" level:"2"`
	// Store is a digest of the settings that determine which store the remote points at.
	Store  string `json:"store,omitempty" level:"2"`
	Sealed []byte `json:"sealed,omitempty" level:"2"` // the encrypted definition
	// Revision is the Raft index of the last PutRemote. Resealing does not change it.
	Revision uint64 `json:"revision,omitempty" level:"2"`
	Updated  int64  `json:"updated,omitempty" level:"2"` // time of the last PutRemote, in Unix nanoseconds
	// Vendor labels the server's product for display. It is not part of the definition, which older
	// versions could then not read.
	Vendor string `json:"vendor,omitempty" level:"3"`
}

// PutRemote creates or replaces a remote, and updates the jobs that use it. It cannot change the
// store while an unfinished job uses the remote.
type PutRemote struct {
	Name   string `json:"name,omitempty" level:"2"`
	Store  string `json:"store,omitempty" level:"2"`
	Sealed []byte `json:"sealed,omitempty" level:"2"`
	// Base is the revision that is replaced, or 0 to create the remote.
	Base uint64 `json:"base,omitempty" level:"2"`
	At   int64  `json:"at,omitempty" level:"2"`
	// Vendor is the new Remote.Vendor.
	Vendor string `json:"vendor,omitempty" level:"3"`
	// FormerServer and Server are the Location.Server of the replaced and the new definition, or "" if unknown.
	FormerServer string `json:"former_server,omitempty" level:"5"`
	Server       string `json:"server,omitempty" level:"5"`
}

// RemoveRemote removes a remote and the copies that finished jobs have of it. It is rejected while
// an unfinished job uses the remote.
type RemoveRemote struct {
	Name string `json:"name,omitempty" level:"2"`
}

// ResealRemote replaces a remote's definition with the same one sealed with the current key.
type ResealRemote struct {
	Name   string `json:"name,omitempty" level:"2"`
	Base   uint64 `json:"base,omitempty" level:"2"` // the revision that was resealed
	Sealed []byte `json:"sealed,omitempty" level:"2"`
}

// Remote returns the remote with the given name, or nil if there is none. A View has no remotes.
func (s *State) Remote(name string) *Remote { return s.remotes[name] }

// Remotes returns all remotes ordered by name.
func (s *State) Remotes() []*Remote {
	return slices.SortedFunc(maps.Values(s.remotes), func(a, b *Remote) int { return strings.Compare(a.Name, b.Name) })
}

// RemotesSealedWith returns the remotes that are sealed with the given key, ordered by name.
func (s *State) RemotesSealedWith(key string) []*Remote {
	return slices.DeleteFunc(s.Remotes(), func(r *Remote) bool { return SealedWith(r.Sealed) != key })
}

// JobsUsing returns the jobs that use r, ordered by ID. It omits jobs that were submitted when the
// name stood for another store.
func (s *State) JobsUsing(r *Remote) []*Job {
	return slices.DeleteFunc(s.Jobs(), func(j *Job) bool { return !j.Uses(r) })
}

// Uses reports whether the job's source or destination is in the remote r.
func (j *Job) Uses(r *Remote) bool {
	// Search for the digest first, to avoid decoding thousands of specs.
	if !bytes.Contains(j.Spec, []byte(r.Store)) {
		return false
	}
	uses := remotesOfSpec(j.Spec)
	return uses["source"].is(r) || uses["destination"].is(r)
}

// Done reports whether the job has ended and will not run again unless a user asks for it.
func (j *Job) Done() bool { return j.State.Ended(j.RetryAt != 0) && !j.Scheduled() }

// remoteUse holds the fields of a Side that identify a remote of the cluster.
type remoteUse struct {
	Name  string `json:"remote"`
	Store string `json:"remote_store"`
}

func (u remoteUse) is(r *Remote) bool { return r != nil && u == remoteUse{r.Name, r.Store} }

// remotesOfSpec returns the remotes of the cluster that a spec uses, by the JSON name of the side.
func remotesOfSpec(spec []byte) map[string]remoteUse {
	var sides struct{ Source, Destination remoteUse }
	if json.Unmarshal(spec, &sides) != nil {
		return nil // an unreadable spec cannot use a remote
	}
	uses := map[string]remoteUse{"source": sides.Source, "destination": sides.Destination}
	maps.DeleteFunc(uses, func(_ string, u remoteUse) bool { return u.Store == "" })
	return uses
}

// attachRemotes returns a proposed spec with the current definitions of its remotes. It rejects the
// spec if a remote was removed or pointed at another store after the proposer looked it up, unless
// the stored spec, which may be nil, uses the same store.
func (s *State) attachRemotes(spec, stored []byte) ([]byte, error) {
	if s.level < 2 {
		return spec, nil
	}
	for side, use := range remotesOfSpec(spec) { // The error does not depend on the order.
		if !use.is(s.remotes[use.Name]) && (s.level < 4 || use != remotesOfSpec(stored)[side]) {
			return nil, ErrRemoteChanged
		}
	}
	return s.withRemotes(spec), nil
}

// withRemotes returns a spec in which each side that uses a remote has the remote's current
// definition, or none if the remote no longer exists or points at another store.
func (s *State) withRemotes(spec []byte) []byte {
	uses := remotesOfSpec(spec)
	var fields map[string]json.RawMessage
	if len(uses) == 0 || json.Unmarshal(spec, &fields) != nil {
		return spec
	}
	for name, use := range uses { // The sides are independent, and Marshal sorts the keys.
		var side map[string]json.RawMessage
		if json.Unmarshal(fields[name], &side) != nil {
			continue
		}
		// Marshal cannot fail here, because all values are bytes or valid JSON.
		delete(side, "remote_sealed")
		if r := s.remotes[use.Name]; use.is(r) {
			side["remote_sealed"], _ = json.Marshal(r.Sealed)
		}
		fields[name], _ = json.Marshal(side)
	}
	updated, _ := json.Marshal(fields)
	return updated
}

func checkSealedRemote(sealed []byte) error {
	if SealedWith(sealed) == "" || len(sealed) > MaxRemoteSize {
		return invalid("the remote's definition is not encrypted or is too large (%d bytes)", len(sealed))
	}
	return nil
}

func (s *State) putRemote(c PutRemote) error {
	if c.Name == "" || len(c.Name) > maxName || !isPrintable(c.Name) || !isHexID(c.Store, hashSize) {
		return invalid("malformed remote name %q or store digest (length %d)", truncate(c.Name), len(c.Store))
	}
	if err := checkSealedRemote(c.Sealed); err != nil {
		return err
	}
	old := s.remotes[c.Name]
	switch {
	case old != nil && old.Store == c.Store && bytes.Equal(old.Sealed, c.Sealed):
		return nil // the command was already applied
	case s.keys.IsRetired(SealedWith(c.Sealed)):
		return ErrKeyRetired
	case old == nil && c.Base != 0:
		return ErrNoRemote
	case old == nil && len(s.remotes) >= MaxRemotes:
		return ErrTooManyRemotes
	case old != nil && c.Base == 0:
		return ErrRemoteExists
	case old != nil && c.Base != old.Revision:
		return ErrRemoteChanged
	case old != nil && old.Store != c.Store && s.remoteInUse(old):
		return ErrRemoteInUse
	}
	r := &Remote{Name: c.Name, Store: c.Store, Sealed: c.Sealed, Revision: s.index, Updated: c.At, Vendor: c.Vendor}
	s.replaceRemote(c.Name, r, c.At)
	s.carry(func(carrier *Carrier) { carrier.Follow(Address{c.Name, c.FormerServer}, Address{c.Name, c.Server}) })
	return nil
}

func (s *State) removeRemote(c RemoveRemote) error {
	old := s.remotes[c.Name]
	switch {
	case old == nil:
		return ErrNoRemote
	case s.remoteInUse(old):
		return ErrRemoteInUse
	}
	s.replaceRemote(c.Name, nil, 0)
	return nil
}

func (s *State) resealRemote(c ResealRemote) error {
	if err := checkSealedRemote(c.Sealed); err != nil {
		return err
	}
	old := s.remotes[c.Name]
	switch {
	case SealedWith(c.Sealed) != s.keys.Current:
		return ErrKeyState
	case old == nil || old.Revision != c.Base:
		return ErrSealChanged
	}
	resealed := clone(old)
	resealed.Sealed = c.Sealed
	s.replaceRemote(c.Name, resealed, 0)
	return nil
}

func (s *State) remoteInUse(r *Remote) bool {
	return slices.ContainsFunc(s.JobsUsing(r), func(j *Job) bool { return !j.Done() })
}

// replaceRemote stores r under the given name, or removes that remote if r is nil, and updates the
// jobs that used the old remote or use the new one. renewed is the time at which the credentials
// may have changed, or 0 if they have not.
func (s *State) replaceRemote(name string, r *Remote, renewed int64) {
	old := s.remotes[name]
	s.remotes = cloneMap(s.remotes)
	delete(s.remotes, name)
	if r != nil {
		s.remotes[name] = r
	}
	for _, job := range s.Jobs() {
		usesNew := r != nil && job.Uses(r)
		if !usesNew && (old == nil || !job.Uses(old)) {
			continue
		}
		job = clone(job)
		job.Spec, job.Revision = s.withRemotes(job.Spec), s.index
		if usesNew && renewed != 0 {
			job.Renewed = renewed
		}
		if r != nil && !usesNew {
			s.newGeneration(job)
		}
		s.putJob(job)
	}
}
