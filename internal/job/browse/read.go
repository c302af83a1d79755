package browse

import (
	"context"
	"crypto/md5"
	"errors"
	"fmt"
	"io"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// ErrNotObject is returned if a location must be one object, but is a directory or does not exist.
var ErrNotObject = errors.New("no object has this name")

// IsObject reports whether the location is a single object.
func (l *Location) IsObject() bool { return l.work.SingleKey != nil }

// WriteTo writes the content of a single object to w. After a transient error it continues where it
// stopped, provided that the object is unchanged. It fails after the last byte if the content does not
// match the object's size or MD5.
func (l *Location) WriteTo(ctx context.Context, w io.Writer) error {
	if !l.IsObject() {
		return ErrNotObject
	}
	key, source := *l.work.SingleKey, l.requests.Source()
	var first *store.Object
	var written int64
	var writeErr error
	sum, buffer := md5.New(), make([]byte, 256<<10)
	err := l.requests.Retry(ctx, func() error {
		opts := store.OpenOptions{Offset: written, Length: -1}
		if first != nil {
			opts.IfMatch = first.ETag
			if written == first.Size {
				return nil
			}
		}
		body, o, err := source.Open(ctx, key, opts)
		if err != nil {
			return err
		}
		defer body.Close()
		if first == nil {
			first = &o
		} else if o.Size != first.Size || !o.ModTime.Equal(first.ModTime) {
			return &store.Error{Op: "open", Key: key, Class: store.Permanent, Err: errors.New("the object changed while it was read")}
		}
		for {
			n, err := body.Read(buffer)
			sum.Write(buffer[:n])
			written += int64(n)
			if _, writeErr = w.Write(buffer[:n]); writeErr != nil || errors.Is(err, io.EOF) {
				return nil
			}
			if err != nil {
				return err
			}
		}
	})
	switch {
	case err != nil || writeErr != nil:
		return errors.Join(err, writeErr)
	case first.Size >= 0 && written != first.Size:
		return fmt.Errorf("read %d bytes, but the object has %d", written, first.Size)
	case first.Sums.MD5 != "" && first.Sums.MD5 != string(sum.Sum(nil)):
		return errors.New("the content does not match the object's MD5, so the output is corrupt")
	}
	return nil
}
