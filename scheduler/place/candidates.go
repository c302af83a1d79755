package place

import (
	"slices"

	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// Candidate is a node's successful preflight, which identifies the directories that the job's paths
// resolve to on that node.
type Candidate struct {
	protocol.Preflight
	Node string
}

// LeavesOpen reports whether p lacks a directory for any path for which ids has one.
func (p Record) LeavesOpen(ids Paths) bool {
	for i, id := range ids {
		if id != nil && p.Paths()[i] == nil {
			return true
		}
	}
	return false
}

// Agree reports whether all candidates have the same directories. found must not be empty.
func Agree(key protocol.JobKey, found []Candidate) bool {
	first := Record{Pass: key.Pass, Node: found[0].Node}
	first.Source, first.Destination, first.List = found[0].Source, found[0].Destination, found[0].List
	return len(first.Matching(key, found)) == len(found)
}

// Matching returns the candidates that have the same directories as p.
func (p Record) Matching(key protocol.JobKey, found []Candidate) []Candidate {
	return slices.DeleteFunc(slices.Clone(found), func(f Candidate) bool {
		side, _ := p.Differs(key, &f.Preflight)
		return side != "" || p.Foreign(&f.Preflight, nil) != ""
	})
}

// Narrowed returns the submitting node's directories without those that are only placeholders. A
// placeholder is either the empty mount point of a shared file system that is not mounted, or a
// destination whose parent is missing on this node although the destination exists on another.
func (p Record) Narrowed(key protocol.JobKey, found []Candidate) Record {
	if isBare(p.Source, found, SourcePath) {
		p.Source = nil
	}
	if isBare(p.Destination, found, DestinationPath) {
		p.Destination = nil
	}
	if p.Destination != nil && p.Destination.Missing > 1 {
		others := p
		others.Destination = nil
		exists := func(f Candidate) bool {
			return f.Destination != nil && f.Destination.Inode != 0 && !sameVolume(f.Destination, p.Destination)
		}
		if slices.ContainsFunc(others.Matching(key, found), exists) {
			p.Destination = nil
		}
	}
	return p
}

// isBare reports whether id is an empty directory at a path where other nodes have mounted a shared
// file system, meaning one that may be on a server or that two nodes see. A disk that only one node
// has does not count.
func isBare(id *mount.Identity, found []Candidate, path int) bool {
	if id == nil || !id.Empty {
		return false
	}
	for i := range found {
		other := PathsOf(&found[i].Preflight)[path]
		if other == nil || other.Depth() <= id.Depth() {
			continue
		}
		shares := func(f Candidate) bool {
			return PathsOf(&f.Preflight)[path] != nil && sameVolume(other, PathsOf(&f.Preflight)[path])
		}
		if !other.IsLocal() || slices.ContainsFunc(found[i+1:], shares) {
			return true
		}
	}
	return false
}

// sameVolume reports whether two identities, taken at about the same time, belong to the same
// mounted volume.
func sameVolume(a, b *mount.Identity) bool {
	result, _ := mount.CompareMounts(a, b)
	return result == mount.Same
}

// WithoutPlaceholders removes the candidates that have only a placeholder at some path. A
// placeholder is an empty directory where another node has a mount, or a destination that does not
// exist yet although it does on another candidate. Paths for which anchor has a directory are not
// checked.
func WithoutPlaceholders(anchor Record, candidates, found []Candidate) []Candidate {
	for _, path := range []int{SourcePath, DestinationPath} {
		if anchor.Paths()[path] != nil {
			continue
		}
		depth := 0
		for i := range found {
			if id := PathsOf(&found[i].Preflight)[path]; id != nil {
				depth = max(depth, id.Depth())
			}
		}
		candidates = slices.DeleteFunc(candidates, func(f Candidate) bool {
			id := PathsOf(&f.Preflight)[path]
			return id != nil && id.Empty && id.Depth() < depth
		})
	}
	exists := func(f Candidate) bool { return f.Destination != nil && f.Destination.Inode != 0 }
	sources := slices.Clone(candidates)
	for i := range sources {
		sources[i].Destination = nil
	}
	// If the candidates disagree about the source, do not prefer one just because its destination
	// exists.
	if anchor.Destination == nil && slices.ContainsFunc(candidates, exists) && Agree(candidates[0].Job, sources) {
		candidates = slices.DeleteFunc(candidates, func(f Candidate) bool { return !exists(f) })
	}
	return candidates
}
