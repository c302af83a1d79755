package job

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/listformat"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// KeyList is a list that names a job's objects, one per line.
type KeyList struct {
	ref     string          // an absolute file path or a URL
	Key     string          // the job key that specifies the list
	URLs    bool            // the lines are URLs rather than keys
	form    listformat.Form // the options of a key list
	options url.Values      // the options of a URL list
	// keys is the list's text if the command has already read it. ref is then only a description.
	keys []byte
}

// Local reports whether the list is a file on the machine that submits the job, rather than a URL
// that every node can read.
func (l *KeyList) Local() bool { return l.keys != nil || !strings.Contains(l.ref, "://") }

// ParseListLine decodes one line of a key list.
func ParseListLine(line string) (string, error) { return keylist.DecodeKey(line) }

// ListOf returns a job's list, or nil if it has none.
func ListOf(job *conf.Job, ends Sides) (*KeyList, error) {
	urls := ends.Source.At.Scheme == store.ListScheme
	switch {
	case urls && job.Filter.KeysFrom != "":
		return nil, exitcode.UsageError(job.Fail("filter.keys_from", "cannot be used when the source is a URL list", ""))
	case urls:
		if err := keylist.CheckURLOptions(ends.Source.At.Options); err != nil {
			return nil, exitcode.UsageError(job.Fail("source.url", err.Error(), ""))
		}
		return &KeyList{ref: ends.Source.At.Path, Key: "source.url", URLs: true, options: ends.Source.At.Options}, nil
	case job.Filter.KeysFrom == "":
		return nil, nil
	case job.Filter.Keys != nil:
		return &KeyList{ref: job.Filter.KeysFrom, Key: "filter.keys_from", keys: job.Filter.Keys}, nil
	}
	l := &KeyList{ref: keysFromURL(job.Filter.KeysFrom, ends.Source), Key: "filter.keys_from"}
	l.splitOptions()
	if err := listformat.CheckEncoding(l.form.Encoding); err != nil {
		return nil, exitcode.UsageError(job.Fail("filter.keys_from", err.Error(), ""))
	}
	if !l.Local() {
		if err := store.CheckNoCredentials(l.ref); err != nil {
			return nil, exitcode.UsageError(job.Fail("filter.keys_from", err.Error(), ""))
		}
		if _, err := store.Parse(l.ref); err != nil {
			return nil, exitcode.UsageError(job.Fail("filter.keys_from", err.Error(), "a file or a URL"))
		}
		return l, nil
	}
	abs, err := store.AbsPath(l.ref)
	if err != nil {
		return nil, exitcode.FatalError(fmt.Errorf("make %q absolute: %w", l.ref, err))
	}
	l.ref = abs
	return l, nil
}

// listOfSpec is like ListOf, but for a job that has already been submitted.
func listOfSpec(spec fsm.Spec, ends Sides) *KeyList {
	switch {
	case ends.Source.At.Scheme == store.ListScheme:
		return &KeyList{ref: ends.Source.At.Path, URLs: true, options: ends.Source.At.Options}
	case spec.Filter.KeysFrom != "":
		l := &KeyList{ref: spec.Filter.KeysFrom, keys: ends.keys}
		l.splitOptions()
		return l
	}
	return nil
}

// splitOptions moves the options of a key list from its name to its form.
func (l *KeyList) splitOptions() {
	if l.Local() {
		l.ref, l.form = listformat.SplitOptions(l.ref)
		return
	}
	l.ref, l.form.Encoding = listformat.SplitEncoding(l.ref)
}

// text returns the contents of a local list.
func (l *KeyList) text() keylist.Text {
	if l.keys != nil {
		return keylist.MemoryText(l.keys)
	}
	return keylist.FormedText(filepath.FromSlash(l.ref), l.form)
}

// storedURL returns the source URL to store in the state. For an uploaded list it drops the format
// options, because uploading converts the list to Brigade's format.
func storedURL(s *Side, uploaded bool) string {
	at := s.At
	if uploaded && at.Scheme == store.ListScheme {
		at.Options = maps.Clone(at.Options)
		maps.DeleteFunc(at.Options, func(name string, _ []string) bool { return listformat.IsOption(name) })
	}
	return at.String()
}

// LocalList is a local list file that has been read and validated.
type LocalList struct {
	from *KeyList
	text keylist.Text
	name [32]byte // name of the index segment, which lists the list's other segments
}

// ReadList validates the job's local list file, if it has one, and sets job.List to the name that
// the list will have once it is uploaded. It returns nil if there is nothing to upload.
func (a *Env) ReadList(ctx context.Context, job *conf.Job, ends Sides) (*LocalList, error) {
	list, err := ListOf(job, ends)
	if err != nil || list == nil || !list.Local() || job.List != "" {
		return nil, err
	}
	if job.Filter.KeysFrom != "" {
		job.Filter.KeysFrom = list.form.JoinOptions(list.ref)
	}
	loaded, err := a.loadList(ctx, list, list.text(), ends.Source)
	var bad *keylist.Error
	switch {
	case errors.As(err, &bad):
		return nil, exitcode.UsageError(fmt.Errorf("%s: %w", list.ref, bad))
	case err != nil:
		return nil, exitcode.FatalError(err)
	case loaded.sum.Lines == 0 && !mayListNothing(job):
		return nil, exitcode.UsageError(fmt.Errorf("%s: the list is empty", list.ref))
	}
	for _, warning := range loaded.warnings {
		a.Warnf("%s: %s", list.ref, warning)
	}
	l := &LocalList{from: list, text: loaded.text}
	l.name, err = keylist.Pack(ctx, l.text, func(_ context.Context, data []byte) ([32]byte, error) { return sha256.Sum256(data), nil })
	if err != nil {
		return nil, exitcode.FatalError(err)
	}
	job.List = ListReference(l.name[:])
	return l, nil
}

// mayListNothing reports whether a job accepts an empty list. Scripts generate the list for --files-from,
// and may have nothing to do. They also act on the success of a check or a migration, however, and the
// command that should have written the list may have failed.
func mayListNothing(job *conf.Job) bool {
	migrates := job.Preset != "" || job.Migration.Check || job.Written("migration.check")
	proves := migrates || job.Type == fsm.TypeVerify
	return job.SelectsNoKeys() && !proves
}

// Upload stores the list's segments by calling put. It does nothing if l is nil.
func (l *LocalList) Upload(ctx context.Context, put func(context.Context, []byte) ([32]byte, error)) error {
	if l == nil {
		return nil
	}
	name, err := keylist.Pack(ctx, l.text, put)
	if err != nil {
		return fmt.Errorf("upload the list %s: %w", l.from.ref, err)
	}
	if name != l.name {
		return fmt.Errorf("upload the list %s: the file changed while it was being read; run the command again", l.from.ref)
	}
	return nil
}

// DropReplacedList clears the reference to the uploaded list in an edited job if the edit replaced
// or removed the list. list, source and keysFrom are the values before the edit.
func DropReplacedList(j *conf.Job, list, source, keysFrom string) {
	if j.List == list && listOrigin(j.Source.URL, j.Filter.KeysFrom) != listOrigin(source, keysFrom) {
		j.List = ""
	}
}

// IsListKey reports whether a job key specifies the job's key list.
func IsListKey(key string) bool { return key == "filter.keys_from" || key == "list" }

// ListChanged reports whether two specs use different lists. URLs that differ only in their
// signature count as the same list.
func ListChanged(before, now fsm.Spec) bool {
	if len(before.List) > 0 && len(now.List) > 0 {
		return !bytes.Equal(before.List, now.List)
	}
	return len(before.List) != len(now.List) || store.RedactURLs(before.Filter.KeysFrom) != store.RedactURLs(now.Filter.KeysFrom)
}

// listOrigin returns the path or URL that a job's list was read from.
func listOrigin(source, keysFrom string) string {
	if at, err := store.Parse(source); err == nil && at.Scheme == store.ListScheme {
		return at.Path
	}
	return keysFrom
}

// ListReference returns the string that refers to an uploaded list in a job's configuration, or ""
// if name is empty.
func ListReference(name []byte) string {
	if len(name) == 0 {
		return ""
	}
	return conf.ListPrefix + hex.EncodeToString(name)
}

// UploadedList is the inverse of ListReference. It returns nil if the reference is empty or
// malformed.
func UploadedList(reference string) []byte {
	name, err := hex.DecodeString(strings.TrimPrefix(reference, conf.ListPrefix))
	if err != nil || len(name) == 0 {
		return nil
	}
	return name
}

// listSegments adds the segments of all uploaded lists to used. It continues after an error, and
// returns the first one.
func listSegments(ctx context.Context, machine *fsm.Machine, spool transfer.Spool, used map[[32]byte]bool) (first error) {
	var jobs []*fsm.Job
	machine.Read(func(s *fsm.State) { jobs = s.Jobs() })
	for _, job := range jobs {
		spec, err := DecodeSpec(job)
		first = cmp.Or(first, err)
		if len(spec.List) != sha256.Size {
			continue
		}
		name := [32]byte(spec.List)
		parts, err := keylist.TextSegments(ctx, spool, name)
		first = cmp.Or(first, err)
		used[name] = true
		for _, part := range parts {
			used[part] = true
		}
	}
	return first
}

// openList opens a list that is stored as an object and validates all of it, so that a job never
// starts with an invalid list.
func (a *Env) openList(ctx context.Context, to *keylist.List, list *KeyList, source *Side) error {
	fail := func(err error) error { return &sideError{source, a.listError(list, source, err)} }
	text, err := a.openListStore(ctx, list, source)
	if err != nil {
		return fail(err)
	}
	var loaded loadedList
	err = a.Retry(ctx, func() (err error) {
		loaded, err = a.loadList(ctx, list, text, source)
		if bad, ok := errors.AsType[*keylist.Error](err); ok {
			invalid := &store.Error{Op: "check", Class: store.Misconfigured, Err: fmt.Errorf("list %s: %w", list.ref, bad)}
			if !loaded.converted {
				invalid.Hint = "if it is compressed, UTF-16 encoded or a table, download it and use the local file; only " +
					"local files are converted"
			}
			return invalid
		}
		return err
	})
	if err != nil {
		return fail(errors.Join(err, text.Close()))
	}
	if loaded.converted {
		_ = text.Close() // It was only read, and is no longer needed.
	}
	to.Text = loaded.text
	if loaded.sum.Lines == 0 {
		err = &store.Error{Op: "check", Class: store.Misconfigured, Err: fmt.Errorf("the list %s is empty", list.ref)}
	} else if a.OnListVersion != nil {
		err = a.OnListVersion(loaded.sum.Version)
	}
	if err != nil {
		return fail(errors.Join(err, to.Text.Close()))
	}
	for _, warning := range loaded.warnings {
		warning = store.RedactURLs(list.ref) + ": " + warning
		if a.ListWarning != nil {
			a.ListWarning(a.jobID, warning)
		} else {
			a.Warnf("%s", warning)
		}
	}
	return nil
}

var errNoListObject = errors.New("the object does not exist or is a directory")

// openListStore opens the store that holds a list. It uses the source's credentials if they apply
// to that store; see listTakesCredentials.
func (a *Env) openListStore(ctx context.Context, list *KeyList, source *Side) (keylist.Text, error) {
	cfg := store.Config{Role: store.RoleSource, Concurrency: 1}
	at, err := store.Parse(list.ref)
	if err != nil {
		return nil, err
	}
	if at.Scheme == "http" || at.Scheme == "https" {
		cfg.Location = store.Location{Scheme: store.ListScheme, Path: list.ref}
		if list.URLs {
			cfg.Location.Options, cfg.Credentials = source.At.Options, source.Credentials
		}
		s, err := a.openStore(ctx, cfg)
		if err != nil {
			return nil, err
		}
		return keylist.StoreText(s, list.ref), nil
	}
	cfg.Location = Canonical(at)
	if a.listUsesSource(list, at, source) {
		cfg.Credentials, cfg.Connection, cfg.AssumeRole = source.Credentials, source.Connection, source.AssumeRole
		cfg.CredentialFiles, cfg.SelfContained = source.CredentialFiles, source.selfContained
		if source.Remote != "" {
			cfg.Location.Options = source.At.Options // a job cannot choose the options of a remote
		}
	}
	s, err := a.openStore(ctx, cfg)
	if err != nil {
		return nil, err
	}
	single, ok := s.(store.SingleObjectSource)
	if !ok {
		return nil, errors.Join(fmt.Errorf("lists cannot be read from %s stores", at.Scheme), s.Close())
	}
	key, is, err := single.Single(ctx)
	if err == nil && !is {
		err = &store.Error{Op: "open", Class: store.Misconfigured, Err: errNoListObject}
	}
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return keylist.StoreText(s, key), nil
}

// listUsesSource reports whether the store at which a list is kept is opened with the source's
// credentials.
func (a *Env) listUsesSource(list *KeyList, at store.Location, source *Side) bool {
	return listTakesCredentials(list, at, source.At) && (source.Remote == "" || a.sharesServer(source, at))
}

// RenewList switches the store that holds a job's open list, which may be nil, to the current
// credentials of the source, if it was opened with the source's.
func (a *Env) RenewList(opened *keylist.List, spec fsm.Spec, source *Side) error {
	list := listOfSpec(spec, Sides{Source: source})
	if opened == nil || list == nil {
		return nil
	}
	text, ok := opened.Text.(store.Renewer)
	if !ok {
		return nil // the list is a file or was uploaded
	}
	at, err := store.Parse(list.ref)
	if err != nil || !a.listUsesSource(list, at, source) {
		return err
	}
	return text.Renew(context.Background(), source.Credentials)
}

// NamesList reports whether any of the --set assignments specifies the job's list.
func NamesList(set []string) bool {
	return slices.ContainsFunc(set, func(assignment string) bool {
		return strings.HasPrefix(assignment, "filter.keys_from=") || strings.HasPrefix(assignment, "source.url="+store.ListScheme+":")
	})
}

// check reads an entire key list and returns its summary and any warnings. The error is a
// *keylist.Error if the list's content is invalid.
func (l *KeyList) check(
	ctx context.Context, text keylist.Text, converted bool, source store.Location,
) (sum keylist.Summary, warnings []string, err error) {
	sum, err = (&keylist.List{Text: text}).Check(ctx, "")
	if err == nil && !l.Local() && !converted {
		err = inspectList(ctx, text, sum.Version, func(r io.Reader) error {
			doubtful, err := listformat.CheckUnconverted(r)
			if doubtful {
				warnings = append(warnings, "the list looks like the output of another program, but every line is read "+
					`as a key; download it and use the local file, or add "# keys" as its first line`)
			}
			return err
		})
	}
	isDirectory := source.Scheme == "file" // In a bucket, any path may be a key.
	if err == nil && isDirectory {
		err = inspectList(ctx, text, sum.Version, func(r io.Reader) error {
			return listformat.CheckPaths(r, func(key string) bool { return hasFile(source.Path, key) })
		})
	}
	if lines := sum.Doubts.Spanned.String(); lines != "" {
		warnings = append(warnings, lines+": read as part of a quoted cell that starts on an earlier line; "+
			"if rows are missing, remove the stray quotes")
	}
	if lines := sum.Doubts.Comments.String(); lines != "" && !isDirectory {
		warnings = append(warnings, lines+`: skipped as a comment, but may be a key; `+
			`write such a key as \b64:BASE64, or put a space after the # of a comment`)
	}
	return sum, warnings, err
}

// inspectList calls inspect with the text of a list, and converts a *listformat.Error from it into
// a *keylist.Error.
func inspectList(ctx context.Context, text keylist.Text, version string, inspect func(io.Reader) error) error {
	r, err := text.Open(ctx, version, 0)
	if err != nil {
		return err
	}
	defer r.Close()
	return asListError(inspect(r))
}

// asListError converts a *listformat.Error into a *keylist.Error, and returns other errors unchanged.
func asListError(err error) error {
	bad, ok := errors.AsType[*listformat.Error](err)
	switch {
	case !ok:
		return err
	case bad.Line == 0:
		return &keylist.Error{Problems: []string{bad.Text}}
	}
	return &keylist.Error{Problems: []string{fmt.Sprintf("line %d: %s", bad.Line, bad.Text)}}
}

// hasFile reports whether key is the key of a file in dir.
func hasFile(dir, key string) bool {
	// Such a path may name an existing file, but it is not that file's key.
	if !filepath.IsLocal(key) || strings.HasPrefix(key, "./") {
		return false
	}
	_, err := os.Lstat(filepath.Join(nativePath(dir), key))
	return err == nil
}
