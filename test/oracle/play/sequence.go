// Package play drives the real program through random sequences of what happens to migrations, and has package oracle judge each pass.
//
// A sequence follows from its seed. All servers are in this process, and a sequence starts the program a few times: it takes some
// hundred milliseconds.
package play

import (
	"fmt"
	"strings"
)

// Deed is what a step does.
type Deed string

// The deeds. Faults hold until the next run of the program ends.
const (
	Write  Deed = "write"  // the source's owner writes an object
	Remove Deed = "remove" // or removes it
	Stray  Deed = "stray"  // somebody puts an object at the destination that the source does not have
	Stale  Deed = "stale"  // somebody puts an older version of the same size at the destination
	Newer  Deed = "newer"  // another client puts a newer version at the destination
	Rename Deed = "rename" // the source's owner renames a directory
	Swap   Deed = "swap"   // the source's owner replaces a file by a directory, or a directory by a file
	Age    Deed = "age"    // the objects that only the destination has become old enough to be deleted

	Refuse   Deed = "refuse"    // the destination refuses the object
	FailOnce Deed = "fail-once" // the destination fails once to take the object
	Alter    Deed = "alter"     // the destination alters the object at rest, right after it took it
	Revert   Deed = "revert"    // somebody replaces it by an older one of the same size, right after it was taken
	Lose     Deed = "lose"      // the destination loses it, likewise
	Lock     Deed = "lock"      // the source lists the object and refuses to read it
	Hide     Deed = "hide"      // the source lists the object and says there is none when it is read
	Move     Deed = "move"      // the object is written anew before each read
	Grow     Deed = "grow"      // the file grows all the time
	Rewrite  Deed = "rewrite"   // the file grows and is rewritten in place all the time, like a database
	Vanish   Deed = "vanish"    // the object is removed while it is copied; a file is rewritten until then
	Blind    Deed = "blind"     // the source's listing ends before the object
	Veil     Deed = "veil"      // the destination lists the object and says there is none when it is read
	Return   Deed = "return"    // an object that is gone comes back to the source right before that is asked about it

	Set Deed = "set" // an option changes, from the next pass on

	Run     Deed = "run"     // the program copies
	Restart Deed = "restart" // the same with --restart
	Next    Deed = "next"    // like Run, but a node starts the job's next pass instead of redoing the job
	Retry   Deed = "retry"   // a node runs again what failed
	Verify  Deed = "verify"  // a job of type verify compares both sides
)

// Step is one thing that happens.
type Step struct {
	Do   Deed
	Key  string
	Size int
	Old  bool // written a month ago
	Kill int  // a run is killed at this request, 0 for never

	To     string   // the new name of a renamed directory
	Option Option   // the option that Set changes
	Values []string // the option's new values; none turns it off
	DryRun bool     // a dry run comes first, if the run starts a pass
	Once   bool     // the run is not repeated when stop_after pauses the job
}

// String gives the step as a line of a script.
func (s Step) String() string {
	if text := commands[s.Do]; text != "" {
		if s.Kill > 0 {
			text += fmt.Sprintf(", stopped at request %d", s.Kill)
		}
		if s.Once {
			text += ", not continued after stop_after"
		}
		if s.DryRun {
			text = "dry run, then " + text
		}
		return text
	}
	switch s.Do {
	case Write:
		age := "now"
		if s.Old {
			age = "a month ago"
		}
		return fmt.Sprintf("source writes %q, %d bytes, modified %s", s.Key, s.Size, age)
	case Rename:
		return fmt.Sprintf("source renames the directory %q to %q", s.Key, s.To)
	case Age:
		return "the objects that only the destination has grow older"
	case Set:
		if len(s.Values) == 0 {
			return fmt.Sprintf("turn off %s", s.Option)
		}
		return fmt.Sprintf("set %s to %q", s.Option, s.Values)
	}
	return fmt.Sprintf(phrases[s.Do], s.Key)
}

// commands are what people would type. On a node a job is added, continued or redone by what Run stands for, and removed and added again
// by Restart; it is stopped by a pause, an import by kill -9.
var commands = map[Deed]string{
	Run: "run", Next: "run the next pass", Restart: "start over (import --restart; rm, add)",
	Retry: "ctl retry", Verify: "import --type verify",
}

var phrases = map[Deed]string{
	Remove:   "source removes %q",
	Stray:    "somebody puts %q at the destination",
	Blind:    "next run: the source's listing ends before %q",
	Stale:    "destination holds an older %q of the same size",
	Refuse:   "next run: the destination refuses %q",
	FailOnce: "next run: the destination fails once to take %q",
	Alter:    "next run: the destination alters %q at rest",
	Revert:   "next run: somebody replaces %q at the destination by an older one",
	Lose:     "next run: the destination loses %q",
	Lock:     "next run: the source refuses to read %q",
	Hide:     "next run: the source lists %q and has none",
	Move:     "next run: %q is written anew before each read",
	Grow:     "next run: %q grows all the time",
	Veil:     "next run: the destination lists %q and has none",
	Return:   "next run: %q comes back to the source when that is asked about it",
	Newer:    "destination holds a newer %q",
	Swap:     "source turns %q from a file into a directory, or the reverse",
	Rewrite:  "next run: %q grows and is rewritten in place all the time",
	Vanish:   "next run: %q is removed from the source while it is copied",
}

// Pair names the kinds of both sides: "disk", "s3" or "oss".
type Pair struct{ From, To string }

// Sequence is a story of one job.
type Sequence struct {
	Seed uint64
	Pair
	Tasks  int  // objects in a task
	ByNode bool // a node does the job, rather than import
	Steps  []Step
}

// String gives the sequence as a script.
func (s *Sequence) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "seed %d: %s -> %s, tasks of %d objects", s.Seed, s.From, s.To, s.Tasks)
	if s.ByNode {
		b.WriteString(", by a node")
	}
	for i, step := range s.Steps {
		fmt.Fprintf(&b, "\n%4d. %s", i+1, step)
	}
	return b.String()
}
