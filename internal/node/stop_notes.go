package node

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
)

// stopLinger is how long a node that was stopped through the API waits for its notes to be read.
const stopLinger = time.Second

// stopNotes passes the notes of a stopping node to the command that stopped it.
type stopNotes struct {
	awaited atomic.Bool // the stop was requested through the API
	report  atomic.Pointer[client.StopReport]
	read    chan struct{} // signaled once a caller has received the report; capacity 1
}

// report shows what the node leaves behind in the log, on the console and in the API.
func (n *node) report(ctx context.Context, notes []string) {
	for _, note := range notes {
		n.logger.Info(note)
		n.log.console.print(note)
	}
	if len(notes) == 0 || !n.stopNotes.awaited.Load() {
		return
	}
	n.stopNotes.report.Store(&client.StopReport{Notes: notes})
	select {
	case <-n.stopNotes.read:
	case <-time.After(stopLinger):
	case <-ctx.Done():
	}
}

// StopReport returns the notes of the shutdown for the API, or nil if there are none yet.
func (n *node) StopReport() *client.StopReport {
	report := n.stopNotes.report.Load()
	if report != nil {
		trySend(n.stopNotes.read, struct{}{})
	}
	return report
}
