package localcmd

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"sync"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// This file prints one line for each object of a job, for -v. It keeps nothing in memory.

// The levels of detail.
const (
	trailChanges    = 1 // objects that are changed, fail or differ
	trailEverything = 2 // also objects that are left alone
)

// TrailLine is the JSON form of a line.
type TrailLine struct {
	Action string `json:"action"`
	client.ObjectKey
	Size   int64  `json:"size"`
	Class  string `json:"class,omitempty"`
	Reason string `json:"reason,omitempty"`
}

// trailPrinter prints the lines of one job. Its methods are safe for concurrent use.
type trailPrinter struct {
	Out     io.Writer // receives each line in a single write
	Level   int
	JSON    bool
	JobType string

	mu  sync.Mutex
	err error // the first write error
}

// Settled prints the outcome of an object.
func (p *trailPrinter) Settled(s transfer.Settled) {
	action, level := string(s.Outcome), trailChanges
	verifies := p.JobType == fsm.TypeVerify
	switch {
	case s.Outcome == record.Failed && (s.Class == audit.ClassMissing || s.Class == audit.ClassDiffers):
		action, s.Class = s.Class, ""
	case s.Outcome == record.Skipped && verifies:
		action, level = "equal", trailEverything
	case s.Outcome == record.Skipped && p.JobType == fsm.TypeList:
		action, level, s.Reason = "listed", trailEverything, ""
	case s.Outcome == record.Skipped, s.Outcome == record.Filtered, s.Outcome == record.Extra && !verifies:
		level = trailEverything
	}
	_ = p.print(level, action, s) // a closed pipe must not fail the objects
}

// Planned prints what a run would do with an object. The actions are in the present tense, unlike
// those of Settled.
func (p *trailPrinter) Planned(k transfer.Preview) error {
	action, level := k.Action, trailEverything
	switch {
	case k.ToDelete && k.Kept != "":
		action, level, k.Reason = "keep", trailChanges, k.Kept
	case k.ToDelete:
		action, level, k.Reason = "delete", trailChanges, (&record.Record{Reason: k.Reason}).DeletionCause()
	case k.ToMove && k.Kept != "":
		action, level, k.Reason = "keep", trailChanges, k.Kept
	case k.ToMove:
		action, level = "move", trailChanges
	case k.Refused:
		action, level, k.Reason = "reject", trailChanges, strings.TrimPrefix(k.Reason, "rejected: ")
	case k.Fails:
		action, level = "fail", trailChanges
	case action == "copy" && p.JobType == fsm.TypeVerify:
		action, level = "check", trailChanges
	case action == "copy", action == "list", action == "extra" && p.JobType == fsm.TypeVerify:
		level = trailChanges
	}
	return p.print(level, action, transfer.Settled{Key: k.Key, Size: k.Size, Reason: k.Reason})
}

func (p *trailPrinter) print(level int, action string, s transfer.Settled) error {
	if level > p.Level {
		return nil
	}
	key, reason := store.RedactKey(s.Key), store.RedactURLs(s.Reason)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.err != nil {
		return p.err
	}
	if p.JSON {
		p.err = display.NewJSONEncoder(p.Out).Encode(TrailLine{action, client.NewKey(key), s.Size, s.Class, reason})
		return p.err
	}
	size := "-" // a key list need not give sizes
	if s.Size >= 0 {
		size = display.Bytes(s.Size)
	}
	line := fmt.Sprintf("%-8s  %s  %s  %s", action, display.Printable(key), size, display.Printable(cmp.Or(reason, s.Class)))
	_, p.err = io.WriteString(p.Out, strings.TrimRight(line, " ")+"\n")
	return p.err
}
