package node

import (
	"errors"
	"fmt"

	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/internal/node/nodekeys"
)

// CheckPorts returns an error if a node with cfg could not listen for other nodes.
func CheckPorts(cfg *Config) error {
	if err := checkBind(cfg.Bind, cfg.PeerPort); err != nil {
		return err
	}
	return checkBind(cfg.Bind, cfg.GossipPort)
}

// SetKeys gives a stopped node its first managed keys, as if it had created them or, with join
// addresses, redeemed an invitation. remember saves the node's options.
func SetKeys(cfg *Config, keys []keyring.Key, remember func() error) (err error) {
	dir, err := cluster.OpenDir(cfg.DataDir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, dir.Close()) }()
	if nodekeys.HasManagedFile(dir.Path) {
		return fmt.Errorf("the node in %s already has a cluster key", dir.Path)
	}
	return cfg.storeKeys(keys, remember)
}
