package node

import (
	"context"
	"fmt"
	"io"
	"maps"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

const (
	// consoleLogName is the log file in the data directory of a node that has a console.
	consoleLogName = "node.log"
	// repeatWarningAfter is how long the console omits a warning that it has shown.
	repeatWarningAfter = 5 * time.Minute
)

// console shows a node's warnings to the person who started it, while the log goes to a file. It is
// safe for concurrent use.
type console struct {
	mu    sync.Mutex
	out   io.Writer
	shown map[warningKey]time.Time
}

type warningKey struct{ message, job string }

func newConsole(out io.Writer) *console { return &console{out: out, shown: map[warningKey]time.Time{}} }

func (c *console) print(line string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	fmt.Fprintln(c.out, display.EscapeControls(line))
}

func (c *console) warn(w client.MachineWarning) {
	if !c.markShown(warningKey{w.Message, w.Job}, w.At) {
		return
	}
	line := w.Message
	if w.Job != "" {
		line = "job " + w.Job + ": " + line
	}
	if w.Details != "" {
		line += " (" + w.Details + ")"
	}
	c.print(w.At.Local().Format(time.TimeOnly) + " warning: " + line)
}

// markShown records a warning, and returns false if it has been shown recently.
func (c *console) markShown(key warningKey, now time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.shown, func(_ warningKey, at time.Time) bool { return now.Sub(at).Abs() >= repeatWarningAfter })
	if _, recent := c.shown[key]; recent {
		return false
	}
	c.shown[key] = now
	return true
}

// announceJoin reports that the node has joined, once it has the cluster's state and the others can reach it.
func (n *node) announceJoin(ctx context.Context) {
	for range tick.NowAndEvery(ctx, leaderCheckEvery) {
		hasState := n.machine.ShowsView()
		n.machine.Read(func(s *fsm.State) { hasState = hasState || s.ClusterID() != "" })
		if hasState && n.members.Leader() != "" && n.replica.Raft.Reachable() {
			n.logger.Info("this node has joined the cluster")
			if n.process.Joined != nil {
				n.process.Joined()
			}
			return
		}
	}
}
