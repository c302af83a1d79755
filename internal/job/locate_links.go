package job

import (
	"context"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// The paths in this file are absolute directories in the form of fsm.Location.Path.

const (
	// maxLinks is the number of symbolic links that Linux follows in one path.
	maxLinks = 40
	// resolveTimeout limits the wait for the directories of other jobs, whose mounts may hang.
	resolveTimeout = 5 * time.Second
	// resolvers is the number of such directories that are resolved at once.
	resolvers = 8
)

func asDirectory(dir string) string { return strings.TrimSuffix(dir, "/") + "/" }

// parentOf returns the directory that contains a directory or a file.
func parentOf(name string) string { return asDirectory(path.Dir(path.Clean(name))) }

// directoryOf returns the directory of a location, which may be a single file.
func directoryOf(l *fsm.Location) string {
	name := string(l.Path)
	return name[:strings.LastIndexByte(name, '/')+1]
}

func resolveDirectory(dir string) string {
	return asDirectory(filepath.ToSlash(store.ResolvePath(nativePath(dir))))
}

// namedPath returns the value of fsm.Ends.Named for a location that has been resolved to own.
func namedPath(at store.Location, own *fsm.Location) []byte {
	if own.Server != "file" {
		return nil
	}
	dir, named := directoryOf(own), asDirectory(filepath.ToSlash(nativePath(at.Path)))
	for _, name := range []string{named, parentOf(named)} { // The job may name a single file.
		if name == dir {
			return nil
		}
		if resolveDirectory(name) == dir {
			return []byte(name)
		}
	}
	return nil
}

// FindSourceAliases adds the paths that now lead to the source of a job on this machine to ends.SourceAliases.
// known is the result of fsm.SwitchedSources for the job's destination.
func FindSourceAliases(ctx context.Context, known []fsm.Location, ends *fsm.Ends) {
	var dirs []string
	for i := range known {
		if ends.Source.Overlaps(&fsm.Location{Server: known[i].Server, Machine: known[i].Machine}) {
			dirs = append(dirs, directoryOf(&known[i]))
		}
	}
	resolved := resolveAll(ctx, dirs, resolveDirectory)
	for _, dir := range dirs {
		now, responded := resolved[dir]
		rest, leadsToSource := strings.CutPrefix(string(ends.Source.Path), now)
		if !responded || now == dir || !leadsToSource {
			continue
		}
		isKnown := slices.ContainsFunc(ends.SourceAliases, func(alias []byte) bool { return string(alias) == dir+rest })
		if !isKnown && len(ends.SourceAliases) < fsm.MaxMoves {
			ends.SourceAliases = append(ends.SourceAliases, []byte(dir+rest))
		}
	}
}

// spellingsOf returns the paths that a directory has while its links are replaced one by one, without the last,
// which has none. Each may be the path under which a record knows the directory.
func spellingsOf(dir string) (spellings []string) {
	for range maxLinks {
		next, found := replaceFirstLink(dir)
		if !found {
			break
		}
		spellings, dir = append(spellings, dir), next
	}
	return spellings
}

// replaceFirstLink returns a path in which the first symbolic link is replaced by its target.
func replaceFirstLink(dir string) (_ string, found bool) {
	for i := 1; i < len(dir); i++ {
		if dir[i] != '/' {
			continue
		}
		link := nativePath(dir[:i])
		target, err := os.Readlink(link)
		if err != nil {
			continue
		}
		if !filepath.IsAbs(target) {
			target = filepath.Join(filepath.Dir(link), target)
		}
		return asDirectory(path.Join(filepath.ToSlash(target), dir[i:])), true
	}
	return dir, false
}

// resolveAll returns the results of resolve for the given directories, apart from those that do not respond
// within resolveTimeout.
func resolveAll(ctx context.Context, dirs []string, resolve func(string) string) map[string]string {
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	pending, results := make(chan string, len(dirs)), make(chan [2]string, len(dirs))
	for _, dir := range dirs {
		pending <- dir
	}
	close(pending)
	for range min(resolvers, len(dirs)) {
		go func() {
			for dir := range pending {
				results <- [2]string{dir, resolve(dir)}
			}
		}()
	}
	resolved := map[string]string{}
	for range dirs {
		select {
		case r := <-results:
			resolved[r[0]] = r[1]
		case <-ctx.Done():
			return resolved
		}
	}
	return resolved
}
