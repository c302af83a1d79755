//go:build integration && linux

package stories_test

import (
	"fmt"
	"regexp"
	"slices"
	"time"
)

// host runs the lines of a story's crontab, which its methods identify by name.
type host interface {
	// run runs one pass, and reports whether its verdict is "proven".
	run(name string) (r result, proven bool)
	// start starts one pass, and returns a function that kills the process that runs it.
	start(name string) (kill func())
	// restart runs one pass from scratch.
	restart(name string) (r result, proven bool)
	// finish takes the last steps of a migration.
	finish(name string) result
	// forget is called before a line is replaced.
	forget(name string)
	// remote runs a subcommand of "remote".
	remote(args ...string) result
	// stop stops the host's processes until they are needed again.
	stop()
}

// jobStatus holds the fields of a job's JSON status that stories need.
type jobStatus struct {
	State   string
	Pass    int
	Verdict struct{ Proven bool }
}

func (s *story) cron(args []string) {
	name, line := args[0], args[1:]
	if slices.Contains(line, "--set") {
		s.Fatalf("a routine must not need --set")
	}
	s.host.forget(name)
	s.crontab[name] = line
}

// line returns the arguments of a line of the crontab.
func (s *story) line(name string) []string {
	line, exists := s.crontab[name]
	if !exists {
		s.Fatalf("the crontab has no line %q", name)
	}
	return append(slices.Clone(line), "--quiet")
}

// runAfter returns a command that waits, and then runs lines of the crontab.
func runAfter(wait time.Duration) func(*story, bool, []string) {
	return func(s *story, wantGuard bool, names []string) {
		time.Sleep(wait)
		for _, name := range names {
			r, proven := s.host.run(name)
			s.record(r)
			if wantGuard {
				s.checkGuardedRun(name, r, proven)
			} else {
				s.checkOrdinaryRun(name, r, proven)
			}
		}
	}
}

func (s *story) restart(args []string) {
	r, proven := s.host.restart(args[0])
	s.record(r)
	s.checkOrdinaryRun(args[0], r, proven)
}

func (s *story) checkOrdinaryRun(name string, r result, proven bool) {
	switch {
	case r.code != 0:
		s.Fatalf("%s exited with %d, want 0", name, r.code)
	case !proven:
		s.Fatalf("%s is not proven, want proven", name)
	case r.output != "":
		s.Fatalf("%s printed a message, want none with --quiet", name)
	}
}

func (s *story) checkGuardedRun(name string, r result, proven bool) {
	switch {
	case proven:
		s.Fatalf("%s is proven and exited with %d, want not proven", name, r.code)
	case r.output == "":
		s.Fatalf("%s printed nothing and exited with %d, want a message about the withheld work", name, r.code)
	}
}

// record makes a result available to the commands code, advice and stderr.
func (s *story) record(r result) {
	s.lastRun = r
	fmt.Fprint(s.Stderr(), r.output)
}

func (s *story) finish(wantGuard bool, args []string) {
	r := s.host.finish(args[0])
	s.record(r)
	switch {
	case wantGuard && r.code == 0:
		s.Fatalf("%s is safe to switch, want a refusal", args[0])
	case !wantGuard && r.code != 0:
		s.Fatalf("finishing %s exited with %d, want 0", args[0], r.code)
	}
}

func (s *story) code(args []string) {
	if want := s.number(args[0]); s.lastRun.code != want {
		s.Fatalf("the last run exited with %d, want %d", s.lastRun.code, want)
	}
}

func (s *story) advice(args []string) {
	pattern, err := regexp.Compile("(?m)" + args[1])
	s.Check(err)
	match := pattern.FindStringSubmatch(s.lastRun.output)
	if len(match) < 2 {
		s.Fatalf("the last run gave no advice that matches %s:\n%s", args[1], s.lastRun.output)
	}
	s.Logf("%s=%s", args[0], match[1])
	s.Setenv(args[0], match[1])
}

func (s *story) crash(args []string) {
	s.uploads.arm(s.number(args[1]))
	kill := s.host.start(args[0])
	defer kill()
	if !eventually(s.uploads.holding.Load) {
		s.Fatalf("%s did not start %s uploads within %v", args[0], args[1], timeout)
	}
}
