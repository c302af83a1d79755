//go:build integration && linux

package guides_test

import (
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/test/needs"
)

// step describes a command that needs more than running it and getting exit code 0.
type step struct {
	// command is a part of the command as printed. Steps are in the page's order, and each applies to
	// the first command that matches it after the previous step's.
	command string
	skip    string // why the command cannot run here; "" runs it
	code    int    // the expected exit code
	before  func() // does what the page tells the reader to do first
	// answers makes the command run on a terminal, and replies to its questions in this order.
	answers []answer
	// until is for a command that keeps running. Once it returns true, the reader presses Ctrl-C. The
	// shell is busy until then, so it must not run commands, unless background is set.
	until func(output string) bool
	// background leaves the command running, as in another terminal, once until has returned true.
	background bool
	after      func(output string) // checks the result
}

// answer is the line that the reader types when the prompt appears.
type answer struct{ prompt, reply string }

// follow runs all commands of the page.
func (r *reader) follow(steps ...step) {
	r.t.Helper()
	commands := readCommands(r.t, englishGuides, r.page)
	if diff := cmp.Diff(commands, readCommands(r.t, chineseGuides, r.translation)); diff != "" {
		r.t.Errorf("the commands of %s differ (-English +Chinese):\n%s", r.page, diff)
	}
	plan := make([]step, len(commands))
	next := 0
	for _, s := range steps {
		i := slices.IndexFunc(commands[next:], func(c string) bool { return strings.Contains(c, s.command) })
		if i < 0 {
			r.t.Fatalf("%s has no command with %q after its first %d commands", r.page, s.command, next)
		}
		plan[next+i] = s
		next += i + 1
	}
	for i, command := range commands {
		r.perform(command, plan[i])
	}
}

func (r *reader) perform(printed string, s step) {
	r.t.Helper()
	if s.skip != "" {
		r.t.Logf("$ %s\nnot run: %s", printed, s.skip)
		return
	}
	if s.before != nil {
		s.before()
	}
	command := r.localize(printed)
	if host := foreignHost(command); host != "" {
		r.t.Fatalf("%s\nnames %s, want it replaced by a loopback address", command, host)
	}
	p := r.launch(command, s)
	if !s.background {
		if code := p.wait(); code != s.code {
			r.t.Fatalf("%s\nexited with code %d, want %d; output:\n%s", printed, code, s.code, p.output())
		}
	}
	r.t.Logf("$ %s\n%s", printed, p.output())
	if s.after != nil {
		s.after(p.output())
	}
}

// launch starts a command, and does what the reader does while it runs.
func (r *reader) launch(command string, s step) (p *process) {
	r.t.Helper()
	switch {
	case s.background:
		p = r.start(command, inBackground)
		p.await("it was ready", s.until)
	case s.until != nil:
		p = r.start(command, asProcess)
		p.await("it could be interrupted", s.until)
		p.signal(syscall.SIGINT)
	case s.answers != nil:
		needs.Tool(r.t, "script", "bsdutils")
		p = r.start(command, onTerminal)
		answered := 0 // the length of the output at the previous answer
		for _, a := range s.answers {
			p.await("it asked "+a.prompt, func(output string) bool { return strings.Contains(output[answered:], a.prompt) })
			answered = len(p.output())
			_, err := fmt.Fprintln(p.keyboard, a.reply)
			must(r.t, err)
		}
	default:
		p = r.start(command, inShell)
	}
	return p
}

var exampleHost = regexp.MustCompile(`[\w.@-]*example\.(com|net|org)|\b\d+\.\d+\.\d+\.\d+\b`)

// foreignHost returns an example host or an IP address other than loopback that the command names, or
// "". Email addresses do not count, because only the test's mail server receives them.
func foreignHost(command string) string {
	for _, host := range exampleHost.FindAllString(command, -1) {
		if !strings.Contains(host, "@example.") && !net.ParseIP(host).IsLoopback() {
			return host
		}
	}
	return ""
}

// prints returns a check that a command's output contains each text.
func (r *reader) prints(texts ...string) func(output string) {
	return func(output string) {
		r.t.Helper()
		for _, text := range texts {
			if !strings.Contains(output, text) {
				r.t.Errorf("the command printed\n%s\nwant it to contain %q", output, text)
			}
		}
	}
}

// then returns a check that runs a command of the test's own, which must succeed.
func (r *reader) then(command string) func(output string) {
	return func(string) {
		r.t.Helper()
		r.run(r.localize(command))
	}
}
