package oldtools

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/bucketbrigade/brigade/internal/deploy"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
)

// startLock is a file in logs that is locked while ts.py start runs.
const startLock = ".start.lock"

var errNoLeader = errors.New("the node has no leader")

// Starter runs ts.py start and ts.py restart.
type Starter struct {
	Home    Home
	Node    Node
	Local   deploy.Local
	Restart bool
	Out     io.Writer
}

// Start starts the node as a member of the listed cluster, and applies ts.cfg. helper is set if the
// machine is not the one on which users manage their jobs. Only a node that does not run is an error.
func (s Starter) Start(ctx context.Context) (helper bool, err error) {
	if lock, err := s.lock(); err == nil { // A read-only directory has no lock.
		defer lock.Close()
	}
	m, err := s.Home.PlanMembership(ctx, s.Node)
	s.warn("this machine runs its jobs alone", err)
	status, err := s.startNode(ctx, m)
	if m.retired != "" {
		fmt.Fprintln(s.Out, "this machine's earlier node had no jobs; its settings and remotes are kept in",
			display.Printable(m.retired))
	}
	if err != nil && !errors.Is(err, errNoLeader) {
		return false, err
	}
	s.warn("cannot share the cluster key", m.PublishKey())
	if err != nil { // The others may be started only after this command has returned.
		_, err := fmt.Fprintln(s.Out, "the node is running, and waits for the other machines")
		return m.IsHelper(), err
	}
	fmt.Fprintln(s.Out, status)
	s.warn("the mail settings of conf/ts.cfg were not applied", s.applyMail(ctx))
	return m.IsHelper(), nil
}

func (s Starter) lock() (*os.File, error) {
	name, err := s.Home.inLogs(startLock)
	if err != nil {
		return nil, err
	}
	return fsutil.AwaitLock(name, s.Local.Timeout)
}

// startNode returns errNoLeader if the node runs, but lacks the other machines.
func (s Starter) startNode(ctx context.Context, m *Membership) (status string, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	local := s.Local
	local.BeforeStart = func() { s.warn("this machine runs its jobs alone", m.Apply(ctx)) }
	local.OnNoLeader = func() { cancel(errNoLeader) }
	if s.Restart || m.ChangesNode() {
		status, err = local.Restart(ctx)
	} else {
		status, err = local.Start(ctx)
	}
	if cause := context.Cause(ctx); errors.Is(cause, errNoLeader) {
		return "", cause
	}
	return status, err
}

func (s Starter) applyMail(ctx context.Context) error {
	c, err := s.Node.Connect()
	if err != nil {
		return err
	}
	defer c.Close()
	changed, err := s.Home.ApplyMail(ctx, c)
	if len(changed) > 0 {
		fmt.Fprintln(s.Out, "set from conf/ts.cfg:", strings.Join(changed, ", "))
	}
	return err
}

// warn prints a warning unless err is nil.
func (s Starter) warn(consequence string, err error) {
	if err != nil {
		fmt.Fprintf(s.Local.Warnings, "warning: %s: %s\n", consequence, display.EscapeControls(display.OneLine(err.Error())))
	}
}
