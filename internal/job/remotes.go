package job

import (
	"cmp"
	"fmt"
	"maps"
	"net/url"
	"os"
	"strings"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/internal/leaf/suggest"
	"github.com/bucketbrigade/brigade/internal/remote"
	"github.com/bucketbrigade/brigade/transfer/listformat"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Remotes finds named remotes, either on this machine or in a cluster.
type Remotes interface {
	// Lookup returns the current definition of a remote, or nil if no remote has that name.
	Lookup(name string) (*remote.Definition, error)
	// Names returns the names of all remotes in sorted order.
	Names() ([]string, error)
}

// RemoteWarner is implemented by Remotes whose definitions may leave out some of the user's settings.
type RemoteWarner interface {
	// Warnings describes the settings of a remote that have no effect.
	Warnings(name string) []string
}

// RemoteAdviser is implemented by Remotes that can see remotes which they cannot use: those of another
// tool, or of a cluster.
type RemoteAdviser interface {
	// Advice returns the way to use such a remote, or "" if there is none with the name.
	Advice(name string) string
}

// ClusterRemotes is implemented by Remotes that are, or include, those of a cluster. Another command
// lists them than those of a machine.
type ClusterRemotes interface {
	// OfCluster is a marker method.
	OfCluster()
}

// foreignRemote describes a rejected location that names a remote defined elsewhere, or returns "".
func (a *Env) foreignRemote(text string) string {
	ref, named := remote.ParseRef(text)
	if adviser, ok := a.Remotes.(RemoteAdviser); ok && named {
		return adviser.Advice(ref.Name)
	}
	return ""
}

// isRef reports whether text has the form NAME:bucket/prefix, whether or not the remote exists.
func isRef(text string) bool {
	_, ok := remote.ParseRef(text)
	return ok
}

// lookup returns the remote that a location refers to, or nil if it refers to none.
func (a *Env) lookup(text string) (*remote.Definition, remote.Ref, error) {
	ref, ok := remote.ParseRef(text)
	if !ok || a.Remotes == nil {
		return nil, ref, nil
	}
	def, err := a.Remotes.Lookup(ref.Name)
	return def, ref, err
}

// RemoteSide resolves a location of the form NAME:bucket/prefix, or NAME: alone, in which case the
// side has no bucket. It returns nil if text does not refer to an existing remote.
func (a *Env) RemoteSide(role store.Role, text string) (*Side, error) {
	def, ref, err := a.lookup(text)
	if def == nil || err != nil {
		return nil, err
	}
	if err := ref.Check(); err != nil {
		return nil, err
	}
	s := &Side{Role: role, At: def.Location(ref.Bucket, ref.Path)}
	return s, s.UseRemote(def)
}

// UseRemote gives the side the name, credentials and connection settings of a remote. The caller
// must ensure that the remote reaches s.At.
func (s *Side) UseRemote(def *remote.Definition) error {
	cfg, err := def.Resolve(s.At.Bucket, s.At.Path)
	if err != nil {
		return err
	}
	s.Remote, s.Credentials, s.Connection, s.AssumeRole = def.Name, cfg.Credentials, cfg.Connection, cfg.AssumeRole
	s.CredentialFiles, s.selfContained = cfg.CredentialFiles, cfg.SelfContained
	return nil
}

// RefreshRemote returns a copy of s with the current credentials and connection settings of its
// remote, or s itself if it has no remote. It fails if the remote has been removed or now points at
// another store.
func (a *Env) RefreshRemote(s *Side) (*Side, error) {
	if s == nil || s.Remote == "" {
		return s, nil
	}
	def, _, err := a.lookup(s.Remote + ":")
	fresh := *s
	switch {
	case err != nil:
	case def == nil:
		err = fmt.Errorf("remote %s no longer exists; add it again", s.Remote)
	case !def.Reaches(a.Stores, s.At):
		err = fmt.Errorf("remote %s now points at another store; change it back, or start a new job", s.Remote)
	default:
		err = fresh.UseRemote(def)
	}
	if err != nil {
		return nil, &sideError{s, &store.Error{Op: "open", Class: store.Misconfigured, Err: err}}
	}
	return &fresh, nil
}

// remoteSideOf resolves a job's source or destination if it refers to a remote, and otherwise
// returns nil.
func (a *Env) remoteSideOf(job *conf.Job, role store.Role, c conf.Side, prefix string) (*Side, error) {
	fail := func(field, problem, allowed string) error {
		return exitcode.UsageError(job.Fail(string(role)+"."+field, problem, allowed))
	}
	s, err := a.RemoteSide(role, c.URL)
	switch {
	case err != nil:
		return nil, fail("url", err.Error(), "")
	case s == nil:
		return nil, nil
	case s.At.Bucket == "" && !job.Buckets.All:
		return nil, fail("url", "the bucket is missing after "+s.Remote+":", s.Remote+":BUCKET/PREFIX/, or --all-buckets")
	case role == store.RoleDestination && store.HasGlob(s.At.Path):
		return nil, fail("url", "wildcards are not supported in a destination: objects keep their source names", "")
	case !c.AccessKey.IsZero() || !c.SecretKey.IsZero() || !c.SessionToken.IsZero():
		return nil, fail(FieldAccessKey, "cannot be used with remote "+s.Remote+", which supplies the credentials; remove it, or use a URL", "")
	}
	if err := cmp.Or(a.checkRemoteOptions(s), a.validateSide(job, role, s.At)); err != nil {
		return nil, fail("url", err.Error(), "")
	}
	if remotes, ok := a.Remotes.(RemoteWarner); ok {
		for _, warning := range remotes.Warnings(s.Remote) {
			a.Warnf("%s", warning)
		}
	}
	if a.Getenv(prefix+"ACCESS_KEY") != "" {
		a.Remarkf("%sACCESS_KEY is ignored, because remote %s supplies the credentials of the %s", prefix, s.Remote, role)
	}
	if top, _, _ := strings.Cut(c.URL, "/"); exists(top) {
		a.Warnf("%s refers to remote %s; write ./%s for the local path", c.URL, s.Remote, c.URL)
	}
	return s, nil
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// missingRemote describes a location that has the form of a reference to a remote, but matches
// neither a remote nor a local path. It returns "" for any other location. isTypo is set if a
// remote has a similar name, or if the user has remotes and the rest looks like a bucket.
func (a *Env) missingRemote(text string) (hint string, isTypo bool) {
	ref, ok := remote.ParseRef(text)
	if top, _, _ := strings.Cut(text, "/"); !ok || a.Remotes == nil || exists(top) {
		return "", false
	}
	names, _ := a.Remotes.Names() // Lookup has already reported any error
	if near := suggest.Nearest(ref.Name, names); near != "" {
		return fmt.Sprintf("no remote is named %s (did you mean %s?)", ref.Name, near), true
	}
	return "no remote is named " + ref.Name, len(names) > 0 && likelyRef.MatchString(text)
}

// likelyRef matches NAME:bucket with a typical bucket name, but not a name with a time of day in it.
var likelyRef = lazyre.New(`^[^:]*[^:0-9]:[a-z0-9][a-z0-9.-]{2,62}(?:/|$)`)

// urlOf returns the text that the checks for typos apply to: the URL that a reference to a remote
// stands for, or otherwise the text that the user typed.
func urlOf(s *Side, typed string) string {
	if s == nil || s.Remote == "" {
		return typed
	}
	at := s.At
	at.Path = ""
	place, options, _ := strings.Cut(at.String(), "?")
	return strings.TrimSuffix(place+strings.NewReplacer("%", "%25", "?", "%3F").Replace(s.At.Path)+"?"+options, "?")
}

// escapeAdvice matches the advice to escape a character in a message about a likely typo.
var escapeAdvice = lazyre.New(` \((?:write a literal|if this is part of the name)[^()]*\)`)

// typoText describes a likely typo in a side's prefix. s may be nil. A path in a remote has no
// escapes, so the advice to use one is left out.
func typoText(s *Side, typo error) string {
	if s == nil || s.Remote == "" {
		return typo.Error()
	}
	return escapeAdvice.ReplaceAllString(typo.Error(), "")
}

// Location returns the side as the user would write it: NAME:bucket/prefix if it has a remote, and
// otherwise its URL.
func (s *Side) Location() string {
	if s.Remote == "" {
		return s.At.String()
	}
	return remote.Ref{Name: s.Remote, Bucket: s.At.Bucket, Path: s.At.Path}.String()
}

// StoredLocation is like Side.Location, but for a stored source or destination.
func StoredLocation(s *fsm.Side) string {
	at, err := store.Parse(s.URL)
	if s.Remote == "" || err != nil {
		return s.URL
	}
	return (&Side{Remote: s.Remote, At: at}).Location()
}

// keysFromURL returns filter.keys_from, with a reference to the source's remote replaced by the URL
// that it stands for.
func keysFromURL(keysFrom string, source *Side) string {
	name, encoding := listformat.SplitEncoding(keysFrom)
	ref, ok := remote.ParseRef(name)
	if !ok || ref.Name != source.Remote {
		return keysFrom
	}
	at := source.At
	at.Bucket, at.Path = ref.Bucket, ref.Path
	if encoding != "" {
		at.Options = url.Values{listformat.OptionEncoding: {encoding}}
		maps.Copy(at.Options, source.At.Options)
	}
	return at.String()
}

// checkListRemote rejects a key list in any remote other than the source's, because a job has
// credentials only for its source and destination.
func (a *Env) checkListRemote(job *conf.Job, source *Side) error {
	def, ref, err := a.lookup(job.Filter.KeysFrom)
	switch {
	case err != nil || def == nil:
	case ref.Name != source.Remote:
		err = fmt.Errorf("a list in remote %s can be used only if the source is in the same remote; copy the list to a local file", ref.Name)
	case ref.Path == "":
		err = fmt.Errorf("the list's key is missing; write %s:BUCKET/KEY", ref.Name)
	default:
		err = ref.Check()
	}
	if err != nil {
		return exitcode.UsageError(job.Fail("filter.keys_from", err.Error(), ""))
	}
	return nil
}

// sharesServer reports whether a location is on the same server as the side, so that it may be
// opened with the credentials of the side's remote.
func (a *Env) sharesServer(s *Side, at store.Location) bool {
	def := remote.Definition{Provider: s.At.Scheme, Options: map[string]string{}}
	for name := range s.At.Options {
		def.Options[name] = s.At.Options.Get(name)
	}
	return def.Reaches(a.Stores, at) && remote.Ref{Bucket: at.Bucket}.Check() == nil
}
