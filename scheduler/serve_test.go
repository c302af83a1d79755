package scheduler

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

// TestAnswersAreBoundedWithWhatIsCarried: only tasks bring along what earlier passes left undone, and however long its keys are, an
// answer has room for them. What did not fit comes with the next.
func TestAnswersAreBoundedWithWhatIsCarried(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		const tasks = 30
		p := r.puppet("n", 1)
		r.submit("a", 0)
		scan := p.work()[0].Task
		long := func(i int) []byte { return append(key(i), bytes.Repeat([]byte{'x'}, 3000)...) }
		for i := range tasks { // one a command, for these are bounded too
			cut := cutsOf(&scan, i, 1, i == tasks-1)
			cut.Cuts[0].From, cut.Cuts[0].To = long(i), long(i+1)
			if !cut.Done {
				cut.To = long(i + 1)
			}
			if err := p.do(cut); err != nil {
				t.Fatal(err)
			}
			scan.From = cut.To
		}
		p.slots = tasks
		r.eventually("all tasks are under way", func() bool { p.poll(); return len(p.running) == tasks })
		r.must(fsm.PauseJob{Job: "a", Nonce: nonceOf("a")})
		r.must(fsm.RedoJob{Job: "a", Nonce: nonceOf("a")})
		if n := len(r.job("a").Carried); n != tasks {
			t.Fatalf("%d pieces are carried", n)
		}
		p.running, p.slots = nil, 1
		var again []protocol.Assignment
		for len(again) == 0 {
			resp := p.poll()
			for _, f := range resp.Preflight {
				if f.Job.Carried != nil {
					t.Error("a pre-flight brings along what tasks need")
				}
			}
			again = resp.Assignments
		}
		if len(again[0].Job.Carried) != tasks {
			t.Errorf("a task is told of %d pieces", len(again[0].Job.Carried))
		}
		if err := p.do(cutsOf(&again[0].Task, 0, tasks, true)); err != nil {
			t.Fatal(err)
		}
		p.slots = tasks
		r.eventually("all tasks arrive", func() bool {
			answer, err := json.Marshal(p.poll())
			if err != nil || len(answer) > 2*maxBacklogBytes {
				t.Fatalf("an answer of %d bytes: %v", len(answer), err)
			}
			return len(p.running) == tasks
		})
	})
}

func TestValidate(t *testing.T) {
	ok := protocol.SyncRequest{Node: "n", Instance: "i", Slots: 1, Want: 1, Wait: protocol.MaxWait}
	if err := ok.Validate(); err != nil {
		t.Fatal(err)
	}
	for name, spoil := range map[string]func(*protocol.SyncRequest){
		"no node":        func(r *protocol.SyncRequest) { r.Node = "" },
		"long node":      func(r *protocol.SyncRequest) { r.Node = strings.Repeat("n", 65) },
		"no instance":    func(r *protocol.SyncRequest) { r.Instance = "" },
		"negative slots": func(r *protocol.SyncRequest) { r.Slots = -1 },
		"many slots":     func(r *protocol.SyncRequest) { r.Want = protocol.MaxSlots + 1 },
		"many running":   func(r *protocol.SyncRequest) { r.Running = make([]protocol.RunningTask, protocol.MaxRunning+1) },
		"many commands":  func(r *protocol.SyncRequest) { r.Commands = make([][]byte, protocol.MaxCommands+1) },
		"long wait":      func(r *protocol.SyncRequest) { r.Wait = protocol.MaxWait + 1 },
		"negative wait":  func(r *protocol.SyncRequest) { r.Wait = -1 },
	} {
		r := ok
		spoil(&r)
		l := &Leader{changed: make(chan struct{})}
		if _, err := l.Sync(context.Background(), r); !errors.Is(err, protocol.ErrRefused) {
			t.Errorf("%s: Sync() error = %v, want ErrRefused", name, err)
		}
	}
}
