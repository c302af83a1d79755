// Package deploy installs the program, its service, configuration and cluster key on other machines
// over SSH, and starts, updates, stops and removes their nodes. The remote half is host.sh.
package deploy

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/internal/deploy/sshhost"
	"github.com/bucketbrigade/brigade/internal/leaf/buildinfo"
)

// Rollout performs one operation on the machines in a host list.
type Rollout struct {
	// OnResult is called once for each host, never concurrently, with its index in Hosts and either
	// a description of what was done or an error. It must be set before an operation starts.
	OnResult func(index int, status string, err error)

	opts   Options
	dialer *sshhost.Dialer
	hosts  []*host

	payload
	keyFile string // path of the key file on this machine
	upgrade bool
	join    []string // addresses of existing cluster members
	// oldNodes holds the running nodes that are too old for a rolling upgrade, by ID.
	oldNodes map[string]buildinfo.OldNode

	mu     sync.Mutex
	failed int
}

// NewRollout reads the host list and the SSH credentials. It does not connect to any machine.
func NewRollout(o Options) (*Rollout, error) {
	hosts, login, err := o.loadHosts()
	if err != nil {
		return nil, err
	}
	dialer, err := o.dialer(login)
	if err != nil {
		return nil, err
	}
	return &Rollout{opts: o, dialer: dialer, hosts: hosts}, nil
}

// Hosts returns the names of the selected machines.
func (r *Rollout) Hosts() (names []string) {
	for _, h := range r.hosts {
		names = append(names, h.name)
	}
	return names
}

// Close closes the connections to the machines and to the SSH agent.
func (r *Rollout) Close() {
	for _, h := range r.hosts {
		if m, ok := h.shell.(*sshhost.Machine); ok {
			m.Close()
		}
	}
	r.dialer.Identity.Close()
}

// report reports the final result for a host.
func (r *Rollout) report(h *host, text string, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err != nil {
		r.failed++
	}
	r.OnResult(slices.Index(r.hosts, h), text, err)
}

// fail reports the same error for several hosts.
func (r *Rollout) fail(hosts []*host, err error) {
	for _, h := range hosts {
		r.report(h, "", err)
	}
}

// each calls the function do for the hosts concurrently. If a call returns text or an error, that
// is reported as the host's final result. The hosts that have no final result yet are returned in
// their original order.
func (r *Rollout) each(ctx context.Context, hosts []*host, do func(context.Context, *host) (text string, err error)) (remaining []*host) {
	var group errgroup.Group
	group.SetLimit(r.opts.Parallel)
	proceeds := make([]bool, len(hosts))
	for i, h := range hosts {
		group.Go(func() error {
			text, err := do(ctx, h)
			proceeds[i] = text == "" && err == nil
			if !proceeds[i] {
				r.report(h, text, err)
			}
			return nil
		})
	}
	_ = group.Wait() // Errors have already been reported.
	for i, h := range hosts {
		if proceeds[i] {
			remaining = append(remaining, h)
		}
	}
	return remaining
}

// prepare logs in to a host and inspects its platform and any existing node.
func (r *Rollout) prepare(ctx context.Context, h *host) (string, error) {
	machine, err := r.dialer.Dial(ctx, h.login.User, h.login.Name, h.login.Port)
	if err != nil {
		return "", err
	}
	h.shell = machine
	if err := h.detectLayout(ctx); err != nil {
		return "", fmt.Errorf("detect the host's platform: %w", err)
	}
	if h.machineID, err = h.script(ctx, nil, "self"); err != nil {
		return "", fmt.Errorf("identify the machine: %w", err)
	}
	return "", h.inspect(ctx)
}

// distinct drops the hosts that are aliases of an earlier one, and reports them as such.
func (r *Rollout) distinct(hosts []*host) (all []*host) {
	for _, h := range hosts {
		i := slices.IndexFunc(all, func(other *host) bool { return h.machineID != "" && other.machineID == h.machineID })
		if i < 0 {
			all = append(all, h)
			continue
		}
		r.report(h, "same machine as "+all[i].name, nil)
	}
	return all
}

// Deploy runs a node on every host, all in one cluster. It returns an error only for invalid input,
// before it connects to any host.
func (r *Rollout) Deploy(ctx context.Context, spec Spec) error {
	if err := r.loadInputs(spec); err != nil {
		return err
	}
	r.upgrade = spec.Upgrade
	remaining := r.each(ctx, r.hosts, func(ctx context.Context, h *host) (string, error) {
		if _, err := r.prepare(ctx, h); err != nil {
			return "", err
		}
		_, err := programFor(h, r.programs)
		return "", err
	})
	remaining = r.distinct(remaining)
	if len(remaining) == 0 {
		return nil
	}
	r.oldNodes = findOldNodes(ctx, remaining)
	founder, remaining := r.bootstrap(ctx, remaining)
	outdated := r.each(ctx, remaining, r.joinHost)
	for i, h := range outdated {
		if err := r.upgradeHost(ctx, h); err != nil {
			r.report(h, "", err)
			r.fail(outdated[i+1:], fmt.Errorf("not updated, because the update of %s failed", h.name))
			break
		}
		r.report(h, "updated", nil)
	}
	if founder != nil {
		r.addJoinToFounder(ctx, founder, remaining)
	}
	return nil
}

// bootstrap creates a cluster if none exists, on the first host where the installation succeeds. It
// returns that host, if any, and the hosts that still have to join.
func (r *Rollout) bootstrap(ctx context.Context, hosts []*host) (founder *host, rest []*host) {
	for _, h := range hosts {
		if h.nodeID != "" && !h.standalone {
			r.join = append(r.join, h.address)
		}
	}
	if err := r.loadOrCreateKey(ctx, hosts); err != nil {
		r.fail(hosts, err)
		return nil, nil
	}
	if len(r.join) > 0 {
		return nil, hosts
	}
	if before := r.foundedBefore(); before != "" && r.failed > 0 {
		r.fail(hosts, fmt.Errorf("the cluster with this key was created on %s, and none of the reachable hosts "+
			"belongs to it; fix that host first, or delete %s if it is permanently gone",
			before, r.foundedFile()))
		return nil, nil
	}
	ordered, err := withJobsFirst(ctx, hosts)
	if err != nil {
		r.fail(hosts, err)
		return nil, nil
	}
	hosts = ordered
	for i, h := range hosts {
		err := h.stopStandalone(ctx)
		if err == nil {
			_, err = r.install(ctx, h, nil, true)
		}
		if err != nil {
			r.report(h, "", err)
			continue
		}
		err = os.WriteFile(r.foundedFile(), []byte(h.name+"\n"), 0o600)
		if err == nil {
			err = h.start(ctx, r.opts.Timeout)
		}
		if err != nil {
			r.report(h, "", err)
			r.fail(hosts[i+1:], fmt.Errorf("there is no cluster to join, because the node on %s did not start", h.name))
			return nil, nil
		}
		r.report(h, "started, created the cluster", nil)
		r.join = []string{h.address}
		return h, hosts[i+1:]
	}
	return nil, nil
}

// foundedFile returns the path of the file that records the host on which the key's cluster was
// created. It prevents a second cluster from being created while that host is unreachable.
func (r *Rollout) foundedFile() string { return r.keyFile + ".founded" }

func (r *Rollout) foundedBefore() string {
	text, err := os.ReadFile(r.foundedFile())
	if err != nil {
		return "" // No cluster has been created with this key.
	}
	return strings.TrimSpace(string(text))
}

// loadOrCreateKey reads the cluster key, or generates one for a new cluster.
func (r *Rollout) loadOrCreateKey(ctx context.Context, hosts []*host) error {
	keys, err := keyring.ReadKeys(r.keyFile)
	if errors.Is(err, fs.ErrNotExist) {
		if err := r.checkNoExistingNode(ctx, hosts); err != nil {
			return err
		}
		var key keyring.Key
		key, err = keyring.NewKeyFile(r.keyFile)
		keys = []keyring.Key{key}
	}
	if err == nil {
		r.key, err = os.ReadFile(r.keyFile)
	}
	for _, key := range keys {
		r.keyIDs = append(r.keyIDs, key.ID())
	}
	return err
}

// checkNoExistingNode returns an error if a host already has a clustered node, because a new key
// would not match. The error explains where to find the existing key.
func (r *Rollout) checkNoExistingNode(ctx context.Context, hosts []*host) error {
	for _, h := range hosts {
		if h.nodeID == "" || h.standalone {
			continue
		}
		existing, err := h.script(ctx, nil, "sum", h.key)
		if err != nil {
			return fmt.Errorf("check for a cluster key on %s: %w", h.name, err)
		}
		if existing != "" {
			return fmt.Errorf("%s already has a node; copy its key from %s to %s on this machine, or pass a copy with --cluster-key-file", h.name, h.key, r.keyFile)
		}
		return fmt.Errorf("%s already has a node, but its cluster key is not in %s; copy the key to %s on this "+
			"machine, or pass a copy with --cluster-key-file", h.name, h.key, r.keyFile)
	}
	return nil
}

// joinHost ensures that the host runs a node in the cluster. It returns "" if the node is outdated
// and should be upgraded next.
func (r *Rollout) joinHost(ctx context.Context, h *host) (string, error) {
	if !h.running || r.upgrade {
		if err := r.checkNoOtherOldNodes(h); err != nil {
			return "", err
		}
	}
	if err := errors.Join(h.retireStandalone(ctx), r.stopIfStaleJoin(ctx, h)); err != nil {
		return "", err
	}
	differs, err := r.install(ctx, h, r.joinAddresses(h), !h.running)
	if err != nil {
		return "", err
	}
	if !h.running {
		if err := h.start(ctx, r.opts.Timeout); err != nil {
			return "", err
		}
		if h.nodeID != "" {
			return "started", nil
		}
		return "started, joined", nil
	}
	if err := h.awaitReady(ctx, r.opts.Timeout); err != nil {
		return "", err
	}
	newer, err := h.script(ctx, nil, "older", h.data, h.program, h.config)
	switch {
	case err != nil:
		return "", err
	case len(differs) == 0 && newer == "":
		return "running", nil
	case r.upgrade:
		return "", nil
	case len(differs) == 0:
		return "running, but was started before the installed files changed; use --upgrade to restart it", nil
	}
	return fmt.Sprintf("running, but with a different %s; use --upgrade to update it", strings.Join(differs, " and ")), nil
}

// stopIfStaleJoin stops a node that has no leader and whose join addresses, added by an earlier
// deploy, are no longer in the host list.
func (r *Rollout) stopIfStaleJoin(ctx context.Context, h *host) error {
	if !h.leaderless || !h.running {
		return nil
	}
	existing, err := h.script(ctx, nil, "read", h.config)
	if err != nil {
		return fmt.Errorf("read %s: %w", h.config, err)
	}
	h.leaderless = hasStaleJoin(existing, r.joinAddresses(h))
	if !h.leaderless {
		return nil
	}
	h.running = false
	return h.stop(ctx)
}

// joinAddresses returns the addresses of the members other than h.
func (r *Rollout) joinAddresses(h *host) []string {
	return slices.DeleteFunc(slices.Clone(r.join), func(at string) bool { return at == h.address })
}

// upgradeHost updates and restarts one running node while the others keep running.
func (r *Rollout) upgradeHost(ctx context.Context, h *host) error {
	if err := h.awaitVoters(ctx, r.opts.Timeout); err != nil {
		return err
	}
	if _, err := r.install(ctx, h, r.joinAddresses(h), true); err != nil {
		return err
	}
	if err := h.stop(ctx); err != nil {
		return err
	}
	return h.start(ctx, r.opts.Timeout)
}

// addJoinToFounder adds the other hosts to the join list of the node that created the cluster, so
// that it can find them if it loses its state. The running node already knows them and needs no
// restart. The file therefore keeps its modification time, so that the node does not look outdated.
func (r *Rollout) addJoinToFounder(ctx context.Context, founder *host, others []*host) {
	var join []string
	for _, h := range others {
		join = append(join, h.address)
	}
	existing, err := founder.script(ctx, nil, "read", founder.config)
	if err != nil || len(join) == 0 {
		return // The next deploy will add them.
	}
	f := textFile(founder.config, "644", renderConfig(&payload{}, existing, founder, join))
	f.timeFrom = founder.config
	_ = founder.putFile(ctx, f) // On failure, the next deploy will add them.
}
