package keylist

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/listformat"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Text is a versioned text that can be read from any offset. It must not change while a pass reads
// it.
type Text interface {
	// Stat returns the text's size in bytes and a string that uniquely identifies its current
	// version.
	Stat(ctx context.Context) (size int64, version string, err error)
	// Open reads the given version from offset off. It returns an error of class Changed if the
	// text now has a different version.
	Open(ctx context.Context, version string, off int64) (io.ReadCloser, error)
	Close() error
}

// changedError returns the error for a list that has changed since the pass began.
func changedError() error {
	return &store.Error{Op: "read list", Class: store.Changed, Err: errors.New("the list has changed since the pass began; run the job again")}
}

// StoreText returns the Text of the object at key in s. Closing the Text closes s.
func StoreText(s store.Source, key string) Text { return &storeText{s, key} }

type storeText struct {
	s   store.Source
	key string
}

func (t *storeText) Stat(ctx context.Context) (int64, string, error) {
	o, err := t.s.Stat(ctx, t.key)
	if err != nil {
		return 0, "", fmt.Errorf("stat the list: %w", err)
	}
	if o.ETag == "" && o.ModTime.IsZero() {
		return 0, "", &store.Error{Op: "read list", Class: store.Misconfigured,
			Err: errors.New("the server reports neither an ETag nor a modification time for the list, so changes to " +
				"it cannot be detected; download it and use the local file")}
	}
	return o.Size, textVersion(&o), nil
}

// textVersion returns the version string of a list object. It includes the size even if there is an
// ETag, because some servers derive ETags from little more than the modification time.
func textVersion(o *store.Object) string {
	return strconv.FormatInt(o.Size, 10) + "-" + store.VersionOf(o)
}

func (t *storeText) Open(ctx context.Context, version string, off int64) (io.ReadCloser, error) {
	r, o, err := t.s.Open(ctx, t.key, store.OpenOptions{Offset: off, Length: -1})
	if err != nil {
		return nil, fmt.Errorf("read the list: %w", err)
	}
	if o.Size < 0 { // the size is unknown until the whole body is read
		size, _, _ := strings.Cut(version, "-")
		if o.Size, err = strconv.ParseInt(size, 10, 64); err != nil {
			o.Size = -1
		}
	}
	if textVersion(&o) != version {
		return nil, errors.Join(changedError(), r.Close())
	}
	return r, nil
}

// Renew implements store.Renewer. It fails if the store cannot replace its credentials.
func (t *storeText) Renew(ctx context.Context, c store.Credentials) error {
	r, ok := t.s.(store.Renewer)
	if !ok {
		return errors.ErrUnsupported
	}
	return r.Renew(ctx, c)
}

func (t *storeText) Close() error { return t.s.Close() }

// FormedText returns the Text of a local file whose lines have the given form.
func FormedText(path string, form listformat.Form) Text { return fileText{path, form} }

type fileText struct {
	path string
	form listformat.Form
}

// StatStored is like t.Stat, but for a local file it returns the size on disk. Stat would have to
// decompress and convert the whole file to find the size of its text.
func StatStored(ctx context.Context, t Text) (size int64, version string, err error) {
	if file, ok := t.(fileText); ok {
		return file.statFile()
	}
	return t.Stat(ctx)
}

func (t fileText) statFile() (size int64, version string, err error) {
	info, err := os.Stat(t.path)
	if err != nil {
		return 0, "", fmt.Errorf("open the list: %w", err)
	}
	if !info.Mode().IsRegular() {
		return 0, "", fmt.Errorf("open the list: %s is not a regular file", t.path)
	}
	return info.Size(), fileVersion(info), nil
}

func (t fileText) Stat(context.Context) (int64, string, error) {
	size, version, err := t.statFile()
	if err != nil {
		return 0, "", err
	}
	f, err := os.Open(t.path)
	if err != nil {
		return 0, "", fmt.Errorf("open the list: %w", err)
	}
	defer f.Close()
	text, plain, err := listformat.NewFormed(f, t.form)
	if err == nil && !plain {
		size, err = io.Copy(io.Discard, text)
	}
	return size, version, formatError(err)
}

// formatError converts a *listformat.Error to an *Error, and returns other errors unchanged.
func formatError(err error) error {
	var e *listformat.Error
	if !errors.As(err, &e) {
		return err
	}
	bad := &Error{}
	if e.Line == 0 {
		bad.Problems = []string{e.Text}
	} else {
		bad.add(e.Line, "%s", e.Text)
	}
	return bad
}

func fileVersion(info os.FileInfo) string {
	return fmt.Sprintf("%d-%d", info.Size(), info.ModTime().UnixNano())
}

func (t fileText) Open(_ context.Context, version string, off int64) (io.ReadCloser, error) {
	f, err := os.Open(t.path)
	if err != nil {
		return nil, fmt.Errorf("open the list: %w", err)
	}
	info, err := f.Stat()
	if err == nil && fileVersion(info) != version {
		err = changedError()
	}
	var text io.Reader
	plain := false
	if err == nil {
		text, plain, err = listformat.NewFormed(f, t.form)
	}
	switch {
	case err != nil:
	case plain:
		text = f
		_, err = f.Seek(off, io.SeekStart)
	default:
		_, err = io.CopyN(io.Discard, text, off)
	}
	if err != nil {
		return nil, errors.Join(formatError(err), f.Close())
	}
	return &readText{text, f}, nil
}

// readText reads the converted text of a file.
type readText struct {
	text io.Reader
	io.Closer
}

// Read implements io.Reader.
func (r *readText) Read(p []byte) (int, error) {
	n, err := r.text.Read(p)
	return n, formatError(err)
}

func (t fileText) Close() error { return nil }

// textPiece is the maximum number of bytes of text per segment. The segment stays below
// record.MaxSegment even if the text is incompressible.
const textPiece = record.MaxText

// PackText stores a text in the spool as segments that end at line boundaries, and returns the name
// of an index segment that lists them. The same text always has the same name. The argument put is
// Spool.Put, or a function that only computes the name.
func PackText(ctx context.Context, r io.Reader, put func(context.Context, []byte) ([32]byte, error)) (name [32]byte, err error) {
	var index bytes.Buffer
	buf := make([]byte, textPiece)
	rest := 0
	for {
		n, err := io.ReadFull(r, buf[rest:])
		end := rest + n
		last := errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
		if err != nil && !last {
			return name, fmt.Errorf("read the list: %w", err)
		}
		keep := end
		if !last {
			if keep = bytes.LastIndexByte(buf[:end], '\n') + 1; keep == 0 {
				return name, ErrLineTooLong
			}
		}
		if keep > 0 {
			data, err := record.Compress(buf[:keep])
			if err != nil {
				return name, err
			}
			piece, err := put(ctx, data)
			if err != nil {
				return name, err
			}
			fmt.Fprintf(&index, "%x\t%d\n", piece, keep)
		}
		if last {
			break
		}
		rest = copy(buf, buf[keep:end])
	}
	data, err := record.Compress(index.Bytes())
	if err != nil {
		return name, err
	}
	return put(ctx, data)
}

// Pack is like PackText for the current version of a text.
func Pack(ctx context.Context, t Text, put func(context.Context, []byte) ([32]byte, error)) (name [32]byte, err error) {
	if temp, ok := t.(*tempText); ok {
		return temp.copySegments(ctx, put)
	}
	_, version, err := StatStored(ctx, t)
	if err != nil {
		return name, err
	}
	r, err := t.Open(ctx, version, 0)
	if err != nil {
		return name, err
	}
	defer r.Close()
	return PackText(ctx, r, put)
}

// SpoolText returns the Text that PackText stored in the spool under name.
func SpoolText(s record.Spool, name [32]byte) Text { return &spoolText{s, name} }

type spoolText struct {
	spool record.Spool
	name  [32]byte
}

// textPart is one segment of a text.
type textPart struct {
	name [32]byte
	size int64
}

// TextSegments returns the names of the segments that hold a text in the spool, excluding the index
// segment.
func TextSegments(ctx context.Context, s record.Spool, name [32]byte) ([][32]byte, error) {
	pieces, err := (&spoolText{s, name}).pieces(ctx)
	names := make([][32]byte, len(pieces))
	for i := range pieces {
		names[i] = pieces[i].name
	}
	return names, err
}

// readSegment fetches and decompresses one segment of a text.
func readSegment(ctx context.Context, spool record.Spool, name [32]byte) ([]byte, error) {
	data, err := spool.Get(ctx, name)
	if err != nil {
		return nil, record.SpoolError(ctx, "read the list", record.ListLost, err)
	}
	text, err := record.Decompress(data)
	if err != nil {
		return nil, fmt.Errorf("read the list: %w", err)
	}
	return text, nil
}

func (t *spoolText) pieces(ctx context.Context) ([]textPart, error) {
	text, err := readSegment(ctx, t.spool, t.name)
	if err != nil {
		return nil, err
	}
	var pieces []textPart
	for line := range strings.Lines(string(text)) {
		p := textPart{}
		digits, size, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "\t")
		n, err := hex.Decode(p.name[:], []byte(digits[:min(len(digits), 2*len(p.name))]))
		if err == nil {
			p.size, err = strconv.ParseInt(size, 10, 64)
		}
		if err != nil || n != len(p.name) || p.size < 0 || p.size > record.MaxDecompressed {
			return nil, errors.New("read the list: its index segment is malformed")
		}
		pieces = append(pieces, p)
	}
	return pieces, nil
}

func (t *spoolText) Stat(ctx context.Context) (size int64, version string, err error) {
	pieces, err := t.pieces(ctx)
	for i := range pieces {
		size += pieces[i].size
	}
	return size, hex.EncodeToString(t.name[:]), err
}

func (t *spoolText) Open(ctx context.Context, version string, off int64) (io.ReadCloser, error) {
	if version != hex.EncodeToString(t.name[:]) {
		return nil, changedError()
	}
	pieces, err := t.pieces(ctx)
	if err != nil {
		return nil, err
	}
	for len(pieces) > 0 && off >= pieces[0].size {
		off -= pieces[0].size
		pieces = pieces[1:]
	}
	return io.NopCloser(&spoolReader{ctx: ctx, spool: t.spool, pieces: pieces, skip: off}), nil
}

func (t *spoolText) Close() error { return nil }

// spoolReader reads the segments of a text in order.
type spoolReader struct {
	ctx    context.Context
	spool  record.Spool
	pieces []textPart // the segments not yet read
	skip   int64      // bytes to skip at the start of the next segment
	text   []byte
}

// Read implements io.Reader.
func (r *spoolReader) Read(p []byte) (int, error) {
	for len(r.text) == 0 {
		if len(r.pieces) == 0 {
			return 0, io.EOF
		}
		text, err := readSegment(r.ctx, r.spool, r.pieces[0].name)
		if err != nil {
			return 0, err
		}
		if int64(len(text)) != r.pieces[0].size {
			return 0, errors.New("read the list: a segment has an unexpected length")
		}
		r.text, r.skip, r.pieces = text[r.skip:], 0, r.pieces[1:]
	}
	n := copy(p, r.text)
	r.text = r.text[n:]
	return n, nil
}
