package job

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"strings"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// LocalPaths holds a job's file:// URLs. A field is "" if the job has no such path.
type LocalPaths struct {
	Source      string `json:"source,omitempty"`
	Destination string `json:"destination,omitempty"`
	List        string `json:"list,omitempty"` // a list that nodes read directly, not an uploaded one
}

// LocalPathsOf returns those locations of a job whose meaning depends on the machine that opens
// them.
func LocalPathsOf(spec *fsm.Spec) LocalPaths {
	local := func(url string) string {
		if !strings.HasPrefix(strings.ToLower(url), "file://") {
			return ""
		}
		return url
	}
	paths := LocalPaths{Source: local(spec.Source.URL)}
	if spec.Destination != nil {
		paths.Destination = local(spec.Destination.URL)
	}
	if len(spec.List) > 0 {
		return paths
	}
	paths.List = local(spec.Filter.KeysFrom)
	if at, err := store.Parse(spec.Source.URL); err == nil && at.Scheme == store.ListScheme {
		paths.List = local(at.Path)
	}
	return paths
}

// Directories identifies the directories that LocalPaths resolve to on one machine. A field is nil
// if the job has no such path, or the path does not exist on the machine.
type Directories struct {
	Source      *mount.Identity `json:"source,omitempty"`
	Destination *mount.Identity `json:"destination,omitempty"`
	List        *mount.Identity `json:"list,omitempty"`
}

// Identify returns the directories that paths resolve to on this machine. A destination that does
// not exist yet is identified by the mount on which it would be created. However, it is nil if the
// source or list is missing here, because the job would then run elsewhere and never create it.
func (a *Env) Identify(ctx context.Context, paths LocalPaths) Directories {
	d := Directories{
		Source:      a.identify(ctx, paths.Source, store.RoleSource),
		Destination: a.identify(ctx, paths.Destination, store.RoleDestination),
		List:        a.identify(ctx, paths.List, store.RoleSource),
	}
	lacksInput := paths.Source != "" && d.Source == nil || paths.List != "" && d.List == nil
	if lacksInput && d.Destination != nil && d.Destination.Missing > 0 {
		d.Destination = nil
	}
	return d
}

// identify returns the identity of the directory at a file:// URL, or nil if it is missing or jobs
// may not access it. A directory that the process has no permission to read still exists on this
// machine, so it is identified by the mount of its nearest readable ancestor.
func (a *Env) identify(ctx context.Context, url string, role store.Role) *mount.Identity {
	at, err := store.Parse(url)
	if url == "" || err != nil {
		return nil
	}
	at = Canonical(at)
	id, err := a.identityAt(ctx, at, role)
	for errors.Is(err, fs.ErrPermission) && at.Path != "/" {
		at.Path = path.Dir(path.Clean(at.Path))
		id, err = a.identityAt(ctx, at, store.RoleSource)
		id.Inode, id.Born, id.Empty, id.Path = 0, 0, false, ""
	}
	if err != nil || role == store.RoleSource && id.Missing > 0 {
		return nil
	}
	return &id
}

// OpenPath opens the directory or file at a file:// location, with the restrictions that apply to jobs.
func (a *Env) OpenPath(ctx context.Context, at store.Location, role store.Role) (store.Destination, error) {
	if at.Scheme != "file" {
		return nil, errors.New("the location is not a path")
	}
	return a.openStore(ctx, store.Config{Location: at, Role: role, Concurrency: 1})
}

func (a *Env) identityAt(ctx context.Context, at store.Location, role store.Role) (mount.Identity, error) {
	s, err := a.OpenPath(ctx, at, role)
	if err != nil {
		return mount.Identity{}, err
	}
	identifier, ok := s.(store.Identifier)
	if !ok {
		return mount.Identity{}, errors.Join(errors.ErrUnsupported, s.Close())
	}
	id, err := identifier.Identity(ctx)
	return id, errors.Join(err, s.Close())
}

// errNoStores is returned when a store is opened with a context from WithoutStores.
var errNoStores = errors.New("the job's placement excludes this node")

type noStoresKey struct{}

// WithoutStores returns a context under which no store can be opened. A node uses it to validate a
// job for which it is not eligible.
func WithoutStores(ctx context.Context) context.Context {
	return context.WithValue(ctx, noStoresKey{}, true)
}
