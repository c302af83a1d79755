package job

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// inodeOf returns the value of fsm.Ends.Inode for a directory, which may be nil. It requires a birth
// time, because file systems reuse inode numbers.
func inodeOf(dir *mount.Identity) string {
	if dir == nil || dir.Inode == 0 || dir.Born == 0 {
		return ""
	}
	return fmt.Sprint(dir.Inode, "@", dir.Born)
}

// ProtectedDirectories returns the parts of the records that FindMoves needs: the directories that are switched
// or may hold moved objects.
func ProtectedDirectories(records []*fsm.Destination) (found []*fsm.Destination) {
	for _, d := range records {
		if d.At.Server != "file" {
			continue
		}
		var writers []fsm.Writer
		for i := range d.Writers {
			if w := &d.Writers[i]; w.Protected != 0 || w.Moves {
				writers = append(writers, fsm.Writer{
					Protected: w.Protected, Moves: w.Moves, Inode: w.Inode, PathNames: fsm.PathNames{Named: w.Named},
				})
			}
		}
		if writers != nil {
			found = append(found, &fsm.Destination{At: d.At, Writers: writers})
		}
	}
	return found
}

// FindMoves sets the fields Moved and SourceMoved of the ends of a job on this machine.
func (a *Env) FindMoves(ctx context.Context, records []*fsm.Destination, j *fsm.Job, ends *fsm.Ends) {
	records = ProtectedDirectories(records)
	ends.Moved = a.movesTo(ctx, records, &ends.Destination, string(ends.Named))
	if j.IsMigration() { // Its destination inherits the protection of its source.
		ends.SourceMoved = a.movesTo(ctx, records, &ends.Source, "")
	}
}

// movesTo returns the protected directories that now overlap the location own, whose fsm.Ends.Named is named.
// It finds a directory by a link in the job's path, by a link at any path under which the records know it, or
// by its inode if it is now at or above own.
func (a *Env) movesTo(ctx context.Context, records []*fsm.Destination, own *fsm.Location, named string) []fsm.Move {
	records = slices.DeleteFunc(slices.Clone(records), func(d *fsm.Destination) bool {
		return !own.Overlaps(&fsm.Location{Server: d.At.Server, Machine: d.At.Machine}) // It is on another machine.
	})
	if len(records) == 0 {
		return nil
	}
	found := relocations{own: directoryOf(own)}
	for _, spelling := range spellingsOf(named) {
		if slices.ContainsFunc(records, func(d *fsm.Destination) bool { return nested(directoryOf(&d.At), spelling) }) {
			found.add(relocation{was: spelling, now: found.own})
		}
	}
	var names []string
	for _, d := range records {
		names = append(names, namesOf(d)...)
	}
	resolved, ancestors := resolveAll(ctx, names, resolveDirectory), a.ancestorsByInode(ctx, found.own)
	for _, d := range records {
		was := directoryOf(&d.At)
		for _, name := range namesOf(d) {
			found.add(relocation{was, resolved[name], name})
		}
		for i := range d.Writers {
			found.add(relocation{was: was, now: ancestors[d.Writers[i].Inode]})
		}
	}
	return found.moves()
}

// namesOf returns the path of a record's directory, and those by which its jobs have named it.
func namesOf(d *fsm.Destination) []string {
	names := []string{directoryOf(&d.At)}
	for i := range d.Writers {
		if name := string(d.Writers[i].Named); name != "" && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// nested reports whether one directory contains the other.
func nested(a, b string) bool { return strings.HasPrefix(a, b) || strings.HasPrefix(b, a) }

// relocation says that the directory that was at one path is now at another. link is the path that has led to
// both, or "".
type relocation struct{ was, now, link string }

// highest returns the relocation of the highest directory that seems to have taken the same way.
func (r relocation) highest() relocation {
	for r.link != "" && path.Base(r.was) == path.Base(r.now) && resolveDirectory(parentOf(r.link)) == parentOf(r.now) {
		r = relocation{parentOf(r.was), parentOf(r.now), parentOf(r.link)}
	}
	return r
}

// relocations collects the directories whose new paths overlap own.
type relocations struct {
	own  string
	list []relocation
}

// add adds r if it concerns own. r.now is "" if the path is unknown.
func (l *relocations) add(r relocation) {
	hasMoved := r.now != "" && r.now != r.was
	if hasMoved && nested(r.now, l.own) {
		l.list = append(l.list, r)
	}
}

// moves returns the list without duplicates. If it is too long, as with an archive of dated directories, the
// moves of their parents replace them.
func (l *relocations) moves() (moves []fsm.Move) {
	seen := map[[2]string]bool{}
	for _, r := range l.list {
		if len(l.list) > fsm.MaxMoves {
			r = r.highest()
		}
		if paths := [2]string{r.was, r.now}; !seen[paths] {
			seen[paths] = true
			moves = append(moves, fsm.Move{From: []byte(r.was), To: []byte(r.now)})
		}
	}
	return moves
}

// FindRetired returns the value of fsm.Ends.RetiredInode for a source on this machine. inodes is the result
// of fsm.RetiredInodes for the job's destination.
func (a *Env) FindRetired(ctx context.Context, inodes []string, source *fsm.Location) string {
	if source.Server != "file" || len(inodes) == 0 {
		return ""
	}
	ancestors := a.ancestorsByInode(ctx, path.Dir(string(source.Path)))
	for _, inode := range inodes {
		if ancestors[inode] != "" {
			return inode
		}
	}
	return ""
}

// ancestorsByInode returns the paths of a directory and of those above it.
func (a *Env) ancestorsByInode(ctx context.Context, dir string) map[string]string {
	paths := map[string]string{}
	for dir = path.Clean(dir); dir != path.Dir(dir); dir = path.Dir(dir) {
		at := store.Location{Scheme: "file", Path: asDirectory(dir)}
		if inode := inodeOf(a.identify(ctx, at.String(), store.RoleSource)); inode != "" {
			paths[inode] = at.Path
		}
	}
	return paths
}
