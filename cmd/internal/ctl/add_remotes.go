package ctl

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

// connector calls an action with a client, which it creates first if the caller has none.
type connector func(do func(context.Context, *client.Client) error) error

// connectTo returns a connector that creates a client for the selected node.
func (a *app) connectTo(ctx context.Context, f *clientFlags) connector {
	return func(do func(context.Context, *client.Client) error) error { return a.withClient(ctx, f, do) }
}

// connected returns a connector that uses an existing client.
func connected(ctx context.Context, c *client.Client) connector {
	return func(do func(context.Context, *client.Client) error) error { return do(ctx, c) }
}

// remotesFor returns the environment in which a job for the cluster is resolved, and its remotes.
// It contacts the node only if the job has a location of the form NAME:bucket/prefix. inUse holds
// the remotes that the job used before an edit.
func (a *app) remotesFor(connect connector, j *conf.Job, inUse ...string) (*job.Env, *job.SubmitRemotes, error) {
	env, remotes := a.Jobs(), &job.SubmitRemotes{Env: a.Jobs(), InUse: inUse}
	env.Remotes = remotes
	if len(job.RemoteNames(j)) == 0 {
		return env, remotes, nil
	}
	return env, remotes, connect(func(ctx context.Context, c *client.Client) error {
		list, err := c.Remotes(ctx)
		remotes.Cluster = list.Remotes
		return err
	})
}

// directoryQuestions returns a question for each side that is a new directory whose name, such as
// new:x, was more likely meant as a remote.
func directoryQuestions(env *job.Env, j *conf.Job, ends job.Sides) (questions []string) {
	check := func(typed string, side *job.Side) {
		if env.ResemblesRemote(typed, side) {
			questions = append(questions, fmt.Sprintf("%s is not a remote. Use the directory %s?",
				display.Printable(typed), display.Printable(side.At.Path)))
		}
	}
	check(j.Source.URL, ends.Source)
	check(j.Destination.URL, ends.Destination)
	return questions
}

// confirmDirectories asks a job's directoryQuestions. A script gets only the warning that was printed
// when the sides were resolved.
func (a *app) confirmDirectories(cmd *cobra.Command, d *preparedJob) error {
	if !a.Interactive() || term.WantsJSON(cmd) {
		return nil
	}
	refusal := errors.New("the job was not submitted; see brigade ctl remote list for the cluster's remotes")
	for _, question := range d.directoryQuestions {
		if err := a.RequireYes(question, exitcode.FatalError(refusal)); err != nil {
			return err
		}
	}
	return nil
}
