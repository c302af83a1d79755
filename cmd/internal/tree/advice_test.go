package tree_test

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/bucketbrigade/brigade/cmd/internal/tree"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/test/messages"
)

const (
	sourceRoot = "../../.."
	adviceFile = "testdata/advice.txt"
)

var (
	// commandStart matches the start of one of Brigade's commands, or of another program's.
	commandStart = regexp.MustCompile(`(?:^|[\s"'` + "`" + `(>])(brigade|ctl|aws|rclone|mc|gcloud|az|systemctl|openssl|docker|curl|tail)\s+[a-z\x00%]`)
	// commandEnd matches the punctuation or the word with which a sentence resumes after a command.
	commandEnd = regexp.MustCompile(`[;,)"<|&#` + "`" + `，。；]|[.:](?:\s|$)|\n\s|\s\(|` +
		`\s(?:to|and|or|on|if|for|with|in|is|are|has|so|as|then|that|which|instead|lists|shows|finds|deletes|follows|again|first|sets|does)\s`)
	// flagName matches a long flag, and anything that would make it the start of a longer name.
	flagName = regexp.MustCompile(`(?:^|[^\w-])(--[a-z][\w-]*)([\x00%*]?)`)
	// shortFlag matches a flag of one letter inside a command.
	shortFlag = regexp.MustCompile(`\s(-[a-zA-Z])(?:\s|$)`)
	// unquotedValue matches a value that is put into a command as it is.
	unquotedValue = regexp.MustCompile(`\x00|%(?:\[\d\])?[sv]|\$\d`)
)

// adviceChecker checks texts against the command tree.
type adviceChecker struct {
	root *cobra.Command
	all  []*cobra.Command
	// rules maps "PATH" or "PATH FLAG" to the commands of that line in adviceFile.
	rules map[string][]string
	// runs maps files and directories to the commands whose RunE they define.
	runs map[string][]*cobra.Command
}

func newAdviceChecker(t *testing.T) *adviceChecker {
	t.Helper()
	c := &adviceChecker{root: tree.New(treetest.NewBench(t).App), rules: map[string][]string{}, runs: map[string][]*cobra.Command{}}
	c.root.InitDefaultHelpCmd()
	var visit func(*cobra.Command)
	visit = func(cmd *cobra.Command) {
		cmd.InitDefaultHelpFlag()
		c.all = append(c.all, cmd)
		if cmd.RunE != nil {
			function := runtime.FuncForPC(reflect.ValueOf(cmd.RunE).Pointer())
			file, _ := function.FileLine(function.Entry())
			file = file[strings.LastIndex(file, "/cmd/internal/")+1:]
			c.runs[file], c.runs[path.Dir(file)] = append(c.runs[file], cmd), append(c.runs[path.Dir(file)], cmd)
		}
		for _, sub := range cmd.Commands() {
			visit(sub)
		}
	}
	visit(c.root)
	data, err := os.ReadFile(filepath.FromSlash(adviceFile))
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(data)) {
		line, _, _ = strings.Cut(line, "#")
		if subject, commands, ok := strings.Cut(line, ":"); ok {
			words, names := strings.Fields(subject), strings.Split(strings.TrimSpace(commands), ", ")
			if len(words) == 1 {
				c.rules[words[0]] = names
			}
			for _, word := range words[1:] {
				c.rules[words[0]+" "+word] = names
			}
		}
	}
	return c
}

// rule returns the commands of the rule with the longest path that applies to a word in a file. word
// is "" for the rule about all flags.
func (c *adviceChecker) rule(file, word string) []string {
	for ; file != "."; file = path.Dir(file) {
		if commands := c.rules[strings.TrimSpace(file+" "+word)]; commands != nil {
			return commands
		}
	}
	return nil
}

// find returns the command that the first words name, and the remaining words.
func (c *adviceChecker) find(words []string) (cmd *cobra.Command, rest []string) {
	for cmd = c.root; len(words) > 0; words = words[1:] {
		i := slices.IndexFunc(cmd.Commands(), func(sub *cobra.Command) bool { return sub.Name() == words[0] || sub.HasAlias(words[0]) })
		if i < 0 {
			break
		}
		cmd = cmd.Commands()[i]
	}
	return cmd, words
}

func hasFlag(cmd *cobra.Command, flag string) bool {
	if name, isLong := strings.CutPrefix(flag, "--"); isLong {
		return cmd.Flag(name) != nil
	}
	return cmd.Flags().ShorthandLookup(flag[1:]) != nil || cmd.InheritedFlags().ShorthandLookup(flag[1:]) != nil
}

func flagsIn(text string) (flags []string) {
	for _, m := range flagName.FindAllStringSubmatch(text, -1) {
		if m[2] == "" {
			flags = append(flags, m[1])
		}
	}
	return flags
}

// checkCommands checks the commands in a message. It returns the flags that are part of none, and
// that none of them has.
func (c *adviceChecker) checkCommands(m messages.Message) (problems, loose []string) {
	var named []*cobra.Command
	text := m.Text
	for at := commandStart.FindStringSubmatchIndex(text); at != nil; at = commandStart.FindStringSubmatchIndex(text) {
		program, line := text[at[2]:at[3]], text[at[2]:]
		if end := commandEnd.FindStringIndex(line); end != nil {
			line = line[:end[0]]
		}
		loose, text = append(loose, flagsIn(text[:at[2]])...), text[at[2]+len(line):]
		if program != "brigade" && program != "ctl" {
			continue
		}
		cmd, rest := c.find(strings.Fields(strings.TrimPrefix(line, "brigade")))
		named = append(named, cmd)
		next := unquotedValue.ReplaceAllString(append(rest, "-")[0], messages.Quoted)
		switch {
		case c.rule(m.File, cmd.Name()+"/"+next) != nil:
			continue
		case unquotedValue.MatchString(line) && !m.IsExample:
			problems = append(problems, fmt.Sprintf("%q contains a value; build it with package cmdline", line))
		case cmd.HasSubCommands() && next[0] >= 'a' && next[0] <= 'z':
			problems = append(problems, fmt.Sprintf("%s has no command %q", cmd.CommandPath(), next))
		}
		flags := flagsIn(line)
		for _, short := range shortFlag.FindAllStringSubmatch(line, -1) {
			flags = append(flags, short[1])
		}
		for _, flag := range flags {
			if !hasFlag(cmd, flag) && !unquotedValue.MatchString(line) {
				problems = append(problems, fmt.Sprintf("%s has no flag %s", cmd.CommandPath(), flag))
			}
		}
	}
	return problems, slices.DeleteFunc(append(loose, flagsIn(text)...), func(flag string) bool {
		return slices.ContainsFunc(named, func(cmd *cobra.Command) bool { return hasFlag(cmd, flag) })
	})
}

// checkFlag returns the problem with a flag that a message in a file names without a command, or "".
func (c *adviceChecker) checkFlag(file, flag string) string {
	names := c.rule(file, flag)
	if names == nil {
		names = c.rule(file, "")
	}
	if names == nil {
		if slices.ContainsFunc(c.runs[path.Dir(file)], func(cmd *cobra.Command) bool {
			return hasFlag(cmd, flag) && (c.runs[file] == nil || slices.Contains(c.runs[file], cmd))
		}) {
			return ""
		}
		return "no command of this file has the flag " + flag
	}
	var lacking []string
	for _, name := range names {
		if cmd, rest := c.find(strings.Fields(name)); name != "none" && (len(rest) > 0 || !hasFlag(cmd, flag)) {
			lacking = append(lacking, name)
		}
	}
	if lacking == nil {
		return ""
	}
	return fmt.Sprintf("the flag %s is unknown to %s", flag, strings.Join(lacking, ", "))
}

func (c *adviceChecker) check(m messages.Message) []string {
	problems, loose := c.checkCommands(m)
	for _, flag := range slices.Compact(slices.Sorted(slices.Values(loose))) {
		if problem := c.checkFlag(m.File, flag); problem != "" {
			problems = append(problems, problem)
		}
	}
	return problems
}

func TestMessagesRecommendCommandsAndFlagsThatExist(t *testing.T) {
	t.Parallel()
	c, found := newAdviceChecker(t), messages.InModule(t, sourceRoot)
	if len(found) < 1000 {
		t.Fatalf("found %d messages in the source, want thousands", len(found))
	}
	for _, m := range found {
		for _, problem := range c.check(m) {
			t.Errorf("%s:%d: %s", m.File, m.Line, problem)
		}
	}
	if t.Failed() {
		t.Logf("correct the message, or say in %s which commands can print it", adviceFile)
	}
}

func TestHelpOfFlagsNamesOnlyFlagsOfTheSameCommand(t *testing.T) {
	t.Parallel()
	c := newAdviceChecker(t)
	for _, cmd := range c.all {
		cmd.Flags().VisitAll(func(flag *pflag.Flag) {
			_, loose := c.checkCommands(messages.Message{File: "help", Text: flag.Usage})
			for _, named := range loose {
				if !flag.Hidden && !hasFlag(cmd, named) && c.rule("help", flag.Name+"/"+named) == nil {
					t.Errorf("the help of %s --%s names %s, which the command lacks", cmd.CommandPath(), flag.Name, named)
				}
			}
		})
	}
}

func TestAdviceCheckerFindsMistakes(t *testing.T) {
	t.Parallel()
	c := newAdviceChecker(t)
	for source, want := range map[string]string{
		`"run brigade ctl status --machine to list the nodes"`: "",
		`cmdline.New("ctl edit", id).With("-f", file)`:         "",
		`"run brigade ctl statsu"`:                             "no command",
		`"see brigade ls --repair"`:                            "no flag --repair",
		`"run brigade ctl edit " + id`:                         "contains a value",
		`"run brigade ctl edit -f %s"`:                         "contains a value",
		`cmdline.New("ctl edit", id).With("-Z", file)`:         "no flag -Z",
		`job.LocalCommand("pause", dir, id)`:                   "no flag --local",
		`"to do that, " + "use --repair"`:                      "--repair is unknown to",
	} {
		found, err := messages.InGo("internal/job/sample.go", []byte("package job\nvar _ = "+source))
		if err != nil || len(found) != 1 {
			t.Fatalf("messages.InGo(%s) = %v, %v, want one message", source, found, err)
		}
		if got := strings.Join(c.check(found[0]), "; "); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("check(%s) = %q, want %q", source, got, want)
		}
	}
}
