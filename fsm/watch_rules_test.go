package fsm

import (
	"strings"
	"testing"
)

// gapReason returns the reason for a job's gap, or "" if it has none.
func gapReason(j *Job) string {
	if j.Watch == nil || j.Watch.Gap == nil {
		return ""
	}
	return j.Watch.Gap.Reason
}

func TestWatchingFollowingAndListening(t *testing.T) {
	type states struct{ watching, following, listening bool }
	cutover := func(c Cutover) func(*scene) { return func(s *scene) { s.job.Watch.Cutover = c } }
	ready := Cutover{Stage: CutoverReady, Ready: 220, Listens: true}
	confirmed := Cutover{Stage: CutoverComparing, Ready: 220, Switched: 230, Listens: true}
	call := func(s *scene) states { return states{s.job.Watching(), s.job.Following(), s.job.Listening()} }
	checkRule(t, (*scene).watch, call, []ruleCase[states]{
		{"in sync", nil, states{true, true, true}},
		{"no state yet", func(s *scene) { s.job.Watch = nil }, states{}},
		{"turned off", func(s *scene) { s.job.Limits.Watch.Source = "" }, states{}},
		{"canceled", func(s *scene) { s.job.State = Canceled }, states{}},
		{"draining", (*scene).drain, states{true, true, true}},
		{"ready", cutover(ready), states{true, false, true}},
		{"ready at level 2", cutover(Cutover{Stage: CutoverReady, Ready: 220}), states{watching: true}},
		{"ready, but canceled", func(s *scene) { s.job.Watch.Cutover, s.job.State = ready, Canceled }, states{}},
		{"awaiting the last events", cutover(confirmed), states{true, false, true}},
		{"comparing", func(s *scene) { s.job.Watch.Cutover, s.job.Watch.Gap = confirmed, &Gap{} }, states{watching: true}},
		{"done", cutover(Cutover{Stage: CutoverDone, Ready: 220}), states{}},
	})
}

func TestOldestChange(t *testing.T) {
	checkRule(t, (*scene).watch, func(s *scene) int64 { return s.job.Watch.OldestChange() }, []ruleCase[int64]{
		{"no changes", nil, 0},
		{"rewritten batches", func(s *scene) { s.job.Watch.Batches = []ChangeBatch{{Since: 7}, {Since: 5}, {Since: 9}} }, 5},
	})
}

func TestWhichJobsRecur(t *testing.T) {
	checkRule(t, nil, func(s *scene) bool { return s.job.Limits.recurs() }, []ruleCase[bool]{
		{"one pass", nil, false},
		{"watching", (*scene).watch, true},
	})
}

func TestOpenGap(t *testing.T) {
	had := func(g Gap) func(*scene) { return func(s *scene) { s.job.Watch.Gap = &g } }
	call := func(s *scene) Gap {
		s.job.openGap("new", 300)
		return *s.job.Watch.Gap
	}
	checkRule(t, (*scene).watch, call, []ruleCase[Gap]{
		{"in sync", nil, Gap{300, "new", 3, 0}},
		{"opened before this pass", had(Gap{50, "old", 2, 4}), Gap{50, "new", 3, 4}},
		{"opened during this pass", had(Gap{150, "old", 3, 0}), Gap{150, "old", 3, 0}},
		{"known only later", had(Gap{400, "old", 3, 0}), Gap{300, "old", 3, 0}},
	})
}

func TestGapAfterAWatchedPass(t *testing.T) {
	given := func(s *scene) {
		s.watch()
		s.job.Watch.Gap = &Gap{50, "old", 2, 1}
	}
	call := func(s *scene) Gap {
		s.job.endWatchedPass()
		if s.job.Watch.Gap == nil {
			return Gap{}
		}
		return *s.job.Watch.Gap
	}
	checkRule(t, given, call, []ruleCase[Gap]{
		{"a success", nil, Gap{}},
		{"a later success", func(s *scene) { s.job.Pass = 3 }, Gap{}},
		{"opened during the pass", func(s *scene) { s.job.Watch.Gap = &Gap{150, "new", 3, 1} }, Gap{150, "new", 3, 0}},
		{"a failure", func(s *scene) { s.job.State = Failed }, Gap{50, "old", 2, 2}},
		{"the first failure", func(s *scene) { s.job.State, s.job.Watch.Gap = Failed, nil }, Gap{100, "the last pass failed", 2, 1}},
		{"polling", func(s *scene) { s.job.Watch.Feed.State = FeedPolling }, Gap{100, "old", 2, 0}},
		{"disconnected", func(s *scene) { s.job.Watch.Feed.State = FeedDown }, Gap{100, "old", 2, 0}},
		{"polling after writes stopped", func(s *scene) {
			s.job.Watch.Feed.State, s.job.Watch.Cutover.Stage = FeedPolling, CutoverDraining
		}, Gap{}},
		{"canceled", func(s *scene) { s.job.State = Canceled }, Gap{50, "old", 2, 1}},
	})
}

func TestDisputeAfterAWatchedPass(t *testing.T) {
	given := func(s *scene) {
		s.watch()
		s.job.Watch.Outdated, s.job.Watch.Disputed = &Gap{Pass: 2}, true
	}
	call := func(s *scene) [2]bool {
		s.job.endWatchedPass()
		return [2]bool{s.job.Watch.Outdated != nil, s.job.Watch.Disputed}
	}
	checkRule(t, given, call, []ruleCase[[2]bool]{
		{"found before the pass", nil, [2]bool{}},
		{"found during the pass", func(s *scene) { s.job.Watch.Outdated.Pass = 3 }, [2]bool{true, true}},
		{"a failure", func(s *scene) { s.job.State = Failed }, [2]bool{true, true}},
	})
}

func TestWhichPassEndsACutover(t *testing.T) {
	given := func(s *scene) {
		s.watch()
		s.job.Watch.Gap, s.job.Watch.Cutover = &Gap{Pass: 2}, Cutover{Stage: CutoverComparing, Ready: 80, Switched: 90}
	}
	call := func(s *scene) bool {
		s.job.endWatchedPass()
		return s.job.Cutover().Stage == CutoverDone && s.job.Cutover().Done == 200
	}
	checkRule(t, given, call, []ruleCase[bool]{
		{"the final comparison", nil, true},
		{"not confirmed", func(s *scene) { s.job.Watch.Cutover.Switched = 0 }, false},
		{"confirmed during the pass", func(s *scene) { s.job.Watch.Gap.Pass = 3 }, false},
		{"a failure", func(s *scene) { s.job.State = Failed }, false},
	})
}

func TestSourceIsLive(t *testing.T) {
	changedAt := func(at int64) func(*scene) { return func(s *scene) { s.job.Watch.LastChange = at } }
	checkRule(t, (*scene).watch, func(s *scene) bool { return s.sourceIsLive(s.job) }, []ruleCase[bool]{
		{"a change before the pass", changedAt(99), false},
		{"a change as it began", changedAt(100), true},
		{"polling", func(s *scene) { s.job.Watch.Feed.State = FeedPolling }, true},
		{"polling after writes stopped", func(s *scene) {
			s.drain()
			s.job.Watch.Feed.State = FeedPolling
		}, false},
		{"changes are no longer applied", func(s *scene) { s.job.Watch.LastChange, s.job.Watch.Cutover.Ready = 150, 90 }, false},
		{"a bucket of a watching job", func(s *scene) {
			s.adopt()
			s.other.Limits, s.other.Watch, s.job.Watch = s.job.Limits, &Watch{LastChange: 150}, nil
		}, true},
	})
}

func TestWhichFeedReportsAreAccepted(t *testing.T) {
	var c SetFeed
	given := func(s *scene) {
		s.watch()
		s.job.Watch.Feed.Epoch = 7
		c = SetFeed{Feed: 7, State: FeedDown, Node: strings.Repeat("n", maxName), Detail: strings.Repeat("d", MaxFeedDetail)}
	}
	checkRule(t, given, func(s *scene) error { return sentinel(s.setFeed(s.job, c)) }, []ruleCase[error]{
		{"the current epoch", nil, nil},
		{"an earlier epoch", func(*scene) { c.Feed = 6 }, ErrStaleEpoch},
		{"an unknown state", func(*scene) { c.State = "other" }, ErrInvalid},
		{"a long node", func(*scene) { c.Node += "n" }, ErrInvalid},
		{"a long kind", func(*scene) { c.Kind = c.Node + "n" }, ErrInvalid},
		{"a long detail", func(*scene) { c.Detail += "d" }, ErrInvalid},
		{"not listening", func(s *scene) { s.job.State = Canceled }, ErrJobState},
	})
}

func TestFeedAfterAReport(t *testing.T) {
	const interrupted, unknown = "the subscription was interrupted", "changes before the subscription are unknown"
	for name, c := range map[string]struct {
		was    FeedState
		report SetFeed
		want   Feed
		gap    string
	}{
		"connected":      {FeedConnecting, SetFeed{State: FeedLive}, Feed{State: FeedLive, Since: 300}, unknown},
		"disconnected":   {FeedLive, SetFeed{State: FeedDown}, Feed{State: FeedDown, Since: 300}, interrupted},
		"reconnected":    {FeedLive, SetFeed{State: FeedLive}, Feed{State: FeedLive}, interrupted},
		"still down":     {FeedDown, SetFeed{State: FeedDown, Node: "n"}, Feed{State: FeedDown}, ""},
		"assigned":       {FeedConnecting, SetFeed{Assign: true, Node: "n"}, Feed{Node: "n", Epoch: 50, Since: 300}, ""},
		"moved, if live": {FeedLive, SetFeed{Assign: true, Node: "n"}, Feed{Node: "n", Epoch: 50, Since: 300}, interrupted},
	} {
		s := newScene()
		s.watch()
		s.job.Watch.Feed.State, c.report.At = c.was, 300
		err := s.setFeed(s.job, c.report)
		if got, gap := s.stored().Watch.Feed, gapReason(s.stored()); err != nil || got != c.want || gap != c.gap {
			t.Errorf("%s: setFeed() = %v, and leaves %+v with the gap %q, want %+v with %q", name, err, got, gap, c.want, c.gap)
		}
	}
}

func TestFeedEpoch(t *testing.T) {
	given := func(s *scene) {
		s.watch()
		s.job.Watch.Feed.Epoch = 7
	}
	checkRule(t, given, func(s *scene) uint64 { return s.job.feedEpoch() }, []ruleCase[uint64]{
		{"listening", nil, 7},
		{"canceled", func(s *scene) { s.job.State = Canceled }, 0},
	})
}

func TestReconciledFeedAndGap(t *testing.T) {
	type result struct {
		epoch uint64 // 7 for the old subscription, and 50 for a new one
		gap   string
	}
	const edited, failed = "the job was edited", "the last pass failed"
	given := func(s *scene) {
		s.watch()
		s.job.Watch.Feed.Epoch, s.job.Watch.Feed.Config = 7, s.job.feedConfig()
	}
	spec := func(text string) func(*scene) { return func(s *scene) { s.spec(text) } }
	call := func(s *scene) result {
		s.reconcileWatch(s.job, 300)
		return result{s.stored().Watch.Feed.Epoch, gapReason(s.stored())}
	}
	checkRule(t, given, call, []ruleCase[result]{
		{"no change", nil, result{7, ""}},
		{"turned on", func(s *scene) { s.job.Watch = nil }, result{50, "changes before the subscription are unknown"}},
		{"turned off", func(s *scene) { s.job.Limits.Watch.Source = "" }, result{}},
		{"another source", spec(`{"source":{"url":"x"}}`), result{50, edited}},
		{"other buckets", spec(`{"buckets":{"all":true}}`), result{50, edited}},
		{"another filter", spec(`{"filter":{"min_size":1}}`), result{50, edited}},
		{"now deletes", spec(`{"delete":{"mode":"apply"}}`), result{50, edited}},
		{"now deletes excluded objects", spec(`{"delete":{"excluded":true}}`), result{50, edited}},
		{"another kind of events", func(s *scene) { s.job.Limits.Watch.Source = WatchSQS }, result{50, edited}},
		{"another queue", func(s *scene) { s.job.Limits.Watch.Queue = "q" }, result{50, edited}},
		{"another limit", spec(`{"delete":{"max":1}}`), result{7, ""}},
		{"a new generation", func(s *scene) { s.job.Generation = 40 }, result{7, edited}},
		{"unseen keys", func(s *scene) { s.job.Unseen = true }, result{7, "the last pass did not cover everything that the job now selects"}},
		{"failed", func(s *scene) { s.job.State = Failed }, result{7, failed}},
		{"failed with a gap", func(s *scene) { s.job.State, s.job.Watch.Gap = Failed, &Gap{Reason: "old"} }, result{7, "old"}},
	})
}

func TestWhatOutlastsWatching(t *testing.T) {
	type result struct{ proofIsVoid, hasCutover bool }
	given := func(s *scene) {
		s.watch()
		s.job.Limits.Watch.Source = ""
	}
	call := func(s *scene) result {
		s.reconcileWatch(s.job, 300)
		return result{s.stored().passOutdated(), s.stored().Cutover() != Cutover{}}
	}
	checkRule(t, given, call, []ruleCase[result]{
		{"in sync", nil, result{}},
		{"pending changes", func(s *scene) { s.job.Watch.Batches = []ChangeBatch{{}} }, result{proofIsVoid: true}},
		{"conflicts", func(s *scene) { s.job.Watch.Differing.Latest = 250 }, result{proofIsVoid: true}},
		{"draining", func(s *scene) { s.job.Watch.Cutover.Stage = CutoverDraining }, result{}},
		{"switched", (*scene).switched, result{hasCutover: true}},
		{"still draining", (*scene).drain, result{hasCutover: true}},
		{"conflicts at a switch", func(s *scene) {
			s.watch()
			s.switched()
			s.job.Watch.Differing.Latest = 210
		}, result{hasCutover: true}},
	})
	s := newScene()
	s.reconcileWatch(s.job, 300)
	if w := s.stored().Watch; w != nil {
		t.Errorf("reconcileWatch() gives a job that never watched the state %+v, want nil", w)
	}
}

func TestRestartedWatch(t *testing.T) {
	type result struct {
		stage   CutoverStage
		gapPass uint64 // 0 if there is no gap
	}
	ready := func(stage CutoverStage) func(*scene) {
		return func(s *scene) { s.job.Watch.Cutover = Cutover{Stage: stage, Ready: 220} }
	}
	call := func(s *scene) result {
		w := s.job.restartedWatch(5, 300)
		switch {
		case w == nil:
			return result{}
		case w.Gap == nil:
			return result{stage: w.Cutover.Stage}
		}
		return result{w.Cutover.Stage, w.Gap.Pass}
	}
	checkRule(t, (*scene).watch, call, []ruleCase[result]{
		{"never watched", func(s *scene) { s.job.Watch = nil }, result{}},
		{"in sync", nil, result{"", 6}},
		{"draining", (*scene).drain, result{"", 6}},
		{"ready", ready(CutoverReady), result{CutoverReady, 0}},
		{"comparing", ready(CutoverComparing), result{CutoverComparing, 6}},
		{"done", ready(CutoverDone), result{CutoverDone, 0}},
	})
}
