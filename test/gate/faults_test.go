//go:build integration && nightly && linux

package gate

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/driver"
)

// killCommandUntilLapse leaves it to the gate to end the hold.
func killCommandUntilLapse(r *trial) {
	killCommand(r)
	r.clients.waitForWrites(r.t, 4*writers)
}

func killLeader(r *trial) { r.cluster.nodes[r.cluster.leader()].Kill() }

// killHAProxy lets the command continue while HAProxy is down. Like systemd, the trial restarts it.
func killHAProxy(r *trial) {
	r.outageStart = r.clients.now()
	r.gate.Kill()
	r.restartGate = time.After(500 * time.Millisecond)
}

func reloadHAProxy(r *trial) { r.gate.Reload(r.t) }

// muteEvents makes the event streams hang, and waits until they have lost some writes.
func muteEvents(r *trial) {
	r.events.each(r.t, func(s *eventStream) { s.muted.Store(true) })
	r.clients.waitForWrites(r.t, 2*writers)
}

func cutEvents(r *trial) { r.events.each(r.t, func(s *eventStream) { s.Close() }) }

// startLongUploads starts multipart uploads that outlast a short deadline.
func startLongUploads(r *trial) {
	for i := range 4 {
		key, data := fmt.Sprint("long/", i), []byte("content")
		r.clients.running.Go(func() {
			r.clients.record(r.t.Context(), "upload", key, func(ctx context.Context) (string, error) {
				return hash(data), r.clients.upload(ctx, key, [][]byte{data}, time.Duration(1+i)*8*time.Second)
			})
		})
	}
	r.clients.waitForWrites(r.t, writers)
}

func TestSwitchesWithFaults(t *testing.T) {
	// Some scenarios wait for the deadline to pass.
	const short = "20s"
	brokenStream := faults{"before hold": muteEvents, "after hold": cutEvents}
	scenarios := map[string]scenario{
		"four nodes and a cluster": {fourNodes: true, users: true, clustered: true, versions: true, deadline: "1m"},
		"four nodes":               {fourNodes: true, deadline: short, faults: faults{"before hold-uploads": startLongUploads}},
		"events cut":               {faults: brokenStream},
		"events cut in a cluster":  {clustered: true, versions: true, faults: brokenStream},
		"events hang":              {versions: true, deadline: short, faults: faults{"before hold": muteEvents}},
		"lapse after hold":         {versions: true, deadline: short, faults: faults{"after hold": killCommandUntilLapse}},
		"lapse before switch":      {deadline: short, faults: faults{"before switch": killCommandUntilLapse}},
		"lapse in a cluster":       {clustered: true, deadline: short, faults: faults{"before switch": killCommandUntilLapse}},
		"lapse after switch":       {deadline: short, faults: faults{"after switch": killCommandUntilLapse}},
		"reload before switch":     {nginx: true, users: true, versions: true, faults: faults{"before switch": reloadHAProxy}},
	}
	for i, at := range []string{"after check", "after hold-uploads", "after hold", "before switch", "after switch", "after release"} {
		even := i%2 == 0
		// Other scenarios kill migrate just before and after the switch, so these two kill ctl cutover.
		clustered := at == "before switch" || at == "after switch"
		scenarios["command killed "+at] = scenario{versions: even, clustered: clustered, faults: faults{at: killCommand}}
		scenarios["leader killed "+at] = scenario{versions: !even, clustered: true, faults: faults{at: killLeader}}
		scenarios["HAProxy killed "+at] = scenario{versions: even, faults: faults{at: killHAProxy}}
	}
	for i, name := range slices.Sorted(maps.Keys(scenarios)) {
		s := scenarios[name]
		s.abandons = name != "four nodes" // Its uploads pause so long that they would look abandoned too.
		s.goesBack = i%3 == 0
		scenarios[name] = s
	}
	playAll(t, scenarios)
}

// TestCheckerFindsALeakingGate shows that the trials can fail. Its gate lets writes through after
// Brigade's decision, and switches nevertheless.
func TestCheckerFindsALeakingGate(t *testing.T) {
	leak := func(r *trial) {
		program := driver.Program{Path: r.gate.Program, Env: []string{"BRIGADE_SWITCH_DEADLINE=300"}}
		_, err := program.Output(t.Context(), "hold-uploads")
		must(t, err)
		muteEvents(r)
		_, err = program.Output(t.Context(), "hold")
		must(t, err)
	}
	r := newTrial(t, scenario{faults: faults{"before switch": leak}})
	code := r.play()
	r.clients.stop()
	violations := r.clients.history().violations()
	if len(violations) == 0 {
		t.Fatal("the history has no violations, want stale reads")
	}
	t.Logf("exit code %d and %d violations, such as: %s", code, len(violations), violations[0])
}

func TestContractManyRaces(t *testing.T) { raceSwitch(t, 100) }
