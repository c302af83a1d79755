package job

import (
	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// DescribeUnsealed describes spec, which has the source and destination of the copy job j, with the
// credentials in plain text. The result must not leave the node.
func DescribeUnsealed(j *fsm.Job, spec *fsm.Spec, sealer *keyring.Sealer) (Description, error) {
	reveal := func(role store.Role, stored *fsm.Side, to *sideDescription) error {
		if len(stored.Sealed) == 0 {
			return nil
		}
		side, err := StoredSide(j, role, stored)
		if err != nil {
			return err
		}
		sealing := Sealing{sealer, j.ID, j.Nonce, side}
		if side.CustomerKey, err = sealing.OpenCustomerKey(stored); err != nil {
			return err
		}
		side.Credentials, err = sealing.Open(*stored)
		to.reveal(side)
		return err
	}
	d := Describe(*spec)
	err := reveal(store.RoleSource, &spec.Source, &d.Source)
	if err == nil {
		err = reveal(store.RoleDestination, spec.Destination, d.Destination)
	}
	return d, err
}
