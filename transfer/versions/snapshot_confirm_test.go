package versions

import (
	"errors"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestReadConfirmsTheChosenVersion(t *testing.T) {
	listed := store.Object{ETag: "e", ModTime: time.Unix(1, 0)}
	isRejected := func(id string, read *store.Object, err error) bool {
		return !errors.Is(choice{id: id, etag: listed.ETag, written: listed.ModTime}.confirm("k", read, err), err)
	}
	for name, c := range map[string]struct {
		id   string
		read store.Object
		err  error
		want bool
	}{
		"unchanged":              {"null", listed, nil, false},
		"other ETag":             {"null", store.Object{ETag: "x", ModTime: listed.ModTime}, nil, true},
		"other time":             {"null", store.Object{ETag: "e"}, nil, true},
		"an ID cannot be reused": {"v", store.Object{}, nil, false},
		"failed condition":       {"null", store.Object{}, &store.Error{Class: store.Precondition}, true},
		"deleted":                {"v", store.Object{}, &store.Error{Class: store.NotFound}, true},
		"other failure":          {"null", store.Object{}, errors.New("timeout"), false},
	} {
		if got := isRejected(c.id, &c.read, c.err); got != c.want {
			t.Errorf("%s: isRejected = %v, want %v", name, got, c.want)
		}
	}
}
