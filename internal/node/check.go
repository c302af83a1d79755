package node

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/internal/node/nodekeys"
)

// Check returns an error if a node could not start unattended with cfg, once the node that is
// running in its data directory has stopped. It checks the key and the addresses, and changes
// nothing.
func Check(cfg *Config) error {
	dir := &cluster.Dir{Path: cfg.DataDir}
	err := cmp.Or(cfg.checkRole(dir.HasState()), cfg.checkNotFounder())
	switch {
	case err != nil:
	case cfg.lacksManagedKey() && len(cfg.Join) > 0:
		err = cfg.explainLostKey(errors.New("the node has no key, so it needs an invitation"))
	case cfg.lacksManagedKey(), cfg.KeyFile == "":
		err = nodekeys.CheckNotRequired(cfg.DataDir)
	default:
		err = nodekeys.Check(cfg.KeyFile, cfg.DataDir)
	}
	if err != nil {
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
