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
	"github.com/bucketbrigade/brigade/transfer/listformat"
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

// loadList validates a list. It first converts a URL list, and a key list that is an inventory, has
// URLs of the source's objects or repeats lines. It never closes text. The error is a *keylist.Error if the list's content
// is invalid.
func (a *Env) loadList(ctx context.Context, list *KeyList, text keylist.Text, source *Side) (loadedList, error) {
	if list.URLs {
		return loadURLs(ctx, list, text)
	}
	l := loadedList{text: text}
	lookup := &sourceLookup{env: a, source: source, local: list.Local()}
	defer lookup.close()
	switch {
	case list.keys != nil:
	case list.form.Encoding != "" && !list.Local():
		keys, err := decodeKeys(ctx, list, text)
		if err != nil {
			return loadedList{converted: true}, err
		}
		l.replace(keys)
	default:
		keys, warnings, err := inventory.Read(ctx, a.inventoryFiles(list, text, source), inventoryScope(list, lookup))
		if err != nil {
			return loadedList{converted: true}, asListError(err)
		}
		l.warnings = warnings
		if keys != nil {
			l.replace(keys)
		}
	}
	isInventory := l.converted && list.form.Encoding == "" // Its keys are literal.
	warnings, err := l.check(ctx, list, source.At)
	if err == nil && l.sum.ObjectURLs > 0 && !isInventory {
		var resolved bool
		resolved, err = l.resolveURLs(ctx, list, lookup)
		if resolved {
			warnings, err = l.check(ctx, list, source.At)
		}
	}
	if err != nil && l.converted {
		_ = l.text.Close() // The temporary file is no longer needed.
	}
	l.warnings = append(l.warnings, warnings...)
	return l, err
}

// loadURLs converts a URL list, which it reads only once.
func loadURLs(ctx context.Context, list *KeyList, text keylist.Text) (loadedList, error) {
	l := loadedList{converted: true}
	file, err := keylist.OpenStored(ctx, text)
	if err != nil {
		return l, err
	}
	defer file.Close()
	urls, err := keylist.ConvertURLs(ctx, file, list.options)
	if err != nil {
		return l, err
	}
	l.text, l.warnings, l.sum.Lines = urls.Text, urls.Warnings, urls.Lines
	if urls.Repeats > 0 {
		l.warnOfRepeats(urls.Repeats)
	}
	_, l.sum.Version, err = l.text.Stat(ctx)
	if err != nil {
		return l, errors.Join(err, l.text.Close())
	}
	return l, nil
}

// decodeKeys converts a key list at a URL, which cannot be read in place because of its encoding.
func decodeKeys(ctx context.Context, list *KeyList, text keylist.Text) (keylist.Text, error) {
	file, err := keylist.OpenStored(ctx, text)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return keylist.ConvertKeys(ctx, file, list.form)
}

// check validates the text, drops its repeated lines if that is allowed, and sets l.sum. It returns
// the warnings about the resulting text.
func (l *loadedList) check(ctx context.Context, list *KeyList, source store.Location) (warnings []string, err error) {
	l.sum, warnings, err = list.check(ctx, l.text, l.converted, source)
	// A key list at a URL is read in place, however long it is, so it must not repeat lines.
	mayRepeat := list.Local() || l.converted
	if bad, ok := errors.AsType[*keylist.Error](err); ok && bad.Duplicates && mayRepeat {
		err = l.dropRepeats(ctx)
		if err == nil {
			l.sum, warnings, err = list.check(ctx, l.text, true, source)
		}
	}
	return warnings, err
}

// replace makes a temporary file the list's text.
func (l *loadedList) replace(text keylist.Text) {
	if l.converted {
		_ = l.text.Close() // The previous temporary file is no longer needed.
	}
	l.text, l.converted = text, true
}

// dropRepeats replaces the text with one that has no repeated lines.
func (l *loadedList) dropRepeats(ctx context.Context) error {
	text, n, err := (&keylist.List{Text: l.text}).WithoutRepeats(ctx)
	if err != nil {
		return err
	}
	l.replace(text)
	l.warnOfRepeats(n)
	return nil
}

func (l *loadedList) warnOfRepeats(n int64) {
	l.warnings = append(l.warnings, "ignored "+display.Plural(n, "line that repeats", "lines that repeat")+" an earlier line")
}

// inventoryScope returns the part of a bucket that the source stands for.
func inventoryScope(list *KeyList, lookup *sourceLookup) inventory.Scope {
	source := lookup.source.At
	scope := inventory.Scope{Cut: list.form.Cut, InPlace: !list.Local(), Has: lookup.has}
	if source.Scheme != "file" {
		scope.Bucket, scope.Prefix = source.Bucket, sourcePrefix(source)
	}
	return scope
}

// sourcePrefix returns the prefix of a source in a bucket, which is "" or ends in a slash.
func sourcePrefix(source store.Location) string {
	if source.Path == "" {
		return ""
	}
	return strings.TrimSuffix(source.Path, "/") + "/"
}

// inventoryFiles gives access to a list, whose content is text, and to the files that it may name.
// Those are opened exactly like a list that the user named, on the same server and in the same
// bucket. A manifest therefore gains no access that its submitter lacks.
func (a *Env) inventoryFiles(list *KeyList, text keylist.Text, source *Side) inventory.Files {
	if list.Local() {
		return inventory.Files{Path: filepath.ToSlash(list.ref), Open: list.openLocal}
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

// openLocal opens a local list, or a file that it names. It decodes the list if it has an encoding.
func (l *KeyList) openLocal(_ context.Context, path string) (io.ReadCloser, error) {
	file, err := openRegularFile(path)
	if err != nil || l.form.Encoding == "" || path != filepath.ToSlash(l.ref) {
		return file, err
	}
	text, err := listformat.OpenText(file, l.form.Encoding)
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return dataFile{io.NopCloser(text), file}, nil
}

func openRegularFile(path string) (io.ReadCloser, error) {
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
