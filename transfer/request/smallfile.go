package request

import (
	"context"
	"errors"
	"time"

	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// errDeclined ends a call that the store left to another method. The layers count it neither as a
// success nor as a failure.
var errDeclined = Canceled(errors.New("the store declined the call"))

// isUnsent reports whether err ended a call that the store never handled.
func isUnsent(err error) bool { return IsStale(err) || errors.Is(err, errDeclined) }

// ReadSmall calls the method of store.SmallFileReader. It returns false if the store has no such method.
func (s Store) ReadSmall(key string, content []byte) (o store.Object, attrs store.FileAttrs, ok bool) {
	from, ok := s.Raw.(store.SmallFileReader)
	if !ok {
		return o, attrs, false
	}
	began := s.begin(OpGet)
	o, attrs, ok = from.ReadSmall(key, content)
	if !ok {
		s.end(OpGet, began, errDeclined)
		return o, attrs, false
	}
	s.end(OpGet, began, nil)
	s.transferred(len(content), false)
	limit.ReportProgress(s.client.task.lease, len(content))
	return o, attrs, true
}

// PutBundle calls the method of store.BundleWriter. The layers see one Put for each file. The
// caller is expected to retry the files that fail.
func (s Store) PutBundle(ctx context.Context, files []store.BundledFile) {
	var began time.Time
	for range files {
		began = s.begin(OpPut)
	}
	s.Raw.(store.BundleWriter).PutBundle(ctx, files)
	for i := range files {
		s.transferred(len(files[i].Content), true)
		err := files[i].Err
		s.end(OpPut, began, err)
		if err != nil && retryable(err) {
			s.client.logAttempt(store.Attempt{Err: err, Number: 1, Retry: true})
			s.client.countRetry(err)
		}
	}
}
