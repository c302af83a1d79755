package job

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"path"
	"path/filepath"
	"strings"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/remote"
	places "github.com/bucketbrigade/brigade/scheduler/place"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
	"github.com/bucketbrigade/brigade/transfer/store/s3"
)

// locate returns the form of a location that the records of destinations use. dir is the identity
// of a directory, or nil. key is the only object that the job copies, or nil.
func locate(stores store.Registry, at store.Location, dir *mount.Identity, key *string) fsm.Location {
	l := fsm.Location{Server: at.Scheme}
	var path string
	switch at = s3.Place(at); at.Scheme {
	case store.ListScheme:
		l.View = digestOf(at.String()) // The URL may be secret.
		return l
	case "file":
		path = filepath.ToSlash(store.ResolvePath(nativePath(at.Path)))
		view := []any{at.Options.Get("links") == "follow"}
		if dir != nil {
			l.Machine, l.Volume = dir.Machine, dir.Volume
			view = append(view, dir.Type, dir.Source, dir.MountRoot, dir.MountInode)
		}
		l.View = digestOf(fmt.Sprintln(view...))
	default:
		l.Server, path = at.Scheme+" "+stores.Namespace(at), at.Bucket+"/"+at.Path
	}
	if key != nil && !strings.HasSuffix(path, "/") && strings.HasSuffix(path, "/"+*key) {
		path = strings.TrimSuffix(path, *key)
	}
	l.Path = []byte(strings.TrimSuffix(path, "/") + "/")
	if key != nil {
		l.Path = append(l.Path, *key...)
	}
	return l
}

func digestOf(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:8])
}

// ends returns the locations of the opened stores.
func (s *OpenedSides) ends(stores store.Registry) *fsm.Ends {
	ends := &fsm.Ends{Source: locate(stores, s.source.at, s.source.Place, s.source.single)}
	if s.source.single == nil {
		ends.SourceInode = inodeOf(s.source.Place)
	}
	if named := namedPath(s.source.at, &ends.Source); named != nil {
		key := ends.Source.Path[len(directoryOf(&ends.Source)):]
		ends.SourceAliases = [][]byte{append(named, key...)}
	}
	if d := s.Destination; d != nil {
		key := s.source.single
		if s.name != "" {
			key = &s.name
		}
		ends.Destination, ends.Inode = locate(stores, d.at, d.Place, key), inodeOf(d.Place)
		ends.Named, ends.WriteOnly = namedPath(d.at, &ends.Destination), d.WriteOnly()
	}
	return ends
}

// LocateStored returns the locations of a copy job from its spec and its recorded directories, without
// opening its stores. It returns nil for any other job, and if the spec cannot be read.
func LocateStored(stores store.Registry, j *fsm.Job) *fsm.Ends {
	spec, err := DecodeSpec(j)
	if err != nil || spec.Type != fsm.TypeCopy || spec.Destination == nil || j.IsParent() {
		return nil
	}
	dirs, err := places.Bound(j)
	source, sourceErr := store.Parse(spec.Source.URL)
	destination, destinationErr := store.Parse(spec.Destination.URL)
	if err != nil || sourceErr != nil || destinationErr != nil {
		return nil
	}
	key, name := spec.Source.SingleKey, spec.Destination.SingleKey
	if name != nil { // The source is then known to be an object.
		key = new(path.Base(source.Path))
	}
	ends := &fsm.Ends{Source: locate(stores, source, dirs.Source, key)}
	ends.Destination = locate(stores, destination, dirs.Destination, cmp.Or(name, key))
	ends.Inode = inodeOf(dirs.Destination)
	if dirs.Source != nil {
		ends.Source.Node = dirs.Node
	}
	return ends
}

// ServerOf returns the fsm.Location.Server of the buckets of a remote, or "" if it has no provider.
func ServerOf(stores store.Registry, def *remote.Definition) string {
	if def.Provider == "" {
		return ""
	}
	return ServerAt(stores, def.Location("bucket", ""))
}

// ServerAt returns the fsm.Location.Server of a location.
func ServerAt(stores store.Registry, at store.Location) string {
	return locate(stores, at, nil, nil).Server
}
