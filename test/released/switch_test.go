package released

import "slices"

// checkStoredSwitches checks the scenarios switch and imports-switch; see make/switch.go.
func (o *opened) checkStoredSwitches() {
	// While the program was being upgraded, applications wrote to the server that each gate points at.
	_, to := o.store.Buckets.Ends("switched")
	from, _ := o.store.Buckets.Ends("lapsed")
	for _, b := range []Bucket{to, from} {
		o.must("", b.Put(0, Objects{"a": "edited", "d": "added"}))
		o.must("", b.Delete("b"))
	}
	o.withHost(func(hostOf func(*opened) host) {
		o.runChecks(map[string]func(*opened){
			"switched": func(o *opened) { o.checkGateHasSwitched(hostOf(o)) },
			"lapsed":   func(o *opened) { o.checkHoldHasLapsed(hostOf(o)) },
		})
	})
}

// used holds the objects of a bucket after applications have edited a, deleted b and added d.
var used = Objects{"a": "edited", "c": "original c", "d": "added"}

// checkGateHasSwitched checks that the command only confirms the stored decision. Another attempt would
// hold the applications' writes, and copy over them.
func (o *opened) checkGateHasSwitched(h host) {
	steps := o.finishSwitch(h, "switched", GateSwitched)
	if want := []string{"switch", "release"}; !slices.Equal(steps, want) {
		o.t.Errorf("the gate ran the steps %q, want %q", steps, want)
	}
}

// checkHoldHasLapsed checks that the command withdraws the decision, and copies the later changes of the
// source before it switches.
func (o *opened) checkHoldHasLapsed(h host) {
	steps := o.finishSwitch(h, "lapsed", GateLapsed)
	if slices.Index(steps, "switch") != 0 || !slices.Contains(steps, "hold") {
		o.t.Errorf("the gate ran the steps %q, want switch first, and then another attempt", steps)
	}
}

// finishSwitch repeats the killed command, and returns the gate's steps. The destination must then have the
// applications' changes.
func (o *opened) finishSwitch(h host, job string, state GateState) []string {
	o.t.Helper()
	gate, err := NewGate(o.t.TempDir(), state)
	o.must("", err)
	report := job + ".html"
	o.wantCode("the repeated switch", h.switchThrough(gate, job, report), 0)
	_, to := o.store.Buckets.Ends(job)
	o.wantObjects(to, used)
	o.must(o.program.Run(0, "verify-report", report))
	return gate.Steps()
}
