package cli

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/internal/leaf/process"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

const (
	// launchTimeout is how long a node's process may take to lock its data directory. Until then,
	// nothing shows that a node is starting, so every report that none is running takes this long.
	launchTimeout = 300 * time.Millisecond
	// startupTimeout is how long a node may take from locking its data directory to serving.
	startupTimeout = 10 * time.Second
	startupPoll    = 20 * time.Millisecond
	// adviceTimeout limits a request whose response only improves an error message.
	adviceTimeout = time.Second
)

// AwaitStartup waits briefly if the node with the given data directory may be starting, as it is
// when a script runs a command right after "brigade node start &". It returns at once if the node is
// serving.
func AwaitStartup(ctx context.Context, data string) {
	called := time.Now()
	for range tick.NowAndEvery(ctx, startupPoll) {
		pid, lockedAt := cluster.LastOwner(data)
		running := pid != 0 && process.Exists(pid)
		address, err := os.Stat(client.AddrFile(data))
		switch {
		case err != nil && !errors.Is(err, fs.ErrNotExist):
			return // The caller reports the error.
		case !running:
			if time.Since(called) > launchTimeout {
				return
			}
		case err == nil && !address.ModTime().Before(lockedAt): // An older file is from a process that crashed.
			return
		case max(time.Since(lockedAt), time.Since(called)) > startupTimeout:
			return
		}
	}
}

// ClusterRemotes returns the names of the remotes of the cluster that this machine's node belongs to.
// It returns nil if there is no such node, or if this user cannot ask it.
func (e *Env) ClusterRemotes() (names []string) {
	data, err := e.DataDir("")
	if err != nil {
		return nil
	}
	address, err := client.ReadAddr(data)
	if err != nil {
		return nil
	}
	token, err := client.ReadToken(client.LocalTokenFile(data))
	if err != nil {
		return nil
	}
	c, err := client.NewClient(address, token)
	if err != nil {
		return nil
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), adviceTimeout)
	defer cancel()
	list, err := c.Remotes(ctx)
	if err != nil {
		return nil
	}
	for _, r := range list.Remotes {
		names = append(names, r.Definition.Name)
	}
	return names
}
