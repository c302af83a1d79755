package job

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// oddNameTimeout limits the time spent checking whether a store really has a name that looks like a
// typo.
const oddNameTimeout = 10 * time.Second

// ResolveSides calls ResolveUserSides with the credentials from the job or this process's
// environment.
func (a *Env) ResolveSides(ctx context.Context, job *conf.Job) (Sides, error) {
	return a.ResolveUserSides(ctx, job, a.CredentialsOf)
}

// ResolveUserSides parses the source and destination URLs as the user typed them. A prefix that
// looks like a typo causes an error or a warning, unless the store has objects under it or its
// canonical URL is in accepted.
func (a *Env) ResolveUserSides(ctx context.Context, job *conf.Job, credentials CredentialSource, accepted ...string) (Sides, error) {
	return a.resolveSides(ctx, job, credentials, true, accepted)
}

// ResolveSubmittedSides is like ResolveUserSides, but for a node, which cannot show warnings. It
// accepts any URL in canonical form unless it may contain a secret. The first release's ctl sends
// that form, which lacks the escapes that mark an unusual name as intentional.
func (a *Env) ResolveSubmittedSides(ctx context.Context, job *conf.Job, credentials CredentialSource, accepted ...string) (Sides, error) {
	return a.resolveSides(ctx, job, credentials, false, accepted)
}

func (a *Env) resolveSides(ctx context.Context, job *conf.Job, credentials CredentialSource, warn bool, accepted []string) (Sides, error) {
	unchanged := slices.Contains(accepted, job.Source.URL) && slices.Contains(accepted, job.Destination.URL)
	job = withLiteralURLs(*job, accepted)
	ends, err := a.ParseSides(ctx, job, credentials, unchanged)
	source, destination := urlOf(ends.Source, job.Source.URL), urlOf(ends.Destination, job.Destination.URL)
	for _, s := range []struct {
		key, url string
		typo     error
		side     *Side
	}{
		{"source.url", source, store.CheckSourcePrefix(source), ends.Source},
		{"destination.url", destination, store.CheckPrefix(destination), ends.Destination},
	} {
		odd, isOdd := errors.AsType[*store.OddNameError](s.typo)
		switch {
		case s.side != nil && (slices.Contains(accepted, s.side.At.String()) || slices.Contains(accepted, s.side.Location())):
		case isOdd && odd.Warning:
			if s.side != nil && warn {
				a.warnOfOddPrefix(ctx, s.key, odd, s.side)
			}
		case isOdd && !odd.Secret && (err != nil || !warn && s.side != nil && s.side.At.String() == s.url):
		case isOdd && s.side != nil && isMasked(s.side.Credentials) && warn && !odd.Secret:
			// the store cannot be checked without credentials
			a.Warnf("%s is used as written, although %s", s.key, typoText(s.side, odd))
		case isOdd && s.side != nil:
			has, err := a.hasObjects(ctx, odd.URL, s.side)
			if class := store.ClassOf(err); !odd.Secret && s.side.Role == store.RoleSource && (class == store.Auth || class == store.Misconfigured) {
				// The name may be correct, so report the access error instead of a typo.
				return Sides{}, exitcode.FatalError(err)
			}
			if !has {
				return Sides{}, exitcode.UsageError(keepWildcard(s.typo, job.Fail(s.key, typoText(s.side, s.typo), "")))
			}
		case s.typo != nil:
			return Sides{}, exitcode.UsageError(keepWildcard(s.typo, job.Fail(s.key, typoText(s.side, s.typo), "")))
		case s.side != nil && warn:
			a.warnOfOddLocation(s.key, s.side, s.url)
			a.warnOfStrayOption(ctx, s.key, s.side, s.url)
			a.warnOfUncleanPrefix(ctx, s.side)
		}
	}
	if err == nil {
		err = checkQueue(job, ends.Source)
	}
	if warn && err == nil {
		a.noteUploadAges(job, ends.Source)
		a.warnOfOptionInFolder("backup_dir", job.BackupDir)
		a.warnOfOptionInFolder("delete.trash", job.Delete.Trash)
	}
	return ends, err
}

// noteUploadAges points out that age limits apply to upload times if the source is a bucket. rclone
// uses the modification time in an object's metadata, which listings do not show.
func (a *Env) noteUploadAges(job *conf.Job, source *Side) {
	isBucket := source.At.Scheme != "file" && source.At.Scheme != store.ListScheme
	if isBucket && conf.AgeText(job.Filter.MinAge)+conf.AgeText(job.Filter.MaxAge) != "" {
		_, _ = fmt.Fprintln(cmp.Or(a.Notes, io.Discard), "note: in a bucket, an object's age is the time since its upload, as with rclone's --use-server-modtime")
	}
}

// warnOfOddLocation warns about a location that can be used, but looks like a typo.
func (a *Env) warnOfOddLocation(key string, s *Side, text string) {
	if why := a.remoteLookalike(text, s.At); why != "" {
		a.Warnf("%s: %s", key, a.lookalikeText(text, why))
		return // The other checks would report the same colon.
	}
	for _, err := range checkLocation(s.Role, text) {
		if store.IsWarning(err) {
			a.Warnf("%s: %v", key, err)
		}
	}
	a.warnOfMissingColon(key, text, s.At)
}

// checkLocation returns the results of the typo checks that need no request to a store.
func checkLocation(role store.Role, text string) []error {
	place, _, _ := strings.Cut(text, "?")
	switch {
	case role == store.RoleDestination:
		return []error{store.ValidateLocation(text), store.CheckTarget(text)}
	case strings.HasPrefix(text, store.ListScheme+":") || store.HasGlob(place):
		return []error{store.ValidateLocation(text), store.CheckPattern(text)}
	}
	// Do not treat * as a wildcard here, because the store may have a name that contains it.
	return []error{store.ValidateLocation(text)}
}

// withLiteralURLs returns a copy of job in which accepted URLs are escaped, so that they are not
// flagged as typos.
func withLiteralURLs(job conf.Job, accepted []string) *conf.Job {
	for _, side := range []*conf.Side{&job.Source, &job.Destination} {
		if at, err := store.Parse(side.URL); err == nil && at.Scheme != store.ListScheme && !isRef(side.URL) && slices.Contains(accepted, side.URL) {
			side.URL = at.Literal()
		}
	}
	return &job
}

// warnOfOddPrefix warns about an unusual name in a prefix, unless the store has objects there.
func (a *Env) warnOfOddPrefix(ctx context.Context, key string, odd *store.OddNameError, s *Side) {
	if has, _ := a.hasObjects(ctx, odd.URL, s); !has { // opening the side reports any error
		a.Warnf("%s is used as written, although %s", key, typoText(s, odd))
	}
}

// warnOfUncleanPrefix warns if a bucket prefix contains "//", "." or ".." and has no objects. Such
// a prefix often results from an unset shell variable. It is valid, but S3 uses it literally, while
// servers backed by a file system store the objects under a different path.
func (a *Env) warnOfUncleanPrefix(ctx context.Context, s *Side) {
	if s.At.Bucket == "" {
		return
	}
	names := strings.Split(strings.TrimSuffix(s.At.Path, "/"), "/")
	unclean := s.At.Path != "" && slices.ContainsFunc(names, func(name string) bool { return name == "" || name == "." || name == ".." })
	if !unclean {
		return
	}
	if has, _ := a.hasObjects(ctx, s.At.String(), s); !has { // opening the side reports any error
		a.Remarkf(`the %s prefix %.100q is used as written: in a bucket, "//", "." and ".." are literal parts of the key`,
			s.Role, s.At.Path)
	}
}

// isMasked reports whether c contains placeholders for a stored job's credentials, which only nodes
// can decrypt.
func isMasked(c store.Credentials) bool {
	return c.AccessKey == MaskedSecret || c.SecretKey == MaskedSecret
}

// hasObjects reports whether url names an object or a non-empty directory, using the credentials of
// side. It does not write anything.
func (a *Env) hasObjects(ctx context.Context, url string, side *Side) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, oddNameTimeout)
	defer cancel()
	at, err := store.Parse(url)
	if err != nil || isMasked(side.Credentials) {
		return false, err
	}
	nonce, err := NewNonce()
	if err != nil {
		return false, err
	}
	reader := *side
	reader.Role, reader.At = store.RoleSource, at
	o, err := a.OpenSide(ctx, &reader, hex.EncodeToString(nonce), 1)
	if err != nil {
		return false, err
	}
	defer func() { _ = o.Store.Close() }() // nothing was written
	if o.single != nil {
		return true, nil
	}
	err = transfer.Walk(ctx, o.Store, func(*store.Object) error { return audit.ErrStopReading })
	if errors.Is(err, audit.ErrStopReading) || errors.Is(err, store.ErrListOrder) {
		return true, nil
	}
	return false, err
}
