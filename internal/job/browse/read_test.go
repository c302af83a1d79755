package browse

import (
	"bytes"
	"context"
	"crypto/md5"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

const content = "0123456789"

var errDown = &store.Error{Op: "open", Class: store.Transient, Err: errors.New("connection refused")}

// flakySource has one object. Each read ends after perRead bytes, and starts an outage.
type flakySource struct {
	store.Source
	object    store.Object
	perRead   int
	outage    time.Duration
	change    func(*flakySource) // is called when an outage starts; may be nil
	openErr   error              // fails every read, but no Stat
	endErr    error              // replaces the io.EOF after the last byte
	downUntil time.Time
}

func (s *flakySource) Stat(context.Context, string) (store.Object, error) {
	if time.Now().Before(s.downUntil) {
		return store.Object{}, errDown
	}
	return s.object, nil
}

// Open ignores IfMatch, as some servers do.
func (s *flakySource) Open(ctx context.Context, key string, opts store.OpenOptions) (io.ReadCloser, store.Object, error) {
	o, err := s.Stat(ctx, key)
	if err := errors.Join(err, s.openErr); err != nil {
		return nil, o, err
	}
	rest, end := content[opts.Offset:], s.endErr
	if len(rest) > s.perRead {
		rest, end = rest[:s.perRead], errDown
		s.downUntil = time.Now().Add(s.outage)
		if s.change != nil {
			s.change(s)
		}
	}
	if end == nil {
		end = io.EOF
	}
	return io.NopCloser(io.MultiReader(strings.NewReader(rest), iotest.ErrReader(end))), o, nil
}

func TestDownload(t *testing.T) {
	const patience = 10 * time.Minute
	tagged := store.Object{Size: int64(len(content)), ETag: "a", ModTime: time.Unix(1, 0)}
	file := store.Object{Size: tagged.Size, ModTime: tagged.ModTime, Identity: 1}
	failing := func(class store.Class) error {
		return &store.Error{Op: "open", Class: class, Err: errors.New("it failed")}
	}
	for name, c := range map[string]struct {
		source    flakySource
		startDown time.Duration
		want      string // the output
		wantErr   string
		within    time.Duration // the longest that it may take; 0 means any time
	}{
		"outages that add up to more than the patience": {
			source: flakySource{object: tagged, perRead: 3, outage: 9 * time.Minute}, want: content},
		"more lost connections than attempts": {source: flakySource{object: file, perRead: 1}, want: content},
		"an outage before the first byte": {
			source: flakySource{object: tagged, perRead: 99}, startDown: time.Minute, want: content},
		"an outage beyond the patience": {source: flakySource{object: tagged, perRead: 4, outage: time.Hour},
			want: "0123", wantErr: "unavailable for 10m0s", within: patience + 10*time.Second},
		"an object that fails while the store is up": {
			source: flakySource{object: tagged, openErr: errDown}, wantErr: "refused", within: time.Minute},
		"a denied read": {source: flakySource{object: tagged, openErr: failing(store.Auth)}, wantErr: "it failed", within: 1},
		"a connection that is lost after the last byte": {
			source: flakySource{object: tagged, perRead: 99, endErr: errDown}, want: content, within: 1},
		"a checksum that fails after the last byte": {
			source: flakySource{object: tagged, perRead: 99, endErr: failing(store.Mismatch)}, want: content, wantErr: "it failed"},
		"another ETag": {source: flakySource{object: tagged, perRead: 4, change: func(s *flakySource) { s.object.ETag = "b" }},
			want: "0123", wantErr: "changed"},
		"the same ETag at another time": {
			source: flakySource{object: tagged, perRead: 4, change: func(s *flakySource) { s.object.ModTime = time.Now() }},
			want:   content},
		"another size": {source: flakySource{object: file, perRead: 4, change: func(s *flakySource) { s.object.Size++ }},
			want: "0123", wantErr: "changed"},
		"another time": {
			source: flakySource{object: file, perRead: 4, change: func(s *flakySource) { s.object.ModTime = time.Now() }},
			want:   "0123", wantErr: "changed"},
		"another inode": {source: flakySource{object: file, perRead: 4, change: func(s *flakySource) { s.object.Identity++ }},
			want: "0123", wantErr: "changed"},
		"a failed condition": {
			source: flakySource{object: tagged, perRead: 4, change: func(s *flakySource) { s.openErr = failing(store.Precondition) }},
			want:   "0123", wantErr: "changed"},
		"no sign of the version": {
			source: flakySource{object: store.Object{Size: tagged.Size}, perRead: 4}, want: "0123", wantErr: "cannot resume"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var out bytes.Buffer
				began := time.Now()
				c.source.downUntil = began.Add(c.startDown)
				d := &download{requests: request.Plain(&c.source), out: &out, notes: io.Discard, patience: patience, sum: md5.New()}
				err := d.run(t.Context())
				if (err == nil) != (c.wantErr == "") || err != nil && !strings.Contains(err.Error(), c.wantErr) {
					t.Errorf("run() = %v, want an error with %q, or none if that is empty", err, c.wantErr)
				}
				if out.String() != c.want {
					t.Errorf("run wrote %q, want %q", &out, c.want)
				}
				if took := time.Since(began); c.within > 0 && took > c.within {
					t.Errorf("run took %v, want at most %v", took, c.within)
				}
			})
		})
	}
}
