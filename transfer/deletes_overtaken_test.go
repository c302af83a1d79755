package transfer

import (
	"io"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/record"
)

func TestRemovalFoundNoExtra(t *testing.T) {
	atSource := removal{why: record.CodeKeptAtSource.Text()}
	for name, c := range map[string]struct {
		removal       removal
		key           string
		history, want bool
	}{
		"deleted meanwhile":       {removal{gone: true}, "a", false, true},
		"hidden by a marker":      {removal{gone: true}, "a", true, false},
		"created at the source":   {atSource, "a", true, true},
		"an alias at the source":  {atSource, "a/", false, false},
		"changed after listing":   {removal{why: record.CodeKeptChanged.Text()}, "a", false, false},
		"the request has failed":  {removal{gone: true, err: io.ErrUnexpectedEOF}, "a", false, false},
		"deleted by this request": {removal{asked: true}, "a", false, false},
	} {
		if got := c.removal.foundNoExtra(c.key, c.history); got != c.want {
			t.Errorf("%s: foundNoExtra() = %t, want %t", name, got, c.want)
		}
	}
}
