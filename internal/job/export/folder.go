package export

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
)

const (
	// stampDir holds a stamp for each job. It is next to the jobs' folders, and exists only where
	// automatic files have been written. Its name is not a valid job ID.
	stampDir = ".automatic+"
	// lockTimeout limits the wait for another process that is replacing a folder.
	lockTimeout = time.Minute
	// stateFile is osstransfer's file with the state of a job.
	stateFile = "status"
)

// folder is the path of the directory that holds one job's files.
type folder string

// stamp records what was last written to a folder.
type stamp struct {
	Version string `json:"version"` // see versionOf
	// Digest identifies the automatic files, so that they are never confused with a user's. It is
	// "" after an export.
	Digest string `json:"digest,omitempty"`
	// RetryAt is when to check again for records that could not be read, or zero if there were none.
	RetryAt time.Time `json:"retry_at,omitzero"`
}

func folderOf(dir, format, id string) folder {
	if format == Ossimport {
		return folder(filepath.Join(dir, "master", "jobs", id))
	}
	return folder(filepath.Join(dir, "jobs", id))
}

func (f folder) stamps() string { return filepath.Join(filepath.Dir(string(f)), stampDir) }

func (f folder) stampFile() string {
	return filepath.Join(f.stamps(), filepath.Base(string(f))+".json")
}

func (f folder) exists() bool {
	_, err := os.Lstat(string(f))
	return err == nil
}

// stamp returns the zero stamp if there is no valid one, so the folder then counts as the user's.
func (f folder) stamp() (s stamp) {
	if text, err := fsutil.ReadSmall(f.stampFile()); err != nil || json.Unmarshal(text, &s) != nil {
		return stamp{}
	}
	return s
}

func (f folder) setStamp(s stamp) error {
	text, err := json.Marshal(s)
	if err != nil {
		return err
	}
	return fsutil.WriteFile(f.stampFile(), text)
}

// adopt marks a folder without a stamp as an export of the given version. It requires the lock.
func (f folder) adopt(version string) error {
	if f.stamp().Version != "" {
		return nil // Another process has just written the folder.
	}
	return f.setStamp(stamp{Version: version})
}

// isAutomatic reports whether the folder holds exactly the files that were written automatically.
// Only such a folder may be deleted.
func (f folder) isAutomatic() bool {
	written := f.stamp().Digest
	if written == "" {
		return false
	}
	now, err := digestOf(string(f))
	return err == nil && now == written
}

// digestOf hashes the names and contents of the files in dir, except the one with the job's state.
func digestOf(dir string) (string, error) {
	sum, files := sha256.New(), os.DirFS(dir)
	err := fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || name == stateFile {
			return err
		}
		fmt.Fprintf(sum, "%q\n", name)
		if !entry.Type().IsRegular() {
			return nil
		}
		file, err := files.Open(name)
		if err != nil {
			return err
		}
		_, err = io.Copy(sum, file)
		return errors.Join(err, file.Close())
	})
	return hex.EncodeToString(sum.Sum(nil)), err
}

// hasStamps reports whether a script writes automatic files next to the folder.
func (f folder) hasStamps() bool {
	_, err := os.Stat(f.stamps())
	return err == nil
}

// locked calls do while no other process changes the folder. It requires hasStamps.
func (f folder) locked(do func() error) error {
	lock, err := fsutil.AwaitLock(filepath.Join(f.stamps(), "lock"), lockTimeout)
	if err != nil {
		return err
	}
	return errors.Join(do(), lock.Close())
}

// build writes a job's files to a temporary directory, and calls install to move that into place.
func (f folder) build(format string, j *Job, install func(built string, r *Result) error) (*Result, error) {
	parent := filepath.Dir(string(f))
	if err := os.MkdirAll(parent, 0o755); err != nil {
		return nil, fmt.Errorf("create directory: %w", err)
	}
	built, err := os.MkdirTemp(parent, "."+j.ID+".*")
	if err != nil {
		return nil, fmt.Errorf("create directory: %w", err)
	}
	result, err := fill(built, format, j)
	if err == nil {
		result.Folder = string(f)
		err = install(built, result)
	}
	if err = errors.Join(err, fsutil.RemoveAll(built)); err != nil {
		return nil, fmt.Errorf("export job %s: %w", j.ID, err)
	}
	return result, nil
}

// replace moves a directory into place. It deletes automatic files, and renames a folder with any
// others. The caller must hold the lock.
func (f folder) replace(built string, s stamp) (err error) {
	switch {
	case f.isAutomatic():
		err = fsutil.RemoveAll(string(f))
	case f.exists():
		err = os.Rename(string(f), unusedName(string(f)))
	}
	if err != nil {
		return err
	}
	if err := os.Rename(built, string(f)); err != nil {
		return err
	}
	return f.setStamp(s)
}

// unusedName returns the first of name.1, name.2 and so on that does not exist.
func unusedName(name string) string {
	for i := 1; ; i++ {
		numbered := fmt.Sprintf("%s.%d", name, i)
		if _, err := os.Lstat(numbered); err != nil {
			return numbered
		}
	}
}
