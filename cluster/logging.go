package cluster

import (
	"context"
	"fmt"
	"io"
	"log"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/bucketbrigade/brigade/cluster/rpc"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// raftLogger returns a logger for Raft that writes to l.
func raftLogger(l *slog.Logger) hclog.Logger {
	logger := hclog.NewInterceptLogger(&hclog.LoggerOptions{Name: "raft", Level: hclog.Debug, Output: io.Discard})
	logger.RegisterSink(logSink{l.With("component", "raft"), newLogLimiter()})
	return logger
}

// logSink forwards Raft's log messages to slog.
type logSink struct {
	log     *slog.Logger
	limiter *logLimiter
}

// Accept implements hclog.SinkAdapter. It lowers the log levels. Raft logs every start and election
// as a warning, but operators need not act on those, and Brigade logs leader changes itself. Raft
// logs an unreachable peer as an error several times per second; this becomes a warning, which
// logLimiter throttles.
func (s logSink) Accept(_ string, level hclog.Level, msg string, args ...any) {
	to := slog.LevelDebug
	switch {
	case level >= hclog.Error && strings.HasPrefix(msg, "failed to"):
		to = slog.LevelWarn
	case level >= hclog.Error:
		to = slog.LevelError
	case level == hclog.Warn && strings.HasPrefix(msg, "failed to contact"):
		to = slog.LevelInfo
	}
	ctx := context.Background()
	if !s.log.Enabled(ctx, to) {
		return
	}
	attrs := make([]slog.Attr, 0, len(args)/2)
	for i := 0; i+1 < len(args); i += 2 {
		// Format the values now, because some are data structures that Raft keeps modifying.
		attrs = append(attrs, slog.String(fmt.Sprint(args[i]), fmt.Sprint(args[i+1])))
	}
	if to > slog.LevelDebug {
		suppressed, ok := s.limiter.allow(raftLineKey(msg, attrs))
		if !ok {
			return
		}
		if suppressed > 0 {
			attrs = append(attrs, slog.Int("left_out", suppressed))
		}
	}
	s.log.LogAttrs(ctx, to, msg, attrs...)
}

// raftLineKey returns the key under which repeated Raft log lines are suppressed: the message and
// the peer that it concerns.
func raftLineKey(msg string, attrs []slog.Attr) string {
	for _, a := range attrs {
		switch a.Key {
		case "peer", "target", "server-id", "last-leader-id":
			msg += " " + a.Value.String()
		}
	}
	return msg
}

// memberLogger lowers the level of Raft's errors about removed servers, which Raft keeps contacting
// to inform them of their removal.
type memberLogger struct {
	hclog.Logger
	servers atomic.Pointer[func() []raft.Server] // nil until Raft is running
}

// follow sets the source of the current members.
func (l *memberLogger) follow(servers func() []raft.Server) { l.servers.Store(&servers) }

// Error implements hclog.Logger.
func (l *memberLogger) Error(msg string, args ...any) {
	if len(args) >= 2 && args[0] == "peer" && l.removed(args[1]) {
		l.Debug(msg, args...)
		return
	}
	l.Logger.Error(msg, args...)
}

// removed reports whether the peer in a Raft log line is no longer a member.
func (l *memberLogger) removed(peer any) bool {
	servers := l.servers.Load()
	if servers == nil {
		return false
	}
	switch peer := peer.(type) {
	case raft.Server:
		return !slices.ContainsFunc((*servers)(), func(s raft.Server) bool { return s.ID == peer.ID })
	case raft.ServerAddress:
		return !slices.ContainsFunc((*servers)(), func(s raft.Server) bool { return s.Address == peer })
	}
	return false
}

// Text of memberlist's errors for a message encrypted with an unknown key, and for one with a
// different label. memberlist has no error values to compare with.
const (
	noKeyText      = "no installed keys could decrypt the message"
	otherLabelText = "unacceptable label"
)

// gossipLogger returns a logger for memberlist that writes to l.
func gossipLogger(l *slog.Logger) *log.Logger {
	return log.New(&gossipLog{log: l.With("component", "gossip"), limiter: newLogLimiter()}, "", 0)
}

// gossipLog forwards memberlist's log to slog. Each Write is one line.
type gossipLog struct {
	log     *slog.Logger
	limiter *logLimiter
	warned  rpc.HostLimiter
}

// Write implements io.Writer. It lowers the log levels, because memberlist reports an unreachable
// node as an error. Messages with a wrong key or label become warnings, because the operator has to
// fix a configuration.
func (g *gossipLog) Write(line []byte) (int, error) {
	text := strings.TrimSpace(string(line))
	isError := strings.HasPrefix(text, "[ERR]")
	if _, rest, ok := strings.Cut(text, "memberlist: "); ok {
		text = rest
	}
	switch host := sourceHost(text); {
	case strings.Contains(text, noKeyText):
		g.warn(host, "does not have this cluster's key", text)
	case strings.Contains(text, otherLabelText):
		g.warn(host, "belongs to a cluster with a different gossip label", text)
	case !isError:
		g.log.Debug(text)
	default:
		suppressed, ok := g.limiter.allow(gossipLineKey(text))
		if suppressed > 0 {
			g.log.Info(text, "left_out", suppressed)
		} else if ok {
			g.log.Info(text)
		}
	}
	return len(line), nil
}

func (g *gossipLog) warn(host, problem, text string) {
	if g.warned.Allow(host) {
		g.log.Warn("peer "+host+" "+problem, "error", text)
	}
}

// sourceHost extracts the host from a log line that contains "from=HOST:PORT", or the address from
// a line about a failed join.
func sourceHost(text string) string {
	if _, to, ok := strings.Cut(text, "failed to join "); ok {
		to, _, _ = strings.Cut(to, ": ")
		return to
	}
	_, from, ok := strings.Cut(text, "from=")
	if !ok {
		return "(unknown)"
	}
	from, _, _ = strings.Cut(from, " ")
	if i := strings.LastIndexByte(from, ':'); i > 0 {
		from = from[:i]
	}
	return strings.Trim(from, "[]")
}

const (
	logRepeatInterval = 30 * time.Second // minimum interval between identical log lines
	maxLogKeys        = 1000             // maximum number of distinct lines that are tracked
)

// logLimiter keeps the log readable while a node is down. It lets the first of a series of
// identical lines through immediately, and then one every 30 seconds with the number that were
// suppressed.
type logLimiter struct {
	now func() time.Time

	mu    sync.Mutex
	lines map[string]*loggedLine
}

// loggedLine records when a line was last logged, and how often it has been suppressed since.
type loggedLine struct {
	at         time.Time
	suppressed int
}

func newLogLimiter() *logLimiter { return &logLimiter{now: time.Now, lines: map[string]*loggedLine{}} }

// allow reports whether a line should be logged, and how many identical lines were suppressed
// before it.
func (q *logLimiter) allow(key string) (suppressed int, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	now := q.now()
	line := q.lines[key]
	switch {
	case line == nil:
		if len(q.lines) >= maxLogKeys {
			clear(q.lines)
		}
		q.lines[key] = &loggedLine{at: now}
		return 0, true
	case now.Sub(line.at) < logRepeatInterval:
		line.suppressed++
		return 0, false
	}
	suppressed = line.suppressed
	line.at, line.suppressed = now, 0
	return suppressed, true
}

// localPort matches the local address of a connection, whose port differs between otherwise
// identical lines.
var localPort = lazyre.New(`\S+->`)

// gossipLineKey returns the key under which repeated gossip log lines are suppressed.
func gossipLineKey(text string) string { return localPort.ReplaceAllString(text, "") }
