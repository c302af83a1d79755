package hardlink

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"

	"github.com/bucketbrigade/brigade/transfer/store"
)

const compareBuffer = 128 << 10 // bytes read at a time from each of two files

// Destination is a file system that links can be corrected on.
type Destination interface {
	store.Destination
	store.FileSystem
}

// Relinker corrects the links of groups at the destination. It never changes the content that a
// name has: it links only copies that are equal byte for byte, and separates a name by duplicating
// its copy. The records of the pass therefore stay true.
type Relinker struct {
	Destination Destination
	Task        uint64 // used in temporary names
	// KeepTimes prevents linking copies whose modification times differ.
	KeepTimes bool
	// KeepAttributes prevents linking copies whose modification times, permissions, owners or extended
	// attributes differ.
	KeepAttributes bool
	// SourceOwner gives a separated name the owner of its source file, instead of that of its copy.
	SourceOwner bool
	// Progress is called after each read with the number of bytes, and with 0 before each change. An
	// error ends the work.
	Progress func(n int) error
	// Attempt runs the work for one key. It returns an error only if the whole group must end.
	Attempt func(key string, work func() error) error
}

// Relink makes all the names in g one file that no other group uses.
func (r *Relinker) Relink(ctx context.Context, g *Group) error {
	first := g.names[0]
	if g.detach {
		detached := false
		err := r.Attempt(first.key, func() error {
			err := r.duplicate(ctx, first.key, g.owner)
			detached = err == nil
			return err
		})
		if !detached {
			return err
		}
	}
	var last comparison
	for _, n := range g.names[1:] {
		if n.copy == first.copy && !g.detach {
			continue
		}
		// The names that shared the duplicated copy follow it, whatever attributes it got.
		strict := r.KeepAttributes && n.copy != first.copy
		if err := r.Attempt(n.key, func() error { return r.link(ctx, first.key, n.key, strict, &last) }); err != nil {
			return err
		}
	}
	return nil
}

// comparison is the result of comparing two files. The names of one copy are adjacent in a group,
// so remembering the last result is enough to read each copy once.
type comparison struct {
	best, other store.FileStatus
	equal       bool
}

// isOf reports whether the result is that of the given versions of the two files.
func (c *comparison) isOf(best, other store.FileStatus) bool {
	return c.best.SameVersion(best) && c.other.SameVersion(other)
}

// mayMerge reports whether two copies may be linked, provided that their content is equal.
func mayMerge(best, other store.FileStatus, keepTimes bool) bool {
	if best.Size != other.Size || best.Mode.Type() != other.Mode.Type() {
		return false
	}
	changesTime := !best.ModTime.Equal(other.ModTime)
	return !keepTimes || !changesTime
}

// link makes key a name of the file at from, if the two are equal. If strict is set, their
// attributes must be equal too.
func (r *Relinker) link(ctx context.Context, from, key string, strict bool, last *comparison) error {
	best, err := r.Destination.Status(from)
	if err != nil {
		return err
	}
	other, err := r.Destination.Status(key)
	if err != nil || other.ID == best.ID {
		return err
	}
	if strict {
		if err := r.checkAttributes(from, key, best, other); err != nil {
			return err
		}
	}
	if !last.isOf(best, other) {
		equal := mayMerge(best, other, r.KeepTimes)
		if equal {
			if equal, err = r.sameContent(ctx, from, key, best.Mode); err != nil {
				return err
			}
		}
		*last = comparison{best, other, equal}
	}
	if !last.equal {
		return &store.Error{Op: "link", Key: key, Class: store.Permanent,
			Err: fmt.Errorf("its copy differs from that of %q, which is the same file at the source", from)}
	}
	_, err = r.Destination.Link(ctx, from, best, key, r.replacing(key, other))
	return err
}

// checkAttributes returns an error if linking key to from would change any of its attributes.
func (r *Relinker) checkAttributes(from, key string, best, other store.FileStatus) error {
	same := best.Mode == other.Mode && best.Owner == other.Owner && best.ModTime.Equal(other.ModTime)
	if files, ok := r.Destination.(store.XattrStore); ok && same {
		want, _, err := files.Xattrs(from)
		if err != nil {
			return err
		}
		have, _, err := files.Xattrs(key)
		if err != nil {
			return err
		}
		same = maps.Equal(want, have)
	}
	if same {
		return nil
	}
	return &store.Error{Op: "link", Key: key, Class: store.Permanent,
		Err: fmt.Errorf("its copy has a different time, mode, owner or extended attributes than that of %q, which is the same file at the source", from)}
}

// replacing returns the options for a write that replaces key only if it is untouched.
func (r *Relinker) replacing(key string, was store.FileStatus) store.PutOptions {
	return store.PutOptions{Task: r.Task, BeforeCommit: func() error {
		now, err := r.Destination.Status(key)
		if err != nil {
			return err
		}
		// The ctime is no use here, because it changes as other names of the file are relinked.
		if !now.SameVersion(was) {
			return &store.Error{Op: "link", Key: key, Class: store.Precondition, Err: errors.New("another program changed its copy")}
		}
		return r.Progress(0)
	}}
}

// duplicate replaces the file at key with a copy of itself, which has no other names. owner is the
// owner of the source file.
func (r *Relinker) duplicate(ctx context.Context, key string, owner store.Owner) error {
	was, err := r.Destination.Status(key)
	if err != nil {
		return err
	}
	opts := r.replacing(key, was)
	opts.ModTime = was.ModTime
	if owners, ok := r.Destination.(store.OwnerKeeper); ok && owners.GivesAway() {
		opts.Owner = &was.Owner
		if r.SourceOwner {
			opts.Owner = &owner
		}
	}
	var body store.Body
	if was.Mode&fs.ModeSymlink != 0 {
		link, err := r.Destination.Stat(ctx, key)
		if err != nil {
			return err
		}
		opts.Kind, opts.Target = store.KindSymlink, link.Target
	} else {
		content, err := r.open(ctx, key)
		if err != nil {
			return err
		}
		defer content.Close()
		body = store.Body{Reader: content, Size: was.Size}
	}
	if files, ok := r.Destination.(store.XattrStore); ok {
		opts.Xattrs = new(store.XattrUpdate)
		if opts.Xattrs.Want, _, err = files.Xattrs(key); err != nil {
			return err
		}
	}
	_, err = r.Destination.Put(ctx, key, body, opts)
	return err
}

// sameContent compares two files of the same size, or the targets of two symbolic links.
func (r *Relinker) sameContent(ctx context.Context, a, b string, mode fs.FileMode) (bool, error) {
	if mode&fs.ModeSymlink != 0 {
		x, err := r.Destination.Stat(ctx, a)
		if err != nil {
			return false, err
		}
		y, err := r.Destination.Stat(ctx, b)
		return err == nil && x.Target == y.Target, err
	}
	x, err := r.open(ctx, a)
	if err != nil {
		return false, err
	}
	defer x.Close()
	y, err := r.open(ctx, b)
	if err != nil {
		return false, err
	}
	defer y.Close()
	return sameBytes(x, y, min(x.size+1, compareBuffer))
}

func sameBytes(x, y io.Reader, buffer int64) (bool, error) {
	p, q := make([]byte, buffer), make([]byte, buffer)
	for {
		n, err := readChunk(x, p)
		if err != nil {
			return false, err
		}
		m, err := readChunk(y, q)
		if err != nil || !bytes.Equal(p[:n], q[:m]) {
			return false, err
		}
		if n < len(p) {
			return true, nil
		}
	}
}

// readChunk fills p, unless the input ends first.
func readChunk(r io.Reader, p []byte) (int, error) {
	n, err := io.ReadFull(r, p)
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return n, nil
	}
	return n, err
}

// content is an open file whose reads count as progress.
type content struct {
	io.ReadCloser
	size     int64
	progress func(n int) error
}

func (r *Relinker) open(ctx context.Context, key string) (*content, error) {
	body, o, err := r.Destination.Open(ctx, key, store.OpenOptions{Length: -1})
	if err != nil {
		return nil, err
	}
	return &content{body, o.Size, r.Progress}, nil
}

// Read implements io.Reader.
func (c *content) Read(p []byte) (int, error) {
	n, err := c.ReadCloser.Read(p)
	if err == nil {
		err = c.progress(n)
	}
	return n, err
}
