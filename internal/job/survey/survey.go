// Package survey reads the settings of a job's two buckets, and decides from them what the job may
// do there.
//
// Each open store has one Bucket, which requests a document only once. Everything that depends on a
// setting should read it there. Read turns the settings into an fsm.Survey, which is stored with the
// pass as fsm.Job.Survey.
package survey

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

// readTimeout is the total time allowed for reading the settings.
const readTimeout = 5 * time.Second

// Pair holds the buckets of a job.
type Pair struct {
	Source      *Bucket
	Destination *Bucket // nil for a list job
	// Previous is the survey of the job's latest pass, or nil. Findings that are costly are taken from it.
	Previous *fsm.Survey
}

// Read returns the facts that a job's options call for, with the result c of Choose. A setting that
// cannot be read in time is fsm.FactUnknown.
func Read(ctx context.Context, spec *fsm.Spec, p Pair, c Choice) *fsm.Survey {
	s := fsm.Survey{Mode: c.Mode, NoHistories: c.NoHistories, NoLocks: c.NoLocks, ACLs: p.sampleACLs(ctx, spec)}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	var reading sync.WaitGroup
	source, destination := needs(spec)
	reading.Go(func() { s.Destination = p.Destination.facts(ctx, destination) })
	var moreSource, moreDestination map[string]fsm.Fact
	var tiers []string
	reading.Go(func() { moreSource, moreDestination, tiers = p.uncopied(ctx, spec) })
	s.Source = p.Source.facts(ctx, source)
	reading.Wait()
	s.Source.Settings, s.Destination.Settings = merge(s.Source.Settings, moreSource), merge(s.Destination.Settings, moreDestination)
	s.Tiers = tiers
	if p.isMinIOData(ctx, spec) {
		s.Source.Settings = merge(s.Source.Settings, map[string]fsm.Fact{fsm.SettingMinIOData: fsm.FactSet})
	}
	return &s
}

// merge adds more to facts, which may be nil, and returns the result.
func merge(facts, more map[string]fsm.Fact) map[string]fsm.Fact {
	if facts == nil {
		return more
	}
	maps.Copy(facts, more)
	return facts
}

// needs returns the names of the settings to read in each bucket. A plain copy reads only those from
// which it reports the features that it leaves behind.
func needs(spec *fsm.Spec) (source, destination []string) {
	basic := []string{fsm.SettingVersioning, fsm.SettingObjectLock, fsm.SettingRetention}
	b := &spec.Buckets
	switch {
	case spec.Type == fsm.TypeList:
		return nil, nil
	case b.Create || len(b.Settings) > 0 || spec.Unsupported == fsm.UnsupportedSkip || spec.Watch.Enabled():
		all := slices.Concat(basic, []string{
			fsm.SettingLifecycle, fsm.SettingPolicy, fsm.SettingEncryption, fsm.SettingWebsite,
			fsm.SettingNotifications, fsm.SettingReplication,
		})
		return all, all
	case spec.Versions == fsm.VersionsAll:
		basic = append(basic, fsm.SettingLifecycle) // The destination's rules may expire the copied versions.
		return basic, basic
	case spec.Type == fsm.TypeCopy:
		return append(basic, fsm.SettingWebsite), nil
	}
	return nil, nil
}

// facts reads the named settings. b may be nil.
func (b *Bucket) facts(ctx context.Context, names []string) (facts fsm.BucketFacts) {
	if b == nil || !b.Handles(fsm.SettingVersioning) {
		return facts
	}
	b.prefetch(ctx, names...)
	for _, name := range names {
		v, err := b.Peek(ctx, name)
		addFact(&facts, name, v, err)
	}
	return facts
}
