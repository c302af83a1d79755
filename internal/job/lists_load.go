package job

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/bucketbrigade/brigade/internal/job/inventory"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// loadedList is a list that has been validated and is ready to be scanned.
type loadedList struct {
	text keylist.Text
	// converted is true if text is a temporary file that was derived from the user's list. After an
	// error, it reports whether the list's format was recognized.
	converted bool
	sum       keylist.Summary
	warnings  []string
}

// loadList validates a list. If it is an inventory or repeats lines, loadList converts it first. It
// never closes text. The error is a *keylist.Error if the list's content is invalid.
func (a *Env) loadList(ctx context.Context, list *KeyList, text keylist.Text, source *Side) (loadedList, error) {
	l := loadedList{text: text}
	if !list.URLs && list.keys == nil {
		lookup := &sourceLookup{env: a, source: source, local: list.Local()}
		keys, warnings, err := inventory.Read(ctx, a.inventoryFiles(list, text, source), inventoryScope(list, lookup))
		lookup.close()
		if err != nil {
			return loadedList{converted: true}, asListError(err)
		}
		l.warnings = warnings
		if keys != nil {
			l.text, l.converted = keys, true
		}
	}
	sum, warnings, err := list.check(ctx, l.text, l.converted, source.At)
	// A key list at a URL is read in place, however long it is, so it must not repeat lines.
	mayRepeat := list.Local() || list.URLs || l.converted
	if bad, ok := errors.AsType[*keylist.Error](err); ok && bad.Duplicates && mayRepeat {
		err = l.dropRepeats(ctx, list.URLs)
		if err == nil {
			sum, warnings, err = list.check(ctx, l.text, true, source.At)
		}
	}
	if err != nil && l.converted {
		_ = l.text.Close() // The temporary file is no longer needed.
	}
	l.sum, l.warnings = sum, append(l.warnings, warnings...)
	return l, err
}

// dropRepeats replaces the text with one that has no repeated lines.
func (l *loadedList) dropRepeats(ctx context.Context, urls bool) error {
	text, n, err := (&keylist.List{Text: l.text, URLs: urls}).WithoutRepeats(ctx)
	if err != nil {
		return err
	}
	if l.converted {
		_ = l.text.Close() // The temporary file is no longer needed.
	}
	l.text, l.converted = text, true
	l.warnings = append(l.warnings, "ignored "+display.Plural(n, "line that repeats", "lines that repeat")+" an earlier line")
	return nil
}

// inventoryScope returns the part of a bucket that the source stands for.
func inventoryScope(list *KeyList, lookup *sourceLookup) inventory.Scope {
	source := lookup.source.At
	scope := inventory.Scope{Cut: list.form.Cut, InPlace: !list.Local(), Has: lookup.has}
	if source.Scheme == "file" {
		return scope
	}
	scope.Bucket = source.Bucket
	if source.Path != "" {
		scope.Prefix = strings.TrimSuffix(source.Path, "/") + "/"
	}
	return scope
}

// inventoryFiles gives access to a list, whose content is text, and to the files that it may name.
// Those are opened exactly like a list that the user named, on the same server and in the same
// bucket. A manifest therefore gains no access that its submitter lacks.
func (a *Env) inventoryFiles(list *KeyList, text keylist.Text, source *Side) inventory.Files {
	if list.Local() {
		return inventory.Files{Path: filepath.ToSlash(list.ref), Open: openRegularFile}
	}
	at, _ := store.Parse(list.ref) // It was parsed when text was opened.
	files := inventory.Files{Path: at.Path, InBucket: at.Scheme != "file", Retry: a.Retry}
	locate := func(path string) string {
		file := at
		file.Path = path
		return file.String()
	}
	if web, err := url.Parse(list.ref); err == nil && store.IsWebURL(list.ref) {
		files.Path, files.InBucket = web.Path, false
		locate = func(path string) string { return (&url.URL{Scheme: web.Scheme, Host: web.Host, Path: path}).String() }
	}
	own := files.Path
	files.Open = func(ctx context.Context, path string) (io.ReadCloser, error) {
		if path == own {
			return openWhole(ctx, text)
		}
		return a.openDataFile(ctx, &KeyList{ref: locate(path)}, source)
	}
	return files
}

func openRegularFile(_ context.Context, path string) (io.ReadCloser, error) {
	path = filepath.FromSlash(path)
	info, err := os.Stat(path)
	if err != nil {
		return nil, fmt.Errorf("open the list: %w", err)
	}
	if !info.Mode().IsRegular() {
		return nil, fmt.Errorf("open the list: %s is not a regular file", path)
	}
	return os.Open(path)
}

// openWhole reads the current version of a text from its start.
func openWhole(ctx context.Context, text keylist.Text) (io.ReadCloser, error) {
	_, version, err := text.Stat(ctx)
	if err != nil {
		return nil, err
	}
	return text.Open(ctx, version, 0)
}

// openDataFile opens a file that a manifest names. It returns fs.ErrNotExist if there is none.
func (a *Env) openDataFile(ctx context.Context, file *KeyList, source *Side) (io.ReadCloser, error) {
	var r io.ReadCloser
	text, err := a.openListStore(ctx, file, source)
	if err == nil {
		r, err = openWhole(ctx, text)
		if err != nil {
			_ = text.Close() // The first error is the one to report.
		}
	}
	switch {
	case errors.Is(err, errNoListObject) || store.ClassOf(err) == store.NotFound:
		return nil, fs.ErrNotExist
	case err != nil:
		return nil, err
	}
	return dataFile{r, text}, nil
}

// dataFile is an open object that closes its store when it is closed.
type dataFile struct {
	io.ReadCloser
	store io.Closer
}

// Close implements io.Closer.
func (f dataFile) Close() error { return errors.Join(f.ReadCloser.Close(), f.store.Close()) }
