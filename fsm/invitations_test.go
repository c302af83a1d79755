package fsm

import (
	"bytes"
	"errors"
	"fmt"
	"testing"
)

func invitation(n, uses int) PutInvitation {
	return PutInvitation{ID: fmt.Sprintf("%016x", n), Hash: bytes.Repeat([]byte{1}, hashSize), Uses: uses, Lifetime: 100, At: 1000}
}

func redemption(v PutInvitation, claim byte, at int64) RedeemInvitation {
	return RedeemInvitation{ID: v.ID, Hash: v.Hash, Claim: bytes.Repeat([]byte{claim}, hashSize), At: at}
}

func TestInvitationAdmitsItsUsesUntilItCloses(t *testing.T) {
	b := newBench(t)
	two, late, revoked := invitation(1, 2), invitation(2, 2), invitation(3, 2)
	if _, err := EncodeAt(3, two); !errors.Is(err, ErrLevel) {
		t.Errorf("EncodeAt(3, PutInvitation) error = %v, want ErrLevel", err)
	}
	b.must(RaiseLevel{Level: 4})
	b.refuses(redemption(two, 'a', 1000), ErrNoInvitation)
	b.must(two, late, revoked)
	b.unchanged(two)
	b.refuses(invitation(4, 0), ErrInvalid)
	b.refuses(invitation(4, MaxInvitationUses+1), ErrInvalid)

	wrong := redemption(two, 'a', 1000)
	wrong.Hash = bytes.Repeat([]byte{2}, hashSize)
	b.refuses(wrong, ErrNoInvitation)
	b.must(redemption(two, 'a', 1000), redemption(two, 'b', 1099))
	b.unchanged(redemption(two, 'a', 1099))
	b.refuses(redemption(two, 'c', 1099), ErrInvitationUsed)
	b.refuses(redemption(two, 'a', 1100), ErrInvitationUsed)
	b.refuses(wrong, ErrNoInvitation)

	b.refuses(redemption(late, 'a', 1100), ErrInvitationExpired)

	b.must(redemption(revoked, 'a', 1000), RevokeInvitation{ID: revoked.ID})
	b.refuses(redemption(revoked, 'a', 1000), ErrInvitationRevoked)
	b.refuses(RevokeInvitation{ID: "none"}, ErrNoInvitation)
}

func TestOnlyClosedInvitationsMakeRoom(t *testing.T) {
	b := newBench(t)
	b.must(RaiseLevel{Level: 4})
	for n := range MaxInvitations {
		b.must(invitation(n, 1))
	}
	next, used := invitation(MaxInvitations, 1), invitation(7, 1)
	b.refuses(next, ErrTooManyInvitations)
	b.must(redemption(used, 'a', 1000), next)
	if s := b.m.state; s.Invitation(used.ID) != nil || len(s.Invitations()) != MaxInvitations {
		t.Errorf("%d invitations are stored, want %d without the used one", len(s.Invitations()), MaxInvitations)
	}
}

func TestInvitationsSurviveSnapshotsButNotRestores(t *testing.T) {
	b := newBench(t)
	b.must(RaiseLevel{Level: 4}, invitation(1, 1))
	for n := range maxAuthorityChain + 1 {
		b.must(LinkAuthority{Certificates: [][]byte{digest(uint64(n))}})
	}
	m := NewMachine()
	if err := m.Restore(bytes.NewReader(b.encoded())); err != nil {
		t.Fatal(err)
	}
	if s := m.state; len(s.Invitations()) != 1 || len(s.AuthorityChain()) != maxAuthorityChain {
		t.Errorf("the snapshot has %d invitations and %d certificates, want 1 and %d", len(s.Invitations()), len(s.AuthorityChain()), maxAuthorityChain)
	}
	if _, err := m.PrepareRestored(Restoration{ClusterID: fmt.Sprintf("%032x", 1), Index: 100, Event: testEvent()}); err != nil {
		t.Fatal(err)
	}
	if got := m.state.Invitations(); len(got) != 0 {
		t.Errorf("Invitations() after a restore = %v, want none", got)
	}
}

// checkInvitations returns an error if an invitation has admitted too many nodes.
func checkInvitations(s *State) error {
	for _, v := range s.Invitations() {
		if len(v.Claims) > v.Uses {
			return fmt.Errorf("invitation %s has %d claims for %d uses", v.ID, len(v.Claims), v.Uses)
		}
	}
	return nil
}

func TestWorkerInvitationAdmitsAnyNumberOfWorkers(t *testing.T) {
	b := newBench(t)
	group, plain := invitation(1, 0), invitation(2, 1)
	group.Worker = true
	worker := func(v PutInvitation, n int, at int64) RedeemInvitation {
		return RedeemInvitation{ID: v.ID, Hash: v.Hash, Claim: fmt.Appendf(nil, "%032d", n), At: at, Worker: true}
	}
	b.must(RaiseLevel{Level: WorkerLevel - 1}, plain)
	if _, err := b.m.state.CheckRedemption(worker(plain, 0, 1000)); !errors.Is(err, ErrWorkerTooEarly) {
		t.Errorf("CheckRedemption() before the upgrade = %v, want ErrWorkerTooEarly", err)
	}
	b.must(RaiseLevel{Level: WorkerLevel}, group, worker(plain, 0, 1000))
	b.refuses(redemption(group, 'a', 1000), ErrWorkersOnly)
	for n := range MaxInvitationUses + 1 {
		if err := b.m.state.redeemInvitation(worker(group, n, 1000)); err != nil {
			t.Fatalf("redeemInvitation() for worker %d = %v, want nil", n, err)
		}
	}
	if v := b.m.state.Invitation(group.ID); len(v.Claims) != MaxInvitationUses || v.Dropped != 1 {
		t.Errorf("%d claims are kept and %d dropped, want %d and 1", len(v.Claims), v.Dropped, MaxInvitationUses)
	}
	b.unchanged(worker(group, MaxInvitationUses, 1000))
	b.refuses(worker(group, -1, 1100), ErrInvitationExpired)
}
