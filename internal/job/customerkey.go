package job

import (
	"fmt"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// A key for SSE-C is sealed like a credential, but belongs to the job's objects: it applies with a remote
// too, and changing it invalidates the results of the job's passes.

// FieldCustomerKey is the name of the encrypted field that holds a side's customer key.
const FieldCustomerKey = conf.CustomerKeyField

// useCustomerKey gives s the literal customer key of its configuration, if that has one.
func (a *Env) useCustomerKey(job *conf.Job, c conf.Side, s *Side) error {
	key, err := c.CustomerKey.CustomerKey()
	if key != "" && !a.Stores[s.At.Scheme].CustomerKeys {
		err = fmt.Errorf("%s stores do not support customer-provided keys (SSE-C)", s.At.Scheme)
	}
	if err != nil {
		return exitcode.UsageError(job.Fail(string(s.Role)+"."+FieldCustomerKey, err.Error(), ""))
	}
	s.CustomerKey = store.CustomerKey(key)
	return nil
}

// WithCustomerKey adds the side's encrypted customer key, if it has one, to sealed, which may be nil.
func (s Sealing) WithCustomerKey(sealed map[string][]byte) map[string][]byte {
	if s.Side.CustomerKey == "" {
		return sealed
	}
	if sealed == nil {
		sealed = map[string][]byte{}
	}
	sealed[FieldCustomerKey] = s.Sealer.Seal([]byte(s.Side.CustomerKey), s.Binding(FieldCustomerKey))
	return sealed
}

// OpenCustomerKey decrypts the customer key of a stored side. It returns "" if the side has none.
func (s Sealing) OpenCustomerKey(side *fsm.Side) (store.CustomerKey, error) {
	if !side.CustomerKey {
		return "", nil
	}
	key, err := s.Sealer.Open(side.Sealed[FieldCustomerKey], s.Binding(FieldCustomerKey))
	if err != nil {
		return "", fmt.Errorf("decrypt %s of the %s: %w", FieldCustomerKey, s.Side.Role, err)
	}
	return store.CustomerKey(key), nil
}

// customerKeyDiffs returns a difference for each side that has a customer key in only one of two specs.
func customerKeyDiffs(before, now *fsm.Spec) (diffs []Difference) {
	shown := func(s *fsm.Side) string {
		if s == nil || !s.CustomerKey {
			return ""
		}
		return MaskedSecret
	}
	for _, d := range []Difference{
		{"source." + FieldCustomerKey, shown(&before.Source), shown(&now.Source)},
		{"destination." + FieldCustomerKey, shown(before.Destination), shown(now.Destination)},
	} {
		if d.before != d.now {
			diffs = append(diffs, d)
		}
	}
	return diffs
}

// ReplacedCustomerKey returns the difference for a side whose customer key is no longer the stored one.
func ReplacedCustomerKey(role store.Role) Difference {
	return Difference{string(role) + "." + FieldCustomerKey, MaskedSecret, "another key"}
}
