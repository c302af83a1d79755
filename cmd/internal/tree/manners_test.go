package tree_test

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/bucketbrigade/brigade/cmd/internal/tree"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

// commands are all commands of ours, with what they are called by.
func commands(root *cobra.Command) (all []*cobra.Command) {
	for _, c := range root.Commands() {
		if c.Name() == "help" || strings.HasPrefix(c.Name(), "__") {
			continue // of cobra
		}
		all = append(append(all, c), commands(c)...)
	}
	return all
}

// TestEveryCommandExplainsItself walks the tree: each command says what it does in short and in full, takes --json, and has an
// example that is a command line it would understand.
func TestEveryCommandExplainsItself(t *testing.T) {
	t.Parallel()
	root := tree.New(treetest.NewBench(t).App)
	all := append(commands(root), root)
	if len(all) < 25 {
		t.Fatalf("only %d commands are found", len(all))
	}
	for _, c := range all {
		path := c.CommandPath()
		if c.Short == "" || c.Long == "" || c.Example == "" {
			t.Errorf("%s: short %q, long %q, example %q: none may be missing", path, c.Short, c.Long, c.Example)
		}
		if strings.HasSuffix(c.Short, ".") || strings.Contains(c.Short, "\n") {
			t.Errorf("%s: the short text is one line without a full stop: %q", path, c.Short)
		}
		if c.InheritedFlags().Lookup("json") == nil && c.PersistentFlags().Lookup("json") == nil {
			t.Errorf("%s takes no --json", path)
		}
		named := false
		for line := range strings.Lines(c.Example) {
			if !strings.HasPrefix(line, "  ") {
				t.Errorf("%s: the example %q is not indented", path, line)
			}
			named = understand(t, root, path, line) || named
		}
		if !named {
			t.Errorf("%s: no example is of the command itself:\n%s", path, c.Example)
		}
	}
}

// understand holds an example against the commands and flags that there are, and reports whether it is of the given command, or
// of one below it.
func understand(t *testing.T, root *cobra.Command, path, line string) (named bool) {
	t.Helper()
	for _, part := range strings.Split(strings.ReplaceAll(line, "|", "&&"), "&&") {
		words := strings.Fields(strings.ReplaceAll(part, "'", ""))
		for i, w := range words { // redirection and comments are the shell's
			if strings.HasPrefix(w, ">") || strings.HasPrefix(w, "#") {
				words = words[:i]
				break
			}
		}
		if len(words) == 0 || words[0] != "brigade" {
			continue
		}
		c, rest, err := root.Find(words[1:])
		if err != nil {
			t.Errorf("%s: cannot find the command in example %q: %v", path, line, err)
			continue
		}
		flags := pflag.NewFlagSet("", pflag.ContinueOnError)
		flags.AddFlagSet(c.Flags())
		flags.AddFlagSet(c.InheritedFlags())
		flags.Bool("help", false, "")
		if err := flags.Parse(rest); err != nil {
			t.Errorf("%s: cannot parse the flags in example %q: %v", path, line, err)
		} else if c.Args != nil && !slices.Contains(rest, "--help") {
			if err := c.Args(c, flags.Args()); err != nil {
				t.Errorf("%s: invalid arguments in example %q: %v", path, line, err)
			}
		}
		named = named || strings.HasPrefix(c.CommandPath(), path)
	}
	return named
}

// TestOldNames: the old tools' words for a command still work.
func TestOldNames(t *testing.T) {
	t.Parallel()
	root := tree.New(treetest.NewBench(t).App)
	for old, name := range map[string]string{"submit": "add", "clean": "rm", "stat": "status"} {
		c, _, err := root.Find([]string{"ctl", old})
		if err != nil || c.Name() != name {
			t.Errorf("Find(ctl %s) = %s, %v; want %s", old, c.Name(), err, name)
		}
	}
	set, _, err := root.Find([]string{"ctl", "set"})
	if err != nil || set.Flag("max-master-num") == nil || set.Flag("max-worker-num") == nil {
		t.Errorf("ctl set lacks flags of the old tool: %v", err)
	}
}

// TestWordsOfOthers: a verb that people know from elsewhere is answered with the one that does it here, and that one exists.
func TestWordsOfOthers(t *testing.T) {
	t.Parallel()
	for _, line := range [][]string{{"submit"}, {"ctl", "resume", "photos"}, {"start"}, {"node", "remove"}, {"verify", "a", "b"}, {"diff"}, {"ctl", "cp"}, {"node", "deploy"}} {
		b := treetest.NewBench(t)
		_, errs := b.Run(exitcode.Usage, line...)
		output.Contains(t, strings.Join(line, " "), errs, "unknown command", "brigade ")
		for _, known := range regexp.MustCompile(`brigade ((?:ctl |node )?[a-z]+)`).FindAllStringSubmatch(errs, -1) {
			if c, _, err := tree.New(b.App).Find(strings.Fields(known[1])); err != nil || c.Name() != known[1][strings.LastIndexByte(known[1], ' ')+1:] {
				t.Errorf("%q names %q, which there is not: %v", line, known[1], err)
			}
		}
	}
}

// TestVerbsInTheWrongGroup: osstransfer has all its verbs on one level.
func TestVerbsInTheWrongGroup(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"add job.cfg": "brigade ctl add or brigade remote add", "redo photos": "brigade ctl redo",
		"ctl import a b": "brigade import", "ctl drain": "brigade node drain",
	} {
		_, errs := treetest.NewBench(t).Run(exitcode.Usage, strings.Fields(line)...)
		output.Contains(t, line, errs, "did you mean "+want+"?")
	}
	_, errs := treetest.NewBench(t).Run(exitcode.Fatal, "rm", "photos")
	output.Contains(t, "rm photos", errs, "brigade ctl rm")
}

// TestCompletionScripts: every shell has a script, which its shell can read where it is installed.
func TestCompletionScripts(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	for _, shell := range []string{"bash", "zsh", "fish", "powershell"} {
		out, _ := b.Run(exitcode.OK, "completion", shell)
		output.Contains(t, shell, out, "brigade", "__complete")
		if path, err := exec.LookPath(shell); err == nil {
			cmd := exec.Command(path, "-n")
			cmd.Stdin = strings.NewReader(out)
			if said, err := cmd.CombinedOutput(); err != nil {
				t.Errorf("%s failed on the completion script: %v\n%s", shell, err, said)
			}
		}
	}
	out, _ := b.Run(exitcode.OK, "completion", "fish", "--json")
	output.Contains(t, "JSON", out, `{"script":`, `"shell":"fish"`)
	_, errs := b.Run(exitcode.Usage, "completion", "tcsh")
	output.Contains(t, "stderr", errs, `"tcsh"`, "bash, zsh, fish, powershell")
}

// completes is what a shell is offered for a command line whose last word is begun.
func completes(b *treetest.Bench, words ...string) []string {
	b.T.Helper()
	out, _ := b.Run(exitcode.OK, append([]string{"__complete"}, words...)...)
	var offered []string
	for line := range strings.Lines(out) {
		if word, _, _ := strings.Cut(strings.TrimRight(line, "\n"), "\t"); !strings.HasPrefix(word, ":") {
			offered = append(offered, word)
		}
	}
	return offered
}

// TestCompletionAsksTheNode completes what a running node knows, and nothing where none answers.
func TestCompletionAsksTheNode(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	n.Run(exitcode.OK, "ctl", "add", "--yes", n.JobFile("photos"), n.JobFile("pictures", "compare: always"), n.JobFile("videos", "compare: always"))
	n.Run(exitcode.OK, "ctl", "token", "add", "alice", "--role", "viewer")
	address := n.Machines().Nodes[0].Address
	for _, test := range []struct {
		line []string
		want []string
	}{
		{[]string{"ctl", "pause", "p"}, []string{"photos", "pictures"}},
		{[]string{"ctl", "pause", "photos", "p"}, []string{"pictures"}},
		{[]string{"ctl", "look", ""}, []string{"photos", "pictures", "videos"}},
		{[]string{"ctl", "look", "photos", ""}, nil},
		{[]string{"ctl", "status", "--jobID", "v"}, []string{"videos"}},
		{[]string{"ctl", "status", "--ip", ""}, []string{address}},
		{[]string{"ctl", "set", "max-"}, []string{"max-master-num=", "max-worker-num="}},
		{[]string{"ctl", "set", "max-master-num=2", "max-"}, []string{"max-worker-num="}},
		{[]string{"ctl", "set", "memory=1"}, nil},
		{[]string{"ctl", "token", "rm", ""}, []string{"alice"}},
		{[]string{"ctl", "token", "add", "bob", "--role", "o"}, []string{"operator"}},
		{[]string{"ctl", "add", "x.yaml", "--set", "task."}, []string{"task.objects=", "task.bytes="}},
		{[]string{"import", "--set", "compare=m"}, []string{"compare=missing", "compare=mtime"}},
		{[]string{"ctl", "edit", "photos", "--set", "verify_"}, []string{"verify_until="}},
		{[]string{"check", "--verify", "r"}, []string{"reread"}},
		{[]string{"import", "--verify", "s"}, []string{"size", "sample:1%"}},
		{[]string{"node", "start", "--log-level", "w"}, []string{"warn"}},
		{[]string{"completion", "z"}, []string{"zsh"}},
		{[]string{"ctl", "stat"}, []string{"status"}},
	} {
		got := completes(n.Bench, test.line...)
		if len(got) == 0 && test.want != nil { // a node on a busy machine may answer too late for a shell
			n.Eventually(fmt.Sprintf("%q is completed", test.line), func() bool {
				got = completes(n.Bench, test.line...)
				return len(got) > 0
			})
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("%q completes to %q, want %q", test.line, got, test.want)
		}
	}
	b := treetest.NewBench(t)
	b.Env["BRIGADE_DATA"] = filepath.Join(b.Dir, "nothing")
	out, errs := b.Run(exitcode.OK, "__complete", "ctl", "pause", "")
	if !strings.HasPrefix(out, ":") || strings.Contains(errs, "no node") {
		t.Errorf("without a node it says %q and %q", out, errs)
	}
}

// TestCompletionDoesNotWait completes at a node that takes connections and answers nothing.
func TestCompletionDoesNotWait(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	silent, token := treetest.SilentNode(t, b)
	if got := completes(b, "ctl", "--addr", silent, "--token-file", token, "pause", ""); len(got) > 0 {
		t.Errorf("completions = %q, want none", got)
	}
}
