package catalog_test

import (
	"errors"
	"testing"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/leaf/catalog"
	"github.com/bucketbrigade/brigade/notify"
	"github.com/bucketbrigade/brigade/test/chinese"
)

func TestErrorsOfInputAndDeliveryAreTranslated(t *testing.T) {
	errs := []error{
		&notify.DeliveryError{To: "a@example.com", Err: errors.New("dial failed: dial tcp 127.0.0.1:25: connect: connection refused")},
		&notify.HookError{Name: "w1", Err: errors.New("status 403: " + chinese.Denied)},
	}
	for _, line := range []string{
		"id: a/b", "delete: {max: 0}", "delete: {max_share: 200%}", "filter: {min_age: 3x}", "filter: {min_size: 1x}",
		"schedule: {every: 1s}",
	} {
		_, err := conf.Parse("job.yaml", []byte("source: {url: /a}\ndestination: {url: /b}\n"+line))
		if err == nil {
			t.Fatalf("%q is valid, want an error", line)
		}
		errs = append(errs, err)
	}
	for _, err := range errs {
		chinese.WantText(t, err.Error(), catalog.Translate(catalog.Chinese, err.Error()), "id", "off", "never")
	}
}
