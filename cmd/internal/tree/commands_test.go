package tree

import (
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
)

func bareEnv() *cli.Env { return &cli.Env{App: &term.App{Getenv: func(string) string { return "" }}} }

func TestTopCommandsHaveTheirNames(t *testing.T) {
	for _, c := range topCommands() {
		if got := c.build(bareEnv()).Name(); got != c.name {
			t.Errorf("the entry %q builds the command %q", c.name, got)
		}
	}
}

func TestALineBuildsOnlyTheCommandsThatItNeeds(t *testing.T) {
	var all []string
	for _, c := range topCommands() {
		all = append(all, c.name)
	}
	slices.Sort(all)
	for line, want := range map[string][]string{
		"version": {"version"}, "copy /a /b": {"copy"}, "ls /a": {"ls"}, "ctl status --watch j": {"ctl"},
		"": all, "--help": all, "man dir": all, "completion bash": all, "__complete c": all, "ctl": all,
	} {
		commands, args := newCommandTree(bareEnv()), strings.Fields(line)
		commands.buildFor(args)
		if _, err := translateArgs(commands, args); err != nil {
			t.Fatalf("translateArgs(%q) = %v, want nil", line, err)
		}
		var got []string
		for _, cmd := range commands.root.Commands() {
			got = append(got, cmd.Name())
		}
		if !slices.Equal(got, want) {
			t.Errorf("the line %q builds %q, want %q", line, got, want)
		}
	}
}

func TestBuildingACommandKeepsTheFlagsOfATranslation(t *testing.T) {
	commands := newCommandTree(bareEnv())
	commands.build("ls")
	file := commands.root.Commands()[0].Flag("rclone-config").Value
	if err := file.Set("rclone.conf"); err != nil {
		t.Fatal(err)
	}
	commands.buildAll()
	if got, want := file.String(), "rclone.conf"; got != want {
		t.Errorf("--rclone-config is %q after buildAll(), want %q", got, want)
	}
}
