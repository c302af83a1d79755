package job

import (
	"crypto/sha256"
	"encoding/hex"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Canonical normalizes a location, so that different spellings of it are recognized as the same on
// the next run.
func Canonical(l store.Location) store.Location {
	if l.Scheme == "file" {
		l.Path = filepath.ToSlash(nativePath(l.Path))
		if !strings.HasPrefix(l.Path, "/") {
			l.Path = "/" + l.Path // a Windows path such as C:/dir
		}
	}
	return l
}

// nativePath converts the path of a file location to the operating system's format. For example,
// "/C:/dir" becomes C:\dir on Windows.
func nativePath(path string) string {
	if runtime.GOOS == "windows" && len(path) > 2 && path[0] == '/' && path[2] == ':' {
		path = path[1:]
	}
	return filepath.Clean(filepath.FromSlash(path))
}

// NativePath returns the path of a side on a disk, in the form of the operating system.
func (s *Side) NativePath() string { return nativePath(s.At.Path) }

// defaultID derives a job ID from the job's type and its canonical source and destination URLs.
func defaultID(kind, source, destination string) string {
	sum := sha256.Sum256([]byte(kind + "\n" + source + "\n" + destination))
	return "import-" + hex.EncodeToString(sum[:6])
}

// KeySuffix is the file name suffix of key files. The ID of an import must not end with it.
const KeySuffix = ".key"

// SetDefaultID assigns an ID that is derived from the complete URLs to a cluster job that has none.
// See ImportID for jobs that run on this machine.
func SetDefaultID(job *conf.Job, ends Sides) {
	if job.ID != "" {
		return
	}
	destination := ""
	if ends.Destination != nil {
		destination = ends.Destination.Target().String()
	}
	job.ID = defaultID(job.Type, ends.Source.At.String(), destination)
}

// IsLocation reports whether a command-line argument is a URL, a directory or a reference to a
// remote, as opposed to a job file.
func IsLocation(arg string) bool {
	if strings.Contains(arg, "://") || strings.HasPrefix(arg, store.ListScheme+":") {
		return true
	}
	is, responds := fsutil.WithTimeout(arg, 2*time.Second, func() bool {
		info, err := os.Stat(arg)
		return err == nil && info.IsDir() || err != nil && isRef(arg)
	})
	return is || !responds // A job file on a hung mount could not be read anyway.
}

// Responds reports whether a file call on the directory returns within timeout. It is true for other
// stores.
func (s *Side) Responds(timeout time.Duration) bool {
	if s.At.Scheme != "file" {
		return true
	}
	path := nativePath(s.At.Path)
	_, ok := fsutil.WithTimeout(path, timeout, func() error {
		_, err := os.Stat(path)
		return err
	})
	return ok
}

// PlainURL returns a URL in a readable form, without its options.
func PlainURL(url string) string {
	at, err := store.Parse(url)
	if err != nil || at.Scheme == "file" {
		return url
	}
	return at.Plain()
}
