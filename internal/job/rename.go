package job

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"path"
	"strings"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/exitcode"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// splitName turns a destination that names an object into its directory and its Name.
func splitName(job *conf.Job, d *Side) error {
	typed, _, _ := strings.Cut(job.Destination.URL, "?")
	dir, name := path.Split(d.At.Path)
	if name == "" || strings.HasSuffix(typed, "/") || path.Base(typed) == "." || path.Base(typed) == ".." {
		return exitcode.UsageError(job.Fail("destination.url", "is a directory; add the name of the copy, or use brigade copy", ""))
	}
	d.At.Path, d.Name = dir, name
	d.At = Canonical(d.At)
	return nil
}

// Target returns the location that the job writes: At, followed by Name if there is one.
func (s *Side) Target() store.Location {
	at := s.At
	switch {
	case s.Name == "":
	case at.Scheme == "file":
		at.Path = path.Join(at.Path, s.Name)
	default:
		at.Path += s.Name
	}
	return at
}

// rename makes a job copy its single source object under the destination's Name, if there is one.
func rename(job *transfer.Job, ends Sides, spec *fsm.Spec) error {
	if ends.Destination == nil || ends.Destination.Name == "" {
		return nil
	}
	fail := func(text string) error {
		return ends.Source.WrapError(&store.Error{Op: "open", Class: store.Misconfigured, Err: errors.New(text)})
	}
	name, p := ends.Destination.Name, spec.Preserve
	switch {
	case job.SingleKey == nil:
		return fail("no object has this name; if it is a directory, use brigade copy, or add --recursive to cp or mv")
	case *job.SingleKey == name:
		return nil
	case spec.Move.Enabled: // A move needs the store's own interfaces to prove that it may delete.
		return fail("a move cannot change the name of an object; use brigade copyto, and then brigade rm")
	case spec.Versions == fsm.VersionsAll || spec.Archived == "restore" || p.Owner || p.Xattrs || p.HardLinks || p.DirTimes:
		return fail("a copy under a new name cannot restore the object, or keep its versions, owner, links or extended attributes; " +
			"use brigade copy")
	}
	job.OriginalName = *job.SingleKey
	job.Source, job.SingleKey = renameIn(job.Source, *job.SingleKey, name), &name
	return nil
}

// renamed is a source that has one object, which it shows under another key. It hides the optional
// interfaces of the store, because they would be called with the new key. The content therefore
// always passes through this process.
type renamed struct {
	store.Source
	from, to string
}

// renamedFile is a renamed object on a file system.
type renamedFile struct {
	renamed
	permissions store.PermissionSource
}

// renamedObject is a renamed object in a store that has tags or ACLs.
type renamedObject struct {
	renamed
	details store.TagACLReader
}

func renameIn(s store.Source, from, to string) store.Source {
	r := renamed{s, from, to}
	if permissions, ok := s.(store.PermissionSource); ok {
		return renamedFile{r, permissions}
	}
	if details, ok := s.(store.TagACLReader); ok {
		return renamedObject{r, details}
	}
	return r
}

func (r renamed) check(op, key string) error {
	if key != r.to {
		return &store.Error{Op: op, Key: key, Class: store.NotFound, Err: fs.ErrNotExist}
	}
	return nil
}

// Stat implements store.Source.
func (r renamed) Stat(ctx context.Context, key string) (store.Object, error) {
	if err := r.check("stat", key); err != nil {
		return store.Object{}, err
	}
	o, err := r.Source.Stat(ctx, r.from)
	o.Key = r.to
	return o, err
}

// Open implements store.Source.
func (r renamed) Open(ctx context.Context, key string, opts store.OpenOptions) (io.ReadCloser, store.Object, error) {
	if err := r.check("open", key); err != nil {
		return nil, store.Object{}, err
	}
	body, o, err := r.Source.Open(ctx, r.from, opts)
	o.Key = r.to
	return body, o, err
}

// List implements store.Source.
func (r renamed) List(opts store.ListOptions) store.Lister {
	return &renamedLister{r, r.to < opts.From || opts.To != "" && r.to >= opts.To}
}

type renamedLister struct {
	source renamed
	done   bool
}

func (l *renamedLister) Next(ctx context.Context) ([]store.Object, error) {
	if l.done {
		return nil, io.EOF
	}
	o, err := l.source.Stat(ctx, l.source.to)
	switch {
	case store.ClassOf(err) == store.NotFound:
		return nil, io.EOF
	case err != nil:
		return nil, err
	}
	l.done = true
	return []store.Object{o}, nil
}

func (l *renamedLister) Close() error { return nil }

// Permissions implements store.PermissionSource.
func (r renamedFile) Permissions(key string) (fs.FileMode, bool) {
	if key == r.to {
		key = r.from
	}
	return r.permissions.Permissions(key)
}

// Detail implements store.TagACLReader.
func (r renamedObject) Detail(ctx context.Context, key string, want store.Details, m *store.Metadata) ([]store.Loss, error) {
	if err := r.check("get tags", key); err != nil {
		return nil, err
	}
	return r.details.Detail(ctx, r.from, want, m)
}
