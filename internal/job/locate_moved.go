package job

import (
	"context"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// inodeOf returns the value of fsm.Ends.Inode for a directory, which may be nil. It requires a birth
// time, because file systems reuse inode numbers.
func inodeOf(dir *store.Identity) string {
	if dir == nil || dir.Inode == 0 || dir.Born == 0 {
		return ""
	}
	return fmt.Sprint(dir.Inode, "@", dir.Born)
}

// FindMoves returns the value of fsm.Ends.Moved for a destination on this machine. It finds a protected
// directory by a link at its old path, or by its inode if it is now at or above the destination.
func (a *Env) FindMoves(ctx context.Context, records []*fsm.Destination, own *fsm.Location) (moves []fsm.Move) {
	var ancestors map[string]string
	for _, d := range records {
		i := slices.IndexFunc(d.Writers, func(w fsm.Writer) bool { return w.Protected != 0 })
		elsewhere := d.At.Machine != "" && own.Machine != "" && d.At.Machine != own.Machine
		if own.Server != "file" || d.At.Server != own.Server || elsewhere || i < 0 {
			continue
		}
		if ancestors == nil {
			ancestors = a.ancestorsByInode(ctx, string(own.Path))
		}
		was := string(d.At.Path)
		now, found := ancestors[d.Writers[i].Inode]
		if !found {
			now = asDirectory(filepath.ToSlash(store.ResolvePath(nativePath(was))))
		}
		if now != was && (strings.HasPrefix(now, string(own.Path)) || strings.HasPrefix(string(own.Path), now)) {
			moves = append(moves, fsm.Move{From: d.At.Path, To: []byte(now)})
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

func asDirectory(dir string) string { return strings.TrimSuffix(dir, "/") + "/" }
