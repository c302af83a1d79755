package scheduler

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/place"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

const (
	// compareTimeout limits one comparison of two nodes' files.
	compareTimeout = 20 * time.Second
	// A comparison that finds no evidence is repeated, because a cache may have been stale, or the source
	// empty. The delay doubles from firstCompareRetry to maxCompareRetry.
	firstCompareRetry = time.Second
	maxCompareRetry   = 5 * time.Minute
	// maxComparisons is the number of one job's comparisons in flight.
	maxComparisons = 8
)

// mountComparer has nodes compare their files, and merges the groups of those that see the same ones.
type mountComparer struct {
	cfg      *LeaderConfig
	mu       *sync.Mutex
	wake     signal
	sessions sessionTable
	places   *placeRegistry

	running sync.WaitGroup
}

// isEnding reports whether a pass has no work left to share. A probe would then only change the time of a
// directory that the last task has set.
func isEnding(job *fsm.Job) bool {
	return job.State == fsm.Running && (job.Unfinished == 0 || job.Finishing)
}

// startComparisons starts the comparisons that are due for an active pass. The caller must hold mu.
func (mc *mountComparer) startComparisons(ctx context.Context, job *fsm.Job, key protocol.JobKey) {
	mounts, now := mc.places.mountsOf(job), mc.cfg.Clock.Monotonic()
	if len(mounts) == 0 {
		return
	}
	mc.places.watchOwner(job, key)
	if mc.cfg.Compare == nil || isEnding(job) {
		return
	}
	members, room := mc.participants(job, key), maxComparisons
	for _, m := range mounts {
		if m.comparing {
			room--
		}
	}
	for _, other := range members {
		m := mounts[other]
		if room <= 0 || m.comparing || now < m.retryAt {
			continue
		}
		known, found := mc.reference(job, members, other)
		if !found || known == other {
			continue
		}
		if mounts[known].group == m.group && !m.isStale() {
			continue
		}
		c := place.Comparison{
			Path: other.path, Known: known.node, Other: other.node, Directory: mounts[known].dir, Probe: m.written,
		}
		m.comparing = true
		room--
		group := mounts[known].group
		mc.running.Go(func() { mc.compare(ctx, job, key, c, m, group) })
	}
}

// participants returns the directories of the nodes that have opened a pass and can take part in a
// comparison. The node that the job's paths refer to comes first.
func (mc *mountComparer) participants(job *fsm.Job, key protocol.JobKey) []mountKey {
	mounts := mc.places.mountsOf(job)
	members := slices.DeleteFunc(slices.Collect(maps.Keys(mounts)), func(k mountKey) bool {
		s, dir := mc.sessions[k.node], mounts[k].dir
		if s == nil || !s.takesWork() || !place.NeedsComparison(dir) {
			return true
		}
		p := s.preflights[key]
		isOlderRelease := dir.Volume == ""
		return isOlderRelease || !p.OK || place.PathsOf(&p.Preflight)[k.path] != dir
	})
	owner := cmp.Or(mc.places.placesOf(job).Node, mc.places.originPlaces(job).Node)
	rank := func(k mountKey) string {
		if k.node == owner {
			return ""
		}
		return k.node
	}
	slices.SortFunc(members, func(a, b mountKey) int { return cmp.Or(cmp.Compare(rank(a), rank(b)), a.path-b.path) })
	return members
}

// reference returns the member with which another is compared. Once the job has directories, that must be
// one which is known to have them.
func (mc *mountComparer) reference(job *fsm.Job, members []mountKey, other mountKey) (_ mountKey, found bool) {
	mounts := mc.places.mountsOf(job)
	recorded := mc.places.groupedRecord(job, mc.places.placesOf(job))
	want := recorded.Paths()[other.path]
	for _, k := range members {
		if k.path != other.path || !mounts[k].dir.MatchesMount(mounts[other].dir) {
			continue
		}
		switch {
		case want == nil, recorded.Node == "": // No node's directory has been chosen, so any member will do.
			return k, true
		case mounts[k].group != want.Volume: // It is not known to have the job's directory.
		case k.node == recorded.Node, !mounts[k].isStale():
			return k, true
		}
	}
	return mountKey{}, false
}

// compare runs a comparison, and puts the directory of m into the given group if it succeeds.
func (mc *mountComparer) compare(
	ctx context.Context, job *fsm.Job, key protocol.JobKey, c place.Comparison, m *mountMemo, group string,
) {
	ctx, cancel := context.WithTimeoutCause(ctx, compareTimeout, errors.New("the comparison timed out"))
	defer cancel()
	found, err := mc.cfg.Compare(ctx, job, c)
	mc.mu.Lock()
	defer mc.mu.Unlock()
	m.comparing, m.found, m.failure = false, found, err
	mc.cfg.Logger.Debug("compared two nodes' files", "job", job.ID, "side", place.SideOf(c.Path), "node", c.Other, "with", c.Known, "error", err)
	if err == nil {
		m.group, m.joinedIn, m.failures = group, key, 0
		mc.places.forgetReadiness()
	} else {
		m.group = m.dir.Volume
		m.retryAt = mc.cfg.Clock.Monotonic() + min(firstCompareRetry<<min(m.failures, 16), maxCompareRetry)
		m.failures++
	}
	mc.wake.send()
}

// isProbing reports whether a probe may be in a job's destination. The caller must hold mu.
func (mc *mountComparer) isProbing(job *fsm.Job) bool {
	for _, m := range mc.places.mountsOf(job) {
		if m.comparing && m.written {
			return true
		}
	}
	return false
}

// awaitsComparison reports whether the first comparison of one of a job's directories is in flight. The
// caller must hold mu.
func (pr *placeRegistry) awaitsComparison(job *fsm.Job) bool {
	for _, m := range pr.mountsOf(job) {
		if m.comparing && m.failures == 0 {
			return true
		}
	}
	return false
}
