package oldtools

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/node"
	"github.com/bucketbrigade/brigade/internal/node/nodekeys"
)

// Node gives access to this machine's node.
type Node struct {
	// Configure returns the configuration of a start with the given flags, and a function that
	// makes the node remember them.
	Configure func(flags map[string]string) (cfg *node.Config, remember func() error, err error)
	Connect   func() (*client.Client, error)
	Service   bool // systemd runs the node, as another user
}

// Membership is the plan for making this machine's node a member of the cluster in machines_ip.cfg.
// The zero value changes nothing.
type Membership struct {
	node    Node
	cfg     *node.Config
	list    machineList
	keyFile string // next to the list
	keys    []keyring.Key
	action  action
	retired string // the new name of a data directory that Apply has replaced; "" if it had no state
}

// PlanMembership decides what the list of machines requires of the node. The plan is usable even with
// an error, which says why the machine stays out of the cluster.
func (h Home) PlanMembership(ctx context.Context, n Node) (*Membership, error) {
	name := firstExisting(h.Dir, listName, filepath.Join("conf", listName))
	hosts, err := loadHosts(name)
	if err != nil || isPlaceholder(hosts) {
		return &Membership{}, err
	}
	cfg, _, err := n.Configure(nil)
	if err != nil || hasOwnSetup(cfg) {
		return &Membership{}, nil //nolint:nilerr // Starting the node reports an invalid configuration.
	}
	member := cluster.KnowsOtherNodes(cfg.DataDir)
	if mixesLoopback(hosts) && !member {
		return &Membership{}, fmt.Errorf("%s has a loopback address, at which other machines cannot reach this one; "+
			"replace it with the machine's address, and run ts.py start again", name)
	}
	m := &Membership{node: n, cfg: cfg, list: locate(ctx, hosts, cfg)}
	m.keyFile = filepath.Join(filepath.Dir(name), nodekeys.DefaultFile)
	if member {
		return m, nil
	}
	if m.keys, err = readKeyFile(m.keyFile); err != nil {
		return &Membership{}, err
	}
	var reason string
	m.action, reason = m.situation(ctx).decide()
	if reason != "" {
		return &Membership{}, errors.New(name + " " + reason)
	}
	return m, nil
}

// loadHosts reads a list of machines. As in osstransfer, it may be missing or have only comments.
func loadHosts(name string) ([]conf.Host, error) {
	if name == "" {
		return nil, nil
	}
	hosts, err := conf.LoadHosts(name)
	if e, ok := errors.AsType[*conf.Error](err); ok && e.Problem == conf.NoHosts {
		return nil, nil
	}
	return hosts, err
}

// hasOwnSetup reports whether the node's key or its way into a cluster comes from the operator.
func hasOwnSetup(cfg *node.Config) bool {
	managed := nodekeys.HasManagedFile(cfg.DataDir)
	switch {
	case cfg.Temporary, isSet(cfg, "cluster-key-file"):
		return true
	case nodekeys.HasUsedKey(cfg.DataDir) && !managed: // The key is configured out of sight, or lost.
		return true
	}
	return isSet(cfg, "join") && originOf(cfg, "join") != "remembered"
}

func (m *Membership) situation(ctx context.Context) situation {
	hasState := (&cluster.Dir{Path: m.cfg.DataDir}).HasState()
	joining := len(m.cfg.Join) > 0 && !hasState
	return situation{
		first: m.list.self == 0, alone: len(m.list.others) == 0, hasKey: len(m.keys) > 0,
		ownsCluster: nodekeys.HasManagedFile(m.cfg.DataDir) && !joining, usesKey: isKeyOf(m.cfg.DataDir, m.keys),
		waits:        joining && slices.Equal(m.cfg.Join, m.list.others),
		hasJobs:      func() bool { return m.hasJobs(ctx) },
		othersListen: func() bool { return anyListens(ctx, m.list.others) },
	}
}

// hasJobs reports whether the node may have jobs, whether or not it is running.
func (m *Membership) hasJobs(ctx context.Context) bool {
	if !(&cluster.Dir{Path: m.cfg.DataDir}).HasState() {
		return false
	}
	if c, err := m.node.Connect(); err == nil {
		defer c.Close()
		if list, err := c.Jobs(ctx); err == nil {
			return len(list.Jobs) > 0
		}
	}
	return hasStoredJobs(m.cfg.DataDir)
}

// hasStoredJobs reports whether a stopped node may have jobs. An unreadable state may have some.
func hasStoredJobs(data string) (has bool) {
	machine := fsm.NewMachine()
	if _, _, err := cluster.Inspect(data, machine); err != nil {
		return !errors.Is(err, cluster.ErrNoState) && !errors.Is(err, fs.ErrNotExist)
	}
	machine.Read(func(s *fsm.State) { has = len(s.Jobs()) > 0 })
	return has
}

// ChangesNode reports whether the node must be stopped for Apply.
func (m *Membership) ChangesNode() bool { return m.action != keep }

// IsHelper reports whether this machine is in the cluster of a machine that is listed before it.
func (m *Membership) IsHelper() bool { return m.cfg != nil && m.list.self != 0 }

// Apply gives the stopped node its key and addresses. After an error, it can start as it was.
func (m *Membership) Apply(ctx context.Context) error {
	if m.action == keep {
		return nil
	}
	cfg, remember, err := m.node.Configure(m.flags(ctx))
	if err != nil {
		return err
	}
	if err := node.CheckPorts(cfg); err != nil {
		return err
	}
	keys := m.keys
	if m.action == found {
		keys = []keyring.Key{keyring.NewKey()}
		_, err = setAside(m.keyFile, "") // A key that came with the directory belongs to another cluster.
	}
	needsNewNode := m.action == join || nodekeys.HasManagedFile(cfg.DataDir)
	if err == nil && needsNewNode {
		err = m.retire(cfg.DataDir)
	}
	if err != nil {
		return err
	}
	if err := node.SetKeys(cfg, keys, remember); err != nil {
		return err
	}
	if m.node.Service { // systemd then gives the directory and all its files to the service's user.
		return os.Chown(cfg.DataDir, 0, 0)
	}
	return nil
}

// flags returns the options that the node needs in the cluster.
func (m *Membership) flags(ctx context.Context) map[string]string {
	flags := map[string]string{"join": ""}
	address := m.list.selfIP
	if m.action == join {
		flags["join"] = strings.Join(m.list.others, ",")
		address = cmp.Or(address, sourceIP(ctx, m.list.others[0]))
	}
	switch {
	case address == "", isSet(m.cfg, "advertise"):
	case !isSet(m.cfg, "bind"):
		flags["bind"] = address
	case net.ParseIP(m.cfg.Bind).IsUnspecified():
		flags["advertise"] = address
	}
	return flags
}

// retire renames the data directory of a node without jobs, because a node that has had a state of its
// own cannot join another cluster.
func (m *Membership) retire(data string) error {
	if hasStoredJobs(data) {
		return errors.New("the node has jobs of its own, which cannot move to another cluster")
	}
	if _, err := os.Stat(data); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	dir, err := cluster.OpenDir(data) // This fails if a node is running.
	if err != nil {
		return err
	}
	hadState := dir.HasState()
	aside, err := setAside(data, "", job.KeySuffix)
	if hadState {
		m.retired = aside
	}
	return errors.Join(err, dir.Close())
}

// PublishKey keeps the node's key in the tool's directory.
func (m *Membership) PublishKey() error {
	if m.cfg == nil {
		return nil
	}
	return publishKey(m.keyFile, m.cfg.DataDir, m.list.self == 0)
}
