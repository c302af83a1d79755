package browse

import (
	"cmp"
	"context"
	"crypto/md5"
	"errors"
	"fmt"
	"hash"
	"io"
	"time"

	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// outagePause is the pause between two sets of attempts while a store is unavailable.
const outagePause = time.Second

// ErrNotObject is returned if a location must be one object, but is a directory or does not exist.
var ErrNotObject = errors.New("no object has this name")

var (
	errChanged   = errors.New("the object changed while it was read, so the output is incomplete")
	errNoVersion = errors.New("the read was interrupted, and cannot resume because the object has neither an ETag " +
		"nor a modification time")
)

// IsObject reports whether the location is a single object.
func (l *Location) IsObject() bool { return l.work.SingleKey != nil }

// WriteTo writes the content of a single object to w. After a transient error, or an outage that is
// shorter than patience, it continues where it stopped, provided that the object is unchanged. It fails
// after the last byte if the content does not match the object's size or MD5.
func (l *Location) WriteTo(ctx context.Context, w io.Writer, patience time.Duration) error {
	if !l.IsObject() {
		return ErrNotObject
	}
	d := &download{
		requests: l.requests, key: *l.work.SingleKey, out: w, notes: cmp.Or(l.env.Notes, io.Discard),
		patience: patience, sum: md5.New(),
	}
	if err := d.run(ctx); err != nil {
		return err
	}
	return d.verify()
}

// download writes one version of an object to a stream, from which no byte can be taken back.
type download struct {
	requests request.Client
	key      string
	out      io.Writer
	notes    io.Writer     // receives a line for each outage
	patience time.Duration // how long an outage may last; 0 allows only the usual attempts

	version      store.Object // the response that supplied the first byte
	written      int64        // the number of bytes written to out
	sum          hash.Hash    // the MD5 of those bytes
	failingSince time.Time    // the time of the first failure after the latest byte; zero if there is none
	announced    bool         // the current outage has been written to notes
}

// run writes the whole object. request.Client.Retry waits for outages only within a task, so run
// repeats it.
func (d *download) run(ctx context.Context) error {
	storeWasUp := false
	for {
		var final error // an error that Retry must not act on
		err := d.requests.Retry(ctx, func() (retry error) {
			retry, final = d.attempt(ctx)
			return retry
		})
		switch {
		case err == nil:
			return final
		case !request.IsUnavailable(err), d.patience == 0:
			return err
		case d.written == 0 && storeWasUp: // Only this object fails, and starting again loses nothing.
			return err
		case d.written == 0:
			_, statErr := d.requests.Source().StatOnce(ctx, d.key)
			storeWasUp = statErr == nil
		}
		if !d.announced && !storeWasUp {
			d.announced = true
			_, _ = fmt.Fprintf(d.notes, "the store is unavailable; waiting for up to %s to resume\n", d.patience)
		}
		if err := d.requests.Pause(ctx, outagePause); err != nil {
			return err
		}
	}
}

// attempt writes the rest of the object. It returns a failure as retry if another attempt may follow,
// and as final otherwise.
func (d *download) attempt(ctx context.Context) (retry, final error) {
	body, err := d.open(ctx)
	if err != nil {
		return d.failed(err)
	}
	defer body.Close()
	buffer := make([]byte, 256<<10)
	for {
		n, readErr := body.Read(buffer)
		if err := d.write(buffer[:n]); err != nil {
			return nil, err
		}
		switch {
		case readErr == io.EOF: //nolint:errorlint // a wrapped EOF is a lost connection
			return nil, nil
		case request.IsUnavailable(readErr) && d.written == d.version.Size: // Nothing is missing.
			return nil, nil
		case readErr != nil:
			return d.failed(readErr)
		}
	}
}

// open returns the bytes that have not been written yet. Until the first byte is written, any version
// of the object will do.
func (d *download) open(ctx context.Context) (body io.ReadCloser, err error) {
	source := d.requests.Source()
	if d.written == 0 {
		body, d.version, err = source.Open(ctx, d.key, store.OpenOptions{Length: -1})
		return body, err
	}
	if d.version.ETag == "" && d.version.ModTime.IsZero() {
		return nil, errNoVersion
	}
	body, now, err := source.Open(ctx, d.key, store.OpenOptions{Offset: d.written, Length: -1, IfMatch: d.version.ETag})
	switch class := store.ClassOf(err); {
	case class == store.Precondition, class == store.Changed, class == store.NotFound:
		return nil, errChanged
	case err != nil:
		return nil, err
	case !isSameVersion(&d.version, &now): // Files have no conditional reads, and some servers ignore them.
		_ = body.Close() // It has not been read.
		return nil, errChanged
	}
	return body, nil
}

// isSameVersion reports whether two responses describe the same content.
func isSameVersion(first, now *store.Object) bool {
	switch {
	case now.Size != first.Size:
		return false
	case now.ETag != "" && first.ETag != "":
		return now.ETag == first.ETag
	case now.Identity != first.Identity: // Another file has taken the name.
		return false
	}
	return !now.ModTime.IsZero() && now.ModTime.Equal(first.ModTime)
}

// write passes bytes on, which ends any outage.
func (d *download) write(p []byte) error {
	if len(p) == 0 {
		return nil
	}
	d.sum.Write(p)
	d.written += int64(len(p))
	d.failingSince, d.announced = time.Time{}, false
	_, err := d.out.Write(p)
	return err
}

// failed returns the results of attempt for an error of the store.
func (d *download) failed(err error) (retry, final error) {
	switch {
	case errors.Is(err, errChanged), errors.Is(err, errNoVersion):
		return nil, err
	case request.IsUnavailable(err):
	case d.written > 0: // Reading on could not repair bytes that were corrupt.
		return nil, err
	default:
		return err, nil
	}
	if d.failingSince.IsZero() {
		d.failingSince = time.Now()
	}
	if d.patience > 0 && time.Since(d.failingSince) >= d.patience {
		return nil, fmt.Errorf("the store has been unavailable for %s, so the output is incomplete: %w", d.patience, err)
	}
	return err, nil
}

// verify compares the written bytes with the object's size and MD5.
func (d *download) verify() error {
	switch o := &d.version; {
	case o.Size >= 0 && d.written != o.Size:
		return fmt.Errorf("read %d bytes, but the object has %d", d.written, o.Size)
	case o.Sums.MD5 != "" && o.Sums.MD5 != string(d.sum.Sum(nil)):
		return errors.New("the content does not match the object's MD5, so the output is corrupt")
	}
	return nil
}
