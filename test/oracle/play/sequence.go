package play

import (
	"fmt"
	"strings"
)

// Deed is the action that a step performs.
type Deed string

// The actions. A fault lasts until the next run of the program ends.
const (
	Write  Deed = "write"  // an object is written at the source
	Remove Deed = "remove" // an object is deleted from the source
	Stray  Deed = "stray"  // another client writes a destination key that the source does not have
	Stale  Deed = "stale"  // another client writes an older version of the same size to the destination
	Newer  Deed = "newer"  // another client writes a newer version to the destination
	Rename Deed = "rename" // a source directory is renamed
	Link   Deed = "link"   // a source file gets another name
	Swap   Deed = "swap"   // a source file is replaced with a directory, or vice versa
	Tag    Deed = "tag"    // an extended attribute of a source file is set or removed
	Age    Deed = "age"    // destination-only objects become old enough to be deleted

	Refuse   Deed = "refuse"    // the destination rejects every write of the object
	FailOnce Deed = "fail-once" // the first write of the object fails
	Alter    Deed = "alter"     // the destination corrupts the object right after the write
	Scramble Deed = "scramble"  // every upload of the object is corrupted on the way
	// an older version of the same size replaces the object right after the write
	Revert  Deed = "revert"
	Lose    Deed = "lose"    // the destination loses the object right after the write
	Lock    Deed = "lock"    // the source lists the object but denies access to it
	Hide    Deed = "hide"    // the source lists the object but responds to reads with 404
	Move    Deed = "move"    // the source object is overwritten before each read
	Grow    Deed = "grow"    // the file grows continuously
	Rewrite Deed = "rewrite" // the file grows and is rewritten in place continuously, like a database
	Vanish  Deed = "vanish"  // the object is removed while it is copied; a file is rewritten until then
	Blind   Deed = "blind"   // the source's listing ends before the object
	Veil    Deed = "veil"    // the destination lists the object but responds to reads with 404
	Return  Deed = "return"  // a deleted source object reappears just before the job checks for it

	// These occur only in the sequences of a job that moves.
	Twin       Deed = "twin"        // the destination has other content with the source's size and time
	Copied     Deed = "copied"      // the destination has a correct copy that has not been flushed
	Overtake   Deed = "overtake"    // the source object is replaced before request number Size for it
	Recreate   Deed = "recreate"    // the object is written again after its deletion, whose response is lost
	LoseAnswer Deed = "lose-answer" // the responses to the first write and the first deletion are lost
	Garble     Deed = "garble"      // the destination stores corrupt data, and ignores the checksums sent
	Delay      Deed = "delay"       // the object is read slowly, so that others are moved first
	Pin        Deed = "pin"         // the source refuses to delete the object
	Linger     Deed = "linger"      // the first deletion times out, and arrives after the run
	Straggle   Deed = "straggle"    // the first write times out, and arrives after a run of the final Drain
	Take       Deed = "take"        // an application takes the copy as soon as it is written
	Drain      Deed = "drain"       // the job runs without faults until the source is empty

	Set Deed = "set" // an option changes, from the next pass on

	Run     Deed = "run"     // the program runs the job
	Restart Deed = "restart" // like Run, but with --restart
	Next    Deed = "next"    // like Run, but a node starts the job's next pass instead of redoing the job
	Retry   Deed = "retry"   // a node retries the failed objects
	Verify  Deed = "verify"  // a verify job compares the source and the destination

	Follow        Deed = "follow"         // a watching job gets in sync
	Cutover       Deed = "cutover"        // a watching job is cut over, and the destination is written to
	StrictCutover Deed = "strict-cutover" // like Cutover, but the comparison precedes the switch
)

// Step is one event in a sequence.
type Step struct {
	Do   Deed
	Key  string
	Size int
	Old  bool // the object's modification time is a month ago
	Kill int  // number of the request at which the run is killed; 0 means never

	To     string   // the new name of a renamed directory or a linked file
	Option Option   // the option that Set changes
	Values []string // the option's new values; none turns it off
	DryRun bool     // a dry run comes first, if the run starts a pass
	Once   bool     // the run is not repeated when stop_after pauses the job
}

// String describes the step in one line.
func (s Step) String() string {
	if text := commands[s.Do]; text != "" {
		if s.Kill > 0 {
			text += fmt.Sprintf(", stopped at request %d", s.Kill)
		}
		if s.Key != "" {
			text += fmt.Sprintf(", killed when it has deleted %q", s.Key)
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
	case Overtake:
		return fmt.Sprintf("next run: %q is replaced at the source before request %d for it (old time: %v)", s.Key, s.Size, s.Old)
	case Rename:
		return fmt.Sprintf("source renames the directory %q to %q", s.Key, s.To)
	case Release:
		return fmt.Sprintf("source writes a release to %q, modified a month and %d days ago", s.Key, s.Size)
	case RollBack:
		return fmt.Sprintf("source swaps the directory %q with its spare", s.Key)
	case Exchange:
		return fmt.Sprintf("destination swaps the directories %q and %q", s.Key, s.To)
	case Rest:
		return fmt.Sprintf("nothing happens for %d s", s.Size)
	case Link:
		return fmt.Sprintf("source links %q to %q", s.To, s.Key)
	case Age:
		return "the destination-only objects grow older"
	case Set:
		if len(s.Values) == 0 {
			return fmt.Sprintf("turn off %s", s.Option)
		}
		return fmt.Sprintf("set %s to %q", s.Option, s.Values)
	}
	return fmt.Sprintf(phrases[s.Do], s.Key)
}

// commands describes the steps that run the program. On a node, Run submits, resumes or redoes the
// job, and Restart removes it and submits it again. A step interrupts a node's job by pausing it,
// and an import with SIGKILL.
var commands = map[Deed]string{
	Run: "run", Next: "run the next pass", Restart: "start over (import --restart; rm, add)",
	Retry: "ctl retry", Verify: "import --type verify", Drain: "run until everything is moved",
	Follow: "wait until the job is in sync", Cutover: "cut over", StrictCutover: "cut over with --strict",
}

var phrases = map[Deed]string{
	Remove:   "source removes %q",
	Tag:      "source changes an extended attribute of %q",
	Stray:    "another client writes %q to the destination",
	Blind:    "next run: the source's listing ends before %q",
	Stale:    "destination holds an older %q of the same size",
	Refuse:   "next run: the destination rejects %q",
	FailOnce: "next run: the first write of %q fails",
	Scramble: "next run: every upload of %q is corrupted on the way",
	Alter:    "next run: the destination corrupts %q after the write",
	Revert:   "next run: another client replaces %q at the destination with an older version",
	Lose:     "next run: the destination loses %q",
	Lock:     "next run: the source denies access to %q",
	Hide:     "next run: the source lists %q but responds to reads with 404",
	Move:     "next run: %q is overwritten before each read",
	Grow:     "next run: %q grows continuously",
	Veil:     "next run: the destination lists %q but responds to reads with 404",
	Return:   "next run: %q reappears at the source when the job checks for it",
	Newer:    "destination holds a newer %q",
	Swap:     "source turns %q from a file into a directory, or the reverse",
	Rewrite:  "next run: %q grows and is rewritten in place continuously",
	Vanish:   "next run: %q is removed from the source while it is copied",

	Twin:       "destination holds another %q of the same size and time",
	Copied:     "destination holds a copy of %q",
	Recreate:   "next run: %q is written again after its deletion, whose response is lost",
	LoseAnswer: "next run: the responses to the write and the deletion of %q are lost",
	Garble:     "next run: the destination corrupts %q and ignores its checksums",
	Delay:      "next run: %q is read slowly",
	Linger:     "next run: the first request to delete %q times out, and arrives late",
	Straggle:   "next run: the first request to write %q times out, and arrives late",
	Take:       "next run: an application takes %q from the destination",
	Pin:        "next run: the source refuses to delete %q",
}

// Pair names the kinds of source and destination, such as "disk", "s3" or "oss".
type Pair struct{ From, To string }

// Sequence is the list of events that happen to one job.
type Sequence struct {
	Seed uint64
	Pair
	Tasks   int  // objects per task
	ByNode  bool // the job runs on a node rather than as an import
	Watch   bool // the job follows changes; requires ByNode
	Escape  bool // the destination is a disk with names=escape
	Reflink bool // the destination is a disk with reflink=auto
	Steps   []Step

	SlowSource bool // the program reads the source, a disk, through a mount with a delay in each call

	Moves          bool // the job moves objects; a watching one need not run on a node
	IgnoresIfMatch bool // the source deletes without a condition, as MinIO and OSS do
	Unconditional  bool // the destination ignores the conditions of writes, as Garage does
	LosesPower     bool // the destination is a disk that loses power after each run
}

// acceptsLateWrites reports whether a move has to wait after an unanswered write to the
// destination.
func (s *Sequence) acceptsLateWrites() bool {
	return s.Unconditional || s.To == "oss" || s.To == "s3 without conditions"
}

// String returns the sequence as a numbered list of steps.
func (s *Sequence) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "seed %d: %s -> %s, task size %d", s.Seed, s.From, s.To, s.Tasks)
	if s.Escape {
		b.WriteString(", with names=escape")
	}
	if s.Reflink {
		b.WriteString(", with reflink=auto")
	}
	if s.SlowSource {
		b.WriteString(", through a slow mount")
	}
	if s.Moves {
		fmt.Fprintf(&b, ", moving (source ignores If-Match: %v, destination ignores conditions: %v, power loss: %v)",
			s.IgnoresIfMatch, s.Unconditional, s.LosesPower)
	}
	if s.Watch {
		b.WriteString(", with watch")
	}
	if s.ByNode {
		b.WriteString(", on a node")
	}
	for i, step := range s.Steps {
		fmt.Fprintf(&b, "\n%4d. %s", i+1, step)
	}
	return b.String()
}
