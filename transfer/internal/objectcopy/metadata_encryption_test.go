package objectcopy

import (
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// policyStore is a destination that reports a fixed write policy.
type policyStore struct {
	memKeeper
	policy store.WritePolicy
}

func (s policyStore) Abilities() store.Capabilities {
	ab := s.memKeeper.Abilities()
	ab.AlwaysEncrypts = false
	return ab
}

func (s policyStore) WritePolicy() store.WritePolicy { return s.policy }

func TestUnknownBucketKeyIsReportedAsLoss(t *testing.T) {
	for _, unknown := range []bool{false, true} {
		src, dst := memstore.New(), memstore.New()
		rich(src, 10)
		src.Objects["k"].Meta.Encryption = store.EncryptionKMS
		b := newCopyBench(t, src, policyStore{memKeeper{memstore.Multipart{Store: dst}}, store.WritePolicy{DefaultKeyUnknown: unknown}})
		b.job.Keep.Encryption = true
		res := b.copy(t.Context(), src.Listed("k"), nil)
		b.copied(res, src, dst, "k")
		if got := slices.ContainsFunc(res.Lost, func(l store.Loss) bool { return l.What == "encryption" }); got != unknown {
			t.Errorf("DefaultKeyUnknown = %v: losses = %v, want a loss of encryption = %v", unknown, res.Lost, unknown)
		}
	}
}

func TestEncryptionThatIsNotRequestedIsLost(t *testing.T) {
	const none, managed, kms = store.EncryptionUnknown, store.EncryptionStore, store.EncryptionKMS
	for _, c := range []struct {
		source, confirmed store.Encryption
		lost              bool
	}{{none, none, false}, {managed, none, true}, {managed, managed, false}, {managed, kms, false}, {kms, managed, true}, {kms, kms, false}} {
		src, dst := memstore.New(), memstore.New()
		rich(src, 10)
		src.Objects["k"].Meta.Encryption = c.source
		b := newCopyBench(t, src, policyStore{memKeeper{memstore.Multipart{Store: dst}}, store.WritePolicy{Confirmed: c.confirmed}})
		res := b.copy(t.Context(), src.Listed("k"), nil)
		if got := slices.ContainsFunc(res.Lost, func(l store.Loss) bool { return l.What == "encryption" }); got != c.lost {
			t.Errorf("from %q to %q: losses = %v, want a loss of encryption = %v", c.source, c.confirmed, res.Lost, c.lost)
		}
	}
}
