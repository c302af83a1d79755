package store

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// snapshotTTL is how long a snapshot of the protected paths stays valid. It is short because key
// files can be replaced while jobs run.
const snapshotTTL = time.Second

// Guard prevents jobs from accessing sensitive parts of a machine. Its main purpose is to protect
// Brigade's own files: data directories, key files, tokens and configuration. No job can read or
// write them, regardless of who submitted it or which path it uses. In addition, Recognize protects
// the files of other nodes on this machine, Confine restricts jobs to certain directories, and
// LimitTokens restricts the hosts that may receive the machine's access tokens.
//
// At startup, the process registers paths with Protect and passes the guard to stores in
// Config.Guard. The file provider consults it for every directory it enters and every file it
// opens, in listings, reads and writes. Any other code that reads a local file on behalf of a job
// must call Refuse first.
//
// Files are identified by both resolved path and inode, so bind mounts and hard links cannot bypass
// the guard. A nil Guard protects nothing. All methods are safe for concurrent use.
type Guard struct {
	mu     sync.Mutex
	paths  []guarded
	roots  []string // absolute paths that jobs are confined to; empty means no restriction
	tokens tokenRule
	seen   atomic.Pointer[guardSnapshot]
	marks  atomic.Pointer[markCache]
	// Kept identifies files that jobs may read but must never delete, even if they exist only at
	// the destination. It may be nil, and must be set before the guard is used.
	Kept *Guard
}

// guarded is a protected path and the reason for protecting it.
type guarded struct {
	path   string // absolute
	reason error
}

// guardSnapshot records what the protected paths resolved to at one point in time.
type guardSnapshot struct {
	at    time.Time
	paths []guarded
	infos []ownFile
	ways  []string // directories and links that the protected paths pass through
	roots []string
	// inner returns the files in protected directories that have other hard links. Finding them is
	// slow, and most jobs never meet a file with several links.
	inner func() []ownFile
}

// ownFile is a protected file or directory, with its FileInfo at the time of the snapshot.
type ownFile struct {
	guarded
	info fs.FileInfo
}

// is reports whether the given FileInfo describes this file. It stats the path again, because the
// inode number may have been reused after the file was removed.
func (o ownFile) is(found fs.FileInfo) bool {
	if !SameFile(o.info, found) {
		return false
	}
	now, err := os.Stat(o.path)
	return err == nil && SameFile(now, found)
}

// Protect protects files and directory trees as Brigade's own state. The paths need not exist yet.
// Empty paths are ignored.
func (g *Guard) Protect(paths ...string) { g.ProtectFor(ErrOwnState, paths...) }

// ProtectFor is like Protect for files that do not belong to Brigade. reason is the error that jobs
// get, either ErrSignIn or ErrSystem.
func (g *Guard) ProtectFor(reason error, paths ...string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, path := range paths {
		if path == "" {
			continue
		}
		if abs, err := AbsPath(path); err == nil && !slices.ContainsFunc(g.paths, func(own guarded) bool { return own.path == abs }) {
			g.paths = append(g.paths, guarded{abs, reason})
		}
	}
	g.seen.Store(nil)
}

// Confine restricts jobs to the given directory trees. If no roots are set, jobs may use any path
// that is not protected.
func (g *Guard) Confine(roots ...string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.roots = append(g.roots, roots...)
	g.seen.Store(nil)
}

// Refuse returns an error of class Misconfigured if jobs may not use the file or directory that
// path resolves to.
func (g *Guard) Refuse(path string) error {
	if g == nil {
		return nil
	}
	resolved := ResolvePath(path)
	info, err := os.Stat(resolved)
	if err != nil {
		info = nil
	}
	err = g.Check(resolved, info)
	if err == nil && info != nil && info.Mode().IsRegular() {
		err = g.checkFile(resolved, info.Size())
	}
	if err != nil {
		return &Error{Op: "open", Class: Misconfigured, Err: fmt.Errorf("%s: %w", path, err)}
	}
	return nil
}

// checkFile inspects the content of a file that may be a secret or part of a node's state.
func (g *Guard) checkFile(path string, size int64) error {
	if !g.MayBeOwn(filepath.Base(path), size) {
		return nil
	}
	f, err := os.Open(path)
	if err != nil {
		return nil // the error is reported when the file is read
	}
	defer f.Close()
	return g.CheckFile(path, size, f)
}

// Check returns an error if jobs may not use a file or directory. resolved is its absolute path
// without symbolic links, and info is its FileInfo, or nil if it does not exist.
func (g *Guard) Check(resolved string, info fs.FileInfo) error {
	if g == nil {
		return nil
	}
	if reason := cmp.Or(g.Find(info), g.Covers(resolved), g.checkAncestors(resolved)); reason != nil {
		return reason
	}
	folder := resolved
	if info != nil && !info.IsDir() {
		folder = filepath.Dir(resolved)
	}
	if g.InState(folder) {
		return ErrOwnState
	}
	if roots := g.snapshot().roots; len(roots) > 0 && !slices.ContainsFunc(roots, func(root string) bool { return isWithin(resolved, root) }) {
		return ErrOutside
	}
	return nil
}

// checkAncestors returns an error if any ancestor of a path is a protected directory, under any
// name.
func (g *Guard) checkAncestors(resolved string) error {
	for dir := filepath.Dir(resolved); dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if info, err := os.Stat(dir); err == nil {
			if reason := g.Find(info); reason != nil {
				return reason
			}
		}
	}
	return nil
}

// Covers returns an error if resolved is protected or is inside a protected directory. resolved
// must be an absolute path without symbolic links.
func (g *Guard) Covers(resolved string) error {
	if g == nil {
		return nil
	}
	for _, own := range g.snapshot().paths {
		if isWithin(resolved, own.path) {
			return own.reason
		}
	}
	return nil
}

// LeadsThrough reports whether path is a directory or link that a protected path passes through, or
// a protected path that is itself a link. Replacing it would let a job control what Brigade reads.
func (g *Guard) LeadsThrough(path string) bool {
	return g != nil && slices.Contains(g.snapshot().ways, path)
}

// maxLinks is the maximum number of symbolic links to follow in a path. It matches the kernel's
// limit.
const maxLinks = 40

// traversedPaths returns the directories and links that are visited when path is resolved. The
// parent directory of each is fully resolved.
func traversedPaths(path string) (ways []string) {
	links := 0
	at, rest := filepath.VolumeName(path)+string(filepath.Separator), strings.TrimPrefix(filepath.Clean(path), filepath.VolumeName(path))
	for rest != "" {
		name, next, _ := strings.Cut(strings.TrimPrefix(rest, string(filepath.Separator)), string(filepath.Separator))
		rest = next
		here := filepath.Join(at, name)
		target, err := os.Readlink(here)
		if err != nil {
			if rest != "" { // the last element is the protected path itself
				ways = append(ways, here)
			}
			at = here
			continue
		}
		ways = append(ways, here)
		if links++; links > maxLinks {
			return ways
		}
		if !filepath.IsAbs(target) {
			target = filepath.Join(at, target)
		}
		at, rest = filepath.VolumeName(target)+string(filepath.Separator), filepath.Join(strings.TrimPrefix(filepath.Clean(target), filepath.VolumeName(target)), rest)
	}
	return ways
}

// isWithin reports whether path equals folder or is inside it.
func isWithin(path, folder string) bool {
	rest, ok := cutPath(path, folder)
	switch {
	case !ok:
		return false
	case rest == "":
		return true
	}
	// The folder must end between two elements, so that /data does not contain /database.
	return os.IsPathSeparator(rest[0]) || os.IsPathSeparator(folder[len(folder)-1])
}

// cutPath removes the prefix folder from path. It ignores case on Windows and macOS, whose file
// systems usually do.
func cutPath(path, folder string) (rest string, ok bool) {
	if runtime.GOOS != "windows" && runtime.GOOS != "darwin" {
		return strings.CutPrefix(path, folder)
	}
	if len(path) < len(folder) || !strings.EqualFold(path[:len(folder)], folder) {
		return "", false
	}
	return path[len(folder):], true
}

// Find returns an error if info describes a protected file or directory, regardless of the name it
// was found under.
func (g *Guard) Find(info fs.FileInfo) error {
	if g == nil || info == nil {
		return nil
	}
	known := g.snapshot()
	is := func(own ownFile) bool { return own.is(info) }
	if i := slices.IndexFunc(known.infos, is); i >= 0 {
		return known.infos[i].reason
	}
	if !hasAliases(info) {
		return nil
	}
	inner := known.inner()
	if i := slices.IndexFunc(inner, is); i >= 0 {
		return inner[i].reason
	}
	return nil
}

// maxInner is the maximum number of entries that a protected directory may have for its files to be
// tracked by inode.
const maxInner = 2000

// filesIn returns the files in a protected directory that have more than one hard link, searching
// depth levels of subdirectories. That reaches the Raft files, which hold the latest secrets, but
// not the numerous key lists and records further down.
func filesIn(dir guarded, depth int) (files []ownFile) {
	entries, err := os.ReadDir(dir.path)
	if err != nil || len(entries) > maxInner {
		return nil
	}
	for _, e := range entries {
		inner := guarded{filepath.Join(dir.path, e.Name()), dir.reason}
		if e.IsDir() && depth > 0 {
			files = append(files, filesIn(inner, depth-1)...)
		} else if info, err := e.Info(); err == nil && info.Mode().IsRegular() && hasAliases(info) {
			files = append(files, ownFile{inner, info})
		}
	}
	return files
}

// snapshot returns the resolved protected paths, refreshing them if they are older than
// snapshotTTL.
func (g *Guard) snapshot() *guardSnapshot {
	if seen := g.seen.Load(); seen != nil && time.Since(seen.at) < snapshotTTL {
		return seen
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if seen := g.seen.Load(); seen != nil && time.Since(seen.at) < snapshotTTL {
		return seen // another caller refreshed it while this one waited
	}
	var dirs []guarded
	now := &guardSnapshot{inner: sync.OnceValue(func() (files []ownFile) {
		for _, dir := range dirs {
			files = append(files, filesIn(dir, 3)...)
		}
		return files
	})}
	aliasesOf := mount.AliasFinder()
	for _, own := range g.paths {
		now.ways = append(now.ways, traversedPaths(own.path)...)
		resolved := ResolvePath(own.path)
		if info, err := os.Stat(resolved); err == nil && info.IsDir() && resolved != "/proc" {
			dirs = append(dirs, guarded{resolved, own.reason})
		}
		for _, name := range append(aliasesOf(resolved), resolved) {
			now.paths = append(now.paths, guarded{name, own.reason})
			if info, err := os.Stat(name); err == nil {
				now.infos = append(now.infos, ownFile{guarded{name, own.reason}, info})
			}
		}
	}
	for _, root := range g.roots {
		now.roots = append(now.roots, ResolvePath(root))
	}
	now.at = time.Now() // only now, or a slow scan would be repeated for every file
	g.seen.Store(now)
	return now
}

// ResolvePath resolves the symbolic links in the longest existing prefix of path, and appends the
// remainder unchanged.
func ResolvePath(path string) string {
	path = filepath.Clean(path)
	rest := ""
	for p := path; ; p = filepath.Dir(p) {
		if real, err := filepath.EvalSymlinks(p); err == nil {
			return filepath.Join(real, rest)
		}
		if p == filepath.Dir(p) {
			return path
		}
		rest = filepath.Join(filepath.Base(p), rest)
	}
}

// tokenRule specifies which hosts, other than the issuing vendor's, may receive the machine's own
// access tokens.
type tokenRule struct {
	limited bool
	hosts   []string // lower case; a leading "." matches every host in that domain
}

// LimitTokens allows the machine's own access tokens to be sent only to the issuing vendor and to
// the given hosts. Without this limit, anyone who can submit a job could send the tokens to their
// own server. A host with a leading "." matches every host in that domain.
func (g *Guard) LimitTokens(hosts ...string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.tokens.limited = true
	for _, host := range hosts {
		g.tokens.hosts = append(g.tokens.hosts, strings.ToLower(host))
	}
}

// LimitsTokens reports whether LimitTokens was called, which means that jobs may come from users
// other than the machine's owner.
func (g *Guard) LimitsTokens() bool {
	if g == nil {
		return false
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.tokens.limited
}

// CheckToken returns an error if the machine's own access tokens may not be sent to host. vendors
// lists the issuing vendor's domains, each with a leading ".". Credentials supplied by a job are
// not subject to this check.
func (g *Guard) CheckToken(host string, vendors ...string) error {
	if g == nil {
		return nil
	}
	g.mu.Lock()
	rule := g.tokens
	g.mu.Unlock()
	host = strings.ToLower(strings.TrimSuffix(host, "."))
	belongs := func(to string) bool { return host == to || strings.HasPrefix(to, ".") && strings.HasSuffix(host, to) }
	if !rule.limited || slices.ContainsFunc(vendors, belongs) || slices.ContainsFunc(rule.hosts, belongs) {
		return nil
	}
	return &Error{Op: "open", Class: Misconfigured, Hint: "give the job its own credentials, or add the host to `token-hosts` (--token-hosts) in the node configuration",
		Err: fmt.Errorf("refusing to send this machine's tokens to %s, which is not a storage endpoint of the cloud vendor that issued them", host)}
}

// The reasons that listings and reports give for skipping a protected file. The exported values are
// part of the Go API and are stored in records, so they must not change.
const (
	OwnState     = "Brigade's own state"
	OwnSecret    = "a token or key of Brigade"
	SignIn       = "the machine's sign-ins"
	System       = "processes and secrets of the machine"
	outsideRoots = "outside the directories allowed by the node's paths setting (--paths)"
)

// The errors for accessing a protected path. Each matches ErrOwnState with errors.Is.
var (
	ErrOwnState  error = &protectedError{OwnState, "this path is part of Brigade's own state, which jobs cannot read or write"}
	ErrOwnSecret error = &protectedError{OwnSecret, "jobs cannot read or replace a Brigade token or key, and this file looks like one because of its content " +
		"or the name cluster.key; if it belongs to another program, rename it"}
	ErrSignIn error = &protectedError{SignIn, "this path holds the machine's login credentials (for clouds, other hosts or incoming logins), " +
		"which jobs on a node cannot read or write; " +
		"copy it with brigade import, or add this exact path to `paths` (--paths) in the node configuration, along with the directories that jobs use"}
	ErrSystem  error = &protectedError{System, "this path exposes the machine's process information and secrets, which jobs on a node cannot read or write"}
	ErrOutside error = &protectedError{outsideRoots, "this path is outside the directories that jobs may use on this " +
		"node; see `paths` (--paths) in the node configuration"}
)

// protectedError explains why jobs may not use a file or directory.
type protectedError struct{ reason, message string }

// Error implements error.
func (r *protectedError) Error() string { return r.message }

// Is makes every protectedError match ErrOwnState, for callers that only need to know that a path
// is protected.
func (r *protectedError) Is(target error) bool { return target == ErrOwnState }

// WhyLeftOut returns the short reason that reports give for a file that a Guard rejected. It
// returns "" for any other error.
func WhyLeftOut(err error) string {
	var r *protectedError
	if !errors.As(err, &r) {
		return ""
	}
	return r.reason
}

// IsLeftAlone reports whether a listing entry's reason means that it is protected. Destination
// listings omit such entries.
func IsLeftAlone(reason string) bool {
	return reason == OwnState || reason == SignIn || reason == System
}
