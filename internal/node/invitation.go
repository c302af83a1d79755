package node

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/internal/cmdline"
	"github.com/bucketbrigade/brigade/internal/fsutil"
	"github.com/bucketbrigade/brigade/internal/node/nodekeys"
	"github.com/bucketbrigade/brigade/internal/tick"
)

const (
	// claimFile holds client.JoinRequest.Claim from the first attempt to redeem an invitation until
	// the key is on disk.
	claimFile = "join.claim"

	redeemTimeout  = 15 * time.Second // for one address
	redeemEvery    = time.Second
	redeemLogEvery = 30 * time.Second
)

// lacksManagedKey reports whether the node must create or obtain a cluster key before it can start.
func (c *Config) lacksManagedKey() bool {
	return c.KeyFile == nodekeys.ManagedFile(c.DataDir) && !nodekeys.HasManagedFile(c.DataDir)
}

// obtainKey writes the managed key file if the node needs one. With join addresses it redeems an
// invitation, and otherwise it generates the key of a new cluster.
func (n *node) obtainKey(ctx context.Context) error {
	if !n.cfg.lacksManagedKey() {
		return nil
	}
	// Having a key is permanent, so a mistyped address must fail before that.
	if err := checkBind(n.cfg.Bind, n.cfg.PeerPort); err != nil {
		return err
	}
	var keys []keyring.Key
	var err error
	if len(n.cfg.Join) > 0 {
		keys, err = n.redeemInvitation(ctx)
	} else {
		keys, err = []keyring.Key{keyring.NewKey()}, nodekeys.CheckNotRequired(n.dir.Path)
	}
	if err != nil {
		return err
	}
	// The options come first. With the key but no join addresses, a restart would found a cluster.
	if err := n.remember(); err != nil {
		return err
	}
	if err := nodekeys.WriteManaged(n.dir.Path, keys...); err != nil {
		return err
	}
	if err := os.Remove(filepath.Join(n.dir.Path, claimFile)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("finish joining: %w", err)
	}
	return nil
}

// checkBind returns an error if this machine cannot listen on a peer port.
func checkBind(ip string, port int) error {
	l, err := net.Listen("tcp", net.JoinHostPort(ip, strconv.Itoa(port)))
	if err != nil {
		return explainPortError(&cluster.PortError{Port: "peer", Number: port, Err: err}, ip)
	}
	return l.Close()
}

// redeemInvitation exchanges an invitation for the cluster keys. It tries until a node accepts or
// rejects the invitation, or ctx ends.
func (n *node) redeemInvitation(ctx context.Context) ([]keyring.Key, error) {
	if n.dir.HasState() && !nodekeys.HasUsedKey(n.dir.Path) {
		return nil, fmt.Errorf("%s belongs to a standalone node, whose jobs cannot move to another cluster; choose another "+
			"directory with --data, or rename this one: %s", n.dir.Path, cmdline.Join("mv", n.dir.Path, n.dir.Path+".old"))
	}
	invitation, err := n.process.Invitation()
	if err != nil {
		return nil, err
	}
	claim, err := loadClaim(filepath.Join(n.dir.Path, claimFile))
	if err != nil {
		return nil, err
	}
	request := client.JoinRequest{Node: cmp.Or(n.cfg.Name, n.dir.NodeID), Claim: claim}
	var logged time.Time
	for range tick.NowAndEvery(ctx, redeemEvery) {
		keys, final, err := redeemAtAny(ctx, n.cfg.Join, invitation, request)
		if final {
			return keys, err
		}
		if ctx.Err() == nil && time.Since(logged) > redeemLogEvery {
			logged = time.Now()
			n.logger.Warn("this node has not joined yet, will retry; check the --join address, and that its node "+
				"is running and its ports are open", "error", err)
		}
	}
	return nil, errors.New("stopped before the node had joined; run the same command to try again")
}

// loadClaim returns the claim in a file, which it creates if necessary.
func loadClaim(file string) (string, error) {
	claim, err := fsutil.ReadSmall(file)
	if errors.Is(err, fs.ErrNotExist) {
		claim = []byte(rand.Text())
		err = fsutil.WriteFile(file, claim)
	}
	if err != nil {
		return "", fmt.Errorf("prepare to join: %w", err)
	}
	return string(claim), nil
}

// redeemAtAny tries each address once. The result is final unless another attempt may succeed.
func redeemAtAny(ctx context.Context, addresses []string, invitation client.Token, request client.JoinRequest) (keys []keyring.Key, final bool, err error) {
	var errs []error
	strangers := 0
	for _, address := range addresses {
		response, err := redeemAt(ctx, address, invitation, request)
		switch {
		case err == nil:
			keys = keyring.ParseKeys([]byte(response.Keys))
			if len(keys) == 0 || len(keys) > keyring.MaxKeys {
				return nil, true, fmt.Errorf("join %s: the response is %w", address, keyring.ErrKeyFormat)
			}
			return keys, true, nil
		case problemCode(err) == client.CodeForbidden:
			return nil, true, fmt.Errorf("join %s: %w", address, err)
		case errors.Is(err, client.ErrOtherCluster):
			strangers++
			err = fmt.Errorf("the node at %s does not belong to the cluster that the token names, so the token was not sent; "+
				"check the address, or create another invitation with brigade node invite on that node", address)
		}
		errs = append(errs, err)
	}
	return nil, strangers == len(addresses), errors.Join(errs...)
}

// redeemAt redeems an invitation at any of a node's ports.
func redeemAt(ctx context.Context, address string, invitation client.Token, request client.JoinRequest) (*client.JoinResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, redeemTimeout)
	defer cancel()
	response, err := client.Join(ctx, address, invitation, request)
	// An API port either has no TLS, or mistakes the invitation for an API token.
	code := problemCode(err)
	if err == nil || errors.Is(err, client.ErrUnreachable) || code == client.CodeForbidden || code == client.CodeKeyState {
		return response, err
	}
	if peer := findPeerPort(ctx, address); peer != "" {
		return client.Join(ctx, peer, invitation, request)
	}
	return nil, err
}

// problemCode returns the code of a node's error response, or "" for any other error.
func problemCode(err error) string {
	if p, ok := errors.AsType[*client.Problem](err); ok {
		return p.Code()
	}
	return ""
}
