package keylist

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/bucketbrigade/brigade/transfer/listformat"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// OpenStored returns the bytes of a list as they are stored, for a caller that reads them once and
// keeps a copy. Unlike Text.Open, it needs no version.
func OpenStored(ctx context.Context, t Text) (io.ReadCloser, error) {
	switch t := t.(type) {
	case fileText:
		return t.openStored()
	case *storeText:
		return t.openStored(ctx)
	}
	_, version, err := t.Stat(ctx)
	if err != nil {
		return nil, err
	}
	return t.Open(ctx, version, 0)
}

func (t fileText) openStored() (io.ReadCloser, error) {
	size, _, err := t.statFile()
	if err == nil {
		err = formatError(listformat.CheckSize(size))
	}
	if err != nil {
		return nil, err
	}
	f, err := os.Open(t.path)
	if err != nil {
		return nil, fmt.Errorf("open the list: %w", err)
	}
	return f, nil
}

// openStored measures the list first, so that one without an end is refused before it takes any room
// on disk, and one that is cut off is not mistaken for the whole.
func (t *storeText) openStored(ctx context.Context) (io.ReadCloser, error) {
	o, err := t.s.Stat(ctx, t.key)
	if err != nil {
		return nil, fmt.Errorf("stat the list: %w", err)
	}
	if err := listformat.CheckSize(o.Size); err != nil {
		return nil, formatError(err)
	}
	r, _, err := t.s.Open(ctx, t.key, store.OpenOptions{Length: -1})
	if err != nil {
		return nil, fmt.Errorf("read the list: %w", err)
	}
	return &sizedReader{r, o.Size}, nil
}

// sizedReader fails unless its input has the expected size.
type sizedReader struct {
	io.ReadCloser
	left int64
}

// Read implements io.Reader.
func (r *sizedReader) Read(p []byte) (int, error) {
	n, err := r.ReadCloser.Read(p)
	r.left -= int64(n)
	endedEarly := err == io.EOF && r.left > 0 //nolint:errorlint // as readers return it
	if r.left < 0 || endedEarly {
		return 0, &store.Error{Op: "read list", Class: store.Transient,
			Err: errors.New("the size of the list changed between two requests; download it and use the local file")}
	}
	return n, err
}

// ConvertKeys returns a temporary copy of a key list in the list format.
func ConvertKeys(ctx context.Context, file io.Reader, form listformat.Form) (Text, error) {
	return TempText(ctx, func(w io.Writer) error {
		text, _, err := listformat.NewFormed(file, form)
		if err == nil {
			_, err = io.Copy(w, text)
		}
		return formatError(err)
	})
}
