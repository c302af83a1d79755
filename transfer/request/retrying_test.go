package request

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestRetryingHasTheErrorWhileTheOperationLasts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var retrying Retrying
		var seen string
		end := time.Now().Add(time.Minute)
		err := Plain(nil).Retry(retrying.Track(t.Context(), "j"), func() error {
			seen = store.Brief(retrying.Errors()["j"])
			if time.Now().After(end) {
				return nil
			}
			return &store.Error{Op: "list", Class: store.Throttled, Status: 503, RequestID: "1", Err: errors.New("busy")}
		})
		if want := "HTTP 503: busy"; err != nil || seen != want {
			t.Errorf("Retry() = %v, and its last attempt saw %q; want nil and %q", err, seen, want)
		}
		if left := retrying.Errors(); len(left) > 0 {
			t.Errorf("Errors() = %v after the operation, want none", left)
		}
	})
}
