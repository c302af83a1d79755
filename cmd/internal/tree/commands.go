package tree

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/cmd/internal/compat"
	"github.com/bucketbrigade/brigade/cmd/internal/ctl"
	"github.com/bucketbrigade/brigade/cmd/internal/deploycmd"
	"github.com/bucketbrigade/brigade/cmd/internal/localcmd"
	"github.com/bucketbrigade/brigade/cmd/internal/nodecmd"
	"github.com/bucketbrigade/brigade/cmd/internal/oldtoolscmd"
	"github.com/bucketbrigade/brigade/cmd/internal/remotecmd"
)

// The IDs of the headings in the root's help.
const (
	objectsGroup = "objects"
	jobsGroup    = "jobs"
	clusterGroup = "cluster"
	otherGroup   = "other"
)

// topCommand is a command directly below the root.
type topCommand struct {
	name  string
	group string // "" for a hidden command
	build func(*cli.Env) *cobra.Command
}

func topCommands() []topCommand {
	return []topCommand{
		{"copy", objectsGroup, localcmd.NewCopy},
		{"copyto", objectsGroup, localcmd.NewCopyTo},
		{"move", objectsGroup, localcmd.NewMove},
		{"moveto", objectsGroup, localcmd.NewMoveTo},
		{"sync", objectsGroup, localcmd.NewSync},
		{"check", objectsGroup, localcmd.NewCheck},
		{"migrate", objectsGroup, localcmd.NewMigrate},
		{"ls", objectsGroup, localcmd.NewList},
		{"size", objectsGroup, localcmd.NewSize},
		{"cat", objectsGroup, localcmd.NewCat},
		{"rcat", objectsGroup, localcmd.NewRcat},
		{"rm", objectsGroup, localcmd.NewRemove},
		{"mkdir", objectsGroup, localcmd.NewMakeDir},
		{"lsf", objectsGroup, localcmd.NewForeignList},
		{"remote", objectsGroup, remotecmd.New},
		{"import", jobsGroup, localcmd.New},
		{"plan", jobsGroup, localcmd.NewPlan},
		{"convert", jobsGroup, oldtoolscmd.NewConvert},
		{"verify-report", jobsGroup, ctl.NewVerifyReport},
		{"state", jobsGroup, localcmd.NewState},
		{"node", clusterGroup, newNode},
		{"ctl", clusterGroup, newControl},
		{"deploy", clusterGroup, newDeploy},
		{"raft", clusterGroup, nodecmd.NewRaft},
		{"keygen", clusterGroup, nodecmd.NewKeygen},
		{"version", otherGroup, newVersion},
		{"completion", otherGroup, newCompletion},
		{"man", otherGroup, newMan},
		{"oldtools", "", newOldTools},
	}
}

func newDeploy(a *cli.Env) *cobra.Command { return deploycmd.New(a, nodecmd.CheckConfig) }

func newOldTools(a *cli.Env) *cobra.Command { return oldtoolscmd.New(a, nodecmd.Configure) }

// commandTree is a root whose commands are built when they are needed, because registering the flags
// of all commands would take a good part of a short command's time.
type commandTree struct {
	env     *cli.Env
	root    *cobra.Command
	unbuilt []topCommand
}

// New returns the root command with all of its subcommands.
func New(a *cli.Env) *cobra.Command {
	t := newCommandTree(a)
	t.buildAll()
	return t.root
}

func newCommandTree(a *cli.Env) *commandTree {
	return &commandTree{env: a, root: newRoot(), unbuilt: topCommands()}
}

// buildFor builds the commands that a command line needs.
func (t *commandTree) buildFor(args []string) {
	if len(args) == 0 || args[0] == "man" || args[0] == "completion" {
		t.buildAll()
		return
	}
	t.build(args[0])
	// A group of commands searches the whole tree for an unknown one.
	if cmd, _, err := t.root.Find(args); err != nil || cmd.HasSubCommands() {
		t.buildAll()
	}
}

// build makes sure that the root has the command with the given name. For any other word, such as an
// alias or a flag, it builds all commands.
func (t *commandTree) build(name string) {
	if slices.ContainsFunc(t.root.Commands(), func(cmd *cobra.Command) bool { return cmd.Name() == name }) {
		return
	}
	i := slices.IndexFunc(t.unbuilt, func(c topCommand) bool { return c.name == name })
	if i < 0 {
		t.buildAll()
		return
	}
	t.add(t.unbuilt[i])
	t.unbuilt = slices.Delete(t.unbuilt, i, i+1)
}

func (t *commandTree) buildAll() {
	for _, c := range t.unbuilt {
		t.add(c)
	}
	t.unbuilt = nil
}

func (t *commandTree) add(c topCommand) {
	cmd := c.build(t.env)
	cmd.GroupID = c.group
	if compat.IsCommand(c.name) {
		t.env.RegisterRcloneConfig(cmd)
		cli.RegisterTrustBundle(cmd)
		cmd.Flags().Bool("translated", false, "do not read the command line as that of another tool")
		cmd.Flag("translated").Hidden = true
	}
	remotecmd.CompleteLocations(t.env, cmd)
	t.root.AddCommand(cmd)
}
