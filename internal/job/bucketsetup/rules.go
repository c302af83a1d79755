package bucketsetup

import (
	"context"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/bucketsetup/setting"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// conditions holds the facts that decide whether a rule does more at the destination than at the
// source. A fact that cannot be read has the value that withholds the rule.
type conditions struct {
	tagsStale    bool // some copies may lack their tags, or have old ones
	locksLost    bool // the source may have locks that the copies lack
	versionsLost bool // the source may keep deleted objects as versions, and the destination does not
	otherServer  bool // the destination may run other software than the source
	// retains is set if the pass has ended, and the destination holds data that the source no longer has.
	retains   bool
	installed setting.Value // the rule that is in force at the destination
	// scope is the job's part of the destination, and saveDirs holds its backup and trash directories.
	// Each is a prefix that starts with the bucket's name.
	scope    string
	saveDirs []string
}

// withhold decides whether a rule may be in force over the job's copies. It returns "" if so, and
// otherwise the cause, for which package leftbehind has the reason and the remedy.
func withhold(name string, rule setting.Value, c conditions) (cause string) {
	exposes := func(dir string) bool { return setting.AccessToCopies(rule, c.scope, dir) != setting.AccessPrivate }
	switch {
	case !rule.IsSet():
	case c.tagsStale && setting.UsesObjectTags(name, rule):
		return leftbehind.CauseNeedsTags
	case name == fsm.SettingLifecycle && c.versionsLost && setting.ExpiresObjects(rule):
		return leftbehind.CauseNeedsVersioning
	case name == fsm.SettingLifecycle && c.locksLost && setting.ExpiresVersions(rule):
		return leftbehind.CauseNeedsLocks
	case name == fsm.SettingPolicy && slices.ContainsFunc(c.saveDirs, exposes):
		return leftbehind.CauseCoversBackups
	case name == fsm.SettingPolicy && c.otherServer && setting.NegatesObjectTags(rule):
		return leftbehind.CauseServersDiffer
	case name == fsm.SettingPolicy && c.retains && setting.ExtendsPublicReads(c.installed, rule, c.scope):
		return leftbehind.CauseCoversRetained
	}
	return ""
}

// withheld gathers the conditions that concern a rule, and calls withhold. installed is the
// destination's present value. It fails only if the whole attempt must end.
func (s *setup) withheld(ctx context.Context, name string, rule, installed setting.Value) (cause string, err error) {
	c := conditions{scope: keyPrefix(s.Destination.At, ""), tagsStale: !s.tagsCurrent(), installed: installed}
	switch {
	case !rule.IsSet():
	case name == fsm.SettingLifecycle:
		c.locksLost, c.versionsLost, err = s.lostProtection(ctx)
	case name == fsm.SettingPolicy:
		c.retains = s.unpublished().Any()
		software := store.SoftwareOf(s.Source.Store)
		c.otherServer = software == "" || software != store.SoftwareOf(s.Destination.Store)
		c.saveDirs, err = s.saveDirs(ctx)
	}
	return withhold(name, rule, c), err
}

// unpublished returns the data that only the destination has, and that blocks a public policy. That
// is known only at the end of a pass.
func (s *setup) unpublished() leftbehind.Retained {
	if !s.Job.BucketClosing() || s.Spec.Buckets.Retained == fsm.RetainedPublish {
		return leftbehind.Retained{}
	}
	return leftbehind.RetainedBy(s.Job, &s.Spec)
}

// exceeds reports whether a rule may publish, expire or lock objects under scope that the source's rule,
// which is a different one, does not.
func exceeds(name string, rule, source setting.Value, scope string) bool {
	switch name {
	case fsm.SettingPolicy:
		return setting.ExtendsPublicReads(source, rule, scope)
	case fsm.SettingLifecycle:
		return setting.ExpiresObjects(rule) || setting.ExpiresVersions(rule)
	}
	return name == fsm.SettingRetention
}

// awaitsCutover reports whether the job's late settings belong to its cutover.
func (s *setup) awaitsCutover() bool { return s.Spec.Buckets.LateSettings == fsm.LateAtCutover }

// tagsCurrent reports whether every copy has the source's current tags once the pass has succeeded.
// The pass must either compare the tags of all objects, or be the one that copies them all.
func (s *setup) tagsCurrent() bool {
	if !s.Destination.Store.Abilities().Tags || !s.Spec.Preserve.Tags {
		return false
	}
	j, f := s.Job, s.Spec.Filter
	partial := f.Since != 0 || f.KeysFrom != "" || f.MaxAge != fsm.Age{}
	first, due := j.Pass == 0, j.PropertiesDue
	if j.BucketClosing() {
		first, due = j.Pass == 1 && j.Counts.Skipped == 0, j.RefreshesProperties
		partial = partial || j.Unseen
	}
	return tagCoverage{
		lost:      s.hasLost("tag"),
		copiesAll: first && !s.state.Untagged,
		refreshes: s.Spec.Preserve.Refresh || due,
		skipsSome: partial || s.Spec.Compare == "missing",
	}.isComplete()
}

// hasLost reports whether the pass has ended, and some copies lack one of the given properties.
func (s *setup) hasLost(kinds ...string) bool {
	return s.Job.BucketClosing() && slices.ContainsFunc(kinds, func(kind string) bool { return s.Job.Lost[kind] > 0 })
}

// lostProtection reports whether the copies lack the locks or the versioning that restrain lifecycle
// rules at the source.
func (s *setup) lostProtection(ctx context.Context) (locks, versions bool, err error) {
	// lacks returns whether the source may have a setting, and whether the destination then may not.
	lacks := func(name string) (atSource, lacking bool) {
		source, sourceErr := s.readSource(ctx, name)
		if sourceErr == nil && !source.IsSet() {
			return false, false
		}
		got, gotErr := s.readDestination(ctx, name)
		for _, e := range []error{sourceErr, gotErr} {
			if interrupts(e) {
				err = e
			}
		}
		if s.planned && s.wants(name) && s.state.Created {
			return true, false
		}
		onlyCopySuspended := setting.IsSuspended(got) && !setting.IsSuspended(source)
		return true, !got.IsSet() || onlyCopySuspended
	}
	versioned, versions := lacks(fsm.SettingVersioning)
	if !versioned { // Object Lock requires versioning.
		return false, false, err
	}
	locked, unlocked := lacks(fsm.SettingObjectLock)
	return locked && (unlocked || !s.copiesAllLocks()), versions, err
}

// copiesAllLocks reports whether the pass gives each copy the locks of its source, as far as is known.
func (s *setup) copiesAllLocks() bool {
	omitted := s.Job.BucketClosing() && s.Job.Survey != nil && s.Job.Survey.NoLocks
	return s.Spec.Preserve.ObjectLock && !omitted && !s.hasLost("retention", "legal hold", "event hold")
}

// saveDirs returns the prefixes of the backup and trash directories that the job uses, and of those
// that it used earlier and that may not be empty.
func (s *setup) saveDirs(ctx context.Context) (prefixes []string, err error) {
	current := s.Spec.SaveDirs()
	for _, dir := range slices.Concat(current, s.state.SaveDirs) {
		if !slices.Contains(current, dir) {
			empty, err := s.isEmpty(ctx, path.Clean(dir)+"/")
			if interrupts(err) {
				return nil, s.Destination.WrapError(err)
			}
			if empty {
				continue
			}
		}
		prefixes = append(prefixes, keyPrefix(s.Destination.At, dir))
	}
	return prefixes, nil
}

// isEmpty reports whether the destination is known to have no objects under prefix, which is ""
// or ends in a slash.
func (s *setup) isEmpty(ctx context.Context, prefix string) (bool, error) {
	opts := store.ListOptions{Page: 1}
	if prefix != "" {
		opts.From = store.Next(prefix)
	}
	var page []store.Object
	err := s.retry(ctx, &s.Destination, func() (err error) {
		lister := s.Destination.Store.List(opts)
		defer lister.Close()
		for len(page) == 0 && err == nil {
			page, err = lister.Next(ctx)
		}
		if err == io.EOF {
			return nil
		}
		return err
	})
	return err == nil && (len(page) == 0 || !strings.HasPrefix(page[0].Key, prefix)), err
}

// keyPrefix returns BUCKET/PREFIX/ for a directory within a location.
func keyPrefix(at store.Location, dir string) string { return path.Join(at.Bucket, at.Path, dir) + "/" }

// checkInstalledRules rejects a pass that would write objects under a rule that the job has
// installed, but could not install with its present options.
func (s *setup) checkInstalledRules(ctx context.Context) error {
	for _, name := range []string{fsm.SettingLifecycle, fsm.SettingPolicy} {
		if s.lastOutcome(name).Digest == "" {
			continue
		}
		got, err := s.readDestination(ctx, name)
		if interrupts(err) {
			return err
		}
		cause, err := s.withheld(ctx, name, got, got)
		switch {
		case err != nil:
			return err
		case cause == leftbehind.CauseNeedsTags && name == fsm.SettingPolicy && !s.Spec.Preserve.Tags:
			return s.refuse("the bucket's policy depends on object tags, which this pass would not copy",
				"run", "preserve.tags=true")
		case cause == leftbehind.CauseNeedsTags:
			s.Warn(fmt.Sprintf("%s: the bucket's %s depends on object tags, and this pass may miss changed tags; set preserve.refresh=true",
				s.Destination.At.Bucket, name))
		case cause == leftbehind.CauseNeedsLocks && !s.Spec.Preserve.ObjectLock:
			return s.refuse("the bucket's lifecycle rules could expire versions whose locks this pass would not copy",
				"remove the rules from the destination, or run", "versions=all", "preserve.object_lock=true")
		}
	}
	return nil
}

// CheckSaveDirs examines the policy of the destination of a job with a backup or trash directory. It
// fails if saved objects could be read by more people than their originals, and returns a warning if
// both are public. It sends one request, and accepts a policy that it cannot read.
func CheckSaveDirs(ctx context.Context, spec fsm.Spec, destination Side) (warning string, err error) {
	dirs := spec.SaveDirs()
	if len(dirs) == 0 || !destination.handles(fsm.SettingPolicy) {
		return "", nil
	}
	s := &setup{Config: Config{Destination: destination, Retry: func(_ context.Context, try func() error) error { return try() }}}
	policy, _ := s.readDestination(ctx, fsm.SettingPolicy) // The job does not need the permission.
	for _, dir := range dirs {
		prefix := keyPrefix(destination.At, dir)
		remedy := "choose a directory that the policy does not cover, or exclude " + prefix + "* in the policy"
		switch setting.AccessToCopies(policy, keyPrefix(destination.At, ""), prefix) {
		case setting.AccessWider:
			return "", s.refuse(fmt.Sprintf("the bucket's policy would give access to private objects that are saved in %s", dir), remedy)
		case setting.AccessPublic:
			warning = fmt.Sprintf("anyone can read the objects that are saved in %s, because the bucket is public; %s", dir, remedy)
		}
	}
	return warning, nil
}
