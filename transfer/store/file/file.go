// Package file is the provider for local disks and mounted file systems, as source and destination.
//
// A key is the bytes of a slash-separated path relative to the root. Listings are sorted bytewise
// by full key, as in S3, and read each directory once. A write goes to a temporary file beside the
// target, which is synced and renamed. Writes never follow symbolic links. With the option
// names=escape, a wrapper (escaped.go) maps any key to such a path.
//
// A write becomes durable in two steps. Put syncs the temporary file before it renames it, so that
// after a power loss the name refers to a complete file or to the previous one. Flush then syncs
// the directories, and only after that does the engine count the file. In both steps, concurrent
// callers share one flush of the file system where that is safe and faster; see package groupsync.
//
// The root is opened on first use and kept open, and all paths are resolved relative to it. An
// unmount therefore fails as busy while a job is running. After a lazy unmount (umount -l), work in
// progress continues on the detached file system and never falls through to the directory under the
// mount point. A missing destination root is created below the nearest parent that existed on first
// use, which is also kept open. SamePlace reports whether the path still leads to the open root.
// Identity describes the root, so that it can be compared across machines and over time.
package file

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/escape"
	"github.com/bucketbrigade/brigade/transfer/store/groupsync"
)

const (
	bufferSize = 256 << 10 // bytes per write
	maxKey     = 4096      // PATH_MAX on Linux
	pageSize   = 1000      // maximum keys per page
	// sortLimit is the memory in bytes for sorting one directory's names. Larger directories are
	// sorted on disk.
	sortLimit = 4 << 20
)

// disk is a store rooted at one directory.
type disk struct {
	path    string // absolute, with symbolic links resolved
	role    store.Role
	options options
	nonce   string
	single  *singleFile // non-nil if the location is a single file
	guard   *store.Guard

	calls    *callLimiter // shared by all listings
	endpoint string       // see store.Config
	mounts   mountMemo
	// life is canceled by Close, and ends the listings that are still open.
	life context.Context
	end  context.CancelFunc

	mu      sync.Mutex
	root    *heldDir // nil until the directory is needed
	above   *heldDir // the nearest existing ancestor, if a destination's root was missing
	base    string   // the root's path for calls that follow links; valid once root is set
	nameMax int      // maximum file name length (see tooLong); valid once root is set
	closed  bool

	counter   atomic.Uint64 // generates temporary file names
	buffers   sync.Pool     // holds *[]byte of bufferSize bytes
	syncs     *groupsync.Syncer
	synced    syncedDirs
	times     sync.Mutex    // guards timeUnit
	timeUnit  time.Duration // precision of mtimes (see KeptTime); 0 until detected
	folds     foldCache
	listing   freshListing
	ctimes    ctimeFacts
	modes     modeFacts
	recent    recentFolders
	failures  entryFailures
	acls      aclState
	permitted atomic.Pointer[store.PermissionSource] // source of permissions to copy; nil if none
	owners    atomic.Pointer[store.Owned]            // source of directory owners to copy; nil if none
	recovers  atomic.Bool                            // see RecoverWhileListing
	unlocks   atomic.Bool                            // see UnlockDirs
	oversized atomic.Int32                           // the writes in flight that exceed the free space
	sortLimit int

	delegations delegationFacts

	// sharesFlushes is set when a small file shares a flush, and cleared when a bundle does not.
	sharesFlushes atomic.Bool
	dirTurns      [256]sync.Mutex // indexed by the hash of a directory; see eachWriteInTurn
}

// singleFile describes a location that is one regular file. key is the object's key, and name is
// the file's name in the root directory.
type singleFile struct {
	key, name string
	linked    bool // the location is a symbolic link to the file
	missing   bool // the file did not exist when the store was opened
}

var (
	_ store.Destination        = (*disk)(nil)
	_ store.Flusher            = (*disk)(nil)
	_ store.RangeWriter        = (*disk)(nil)
	_ store.TempCleaner        = (*disk)(nil)
	_ store.SingleObjectSource = (*disk)(nil)
	_ store.SingleAssumer      = (*disk)(nil)
	_ store.Renamer            = (*disk)(nil)
	_ store.Identifier         = (*disk)(nil)
)

// Provider describes this store for a store.Registry.
func Provider() store.Provider {
	return store.Provider{Open: Open, Validate: Validate, Options: Options()}
}

// Open opens a directory or, for a source, a single regular file. The directory need not exist yet:
// Check reports a missing source, and the first write creates a missing destination.
func Open(_ context.Context, cfg store.Config) (store.Destination, error) {
	opts, err := parseOptions(cfg.Location)
	if err != nil {
		return nil, err
	}
	if cfg.Role == store.RoleDestination && !cfg.Location.Options.Has("links") {
		opts.links = linksKeep // so that previously copied links are recognized
	}
	if cfg.Role == store.RoleDestination {
		opts.oneFileSystem = false // A copy goes wherever its path leads.
	}
	d := &disk{role: cfg.Role, options: opts, nonce: cfg.Nonce, sortLimit: sortLimit, guard: cfg.Guard, syncs: groupsync.New()}
	d.life, d.end = context.WithCancel(context.Background())
	d.calls, d.endpoint = newCallLimiter(cfg.Concurrency), cfg.Endpoint
	d.buffers.New = func() any { b := make([]byte, bufferSize); return &b }
	d.synced.known = map[string]struct{}{}
	var random [24]byte
	if _, err := rand.Read(random[:]); err != nil {
		return nil, classify("open", "", err)
	}
	if d.nonce == "" {
		d.nonce = hex.EncodeToString(random[:16])
	}
	// Starting at a random value gives two owners of the same task different temporary names, so
	// that neither can rename the other's file.
	d.counter.Store(uint64(binary.BigEndian.Uint32(random[16:])))
	path := nativePath(cfg.Location.Path)
	if err := d.locate(path); err != nil {
		return nil, classifyRoot("open", path, err)
	}
	if err := d.guard.Refuse(path); err != nil {
		return nil, err
	}
	switch {
	case opts.escape && d.single != nil:
		d.single.key = escape.Key(d.single.key)
		if d.badName(d.single.key) != "" {
			d.single.key = filepath.Base(path)
		}
	case opts.escape:
		return escaped{d}, nil
	}
	return d, nil
}

// nativePath converts a location's path to a native path. On Windows, "/C:/dir" becomes C:\dir.
func nativePath(path string) string {
	if runtime.GOOS == "windows" && len(path) > 2 && path[0] == '/' && path[2] == ':' {
		path = path[1:]
	}
	return filepath.FromSlash(path)
}

// locate resolves the symbolic links in the root's path once, and detects whether the root is a
// single file.
func (d *disk) locate(path string) error {
	if info, err := os.Stat(path); err == nil && info.Mode()&fs.ModeNamedPipe != 0 && d.role != store.RoleDestination {
		return newError(store.Misconfigured, "open", "",
			path+" is a pipe, which cannot be read again to verify or retry a copy; write it to a file first")
	}
	resolved, err := resolve(filepath.Clean(path))
	if err != nil {
		return err
	}
	d.path = resolved
	if d.role == store.RoleDestination || strings.HasSuffix(path, string(filepath.Separator)) {
		return nil
	}
	info, err := os.Lstat(resolved)
	if err != nil || !isFile(info) {
		return nil // Check reports any problem later
	}
	d.path = filepath.Dir(resolved)
	given, err := os.Lstat(path)
	d.single = &singleFile{key: filepath.Base(path), name: filepath.Base(resolved), linked: err != nil || !isFile(given)}
	return nil
}

// resolve follows the symbolic links in the longest existing prefix of path.
func resolve(path string) (string, error) {
	resolved, err := filepath.EvalSymlinks(path)
	if err == nil {
		return resolved, nil
	}
	if _, err := os.Stat(path); err == nil && runtime.GOOS == "windows" {
		return path, nil // Windows can follow a mounted folder whose target has no readable path
	}
	parent := filepath.Dir(path)
	if !errors.Is(err, fs.ErrNotExist) || parent == path {
		return "", err
	}
	if info, err := os.Lstat(path); err == nil && info.Mode()&fs.ModeSymlink != 0 { // Anything else has just been created.
		return "", newError(store.Misconfigured, "open", "", path+" is a broken symbolic link")
	}
	resolved, err = resolve(parent)
	if err != nil {
		return "", err
	}
	return filepath.Join(resolved, filepath.Base(path)), nil
}

// Abilities returns the capabilities of a file system, which preserves exact modification times but
// stores no metadata or checksums.
func (d *disk) Abilities() store.Capabilities {
	return store.Capabilities{
		Scheme: "file", Order: store.OrderBytes, ExactModTime: true, ModTimeUnit: time.Nanosecond, MaxKey: maxKey,
		HashedBeforeWrite: true,
	}
}

// Single reports whether the location is a single regular file. If so, no other file in its
// directory is listed or read.
func (d *disk) Single(context.Context) (key string, ok bool, err error) {
	if d.single == nil {
		return "", false, nil
	}
	return d.single.key, true, nil
}

// AssumeSingle implements store.SingleAssumer.
func (d *disk) AssumeSingle() (key string) {
	if d.single == nil {
		name := filepath.Base(d.path)
		d.path, d.single = filepath.Dir(d.path), &singleFile{key: name, name: name, missing: true}
	}
	return d.single.key
}

// ShowAs implements store.Renamer.
func (d *disk) ShowAs(key string) { d.single.key = key }

// nameOf returns the path of key within the root, which is key itself except for a single file.
func (d *disk) nameOf(key string) string {
	if d.single != nil && key == d.single.key {
		return d.single.name
	}
	return key
}

// Check verifies that a source can be listed, and that a destination is a directory or can be
// created as one. It writes nothing and always returns the zero time.
func (d *disk) Check(ctx context.Context) (time.Time, error) {
	if err := ctx.Err(); err != nil {
		return time.Time{}, classify("check", "", context.Cause(ctx))
	}
	if d.single != nil && !d.single.missing {
		body, _, err := d.Open(ctx, d.single.key, store.OpenOptions{Length: 0})
		if err != nil {
			return time.Time{}, err
		}
		return time.Time{}, body.Close()
	}
	root, err := d.handle()
	if d.role == store.RoleDestination && isMissing(err) {
		return time.Time{}, nil // an ancestor directory is open, so the root can be created
	}
	if err != nil {
		return time.Time{}, d.rootError("check", err)
	}
	f, err := openNames(root)
	if err != nil {
		return time.Time{}, classifyRoot("check", d.path, err)
	}
	defer f.Close()
	if _, err := f.Readdirnames(1); err != nil && !errors.Is(err, io.EOF) {
		return time.Time{}, classifyRoot("check", d.path, err)
	}
	return time.Time{}, nil
}

// rootError returns a descriptive error for a root that could not be opened.
func (d *disk) rootError(op string, err error) error {
	if _, ok := errors.AsType[*store.Error](err); ok {
		return err
	}
	info, statErr := os.Stat(d.path)
	switch {
	case isMissing(statErr) && d.role == store.RoleDestination:
		return newError(store.NotFound, op, "", "destination directory does not exist: "+d.path)
	case isMissing(statErr):
		missing := errors.New("source directory does not exist: " + d.path)
		if strings.ContainsAny(filepath.Base(d.path), "*?") {
			missing = fmt.Errorf("%w; %w in a path: name the directory and use filters", missing, store.ErrWildcard)
		}
		return &store.Error{Op: op, Class: store.Misconfigured, Err: missing}
	case statErr == nil && !info.IsDir():
		return newError(store.Misconfigured, op, "", d.path+" is not a directory")
	}
	return classifyRoot(op, d.path, err)
}

// Close closes the root directory.
func (d *disk) Close() error {
	d.end()
	d.recent.forget()
	d.mu.Lock()
	defer d.mu.Unlock()
	d.closed = true
	err := errors.Join(d.root.close(), d.above.close())
	d.root, d.above = nil, nil
	return err
}

// linkRule specifies how symbolic links are handled.
type linkRule string

const (
	linksSkip   linkRule = "skip"   // list them as skipped
	linksFollow linkRule = "follow" // copy their targets, even outside the root
	linksKeep   linkRule = "keep"   // copy the link itself
)

// options are the query options of a location.
type options struct {
	links     linkRule
	emptyDirs bool
	escape    bool // names=escape
	reflink   bool // reflink=auto

	oneFileSystem bool
}

// Options returns the query options that this provider's URLs support.
func Options() store.Options {
	return store.Options{
		"links": store.Harmless, "empty_dirs": store.Harmless, "names": store.Harmless, "reflink": store.Harmless,
		"one_file_system": store.Harmless,
	}
}

// Validate checks a location's path and options without doing I/O. The options are links (skip,
// follow or keep; default skip), empty_dirs and one_file_system (true or false; default false), names
// (plain or escape; default plain) and reflink (never or auto; default never).
func Validate(l store.Location) error {
	_, err := parseOptions(l)
	return err
}

func parseOptions(l store.Location) (options, error) {
	opts := options{links: linksSkip}
	path := nativePath(l.Path)
	if l.Bucket != "" || !filepath.IsAbs(path) || strings.Contains(path, "\x00") {
		return opts, fmt.Errorf("%q is not an absolute file path", l.Path)
	}
	if err := Options().Check(l); err != nil {
		return opts, err
	}
	if l.Options.Has("links") {
		opts.links = linkRule(l.Options.Get("links"))
	}
	switch opts.links {
	case linksSkip, linksFollow, linksKeep:
	default:
		return opts, fmt.Errorf("invalid option links=%s: expected skip, follow or keep", opts.links)
	}
	names := l.Options.Get("names")
	opts.escape = names == "escape"
	if l.Options.Has("names") && !opts.escape && names != "plain" {
		return opts, fmt.Errorf("invalid option names=%s: expected plain or escape", names)
	}
	when := l.Options.Get("reflink")
	opts.reflink = when == "auto"
	if l.Options.Has("reflink") && !opts.reflink && when != "never" {
		return opts, fmt.Errorf("invalid option reflink=%s: expected never or auto", when)
	}
	if err := parseBool(l, "empty_dirs", &opts.emptyDirs); err != nil {
		return opts, err
	}
	err := parseBool(l, "one_file_system", &opts.oneFileSystem)
	return opts, err
}

// parseBool stores the value of an option that is true or false.
func parseBool(l store.Location, name string, value *bool) error {
	text := l.Options.Get(name)
	*value = text == "true"
	if l.Options.Has(name) && !*value && text != "false" {
		return fmt.Errorf("invalid option %s=%s: expected true or false", name, text)
	}
	return nil
}
