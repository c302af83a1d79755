package s3

import (
	"cmp"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// brokenPaging lists keys in pages of two. faults says how it treats each way to continue a listing.
func brokenPaging(keys []string, faults map[string]string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var after, token string
		for name, fault := range faults {
			switch value := r.URL.Query().Get(name); {
			case value == "" || fault == "ignored":
			case fault == "rejected":
				refuse(w, 400, "InvalidRequest", "incorrect "+name)
				return
			case fault == "empty":
				after = keys[len(keys)-1]
			case fault == "repeated":
				after, token = value, value
			default:
				after = value
			}
		}
		rest := keys[slices.Index(keys, after)+1:]
		inner := entries(rest...)
		if len(rest) > 2 {
			inner = entries(rest[:2]...) + more(cmp.Or(token, rest[1]))
		}
		_, _ = io.WriteString(w, listing(inner))
	}
}

func TestListingResumesWithoutItsToken(t *testing.T) {
	all := strings.Fields("a b c d e f g h i")
	for token := range strings.FieldsSeq("rejected ignored repeated") {
		for startAfter := range strings.FieldsSeq("works rejected ignored empty") {
			for marker := range strings.FieldsSeq("works rejected ignored empty") {
				faults := map[string]string{"continuation-token": token, "start-after": startAfter, "marker": marker}
				works := startAfter == "works" || marker == "works"
				s := openFake(t, "", brokenPaging(all, faults))
				keys, err := listAll(t.Context(), s.List(store.ListOptions{Whole: true}))
				if (err == nil) != works || works && !slices.Equal(keys, all) {
					t.Errorf("%v: listing = %q, %v, want success with all keys: %v", faults, keys, err, works)
				}
				if got, want := s.reads.firstVersion.Load(), works && startAfter != "works"; got != want {
					t.Errorf("%v: switched to V1: %v, want %v", faults, got, want)
				}
				keys, err = listAll(t.Context(), s.List(store.ListOptions{From: store.Next("b")}))
				if works && (err != nil || !slices.Equal(keys, all[2:])) {
					t.Errorf("%v: listing after b = %q, %v, want %q", faults, keys, err, all[2:])
				}
			}
		}
	}
}

func TestListingDoesNotResumePastALateKey(t *testing.T) {
	s := openFake(t, "", func(w http.ResponseWriter, r *http.Request) {
		inner := entries("a", "c") + more("t")
		if r.URL.Query().Has("continuation-token") {
			inner = entries("b", "d") + more("t")
		} else if r.URL.Query().Has("start-after") {
			inner = entries("d")
		}
		_, _ = io.WriteString(w, listing(inner))
	})
	if keys, err := listAll(t.Context(), s.List(store.ListOptions{})); err == nil {
		t.Errorf("listing = %q, want an error, because b is out of order", keys)
	}
}

func TestPartWithoutETagIsRetried(t *testing.T) {
	if _, err := wire.PartOf("upload part", "k", 1, 1, "", store.Checksums{}); !store.Retryable(err) {
		t.Errorf("PartOf() without an ETag = %v, want a retryable error", err)
	}
}
