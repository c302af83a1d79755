package ctl

import (
	"context"
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/switchwith"
	"github.com/bucketbrigade/brigade/internal/job/migration"
	"github.com/bucketbrigade/brigade/internal/job/switchover"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

// switchThroughGate implements `ctl cutover --switch-with`.
func (co *cutover) switchThroughGate(ctx context.Context) error {
	if co.unwatched {
		return exitcode.UsageError(co.unwatchedError())
	}
	host := &gatedCutover{cutover: co, log: waitLog{app: co.app}}
	s := co.flags.gate.New(co.app.App, host, host)
	s.Timeout, host.maxLag = co.flags.timeout, s.MaxLag()
	switched, err := s.Recover(ctx)
	if err != nil {
		return err
	}
	if !switched {
		if err := s.Admit(ctx); err != nil {
			return err
		}
		if err := s.Run(ctx); err != nil {
			return err
		}
	}
	return co.finish(ctx)
}

// gatedCutover implements switchover.Host and switchover.UI for a job of a cluster.
type gatedCutover struct {
	*cutover
	log    waitLog
	maxLag time.Duration
}

// Job implements switchover.Host.
func (g *gatedCutover) Job(ctx context.Context) (*client.Job, error) {
	j, err := retryTransient(ctx, func() (*client.Job, error) {
		j, err := g.client.Job(ctx, g.id)
		if err == nil && j.Stale {
			err = fmt.Errorf("the cluster has no leader: %w%s", client.ErrUnreachable, remedyAfter("; ", j.Freshness))
		}
		return j, err
	})
	if err != nil {
		return nil, err
	}
	return j, g.setStatus(j)
}

// Step implements switchover.Host.
func (g *gatedCutover) Step(ctx context.Context, step client.GateStep) error {
	_, err := retryTransient(ctx, func() (*client.Job, error) { return g.client.StepGate(ctx, g.id, step) })
	if hasCode(err, client.CodeJobState) {
		return switchover.ErrRejected
	}
	return err
}

// Inspect implements switchover.Host.
func (g *gatedCutover) Inspect(ctx context.Context, query client.GateQuery) (*client.GateFindings, error) {
	return retryTransient(ctx, func() (*client.GateFindings, error) { return g.client.InspectGate(ctx, g.id, query) })
}

// Notef implements switchover.UI.
func (g *gatedCutover) Notef(format string, args ...any) {
	fmt.Fprintf(g.app.Err, format+"\n", args...)
}

// Waiting implements switchover.UI.
func (g *gatedCutover) Waiting(j *client.Job) {
	text := delayText(j, g.maxLag)
	switch migration.DelayOf(j, g.maxLag) {
	case migration.DelayPass, migration.DelayBacklog, migration.DelayQuiet:
		if j.Watch.Cutover != nil && j.Watch.Gap == nil {
			text = "preparing the destination for the applications"
		}
	}
	g.log.show(text)
}

// Confirm implements switchover.UI.
func (g *gatedCutover) Confirm(ctx context.Context, _ *client.Job) error {
	g.nameOtherWriters()
	g.nameLeftovers()
	if g.flags.yes {
		return nil
	}
	return g.confirm(ctx, switchwith.Question, switchwith.Declined)
}
