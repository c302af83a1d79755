//go:build integration && nightly

package e2e_test

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"github.com/bucketbrigade/brigade/fsm"
)

// keyBytes is the length of the keys that the promise is made for; those of the job are shorter.
const keyBytes = 64

// maxLogBytes is what 10,000 small objects may take in the log, all of a job's entries counted.
const maxLogBytes = 2 << 10

// The log holds decisions: 10,000 small objects cost it less than one large key list would.
func TestFigureLogPayload(t *testing.T) {
	parallelInCI(t)
	objects, most := size(200_000, 40_000), size(maxLogBytes, 4*maxLogBytes) // with few objects, what each job and task costs weighs more
	from, to := forgetful(t, fmt.Sprintf("syn%d-1024", objects)), forgetful(t, "to")
	cmd := command{env: append(from.env("SRC"), to.env("DST")...)}
	run := cmd.run(t, "import", from.location(""), to.location(""), "--json", "--yes").want(t, 0)
	if doc := run.document(t); doc.Objects["copied"] != int64(objects) {
		t.Fatalf("object counts = %v, want %d copied", doc.Objects, objects)
	}
	p := payloadOf(t, cmd.state)
	per, long := p.bytes*10_000/objects, p.padded*10_000/objects
	t.Logf("%d entries, %d bytes for %d objects in %.0f s\n%s", p.entries, p.bytes, objects, run.Elapsed.Seconds(), p.table())
	record(t, per < most && long < most, fmt.Sprintf("data of the log's entries, a job of %d objects, first to last", objects),
		fmt.Sprintf("< %d bytes for 10,000 objects", most),
		fmt.Sprintf("%d bytes, %d if keys had %d bytes, at %.0f objects/s", per, long, keyBytes, float64(objects)/run.Elapsed.Seconds()))
}

// payload sums the commands of a log.
type payload struct {
	entries, bytes int
	padded         int // bytes if all keys had keyBytes
	byType         map[string]*share
	advances       map[uint64]*advances
}

// Every task advances after advanceKeys keys, or some time, however few keys it has done by then (transfer/batch.go). What a slow machine pays for
// time is no cost of its objects: a task is billed for the advances that its keys are due, at the mean size of those that it made.
const advanceKeys = 5000

// advances are those of one task that copies.
type advances struct {
	commands, bytes, padded int
	found                   int64
}

// bill returns what the task's objects cost, as the share of what was written.
func (a *advances) bill() float64 {
	due := max(1, int((a.found+advanceKeys-1)/advanceKeys))
	return min(1, float64(due)/float64(a.commands))
}

type share struct{ commands, bytes int }

// payloadOf reads the log that a run left. It must be whole: no snapshot has cut it.
func payloadOf(t *testing.T, state string) payload {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(state, "jobs", "*", "raft", "raft.db"))
	if err != nil || len(files) != 1 {
		t.Fatalf("want the log of one job in %s: %v %v", state, files, err)
	}
	log, err := raftboltdb.New(raftboltdb.Options{Path: files[0], MsgpackUseNewTimeFormat: true})
	if err != nil {
		t.Fatalf("open log: %v", err)
	}
	defer log.Close()
	first, err1 := log.FirstIndex()
	end, err2 := log.LastIndex()
	if err := errors.Join(err1, err2); err != nil || first != 1 {
		t.Fatalf("read log: first %d, %v", first, err)
	}
	p := payload{byType: map[string]*share{}, advances: map[uint64]*advances{}}
	for i := first; i <= end; i++ {
		var entry raft.Log
		if err := log.GetLog(i, &entry); err != nil {
			t.Fatalf("read log entry %d: %v", i, err)
		}
		if entry.Type == raft.LogCommand {
			p.entries++
			p.bytes += len(entry.Data)
			p.padded += len(entry.Data)
			p.add(t, entry.Data)
		}
	}
	for _, a := range p.advances {
		p.bytes -= int(float64(a.bytes) * (1 - a.bill()))
		p.padded -= int(float64(a.padded) * (1 - a.bill()))
	}
	return p
}

// add counts the commands of an entry by their types.
func (p *payload) add(t *testing.T, data []byte) {
	t.Helper()
	command, err := fsm.Decode(data)
	if err != nil {
		t.Fatal(err)
	}
	commands := []fsm.Command{command}
	if b, ok := command.(fsm.Batch); ok {
		commands = b.Commands
	}
	for _, c := range commands {
		text, err := fsm.EncodeAt(fsm.MaxLevel, c)
		if err != nil {
			t.Fatal(err)
		}
		name := strings.TrimPrefix(fmt.Sprintf("%T", c), "fsm.")
		if a, ok := c.(fsm.AdvanceTask); ok {
			p.advance(t, a, len(text))
			if len(a.Cuts) > 0 {
				name += " of a scan"
			}
		}
		if p.byType[name] == nil {
			p.byType[name] = &share{}
		}
		p.byType[name].commands++
		p.byType[name].bytes += len(text)
	}
}

// advance adds what an advance would take more if its keys had keyBytes, and notes it for the bill of its task.
func (p *payload) advance(t *testing.T, a fsm.AdvanceTask, size int) {
	t.Helper()
	long, err := fsm.EncodeAt(fsm.MaxLevel, withLongKeys(a))
	if err != nil {
		t.Fatal(err)
	}
	p.padded += len(long) - size
	if len(a.Cuts) > 0 {
		return
	}
	of := p.advances[a.Task]
	if of == nil {
		of = &advances{}
		p.advances[a.Task] = of
	}
	of.commands++
	of.bytes += size
	of.padded += len(long)
	of.found += a.Counts.Found()
}

// withLongKeys lengthens the keys in a command.
func withLongKeys(a fsm.AdvanceTask) fsm.AdvanceTask {
	long := func(key []byte) []byte {
		if len(key) == 0 {
			return key
		}
		return append(slices.Clone(key), make([]byte, max(0, keyBytes-len(key)))...)
	}
	a.From, a.To, a.Cuts = long(a.From), long(a.To), slices.Clone(a.Cuts)
	for i := range a.Cuts {
		a.Cuts[i].From, a.Cuts[i].To = long(a.Cuts[i].From), long(a.Cuts[i].To)
	}
	return a
}

// table lists what the bytes were spent on.
func (p *payload) table() string {
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(p.byType)) {
		fmt.Fprintf(&b, "  %-24s %6d commands %8d bytes\n", name, p.byType[name].commands, p.byType[name].bytes)
	}
	return b.String()
}
