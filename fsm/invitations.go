package fsm

import (
	"bytes"
	"errors"
	"slices"
)

// Limits on invitations.
const (
	MaxInvitations    = 100  // number stored; the oldest closed one makes room for a new one
	MaxInvitationUses = 1000 // number of nodes that one invitation admits
	maxAuthorityChain = 8    // certificates kept by LinkAuthority, two for each key rotation
	maxCertificate    = 2 << 10
)

// WorkerLevel is the lowest feature level at which temporary workers may join.
const WorkerLevel = 5

// ErrWorkerTooEarly means that the state is below WorkerLevel.
var ErrWorkerTooEarly = errors.New("a temporary worker can join only a fully upgraded cluster; " +
	"upgrade or remove all older nodes, and clear the setting " + SettingMaxLevel + " if it is set")

// Errors with which Apply rejects a command about an invitation.
var (
	ErrNoInvitation       = errors.New("no such invitation")
	ErrInvitationRevoked  = errors.New("the invitation has been revoked")
	ErrInvitationExpired  = errors.New("the invitation has expired")
	ErrInvitationUsed     = errors.New("the invitation has already been used")
	ErrTooManyInvitations = errors.New("too many open invitations")
	ErrWorkersOnly        = errors.New("the invitation admits only temporary workers")
)

// Invitation lets new nodes obtain the cluster key. It never contains the secret itself.
type Invitation struct {
	ID      string `json:"id"`   // 16 hex digits
	Hash    []byte `json:"hash"` // SHA-256 of the secret
	Uses    int    `json:"uses"` // number of nodes that it admits in all; 0 means any number
	Created int64  `json:"created"`
	Expires int64  `json:"expires"` // Unix nanoseconds
	Revoked bool   `json:"revoked,omitempty"`
	// Claims holds the RedeemInvitation.Claim of each node that has used the invitation.
	Claims [][]byte `json:"claims,omitempty"`

	// Worker is set if the invitation admits only temporary workers.
	Worker bool `json:"worker,omitempty" level:"5"`
	// Dropped is the number of claims that have made room for the newest MaxInvitationUses.
	Dropped int `json:"dropped,omitempty" level:"5"`
}

// PutInvitation creates an invitation. Creating an identical one again succeeds.
type PutInvitation struct {
	ID       string `json:"id,omitempty" level:"4"`
	Hash     []byte `json:"hash,omitempty" level:"4"`
	Uses     int    `json:"uses,omitempty" level:"4"`
	Lifetime int64  `json:"lifetime,omitempty" level:"4"` // in nanoseconds
	At       int64  `json:"at,omitempty" level:"4"`
	// Worker admits only temporary workers. Uses may then be 0, which admits any number.
	Worker bool `json:"worker,omitempty" level:"5"`
}

// RevokeInvitation closes an invitation. The nodes that it has admitted are not affected.
type RevokeInvitation struct {
	ID string `json:"id,omitempty" level:"4"`
}

// RedeemInvitation takes one use of an invitation.
type RedeemInvitation struct {
	ID   string `json:"id,omitempty" level:"4"`
	Hash []byte `json:"hash,omitempty" level:"4"` // SHA-256 of the secret that the new node presented
	// Claim is the SHA-256 of a random value that only the new node knows. Repeating a claim takes
	// no further use, so a node that lost the response can try again.
	Claim []byte `json:"claim,omitempty" level:"4"`
	At    int64  `json:"at,omitempty" level:"4"`
	// Worker is set if the new node is a temporary worker.
	Worker bool `json:"worker,omitempty" level:"5"`
}

// LinkAuthority stores the certificates with which a retiring key's certificate authority vouches
// for the next one. They let a new node verify the cluster with an invitation from before the
// rotation.
type LinkAuthority struct {
	Certificates [][]byte `json:"certificates,omitempty" level:"4"` // in DER
}

// Closed returns the reason why the invitation admits no further node at the given time, or nil.
func (v *Invitation) Closed(now int64) error {
	switch {
	case v.Revoked:
		return ErrInvitationRevoked
	case v.Uses > 0 && len(v.Claims) >= v.Uses:
		return ErrInvitationUsed
	case now >= v.Expires:
		return ErrInvitationExpired
	}
	return nil
}

// Invitations returns all invitations, oldest first. The caller must not modify the slice.
func (s *State) Invitations() []*Invitation { return s.invitations }

// Invitation returns the invitation with the given ID, or nil if there is none.
func (s *State) Invitation(id string) *Invitation {
	for _, v := range s.invitations {
		if v.ID == id {
			return v
		}
	}
	return nil
}

// AuthorityChain returns the certificates stored by LinkAuthority. The caller must not modify them.
func (s *State) AuthorityChain() [][]byte { return s.authorityChain }

// CheckRedemption returns the error with which c would be rejected, and reports whether c repeats
// an earlier claim. Without the right secret, it reveals nothing about the invitation.
func (s *State) CheckRedemption(c RedeemInvitation) (repeated bool, err error) {
	v := s.Invitation(c.ID)
	switch {
	case v == nil || !bytes.Equal(v.Hash, c.Hash):
		return false, ErrNoInvitation
	case len(c.Claim) != hashSize:
		return false, invalid("claim has the wrong length (%d)", len(c.Claim))
	case c.Worker && s.level < WorkerLevel:
		return false, ErrWorkerTooEarly
	case v.Worker && !c.Worker:
		return false, ErrWorkersOnly
	case !v.Revoked && c.At < v.Expires && containsBytes(v.Claims, c.Claim):
		return true, nil
	}
	return false, v.Closed(c.At)
}

func containsBytes(all [][]byte, one []byte) bool {
	return slices.ContainsFunc(all, func(b []byte) bool { return bytes.Equal(b, one) })
}

func (s *State) putInvitation(c PutInvitation) error {
	old, unlimited := s.Invitation(c.ID), c.Worker && c.Uses == 0
	switch {
	case !isHexID(c.ID, tokenIDSize) || len(c.Hash) != hashSize:
		return invalid("malformed invitation ID or hash (lengths %d and %d)", len(c.ID), len(c.Hash))
	case c.Uses < 1 && !unlimited || c.Uses > MaxInvitationUses:
		return invalid("the number of uses (%d) is out of range", c.Uses)
	case c.Lifetime <= 0 || c.At+c.Lifetime <= c.At:
		return invalid("invitation lifetime is out of range (%d ns)", c.Lifetime)
	case old != nil && bytes.Equal(old.Hash, c.Hash):
		return nil // the command was already applied
	case old != nil:
		return invalid("another invitation has the same ID")
	}
	all := slices.Clone(s.invitations)
	if len(all) >= MaxInvitations {
		closed := slices.IndexFunc(all, func(v *Invitation) bool { return v.Closed(c.At) != nil })
		if closed < 0 {
			return ErrTooManyInvitations
		}
		all = slices.Delete(all, closed, closed+1)
	}
	all = append(all, &Invitation{ID: c.ID, Hash: c.Hash, Uses: c.Uses, Created: c.At, Expires: c.At + c.Lifetime, Worker: c.Worker})
	s.invitations = all
	return nil
}

func (s *State) revokeInvitation(c RevokeInvitation) error {
	if s.Invitation(c.ID) == nil {
		return ErrNoInvitation
	}
	s.changeInvitation(c.ID, func(v *Invitation) { v.Revoked = true })
	return nil
}

func (s *State) redeemInvitation(c RedeemInvitation) error {
	if repeated, err := s.CheckRedemption(c); repeated || err != nil {
		return err
	}
	s.changeInvitation(c.ID, func(v *Invitation) {
		v.Claims = append(slices.Clip(v.Claims), c.Claim)
		if len(v.Claims) > MaxInvitationUses {
			v.Claims, v.Dropped = v.Claims[1:], v.Dropped+1
		}
	})
	return nil
}

// changeInvitation replaces an existing invitation with a changed copy.
func (s *State) changeInvitation(id string, change func(*Invitation)) {
	all := slices.Clone(s.invitations)
	at := slices.Index(all, s.Invitation(id))
	all[at] = clone(all[at])
	change(all[at])
	s.invitations = all
}

func (s *State) linkAuthority(c LinkAuthority) error {
	chain := slices.Clip(s.authorityChain)
	for _, cert := range c.Certificates {
		if len(cert) == 0 || len(cert) > maxCertificate {
			return invalid("the size of a certificate (%d bytes) is out of range", len(cert))
		}
		if !containsBytes(chain, cert) {
			chain = append(chain, cert)
		}
	}
	s.authorityChain = chain[max(0, len(chain)-maxAuthorityChain):]
	return nil
}
