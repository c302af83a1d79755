package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/internal/node/nodekeys"
	"github.com/bucketbrigade/brigade/internal/node/peers"
)

// Check returns an error if a node could not start unattended with cfg, once the node that is
// running in its data directory has stopped. It checks the key, the addresses and the other nodes'
// versions, and changes nothing.
func Check(ctx context.Context, cfg *Config) error {
	dir := &cluster.Dir{Path: cfg.DataDir}
	err := cmp.Or(cfg.checkRole(dir.HasState()), cfg.checkNotFounder())
	switch {
	case err != nil:
	case cfg.lacksManagedKey() && len(cfg.Join) > 0:
		err = cfg.explainLostKey(errors.New("the node has no key, so it needs an invitation"))
	case cfg.lacksManagedKey(), cfg.KeyFile == "":
		err = nodekeys.CheckNotRequired(cfg.DataDir)
	default:
		_, err = nodekeys.Read(cfg.KeyFile, cfg.DataDir)
	}
	if err != nil {
		return err
	}
	if err := checkPeerVersions(ctx, cfg); err != nil {
		return err
	}
	if err := checkBind(cfg.Bind, 0); err != nil {
		return err
	}
	_, port, _ := net.SplitHostPort(cfg.HTTP) // The configuration has been validated.
	if running, err := client.ReadAddr(cfg.DataDir); err == nil && strings.HasSuffix(running, ":"+port) {
		return nil // The running node holds the port.
	}
	l, err := listenAPI(cfg)
	if err != nil {
		return err
	}
	return l.Close()
}

// checkPeerVersions returns an error if other nodes run a release that is too old for a rolling upgrade.
func checkPeerVersions(ctx context.Context, cfg *Config) error {
	if cfg.KeyFile == "" || cfg.lacksManagedKey() { // The node cannot call others.
		return nil
	}
	return peers.CheckNoOldNodes(ctx, cfg.DataDir, func() ([]keyring.Key, error) {
		return nodekeys.Read(cfg.KeyFile, cfg.DataDir)
	})
}

func listenAPI(cfg *Config) (net.Listener, error) {
	l, err := net.Listen("tcp", cfg.HTTP)
	if err != nil {
		return nil, fmt.Errorf("listen on the API port: %w%s; use --http to choose another address", err, describePortOwner(err, cfg.HTTP))
	}
	return l, nil
}

// explainRunning replaces an error from listenAPI if the data directory's node is already running.
// Another API address would not help then.
func explainRunning(err error, data string) error {
	if _, missing := client.ReadAddr(data); missing != nil {
		return err
	}
	dir, openErr := cluster.OpenDir(data) // The address may be left from a crash.
	switch {
	case errors.Is(openErr, cluster.ErrLocked):
		return fmt.Errorf("%w; its node is already running, so stop it first: %s", openErr,
			cmdline.New("node stop").With("--data", data))
	case openErr == nil:
		return errors.Join(err, dir.Close())
	}
	return err
}
