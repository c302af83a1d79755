package node

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	"github.com/bucketbrigade/brigade/internal/logging"
	"github.com/bucketbrigade/brigade/internal/node/peers"
)

// nodeLog holds a node's logger and its output.
type nodeLog struct {
	logger *slog.Logger
	level  *slog.LevelVar
	file   io.Closer // nil if the log goes to stderr
	names  *peers.Names

	warnings *recentWarnings
	path     string   // of the file; "" if the log goes to stderr
	console  *console // discards its lines unless Process.Console is set
}

// openLog opens the configured log, which shows the names of nodes in place of their IDs.
// If hasConsole is set, stderr receives only warnings.
func openLog(cfg *Config, stderr io.Writer, hasConsole bool) (*nodeLog, error) {
	names := &peers.Names{}
	path, terminal := cfg.LogFile, newConsole(io.Discard)
	warnings := &recentWarnings{}
	if hasConsole {
		path, terminal = cmp.Or(path, filepath.Join(cfg.DataDir, consoleLogName)), newConsole(stderr)
		warnings.Echo = terminal.warn
	}
	l, err := logging.Open(logging.Config{
		Level: cfg.LogLevel, JSON: cfg.LogJSON, File: path, MaxSize: cfg.LogMaxSize, MaxFiles: cfg.LogMaxFiles,
		Lazy: path != cfg.LogFile, ReplaceAttr: names.ReplaceAttr,
	}, stderr)
	if err != nil {
		return nil, err
	}
	logger := slog.New(warnings.Handler(l.Logger.Handler(), names.ReplaceAttr))
	return &nodeLog{
		logger: logger, level: l.Level, file: l.File, names: names, warnings: warnings, path: path, console: terminal,
	}, nil
}

// reopen closes the log file, so that the next write opens it again by name. This supports external
// log rotation.
func (l *nodeLog) reopen() error {
	if l.file == nil {
		return nil
	}
	if err := l.file.Close(); err != nil {
		return fmt.Errorf("reopen the log file: %w", err)
	}
	return nil
}

const (
	leaderCheckEvery = 250 * time.Millisecond
	noLeaderGrace    = 5 * time.Second // how long the node may have no leader before it logs a warning
)

// logLeader logs when another node becomes the leader and when there is no leader, until ctx ends.
// It also keeps the node names up to date. The scheduler logs this node's own leadership.
func (n *node) logLeader(ctx context.Context) {
	logged, since, warned := "", time.Now(), ""
	for range tick.NowAndEvery(ctx, leaderCheckEvery) {
		n.log.names.SetMembers(n.members.Nodes())
		switch now := n.members.Leader(); {
		case n.replica.Raft.LockedOut(): // The cluster may well have a leader.
		case now == "":
			// Asking before the grace has passed gives slow nodes the time to respond.
			warning := noLeaderWarning(n.members.Halt())
			if warning != warned && time.Since(since) > noLeaderGrace {
				warned, logged = warning, ""
				n.logger.Warn(warning)
			}
		default:
			if warned != "" {
				n.log.console.print("The cluster has a leader.")
			}
			since, warned = time.Now(), ""
			if now != logged && now != n.dir.NodeID {
				n.logger.Info("another node is the leader", "leader", now)
			}
			logged = now
		}
	}
}

// noLeaderWarning returns the warning of a node without a leader. halt may be nil.
func noLeaderWarning(halt *client.Halt) string {
	const text = "no known leader; jobs will wait until a quorum elects one"
	if halt == nil {
		return text
	}
	return text + "; " + halt.Remedy
}
