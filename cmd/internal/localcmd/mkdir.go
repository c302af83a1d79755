package localcmd

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/process"
)

// maxNewLocations is the maximum number of arguments of mkdir.
const maxNewLocations = 1000

// maker implements `brigade mkdir`.
type maker struct {
	flags          importFlags
	bucket         job.NewBucket
	ignoreExisting bool
	awsOutput      bool
}

// madeLocation is the JSON output of `brigade mkdir` for one location.
type madeLocation struct {
	Location string `json:"location"`
	Created  bool   `json:"created"`
}

// NewMakeDir returns the `brigade mkdir` command.
func NewMakeDir(env *cli.Env) *cobra.Command {
	m := &maker{}
	cmd := &cobra.Command{
		Use:   "mkdir LOCATION...",
		Short: "Create buckets or local directories",
		Long: `Create the bucket or the local directory of each LOCATION, unless it exists. New
buckets are private. Folders in a bucket need not be created.`,
		Example: "  brigade mkdir s3://archive",
		Args:    term.ArgCount(1, maxNewLocations),
		RunE: func(cmd *cobra.Command, args []string) error {
			m.flags.json = term.WantsJSON(cmd)
			if err := env.Harden(false); err != nil {
				return exitcode.FatalError(err)
			}
			return (&app{env}).diagnose(&m.flags, func(a *app) error { return m.run(cmd.Context(), a, args) })
		},
	}
	shared := slices.Concat(logFlags, []string{"dry-run", "quiet", "patterns"})
	m.flags.registerSome(env, cmd, func(name string) bool { return slices.Contains(shared, name) })
	acceptOutputFlags(cmd)
	cmd.Flags().BoolVarP(&m.ignoreExisting, "ignore-existing", "p", true, "succeed if the bucket exists")
	cmd.Flags().BoolVarP(&m.bucket.ObjectLock, "with-lock", "l", false, "enable Object Lock in a new bucket")
	cmd.Flags().BoolVar(&m.bucket.Versioning, "with-versioning", false, "enable versioning in a new bucket")
	cmd.Flags().BoolVar(&m.awsOutput, "aws-output", false, "print the result as aws-cli does")
	for _, name := range []string{"ignore-existing", "aws-output", "patterns", "dry-run"} { // These serve other tools' scripts.
		cmd.Flag(name).Hidden = true
	}
	return cmd
}

// run creates each location, even if an earlier one fails.
func (m *maker) run(ctx context.Context, a *app, locations []string) (last error) {
	stop := process.WatchSignals(ctx, a.Signals)
	defer stop.Close()
	for _, location := range locations {
		err := m.create(stop.Soft, a, location)
		switch {
		case err == nil:
			continue
		case stop.Soft.Err() != nil:
			return exitcode.Reported(exitcode.Interrupted)
		case last != nil:
			a.Warnf("%v", last)
		}
		last = err
	}
	return last
}

func (m *maker) create(ctx context.Context, a *app, location string) error {
	env, j := a.Jobs(), conf.New("command line")
	env.RejectLookalikes, j.Destination.URL = true, location
	side, err := env.ResolveDestination(j)
	if err != nil {
		return err
	}
	made := madeLocation{Location: job.PlainURL(side.At.String())}
	if !m.flags.dryRun {
		if made.Created, err = env.MakeLocation(ctx, side, m.bucket); err != nil {
			return err
		}
		if !made.Created && !m.ignoreExisting && side.At.Path == "" {
			return fmt.Errorf("bucket %s already exists", side.At.Bucket)
		}
	}
	switch {
	case m.flags.json:
		return a.PrintJSON(made)
	case !made.Created || m.flags.quiet:
	case m.awsOutput:
		_, err = fmt.Fprintln(a.Out, "make_bucket:", display.Printable(side.At.Bucket))
	default:
		_, err = fmt.Fprintln(a.Out, "created", display.Printable(made.Location))
	}
	return err
}
