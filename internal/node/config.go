package node

import (
	"context"
	"log/slog"
	"time"

	"github.com/bucketbrigade/brigade/api/settings"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/placement"
	"github.com/bucketbrigade/brigade/internal/machine"
)

// Config is the validated configuration of a node.
type Config struct {
	Name    string // shown in place of the node's ID; may be ""
	DataDir string // absolute path
	Labels  placement.Labels
	// Temporary makes the node a temporary worker, which may vanish at any moment.
	Temporary bool

	// KeyFile holds the cluster key; "" makes the node standalone. If it is nodekeys.ManagedFile
	// and does not exist, the node creates it.
	KeyFile              string
	InvitationFile       string   // holds the token of an invitation; may be ""
	Join                 []string // addresses of other nodes, as host:port
	Bind                 string   // IP address of the peer and gossip ports
	Advertise            string   // IP address or host name by which peers reach the node; "" to detect it
	PeerPort, GossipPort int
	BootstrapExpect      int // number of nodes that a new cluster waits for

	HTTP        string // address of the API, as host:port
	TLS         bool   // the API uses TLS
	MetricsOpen bool   // /metrics needs no token

	machine.Limits
	StopTimeout time.Duration
	CoreDumps   bool
	Paths       []string // absolute directories that jobs may use; empty allows all
	// TokenHosts lists the hosts that may receive this machine's cloud tokens, in addition to the
	// providers' own.
	TokenHosts []string

	LogLevel    slog.Level
	LogJSON     bool
	LogFile     string // absolute path; "" for stderr
	LogMaxSize  int64  // bytes per file
	LogMaxFiles int    // number of files to keep, including the current one
	DumpHeaders bool   // log the headers of every request to a store

	File   string        // the configuration file; "" if there is none
	Values []ConfigValue // one per flag, always in the same order
}

// ConfigValue is the effective value of one flag, and its origin.
type ConfigValue struct {
	Name     string `json:"name"`
	Value    string `json:"value"`
	Origin   string `json:"origin"`   // default, remembered, command line, environment: NAME, or the name of the file
	Variable string `json:"variable"` // the environment variable that can set the flag
	Live     bool   `json:"live"`     // the value can be changed by a reload
	Quoted   bool   `json:"-"`        // the value is a string, which YAML output must quote
}

// reload rereads the configuration and applies the values that can change at run time. If the new
// configuration is invalid, the old one stays in effect.
func (n *node) reload() {
	done := n.systemd.Reloading()
	if err := n.log.reopen(); err != nil {
		n.logger.Warn("cannot reopen the log file; still writing to the previous one", "error", err)
	}
	now, err := n.process.LoadConfig()
	if err != nil {
		n.logger.Error("configuration not reloaded; keeping the previous configuration", "error", err)
		done("reload failed: " + display.OneLine(err.Error()))
		return
	}
	n.applyConfig(now)
	if n.keys != nil { // A new key is added to the file before the cluster switches to it.
		if problem := n.keys.Report().Problem; problem != "" {
			n.logger.Warn("cluster keys not reloaded", "reason", problem)
		}
	}
	n.logger.Info("configuration reloaded", "file", now.File)
	done("")
}

// applyConfig applies the flags that can change at run time, and logs a warning for changed flags
// that require a restart.
func (n *node) applyConfig(now *Config) {
	old := n.live.Swap(now)
	trySend(n.reloaded, struct{}{})
	for i, v := range now.Values {
		started := n.cfg.Values[i] // Both lists have the same flags in the same order.
		switch {
		case v.Live && v.Value != old.Values[i].Value:
			n.logger.Info("configuration value changed", "flag", v.Name, "from", old.Values[i].Value, "to", v.Value)
		case !v.Live && v.Value != started.Value:
			n.logger.Warn("configuration change requires a restart", "flag", v.Name, "now", started.Value, "then", v.Value, "origin", v.Origin)
		}
	}
}

// followSettings keeps the log level and the memory budget up to date until ctx ends. A cluster
// setting overrides the node's configuration.
func (n *node) followSettings(ctx context.Context) {
	for {
		changed := n.machine.Changed()
		own := n.live.Load()
		var level, memory string
		n.machine.Read(func(s *fsm.State) { level, memory = s.Setting(settings.LogLevel), s.Setting(settings.Memory) })
		n.log.level.Set(levelSetting(level, own.LogLevel))
		size := memorySetting(memory, own.Memory)
		if size != n.engine.Memory.Total() {
			n.logger.Info("buffer memory limit changed", "from", n.engine.Memory.Total(), "to", size)
		}
		n.engine.Memory.SetBudget(size, own.AutoMemory && memory == "")
		select {
		case <-changed:
		case <-n.reloaded:
		case <-ctx.Done():
			return
		}
	}
}

// levelSetting returns the log level in a cluster setting, or the node's own level if the setting
// is empty or invalid.
func levelSetting(setting string, own slog.Level) slog.Level {
	level := own
	if setting == "" || level.UnmarshalText([]byte(setting)) != nil {
		return own
	}
	return level
}

// memorySetting returns the size in a cluster setting, or the node's own size if the setting is
// empty or invalid.
func memorySetting(setting string, own int64) int64 {
	n, err := conf.ParseSize(setting)
	if err != nil || n < job.MinMemory || n > job.MaxMemory {
		return own
	}
	return n
}
