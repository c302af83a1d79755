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
	"slices"
	"strconv"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	"github.com/bucketbrigade/brigade/internal/node/nodekeys"
)

const (
	// claimFile holds client.JoinRequest.Claim from the first attempt to redeem an invitation until
	// the key is on disk.
	claimFile = "join.claim"
	// founderFile exists from when a node generates the key of a new cluster until it starts with
	// other members.
	founderFile = "founder"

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
	if err := n.cfg.checkNotFounder(); err != nil {
		return err
	}
	founder := filepath.Join(n.dir.Path, founderFile)
	if cluster.KnowsOtherNodes(n.dir.Path) { // The node may keep its join addresses after they leave.
		if err := os.Remove(founder); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("record that the cluster has other nodes: %w", err)
		}
	}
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
	return n.cfg.storeKeys(keys, n.remember)
}

// storeKeys writes the node's first managed keys. The caller must hold the data directory's lock.
func (c *Config) storeKeys(keys []keyring.Key, remember func() error) error {
	// The options come first. With the key but no join addresses, a restart would found a cluster.
	if err := remember(); err != nil {
		return err
	}
	if err := nodekeys.WriteManaged(c.DataDir, keys...); err != nil {
		return err
	}
	if err := os.Remove(filepath.Join(c.DataDir, claimFile)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("finish joining: %w", err)
	}
	if len(c.Join) == 0 {
		return fsutil.WriteFile(filepath.Join(c.DataDir, founderFile), []byte("This node created its cluster.\n"))
	}
	return nil
}

// checkNotFounder returns an error if a node that created a cluster, and is alone in it, is asked to
// join. It would otherwise keep running as that cluster, because clusters never merge.
func (c *Config) checkNotFounder() error {
	if len(c.Join) == 0 || c.KeyFile != nodekeys.ManagedFile(c.DataDir) {
		return nil
	}
	if _, err := os.Lstat(filepath.Join(c.DataDir, founderFile)); err == nil && !cluster.KnowsOtherNodes(c.DataDir) {
		return fmt.Errorf("%s belongs to a node that created its own cluster, whose jobs cannot move to another; omit --join "+
			"to keep that cluster, or else %s", c.DataDir, freshDirAdvice(c.DataDir))
	}
	return nil
}

func freshDirAdvice(data string) string {
	return "choose another directory with --data, or rename this one: " + cmdline.Join("mv", data, data+".old")
}

// explainLostKey adds the first remedy to the error of a member that needs an invitation because it
// has lost its managed key.
func (c *Config) explainLostKey(err error) error {
	if !nodekeys.HasUsedKey(c.DataDir) {
		return err
	}
	return fmt.Errorf("restore %s from your backup or from another node, or join again: %w", c.KeyFile, err)
}

// isOwnLoopback reports whether address is one of this node's own ports on loopback.
func (c *Config) isOwnLoopback(address string) bool {
	host, port, _ := net.SplitHostPort(address) // The configuration has been validated.
	if host == "localhost" {
		host = "127.0.0.1"
	}
	own := []string{c.HTTP, net.JoinHostPort(c.Bind, strconv.Itoa(c.PeerPort)), net.JoinHostPort(c.Bind, strconv.Itoa(c.GossipPort))}
	return client.IsLoopback(host) && slices.ContainsFunc(own, func(listen string) bool {
		ownHost, ownPort, _ := net.SplitHostPort(listen)
		return ownPort == port && (ownHost == host || net.ParseIP(ownHost).IsUnspecified())
	})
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
		return nil, fmt.Errorf("%s belongs to a standalone node, whose jobs cannot move to another cluster; %s",
			n.dir.Path, freshDirAdvice(n.dir.Path))
	}
	if len(n.cfg.Join) == 1 && n.cfg.isOwnLoopback(n.cfg.Join[0]) {
		return nil, fmt.Errorf("%s is this node's own address; --join needs the address of another node, as printed by brigade node invite",
			n.cfg.Join[0])
	}
	invitation, err := n.process.Invitation()
	if err != nil {
		return nil, n.cfg.explainLostKey(err)
	}
	claim, err := loadClaim(filepath.Join(n.dir.Path, claimFile))
	if err != nil {
		return nil, err
	}
	request := client.JoinRequest{Node: cmp.Or(n.cfg.Name, n.dir.NodeID), Claim: claim, Worker: n.cfg.Temporary}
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
