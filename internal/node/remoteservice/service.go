// Package remoteservice handles the named remotes of a cluster. It validates, encrypts and tests the
// definitions that the API receives, and looks them up for the jobs that are submitted to a node.
package remoteservice

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/bucketbrigade/brigade/api"
	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/internal/node/peers"
	"github.com/bucketbrigade/brigade/internal/remote"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Service implements api.Remotes.
type Service struct {
	Node    string // this node's ID
	Env     *job.Env
	Sealer  *keyring.Sealer
	Machine *fsm.Machine

	cluster *peers.Cluster // nil on a standalone node
}

// Definition returns a remote's settings, with secrets masked.
func (svc *Service) Definition(r *fsm.Remote) (client.RemoteDefinition, error) {
	def, err := Open(svc.Sealer, r)
	if err != nil {
		return client.RemoteDefinition{}, err
	}
	d := job.RemoteDocument(remote.Definition(def.View()))
	d.Vendor = r.Vendor
	return d, nil
}

// Put returns the command that stores d in place of old, which is nil for a new remote, and the
// names of the fields that it changes.
func (svc *Service) Put(old *fsm.Remote, d client.RemoteDefinition) (cmd fsm.PutRemote, changed []string, err error) {
	def, before := job.RemoteOf(d), &remote.Definition{Name: d.Name}
	if old == nil {
		def.SetDefaults()
	} else {
		// If the stored definition cannot be decrypted, the edit must supply all of its secrets.
		if opened, err := Open(svc.Sealer, old); err == nil {
			before = opened
		}
	}
	err = svc.unmask(def, before)
	if err == nil {
		err = svc.validate(def)
	}
	if err != nil {
		return fsm.PutRemote{}, nil, api.InvalidRemote(err)
	}
	if cmd, err = seal(svc.Sealer, svc.Env.Stores, def); err != nil {
		return fsm.PutRemote{}, nil, err
	}
	if len(cmd.Sealed) > fsm.MaxRemoteSize {
		return fsm.PutRemote{}, nil, api.InvalidRemote(store.Invalidf("ca",
			"the remote takes %d bytes, but a cluster stores at most %d; use a CA file with only the certificates that it needs",
			len(cmd.Sealed), fsm.MaxRemoteSize))
	}
	if !vendorPattern.MatchString(d.Vendor) {
		return fsm.PutRemote{}, nil, api.InvalidRemote(errors.New("invalid vendor: use up to 32 lowercase letters and digits"))
	}
	cmd.FormerServer, cmd.Server = job.ServerOf(svc.Env.Stores, before), job.ServerOf(svc.Env.Stores, def)
	changed, err = changedFields(before, def)
	cmd.Vendor = vendorAfter(old, cmd.Store, d.Vendor)
	if old != nil && cmd.Vendor != old.Vendor {
		changed = append(changed, "vendor") // It sorts after all other fields.
	}
	return cmd, changed, err
}

var vendorPattern = lazyre.New(`^[a-z0-9]{0,32}$`)

// vendorAfter returns the vendor to store when old, which may be nil, is replaced by a definition with
// the given store digest and vendor.
func vendorAfter(old *fsm.Remote, digest, vendor string) string {
	if vendor == "" && old != nil && old.Store == digest {
		return old.Vendor
	}
	return vendor
}

// changedFields returns the sorted JSON names of the fields that differ between two definitions.
func changedFields(before, now *remote.Definition) ([]string, error) {
	var fields [2]map[string]json.RawMessage
	for i, def := range []*remote.Definition{before, now} {
		text, err := json.Marshal(def)
		if err == nil {
			err = json.Unmarshal(text, &fields[i])
		}
		if err != nil {
			return nil, fmt.Errorf("encode remote %s: %w", def.Name, err)
		}
	}
	all := maps.Clone(fields[0])
	maps.Copy(all, fields[1])
	maps.DeleteFunc(all, func(name string, _ json.RawMessage) bool { return slices.Equal(fields[0][name], fields[1][name]) })
	return slices.Sorted(maps.Keys(all)), nil
}
