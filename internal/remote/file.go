package remote

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"syscall"
	"time"

	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
)

const (
	fileVersion = 1
	maxFile     = 16 << 20 // bytes

	lockTimeout = time.Minute
)

// FileVariable is the environment variable that overrides the path of the user's File.
const FileVariable = "BRIGADE_REMOTES_FILE"

// File holds the remotes of one user on one machine. Their secrets are sealed with a key in a
// second file next to it. Every method reads the file again, so that a long run sees changes. It is
// safe for concurrent use, also by several processes.
type File struct {
	Path string // "" if the user has no home directory, and therefore no remotes
}

// contents is the format of a File.
type contents struct {
	Version int               `json:"version"`
	Remotes map[string]Sealed `json:"remotes"`
}

// UserFile returns the user's File, which is $XDG_CONFIG_HOME/brigade/remotes.json by default.
func UserFile(getenv func(string) string) File {
	if path := getenv(FileVariable); path != "" {
		return File{path}
	}
	dir := getenv("XDG_CONFIG_HOME")
	if !filepath.IsAbs(dir) && runtime.GOOS == "windows" {
		dir = getenv("APPDATA")
	}
	if !filepath.IsAbs(dir) {
		home, err := os.UserHomeDir()
		if err != nil {
			return File{}
		}
		dir = filepath.Join(home, ".config")
	}
	return File{filepath.Join(dir, "brigade", "remotes.json")}
}

func (f File) keyPath() string  { return f.Path + ".key" }
func (f File) lockPath() string { return f.Path + ".lock" }

// Paths returns the files that jobs must not access.
func (f File) Paths() []string {
	if f.Path == "" {
		return nil
	}
	return []string{f.Path, f.keyPath(), f.lockPath()}
}

// read returns the stored remotes. A missing file has none.
func (f File) read() (map[string]Sealed, error) {
	in, err := os.Open(f.Path)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return map[string]Sealed{}, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read remotes: %w", err)
	}
	defer in.Close()
	data, err := io.ReadAll(io.LimitReader(in, maxFile))
	if err != nil {
		return nil, fmt.Errorf("read remotes: %w", err)
	}
	c := contents{Remotes: map[string]Sealed{}}
	err = json.Unmarshal(data, &c)
	switch {
	case c.Version > fileVersion:
		return nil, fmt.Errorf("%s has format version %d, which this version of Brigade cannot read; upgrade Brigade", f.Path, c.Version)
	case err != nil || c.Version != fileVersion || c.Remotes == nil:
		return nil, fmt.Errorf("%s is damaged or is not a file of remotes; restore it from a backup, or move it away", f.Path)
	}
	return c.Remotes, nil
}

// Names returns the names of all remotes in sorted order.
func (f File) Names() ([]string, error) {
	all, err := f.read()
	return slices.Sorted(maps.Keys(all)), err
}

// Views returns all remotes without their secrets, sorted by name. It does not need the key.
func (f File) Views() ([]View, error) {
	all, err := f.read()
	if err != nil {
		return nil, err
	}
	views := []View{}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		view, err := all[name].View()
		if err != nil {
			return nil, fmt.Errorf("%s: remote %q: %w", f.Path, name, err)
		}
		views = append(views, view)
	}
	return views, nil
}

// Lookup returns a remote with its secrets, or nil if no remote has that name.
func (f File) Lookup(name string) (*Definition, error) {
	all, err := f.read()
	sealed, ok := all[name]
	if !ok {
		return nil, err
	}
	var sealer *keyring.Sealer
	if len(sealed.Secrets) > 0 {
		if sealer, err = f.sealer(false); err != nil {
			return nil, fmt.Errorf("remote %s: %w", name, err)
		}
	}
	def, err := sealed.Open(sealer)
	switch {
	case errors.Is(err, keyring.ErrOtherKey):
		return nil, fmt.Errorf("remote %s was encrypted with a key other than %s; restore that key, or add the remote again with brigade remote add --replace", name, f.keyPath())
	case errors.Is(err, keyring.ErrSeal), err == nil && def.Name != name:
		return nil, fmt.Errorf("remote %s was modified in %s; undo the change, or add the remote again with brigade remote add --replace", name, f.Path)
	case err != nil:
		return nil, fmt.Errorf("%s: %w", f.Path, err)
	}
	return def, nil
}

// sealer reads the key. If the key is missing and create is set, it generates one.
func (f File) sealer(create bool) (*keyring.Sealer, error) {
	key, err := keyring.ReadKeyFile(f.keyPath())
	if errors.Is(err, fs.ErrNotExist) {
		if !create {
			return nil, fmt.Errorf("the key file %s is missing; restore it, or remove the remotes that have secrets and add them again", f.keyPath())
		}
		key, err = keyring.NewKeyFile(f.keyPath())
	}
	if err != nil {
		return nil, err
	}
	return key.Sealer()
}

// ErrExists is returned by Add if a remote already exists.
var ErrExists = errors.New("already exists")

// ErrNotFound is returned if a remote does not exist.
var ErrNotFound = errors.New("does not exist")

// Add stores all of the definitions or none of them. Unless replace is set, it fails if one of the
// names is taken. The definitions must be valid.
func (f File) Add(ctx context.Context, replace bool, defs ...*Definition) error {
	return f.update(ctx, func(all map[string]Sealed) error {
		for _, def := range defs {
			if _, taken := all[def.Name]; taken && !replace {
				return fmt.Errorf("remote %s %w", def.Name, ErrExists)
			}
			delete(all, def.Name)
		}
		return f.put(all, defs...)
	})
}

// Edit calls change with a remote's definition and stores the result, unless change fails. No other
// command can modify the file in between. change must not rename the remote.
func (f File) Edit(ctx context.Context, name string, change func(*Definition) error) error {
	return f.update(ctx, func(all map[string]Sealed) error {
		def, err := f.Lookup(name)
		switch {
		case err != nil:
			return err
		case def == nil:
			return fmt.Errorf("remote %s %w", name, ErrNotFound)
		}
		if err := change(def); err != nil {
			return err
		}
		return f.put(all, def)
	})
}

// Remove removes all of the named remotes or none of them. It does not need the key.
func (f File) Remove(ctx context.Context, names ...string) error {
	return f.update(ctx, func(all map[string]Sealed) error {
		for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
			if _, ok := all[name]; !ok {
				return fmt.Errorf("remote %s %w", name, ErrNotFound)
			}
			delete(all, name)
		}
		return nil
	})
}

// put seals the definitions and adds them to all. It does not replace a lost key that other remotes
// still need, because the old key could then no longer be restored.
func (f File) put(all map[string]Sealed, defs ...*Definition) error {
	inUse := slices.ContainsFunc(slices.Collect(maps.Values(all)), func(s Sealed) bool { return len(s.Secrets) > 0 })
	sealer, err := f.sealer(!inUse)
	if err != nil {
		return err
	}
	for _, def := range defs {
		if all[def.Name], err = def.Seal(sealer); err != nil {
			return err
		}
	}
	return nil
}

// update locks the file, calls change with its remotes, and atomically replaces the file with the
// result. Readers need no lock.
func (f File) update(ctx context.Context, change func(map[string]Sealed) error) error {
	if f.Path == "" {
		return fmt.Errorf("cannot find the file of remotes; set HOME, XDG_CONFIG_HOME or %s", FileVariable)
	}
	lock, err := f.lock(ctx)
	if err != nil {
		return fmt.Errorf("lock %s: %w", f.Path, err)
	}
	defer lock.Close()
	all, err := f.read()
	if err != nil {
		return err
	}
	if err := change(all); err != nil {
		return err
	}
	data, err := json.MarshalIndent(contents{Version: fileVersion, Remotes: all}, "", "  ")
	if err != nil {
		return fmt.Errorf("encode remotes: %w", err)
	}
	if len(data) >= maxFile {
		return fmt.Errorf("%s would be larger than %d bytes; remove remotes that you no longer need", f.Path, maxFile)
	}
	path := f.Path
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target // keep a symbolic link, such as those that managers of dotfiles create
	}
	return fsutil.WriteFile(path, append(data, '\n'))
}

// lock waits for the exclusive right to modify the file. Closing the result releases it.
func (f File) lock(ctx context.Context) (*os.File, error) {
	if err := fsutil.MakeDir(filepath.Dir(f.Path)); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, lockTimeout, errors.New("another command is changing the remotes; try again"))
	defer cancel()
	return fsutil.Lock(ctx, f.lockPath())
}
