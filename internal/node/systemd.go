package node

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

// This file reports a node's readiness, status and liveness to systemd through sd_notify(3).

const systemdStatusEvery = time.Second

// systemdNotifier reports the node's status to systemd with sd_notify(3). It does nothing unless systemd
// started the node and expects notifications.
type systemdNotifier struct {
	logger  *slog.Logger
	enabled bool

	mu     sync.Mutex
	ready  bool
	status string // the last status sent
	note   string // result of the last reload, which is prepended to the status
}

// newSystemdNotifier returns a Notifier, which is active only if systemd has set NOTIFY_SOCKET.
func newSystemdNotifier(getenv func(string) string, logger *slog.Logger) *systemdNotifier {
	return &systemdNotifier{logger: logger, enabled: getenv("NOTIFY_SOCKET") != ""}
}

// send sends variable assignments to systemd. A failure is only logged, because it is no reason to
// stop the node.
func (n *systemdNotifier) send(lines ...string) {
	if !n.enabled {
		return
	}
	if _, err := daemon.SdNotify(false, strings.Join(lines, "\n")); err != nil {
		n.logger.Debug("cannot notify systemd", "error", err)
	}
}

// report sends the status if it has changed, and sends READY the first time that ready is true.
func (n *systemdNotifier) report(ready bool, status string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.note != "" {
		status = n.note + "; " + status
	}
	var lines []string
	if ready && !n.ready {
		n.ready = true
		lines = append(lines, daemon.SdNotifyReady)
	}
	if status != n.status {
		n.status = status
		lines = append(lines, "STATUS="+display.OneLine(status))
	}
	if len(lines) > 0 {
		n.send(lines...)
	}
}

// Reloading notifies systemd that a reload has begun. The caller must call done when it has ended,
// with an optional note for the status line.
func (n *systemdNotifier) Reloading() (done func(note string)) {
	n.send(daemon.SdNotifyReloading, strings.TrimSpace(daemon.SdNotifyMonotonicUsec()))
	return func(note string) {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.note, n.status = note, ""
		if n.ready {
			n.send(daemon.SdNotifyReady)
		}
	}
}

// Stopping notifies systemd that the node is shutting down, and extends the stop timeout
// accordingly.
func (n *systemdNotifier) Stopping(timeout time.Duration) {
	n.send(daemon.SdNotifyStopping, "STATUS=stopping: releasing tasks",
		fmt.Sprintf("EXTEND_TIMEOUT_USEC=%d", (timeout+5*time.Second).Microseconds()))
}

// Run reports the result of condition and sends watchdog notifications until ctx ends. The
// notifications stop if condition blocks, which happens if the state cannot be read. A hung disk is
// detected separately and terminates the process.
func (n *systemdNotifier) Run(ctx context.Context, condition func() (ready bool, status string)) {
	if !n.enabled {
		return
	}
	every := systemdStatusEvery
	watchdog, err := daemon.SdWatchdogEnabled(false)
	if err != nil {
		n.logger.Warn("cannot enable systemd watchdog notifications", "error", err)
	}
	if watchdog > 0 {
		every = min(every, watchdog/2)
	}
	for range tick.NowAndEvery(ctx, every) {
		n.report(condition())
		if watchdog > 0 {
			n.send(daemon.SdNotifyWatchdog)
		}
	}
}
