package file

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Some file systems treat names that differ only in case or Unicode normalization as the same name.
// Examples are APFS, NTFS and FAT with their usual mount options, and ext4 directories with the
// casefold flag. On these, the second of two such objects would silently overwrite the first. We
// test each directory once, by looking up one of its entries in the opposite case. Case-sensitive
// directories need no further work.

// nameProber provides the directory operations that detect name folding, which means treating
// differently spelled names as the same name.
type nameProber interface {
	// same reports whether two names refer to the same entry. It fails with fs.ErrNotExist if a
	// does not exist.
	same(a, b string) (bool, error)
	// list returns the names as the directory lists them.
	list() ([]string, error)
	// lowers reports whether the directory lists all names in lower case. It creates a temporary
	// entry to find out.
	lowers() (bool, error)
}

// foldCache records which directories of a destination fold names, for example by ignoring case.
// Its maps are keyed by prefix.
type foldCache struct {
	mu   sync.Mutex
	dirs map[string]*foldingDir // the value is nil for directories that do not fold names
	own  map[string]bool        // directories known to exist under exactly this path

	probing flights // the tests of directories
	owning  flights // the checks of disk.ownFolders
}

// foldingDir is a directory that treats differently spelled names as the same name. Its lock is
// held while an entry is named, so that only one of two colliding names can succeed.
type foldingDir struct {
	sync.Mutex
	names  map[string]string // maps a folded name to the name that was written or listed
	given  map[string]bool   // names that this process wrote
	lowers *bool             // result of nameProber.lowers; nil until first needed
}

// at returns the state of the directory for prefix, or nil if that directory distinguishes all
// names. The argument entry is the name of any existing entry, which is used for the test.
func (f *foldCache) at(dir nameProber, prefix, entry string) (*foldingDir, error) {
	if known, ok := f.tested(prefix); ok {
		return known, nil
	}
	other := otherCase(entry)
	if other == entry {
		return nil, nil // a name without letters cannot be used for the test
	}
	if done := f.probing.join(prefix); done != nil {
		defer done()
	} else if known, ok := f.tested(prefix); ok {
		return known, nil
	}
	// The test holds no lock, because its round trips would delay the writes to all other directories.
	var found *foldingDir
	same, err := dir.same(entry, other)
	if err == nil && same {
		found, err = newFolding(dir, entry, other)
	}
	if err != nil {
		return nil, err
	}
	return f.keepFirst(prefix, found), nil
}

// tested returns the result of an earlier test of a directory.
func (f *foldCache) tested(prefix string) (known *foldingDir, ok bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	known, ok = f.dirs[prefix]
	return known, ok
}

// keepFirst stores and returns the result of a test. If a concurrent test has finished first, it returns
// that result instead, so that all writers of a directory share one lock.
func (f *foldCache) keepFirst(prefix string, found *foldingDir) *foldingDir {
	f.mu.Lock()
	defer f.mu.Unlock()
	if known, ok := f.dirs[prefix]; ok {
		return known
	}
	if f.dirs == nil || len(f.dirs) >= knownDirs {
		f.dirs = map[string]*foldingDir{}
	}
	f.dirs[prefix] = found
	return found
}

// owns reports whether the directory for prefix is known to exist under exactly that path.
func (f *foldCache) owns(prefix string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if prefix == "" || f.own[prefix] {
		return true
	}
	parent := parentOf(prefix)
	if above, ok := f.dirs[parent]; !ok || above != nil || parent != "" && !f.own[parent] {
		return false
	}
	f.remember(prefix)
	return true
}

// remember records that a directory exists under exactly this path. The caller must hold f.mu.
func (f *foldCache) remember(prefix string) {
	if f.own == nil || len(f.own) >= knownDirs {
		f.own = map[string]bool{}
	}
	f.own[prefix] = true
}

// newFolding reads a directory's names. It returns nil if both a and b are listed, because they are
// then hard links in a case-sensitive directory.
func newFolding(dir nameProber, a, b string) (*foldingDir, error) {
	names, err := dir.list()
	if err != nil || slices.Contains(names, a) && slices.Contains(names, b) {
		return nil, err
	}
	f := &foldingDir{names: make(map[string]string, len(names)), given: map[string]bool{}}
	f.recordListing(names)
	return f, nil
}

// recordListing records names from a directory listing. It does not overwrite names that this
// process wrote, which are more accurate.
func (f *foldingDir) recordListing(names []string) {
	for _, name := range names {
		if key := foldName(name); !f.given[f.names[key]] {
			f.names[key] = name
		}
	}
}

// other returns the name of a differently spelled entry that name resolves to, or "" if there is
// none. The caller must hold the lock.
func (f *foldingDir) other(dir nameProber, name string) (string, error) {
	have := f.names[foldName(name)]
	if have == "" || have == name || f.lowers != nil && *f.lowers && !f.given[have] {
		return "", nil
	}
	same, err := dir.same(have, name)
	if isAbsent(err) || err == nil && !same {
		return "", nil // the entry no longer exists
	}
	return have, err
}

// taken is like foldingDir.other, for a name that is about to be written. It allows for directories
// that list all names in lower case, where an entry's listed name may differ from the name it was
// written with.
func (f *foldingDir) taken(dir nameProber, name string) (string, error) {
	other, err := f.other(dir, name)
	if err != nil || other == "" || f.lowers != nil || f.given[other] || other != strings.ToLower(name) {
		return other, err
	}
	lowers, err := dir.lowers()
	if err != nil {
		return "", err
	}
	f.lowers = &lowers
	return f.other(dir, name)
}

// recordName records a name that this process wrote. The caller must hold the lock.
func (f *foldingDir) recordName(name string) {
	key := foldName(name)
	delete(f.given, f.names[key])
	f.names[key], f.given[name] = name, true
}

// foldName returns a canonical form that is equal for all names that a directory may treat as the
// same. Like file systems, it folds one character at a time.
func foldName(name string) string {
	return norm.NFC.String(strings.Map(func(r rune) rune {
		least := r
		for next := unicode.SimpleFold(r); next != r; next = unicode.SimpleFold(next) {
			least = min(least, next)
		}
		return least
	}, norm.NFD.String(name)))
}

// otherCase returns name in upper case, or in lower case if it is already in upper case.
func otherCase(name string) string {
	if upper := strings.ToUpper(name); upper != name {
		return upper
	}
	return strings.ToLower(name)
}

// collisionError returns the error for a name that the destination treats as equal to another
// entry's name.
func collisionError(op, key, name, other string) error {
	in := "case"
	if !strings.EqualFold(name, other) {
		in = "case or Unicode normalization"
	}
	return newError(store.Permanent, op, key, fmt.Sprintf("%q differs only in %s from %q, and the destination treats them as the same name",
		name, in, other))
}
