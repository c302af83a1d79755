package survey

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Choice is the way in which a job handles one pair of buckets.
type Choice struct {
	Mode fsm.Mode
	// Source and Destination hold the facts about versioning. They are set for fsm.ModeHistories.
	Source, Destination fsm.BucketFacts
	Locks               bool // the job copies or compares the lock of each version
	// NoHistories and NoLocks are the fields of fsm.Survey with those names.
	NoHistories, NoLocks bool
}

// Error is a problem with one bucket of a pair.
type Error struct {
	Role store.Role
	Err  error
}

// Error returns the message of the underlying error.
func (e *Error) Error() string { return e.Err.Error() }

// Unwrap returns the underlying error.
func (e *Error) Unwrap() error { return e.Err }

// Choose decides whether a job handles histories and locks in a pair of buckets. A source without
// versioning is an ordinary copy, whatever the job asks for. If the buckets do not support what the
// job asks for, or deny reading their state, Choose returns an *Error, unless the job has
// fsm.UnsupportedSkip. It sends no request for a job without fsm.VersionsAll.
func Choose(ctx context.Context, spec *fsm.Spec, p Pair) (Choice, error) {
	c := Choice{Mode: fsm.ModeCurrent}
	if spec.Versions != fsm.VersionsAll || p.Destination == nil {
		return c, nil
	}
	// A temporary error must not change the mode, because one pass in the wrong mode spoils histories.
	skips := func(err error) bool {
		return spec.Unsupported == fsm.UnsupportedSkip && (store.IsDenied(err) || errors.As(err, new(lackError)))
	}
	err := c.chooseMode(ctx, spec, p)
	if skips(err) && !(store.IsDenied(err) && p.hasVersioning(ctx)) {
		c.NoHistories, err = p.Source.mayHave(ctx, fsm.SettingVersioning), nil
	}
	if err != nil || !spec.Preserve.ObjectLock {
		return c, err
	}
	if c.Mode != fsm.ModeHistories {
		c.NoLocks = c.NoHistories && p.Source.mayHave(ctx, fsm.SettingObjectLock)
		return c, nil
	}
	err = c.chooseLocks(ctx, spec, p)
	if skips(err) {
		c.NoLocks, err = p.Source.mayHave(ctx, fsm.SettingObjectLock), nil
	}
	return c, err
}

func (c *Choice) chooseMode(ctx context.Context, spec *fsm.Spec, p Pair) (err error) {
	if _, ok := p.Source.store.(store.VersionSource); !ok {
		return unsupported(store.RoleSource, p.Source, "versions", "S3, OSS or COS")
	}
	c.Source, err = p.Source.Versioning(ctx)
	if err != nil {
		return &Error{store.RoleSource, err}
	}
	if _, ok := p.Destination.store.(store.VersionDestination); !ok {
		return unsupported(store.RoleDestination, p.Destination, "versions", "S3, OSS or COS")
	}
	if !State(&c.Source).HasHistory() {
		return nil
	}
	c.Destination, err = p.Destination.Versioning(ctx)
	if err != nil {
		return &Error{store.RoleDestination, err}
	}
	if p.Destination.missing { // The job creates it with versioning.
		c.Destination.Settings[fsm.SettingVersioning] = fsm.FactSet
	}
	// Two suspended buckets are accepted, so that a pass still works after a finished copy has been
	// given the state of its source. A replay rejects any write to such a destination.
	holds := c.Destination.AddsVersions() || State(&c.Destination) == State(&c.Source)
	if !holds && (spec.Type == fsm.TypeCopy || spec.Unsupported == fsm.UnsupportedSkip) {
		return lack(store.RoleDestination, "versioning is not enabled, so each version would overwrite the previous one",
			"enable versioning on the bucket, or copy only current versions")
	}
	keeps := spec.Update || len(spec.SaveDirs()) > 0
	if keeps && len(c.Destination.ExcludedPrefixes) > 0 {
		return &Error{store.RoleDestination, misconfigured(
			errors.New("the bucket's versioning excludes some prefixes, so update, backup_dir and delete.trash cannot protect their objects"),
			"remove the excluded prefixes from the bucket's versioning")}
	}
	c.Mode = fsm.ModeHistories
	return nil
}

func (c *Choice) chooseLocks(ctx context.Context, spec *fsm.Spec, p Pair) error {
	locked, err := p.Source.hasObjectLock(ctx, store.RoleSource)
	if err != nil || !locked {
		return err
	}
	lockable, err := p.Destination.hasObjectLock(ctx, store.RoleDestination)
	if err != nil {
		return err
	}
	if !lockable && (spec.Type == fsm.TypeCopy || spec.Unsupported == fsm.UnsupportedSkip) {
		return lack(store.RoleDestination, "the bucket does not have Object Lock, but the source does",
			"use a bucket that was created with Object Lock, or remove preserve.object_lock")
	}
	c.Locks = true
	return nil
}

func (b *Bucket) hasObjectLock(ctx context.Context, role store.Role) (bool, error) {
	if _, ok := b.store.(store.VersionLocker); !ok {
		return false, unsupported(role, b, "locks", "S3")
	}
	v, err := b.Setting(ctx, fsm.SettingObjectLock)
	if err != nil {
		return false, &Error{role, err}
	}
	return v.IsSet() || b.missing, nil
}

// hasVersioning reports whether either bucket is known to have versioning. The job then does not guess
// the hidden state of the other, because histories cannot be added after an ordinary copy.
func (p Pair) hasVersioning(ctx context.Context) bool {
	source, _ := p.Source.Peek(ctx, fsm.SettingVersioning) // An unknown value is not set.
	destination, _ := p.Destination.Peek(ctx, fsm.SettingVersioning)
	return source.IsSet() || destination.IsSet()
}

// mayHave reports whether a setting is set or unknown.
func (b *Bucket) mayHave(ctx context.Context, name string) bool {
	v, err := b.Peek(ctx, name)
	return err != nil || v.IsSet()
}

// CheckAfter returns an error if a copy job's pass would spoil the histories of its previous pass,
// whose survey may be nil. A current version that is written without the entries before it cannot
// be put in its place later.
func (c *Choice) CheckAfter(previous *fsm.Survey, spec *fsm.Spec) error {
	unversioned := spec.Versions == fsm.VersionsAll && !c.NoHistories // The source has no histories now.
	if spec.Type != fsm.TypeCopy || previous.PassMode() != fsm.ModeHistories || c.Mode == fsm.ModeHistories || unversioned {
		return nil
	}
	remedy := "use versions: all (--versions all)"
	if c.NoHistories {
		remedy = "enable versioning at the destination, and allow the job to read the versioning of both buckets"
	}
	return misconfigured(errors.New("this job has copied histories, which a pass with only current versions would spoil"), remedy)
}

// State returns the versioning state that facts describe.
func State(facts *fsm.BucketFacts) store.VersionState {
	return store.VersionState{Enabled: facts.AddsVersions(), Suspended: facts.Suspended}
}

// Excluded returns a function that reports whether a bucket's versioning excludes a key, which is
// relative to the prefix root. It returns nil if no key is excluded. MinIO matches each excluded
// prefix as a pattern (internal/bucket/versioning/versioning.go in https://github.com/minio/minio).
func Excluded(facts *fsm.BucketFacts, root string) func(key string) bool {
	var patterns []string
	wildcards := strings.NewReplacer(`\*`, ".*", `\?`, ".")
	for _, prefix := range facts.ExcludedPrefixes {
		patterns = append(patterns, "^"+wildcards.Replace(regexp.QuoteMeta(strings.ToValidUTF8(prefix, "*"))))
	}
	if facts.ExcludesFolders {
		patterns = append(patterns, "/$")
	}
	if len(patterns) == 0 {
		return nil
	}
	excluded := regexp.MustCompile("(?s)" + strings.Join(patterns, "|"))
	return func(key string) bool { return excluded.MatchString(root + key) }
}

// lackError marks the error for a bucket or store that lacks a feature.
type lackError struct{ error }

func lack(role store.Role, problem, remedy string) error {
	return &Error{role, misconfigured(lackError{errors.New(problem)}, remedy)}
}

func unsupported(role store.Role, b *Bucket, feature, stores string) error {
	return lack(role, fmt.Sprintf("%s cannot be copied from or to %s locations", feature, b.store.Abilities().Scheme),
		"both the source and the destination must be "+stores)
}

func misconfigured(problem error, remedy string) error {
	return &store.Error{Op: "check", Class: store.Misconfigured, Err: problem, Hint: remedy}
}
