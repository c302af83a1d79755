// Package node assembles, runs and stops a node, standalone or clustered. Its subpackages hold the
// parts; DESIGN.md shows how they fit together.
package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/bucketbrigade/brigade/api"
	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/buildinfo"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/placement"
	"github.com/bucketbrigade/brigade/internal/leaf/process"
	"github.com/bucketbrigade/brigade/internal/logging"
	"github.com/bucketbrigade/brigade/internal/machine"
	"github.com/bucketbrigade/brigade/internal/node/jobservice"
	"github.com/bucketbrigade/brigade/internal/node/metrics"
	"github.com/bucketbrigade/brigade/internal/node/nodekeys"
	"github.com/bucketbrigade/brigade/internal/node/notices"
	"github.com/bucketbrigade/brigade/internal/node/peers"
	"github.com/bucketbrigade/brigade/internal/node/rates"
	"github.com/bucketbrigade/brigade/internal/node/records"
	"github.com/bucketbrigade/brigade/internal/node/remoteservice"
	"github.com/bucketbrigade/brigade/internal/replica"
	"github.com/bucketbrigade/brigade/scheduler"
	"github.com/bucketbrigade/brigade/scheduler/place"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/store/httpdump"
)

const startTimeout = time.Minute

// Process holds the process-level dependencies of a node.
type Process struct {
	Env        *job.Env                 // opens stores; the node restricts its access and logs its warnings
	Stderr     io.Writer                // receives the log unless Config.LogFile is set
	Stopper    *process.Stopper         // delivers the signals to stop and to reload
	LoadConfig func() (*Config, error)  // reads the configuration again for a reload
	PlanText   jobservice.PlanFormatter // formats the plans that the API returns; may be nil
	WorkerOnly bool                     // the node never holds the state; for tests
	TimeScale  protocol.TimeScale       // scales the lease and election times; for tests
	// WriteTimeout is api.Config.WriteTimeout; for tests.
	WriteTimeout time.Duration

	// Invitation returns the token with which the node joins, and may prompt for it. It is required
	// if the node has join addresses but no key.
	Invitation func() (client.Token, error)
	Remember   func() error   // saves the node's options for its next start; may be nil
	Announce   func(Overview) // is called once the node has its key, before it starts Raft; may be nil
	Joined     func()         // is called when a node that was Overview.Joining has joined; may be nil
	// Console is set if a person reads Stderr. It then receives only warnings, and the log goes to a file.
	Console bool
}

// Overview holds the facts that an operator needs when a node starts.
type Overview struct {
	URL     string // of the web UI, for a browser on this machine
	KeyFile string // holds the key that a snapshot cannot be restored without
	Joining bool   // the node has join addresses, and has not joined a cluster yet
	LogFile string // "" if the log goes to stderr
}

// node is one running node.
type node struct {
	process  Process
	cfg      *Config                // the configuration at startup
	live     atomic.Pointer[Config] // the configuration after the last reload
	reloaded chan struct{}          // signaled when a reload has replaced live; capacity 1
	log      *nodeLog
	logger   *slog.Logger
	systemd  *systemdNotifier
	dir      *cluster.Dir
	address  string // listen address of the API

	machine *fsm.Machine
	replica *replica.Replica
	members peers.Members
	cluster *peers.Cluster    // members as its concrete type; nil on a standalone node
	keys    *nodekeys.Manager // nil on a standalone node
	keysAPI api.Keys          // nil on a standalone node
	issuer  *nodekeys.Issuer  // nil on a standalone node
	sealer  *keyring.Sealer

	engine    *transfer.Engine
	worker    *workerLoop
	jobs      *jobservice.Service
	remotes   *remoteservice.Service
	records   *records.Reader
	notices   *notices.Sender
	rates     *rates.History
	writeRate rates.Recent
	usage     usageSampler
	diskLow   flag // the disk of the data directory is nearly full
	metrics   *metrics.Metrics
	server    *http.Server
	api       atomic.Pointer[api.Server] // nil until the node serves requests

	life    context.Context // canceled by close
	cancel  context.CancelFunc
	running sync.WaitGroup
	leaving atomic.Pointer[leaveAttempt] // the latest attempt to leave; nil if there was none
	stop    chan struct{}                // signaled when the API asks the node to stop; capacity 1
	failed  chan error                   // receives the error that stops the node; capacity 1

	departures *departureService // nil on a standalone node
	stopNotes  stopNotes
}

// Run runs a node until a signal or the API stops it, or until it fails.
func Run(cfg *Config, p Process) error {
	if err := checkPeerVersions(p.Stopper.Soft, cfg); err != nil { // Even the log may be in the data directory.
		return err
	}
	log, err := openLog(cfg, p.Stderr, p.Console)
	if err != nil {
		return err
	}
	n := &node{
		process: p, cfg: cfg, log: log, logger: log.logger, systemd: newSystemdNotifier(p.Env.Getenv, log.logger),
		machine: fsm.NewMachine(), cancel: func() {},
		reloaded: make(chan struct{}, 1), stop: make(chan struct{}, 1), failed: make(chan error, 1),
	}
	n.stopNotes.read = make(chan struct{}, 1)
	n.live.Store(cfg)
	p.Env.Log = logging.Job.Logger(n.logger)
	if cfg.DumpHeaders {
		p.Env.Dump = httpdump.New(p.Env.Log.Handler())
	}
	p.Env.ListWarning = func(id, text string) {
		n.logger.Warn("a list may be parsed incorrectly", "job", id, "reason", text)
	}
	listener, err := listenAPI(cfg)
	if err != nil {
		return explainRunning(err, cfg.DataDir)
	}
	protectNode(p.Env, cfg)
	if n.dir, err = cluster.OpenDir(cfg.DataDir); err != nil {
		if errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EROFS) {
			err = fmt.Errorf("%w; set --data to a writable directory", err)
		}
		return errors.Join(cluster.WithRecoveryHint(err), listener.Close())
	}
	n.address = listener.Addr().String()
	err = n.start(p.Stopper.Soft, listener)
	if err == nil {
		n.wait(p.Stopper)
	} else if n.server == nil {
		err = errors.Join(err, listener.Close())
	}
	return n.shutdown(p.Stopper, err)
}

// start assembles the node and starts it. The API comes last, so that it never sees a partial node.
func (n *node) start(ctx context.Context, listener net.Listener) error {
	if err := n.cfg.checkRole(n.dir.HasState()); err != nil {
		return err
	}
	if err := n.obtainKey(ctx); err != nil {
		return err
	}
	if err := n.cfg.recordRole(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	if err := n.openKeys(); err != nil {
		return err
	}
	overview := n.overview()
	if n.process.Announce != nil {
		n.process.Announce(overview)
	}
	logLimits(n.logger)
	access, err := n.openAccess()
	if err != nil {
		return err
	}
	n.metrics = metrics.New(buildinfo.Version())
	n.rates = rates.Open(n.dir.Path, n.dir.NodeID, n.machine, n.logger, time.Now)
	n.notices = notices.NewSender(n.dir, n.machine, n.sealer, n.log.names, n.logger)
	if n.keys == nil {
		err = n.startStandalone(ctx)
	} else {
		err = n.joinCluster(ctx)
	}
	if err != nil {
		return err
	}
	n.newServices()
	if n.keys != nil {
		n.keys.OnChange(func(keys []keyring.Key) error {
			sealing, err := nodekeys.WithOwnKey(slices.Clone(keys), n.dir.Path)
			return errors.Join(err, n.replica.Raft.SetKeys(keys), n.sealer.SetKeys(sealing), access.setKeys(keys))
		})
	}
	n.startLoops(context.WithoutCancel(ctx))
	if err := n.serve(listener, access); err != nil {
		return err
	}
	if err := n.remember(); err != nil {
		n.logger.Warn("the next start will need the same options", "error", err)
	}
	if err := client.WriteAddr(n.dir.Path, n.localAddress()); err != nil {
		return err
	}
	n.logger.Info("node started", "node", cmp.Or(n.cfg.Name, n.dir.NodeID), peers.IDKey, n.dir.NodeID,
		"data", n.dir.Path, "api", n.address, "version", buildinfo.Version())
	n.log.console.print("The node started; press Ctrl-C to stop it.")
	if overview.Joining {
		n.running.Go(func() { n.announceJoin(n.life) })
	}
	return nil
}

func (n *node) remember() error {
	if n.process.Remember == nil {
		return nil
	}
	return n.process.Remember()
}

func (n *node) overview() Overview {
	o := Overview{URL: n.localAddress(), KeyFile: n.cfg.KeyFile, Joining: len(n.cfg.Join) > 0 && !n.dir.HasState()}
	o.LogFile = n.log.path
	if !n.cfg.TLS {
		o.URL = "http://" + o.URL
	}
	if o.KeyFile == "" {
		o.KeyFile = nodekeys.OwnKeyFile(n.dir.Path)
	}
	return o
}

// openKeys reads the cluster keys, if the node has a key file, and creates the sealer.
func (n *node) openKeys() (err error) {
	if n.cfg.KeyFile != "" {
		n.keys, err = nodekeys.Open(n.cfg.KeyFile, n.dir.Path, n.logger)
	} else {
		err = nodekeys.CheckNotRequired(n.dir.Path)
	}
	if err == nil {
		n.sealer, err = nodekeys.NewSealer(n.keys, n.cfg.DataDir)
	}
	return err
}

// startStandalone starts the node as a single-node cluster.
func (n *node) startStandalone(ctx context.Context) error {
	if err := n.startReplica(ctx, nil); err != nil {
		return err
	}
	n.members = peers.Standalone{Replica: n.replica, Self: n.self}
	return nil
}

// joinCluster opens the peer and gossip ports, and joins or creates a multi-node cluster.
func (n *node) joinCluster(ctx context.Context) error {
	if err := n.startReplica(ctx, n.network()); err != nil {
		return err
	}
	n.warnIfLeft()
	n.forgetKeepVote()
	n.cluster = peers.NewCluster(n.replica, n.log.names, n.self)
	n.members = n.cluster
	n.departures = newDepartureService(n.replica, n.cluster)
	n.keysAPI = n.keys.Connect(n.cluster, n.dir.NodeID)
	n.issuer = nodekeys.NewIssuer(n.keys, n.cluster, n.machine, n.dir.NodeID)
	n.rates.Connect(n.cluster)
	raft := n.replica.Raft
	n.logger.Info("listening on cluster ports", "peer", raft.PeerAddr().String(), "gossip", raft.GossipAddr(), "join", n.cfg.Join)
	return nil
}

func (n *node) network() *cluster.Network {
	return &cluster.Network{
		Keys: n.keys.Valid(), Dir: n.dir.Path, Bind: n.cfg.Bind, Advertise: n.cfg.Advertise,
		PeerPort: n.cfg.PeerPort, GossipPort: n.cfg.GossipPort, Join: n.cfg.Join, Expect: n.cfg.BootstrapExpect,
		API: n.address, Version: buildinfo.Version(), Name: n.cfg.Name, WorkerOnly: n.process.WorkerOnly,
		Outdated: peers.RejectOutdated(n.logger), FindPeerPort: findPeerPort, Temporary: n.cfg.Temporary,
		Found:          func(id string) ([]byte, error) { return fsm.Encode(fsm.SetClusterID{ID: id}) },
		StoppedCleanly: func(id string) bool { return notices.StoppedCleanly(n.machine, id) },
		ClusterID: func() (id string) {
			n.machine.Read(func(s *fsm.State) { id = s.ClusterID() })
			return id
		},
	}
}

// startReplica starts the spool, Raft and the leader. The network is nil for a standalone node.
func (n *node) startReplica(ctx context.Context, network *cluster.Network) (err error) {
	n.replica, err = replica.Start(ctx, replica.Config{
		Dir: n.dir, Machine: n.machine, Logger: n.logger, OnStuck: n.fail, Watcher: n.metrics, Network: network,
		Leader: scheduler.LeaderConfig{
			Node: n.dir.NodeID, Called: n.log.names.Display, Departed: n.log.names.Departed,
			WorkerName: n.log.names.WorkerName, TimeScale: n.process.TimeScale,
			Locate:    func(j *fsm.Job) *fsm.Ends { return job.LocateStored(n.process.Env.Stores, j) },
			Alive:     func() []string { return peers.Alive(n.members) },
			LowOnDisk: func() []string { return peers.LowOnDisk(n.members) },
			Retries:   scheduler.DefaultRetries, Notifier: n.metrics.Notifier(n.notices), Critical: notices.IsCritical,
			// The job service is created later, but before the leader runs.
			AbortUploads: func(ctx context.Context, j *fsm.Job) error { return n.jobs.AbortUploads(ctx, j) },
			Compare: func(ctx context.Context, j *fsm.Job, c place.Comparison) (place.Findings, error) {
				return n.jobs.Compare(ctx, j, c)
			},
		},
		WrapError: func(err error) error {
			return fmt.Errorf("start the cluster: %w", cluster.WithRecoveryHint(explainPortError(err, n.cfg.Bind)))
		},
	})
	return err
}

// newServices creates the parts of the node that depend on the replica.
func (n *node) newServices() {
	r := n.replica
	n.engine = machine.NewEngine(r.ID, r.Spool, logging.Job.Logger(n.logger), n.cfg.Limits)
	n.engine.SetJournalDir(n.dir.Journal())
	n.engine.Watcher = n.metrics
	n.worker = newWorkerLoop(n)
	n.remotes = &remoteservice.Service{Node: r.ID, Env: n.process.Env, Sealer: n.sealer, Machine: n.machine}
	n.jobs = &jobservice.Service{
		Env: n.process.Env, Sealer: n.sealer, Machine: n.machine, Replica: r, Spool: r.Spool, Paths: n.cfg.Paths, PlanText: n.process.PlanText,
		Self:    placement.Node{ID: r.ID, Name: n.cfg.Name, Labels: n.cfg.Labels},
		Members: n.members, Names: n.log.names, Rates: n.rates, Remotes: n.remotes, Concurrency: n.cfg.Connections(),
	}
	n.records = &records.Reader{
		Machine: n.machine, Spool: r.Spool, Sealer: n.sealer, Names: n.log.names,
		Unreachable: func(ctx context.Context) []string { return peers.Unreachable(ctx, n.members) },
	}
	n.notices.Spool, n.notices.Rates, n.notices.RootHash = r.Spool, n.rates, n.records.RootHash
	n.notices.Status, n.notices.Members = r.Leader.Status, n.members
	sources := metrics.Sources{
		State: n.machine, Status: r.Leader.Status, Mover: n.engine, DiskLow: n.diskLow.get, Now: time.Now,
		HasState: n.hasState, Raft: r.Raft.RaftStats, Nodes: n.members.Health, Spool: r.Local,
		Singles: func() int { return 0 },
	}
	if n.cluster != nil {
		n.jobs.Connect(n.cluster)
		n.remotes.Connect(n.cluster)
		n.notices.Peers = n.cluster.Peers
		sources.Singles = r.Shared.Singles
	}
	n.metrics.Observe(sources)
}

// startLoops starts the leader, the worker and the background loops. They run until close.
func (n *node) startLoops(ctx context.Context) {
	ctx, n.cancel = context.WithCancel(ctx)
	n.life = ctx
	r := n.replica
	n.running.Go(func() { n.fail(r.Leader.Run(ctx)) })
	n.running.Go(func() { n.fail(n.worker.run(ctx)) })
	n.running.Go(func() { n.writeRate.Run(ctx, n.engine.Meter.BytesWritten.Load) })
	n.running.Go(func() { n.rates.Run(ctx, n.diskLow.get) })
	n.running.Go(func() { n.usage.Run(ctx, r.Local.Space) })
	n.running.Go(func() { n.logLeader(ctx) })
	n.running.Go(func() { n.watchDisk(ctx) })
	n.running.Go(func() { n.followSettings(ctx) })
	n.running.Go(func() { n.systemd.Run(ctx, n.serviceStatus) })
	n.running.Go(func() { notices.Watch(ctx, r, n.members) })
	n.running.Go(func() { notices.WatchForNoLeader(ctx, r, n.members, n.notices, n.cfg.Temporary) })
	n.running.Go(func() { n.jobs.RunURLSealing(ctx) })
	n.running.Go(func() { n.jobs.RunRetention(ctx) })
	n.running.Go(func() { n.jobs.RunMigrations(ctx) })
	n.running.Go(func() { n.log.names.Record(ctx, r, n.members) })
	if n.cluster == nil {
		n.running.Go(func() { n.replica.SweepPeriodically(ctx, job.UsedSegments) })
		return
	}
	resealer := &nodekeys.Resealer{Replica: r, Keys: n.keys, Sealer: n.sealer, DataDir: n.dir.Path}
	n.running.Go(func() { n.fail(n.keys.Run(ctx, n.machine)) })
	n.running.Go(func() { resealer.Run(ctx) })
	n.running.Go(func() { resealer.ReplaceOwnKey(ctx) })
	n.running.Go(func() { n.cluster.Maintain(ctx) })
}

// wait blocks until the node must stop, and handles reload signals in the meantime.
func (n *node) wait(s *process.Stopper) {
	for {
		select {
		case <-s.Reloads:
			n.reload()
			continue
		case <-s.Soft.Done():
			n.logger.Info("stopping: releasing tasks; send another signal to exit immediately")
			n.log.console.print("Stopping; press Ctrl-C again to exit immediately.")
		case <-n.stop:
			n.logger.Info("stopping: releasing tasks")
			n.log.console.print("Stopping.")
		case err := <-n.failed:
			n.fail(err) // Put the error back for drainAndClose.
		}
		return
	}
}

// self returns this node's description for the API.
func (n *node) self() client.Machine {
	m := client.Machine{
		ID: n.dir.NodeID, Name: n.cfg.Name, Address: n.address, API: n.address, State: client.Alive, Role: peers.RoleVoter, Slots: job.NodeSlots(),
		BytesPerSecond: n.writeRate.BytesPerSecond(), Version: buildinfo.Version(), Leave: n.activeLeave(),
		Usage: n.usage.Usage(), Temporary: n.cfg.Temporary,
	}
	m.BlockedPorts = n.replica.Raft.BlockedPorts(m.ID)
	if warnings := n.log.warnings.Recent(); len(warnings) > 0 {
		m.Activity = &client.MachineActivity{Warnings: warnings}
	}
	if len(n.cfg.Labels) > 0 {
		m.Labels = &n.cfg.Labels
	}
	if n.diskLow.get() {
		m.Disk = client.DiskLow
	}
	return m
}

// serviceStatus returns the status to report to systemd. The node is ready once it knows a leader.
func (n *node) serviceStatus() (ready bool, status string) {
	if n.replica.Raft.LockedOut() {
		return false, n.replica.Raft.Waiting()
	}
	jobs := 0
	n.machine.Read(func(s *fsm.State) {
		for _, job := range s.Jobs() {
			if job.State == fsm.Running && scheduler.HealthOf(s, job, time.Now()).Condition != fsm.ConditionBlocked {
				jobs++
			}
		}
	})
	work := fmt.Sprintf("%s; %s", n.localAddress(), display.Plural(int64(jobs), "job running", "jobs running"))
	switch n.members.Leader() {
	case "":
		if !n.hasState() {
			work = n.localAddress() + "; the cluster's state is unavailable"
		}
		if halt := n.members.Halt(); halt != nil {
			work += "; " + halt.Remedy
		}
		return false, "waiting for a leader, " + work
	case n.dir.NodeID:
		return true, "leader, " + work
	}
	return true, "follower, " + work
}
