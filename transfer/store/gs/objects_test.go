package gs

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func put(t *testing.T, s store.Destination, key string, content []byte, opts store.PutOptions) store.Object {
	t.Helper()
	o, err := s.Put(t.Context(), key, store.Body{Bytes: content, Size: int64(len(content))}, opts)
	if err != nil {
		t.Fatalf("Put(%q) error = %v, want nil", key, err)
	}
	return o
}

func statOf(t *testing.T, s store.Source, key string) store.Object {
	t.Helper()
	o, err := s.Stat(t.Context(), key)
	if err != nil {
		t.Fatalf("Stat(%q) error = %v, want nil", key, err)
	}
	return o
}

func TestFit(t *testing.T) {
	s := &Store{}
	keyed := &Store{opts: options{kmsKey: "projects/p/locations/l/keyRings/r/cryptoKeys/k"}}
	for name, c := range map[string]struct {
		s    *Store
		from store.Metadata
		want store.Metadata
		lost string
	}{
		"all kept": {s, store.Metadata{ContentType: "a/b", User: map[string]string{"k": "v"}, Access: store.AccessPublicRead, Encryption: store.EncryptionStore},
			store.Metadata{ContentType: "a/b", User: map[string]string{"k": "v"}, Access: store.AccessPublicRead, Encryption: store.EncryptionStore}, ""},
		"Expires":      {s, store.Metadata{Expires: "Wed, 21 Oct 2037 07:28:00 GMT"}, store.Metadata{}, `header "Expires"`},
		"tags":         {s, store.Metadata{Tags: map[string]string{"a": "b"}}, store.Metadata{Tags: map[string]string{}}, `tag "a"`},
		"archive":      {s, store.Metadata{Class: store.StorageClass{Name: "GLACIER", Tier: store.TierArchive}}, store.Metadata{Class: classArchive}, "stored as ARCHIVE"},
		"deep archive": {s, store.Metadata{Class: store.StorageClass{Name: "ColdArchive", Tier: store.TierDeepArchive}}, store.Metadata{Class: classArchive}, "stored as ARCHIVE"},
		"cold":         {s, store.Metadata{Class: store.StorageClass{Name: "GLACIER_IR", Tier: store.TierCold}}, store.Metadata{Class: classes()[2]}, ""},
		"own archive":  {s, store.Metadata{Class: classArchive}, store.Metadata{Class: classArchive}, ""},
		"infrequent":   {s, store.Metadata{Class: store.StorageClass{Name: "IA", Tier: store.TierInfrequent}}, store.Metadata{Class: classes()[1]}, ""},
		"KMS":          {s, store.Metadata{Encryption: store.EncryptionKMS}, store.Metadata{}, "kms_key"},
		"KMS and key":  {keyed, store.Metadata{Encryption: store.EncryptionKMS}, store.Metadata{Encryption: store.EncryptionKMS}, ""},
		"public write": {s, store.Metadata{Access: store.AccessPublicWrite}, store.Metadata{}, "access"},
		"large":        {s, store.Metadata{User: map[string]string{"big": strings.Repeat("x", 8<<10)}}, store.Metadata{User: map[string]string{}}, `metadata "big"`},
	} {
		got, lost := c.s.Fit(c.from)
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%s: metadata mismatch (-want +got):\n%s", name, diff)
		}
		if (len(lost) > 0) != (c.lost != "") || len(lost) > 1 || len(lost) == 1 && !strings.Contains(lost[0].String(), c.lost) {
			t.Errorf("%s: lost %v, want %q", name, lost, c.lost)
		}
		if _, again := c.s.Fit(got); len(again) > 0 {
			t.Errorf("%s: what was kept loses %v", name, again)
		}
	}
}

// TestWhatIsSent looks at requests whose effect no server here can show: keys of the key service, and who is billed.
func TestWhatIsSent(t *testing.T) {
	const key = "projects/p/locations/l/keyRings/r/cryptoKeys/k"
	var seen []string
	s := answering(t, func(w http.ResponseWriter, r *http.Request) {
		q := r.URL.Query()
		seen = append(seen, q.Get("kmsKeyName")+q.Get("destinationKmsKeyName")+r.Header.Get("X-Goog-Encryption-Kms-Key-Name")+" "+
			q.Get("predefinedAcl")+q.Get("destinationPredefinedAcl")+r.Header.Get("X-Goog-Acl")+" "+r.Header.Get("X-Goog-User-Project"))
		_, _ = io.Copy(io.Discard, r.Body)
		object := fmt.Sprintf(`{"name":"k","size":"1","generation":"7","kmsKeyName":%q}`, key+"/cryptoKeyVersions/1")
		switch {
		case q.Has("uploads"):
			_, _ = io.WriteString(w, "<InitiateMultipartUploadResult><UploadId>id</UploadId></InitiateMultipartUploadResult>")
		case strings.Contains(r.URL.Path, "rewriteTo"):
			_, _ = io.WriteString(w, `{"done":true,"resource":`+object+`}`)
		default:
			_, _ = io.WriteString(w, object)
		}
	})
	s.opts.kmsKey, s.opts.project = key, "payer"
	opts := store.PutOptions{Meta: store.Metadata{Access: store.AccessAuthenticated, Encryption: store.EncryptionKMS}}
	put(t, s, "k", []byte("x"), opts)
	if _, err := s.CreateUpload(t.Context(), "k", opts); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Copy(t.Context(), s, store.Object{Key: "from"}, "k", opts); err != nil {
		t.Fatal(err)
	}
	want := []string{key + " authenticatedRead payer", key + " authenticated-read payer", key + " authenticatedRead payer"}
	if diff := cmp.Diff(want, seen); diff != "" {
		t.Errorf("requests mismatch (-want +got):\n%s", diff)
	}
	if m := statOf(t, s, "k").Meta; m.Encryption != store.EncryptionKMS {
		t.Errorf("metadata = %+v, want KMS encryption", m)
	}
}

// TestAnswersToWritesThatLie: what the server says it took is held against what was sent.
func TestAnswersToWritesThatLie(t *testing.T) {
	for answer, class := range map[string]store.Class{
		`{"name":"k","size":"2","generation":"7"}`: store.Mismatch, `{"name":"k","size":"1"}`: store.Transient, `{}`: store.Transient, `x`: store.Transient,
	} {
		s := answering(t, func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			_, _ = io.WriteString(w, answer)
		})
		if _, err := s.Put(t.Context(), "k", store.Body{Bytes: []byte("x"), Size: 1}, store.PutOptions{}); store.ClassOf(err) != class {
			t.Errorf("put answered by %s: %v", answer, err)
		}
	}
	for answer, class := range map[string]store.Class{
		xmlRefusal("InternalError", "failed after all"): store.Transient, xmlRefusal("NoSuchUpload", "gone"): store.NotFound, "<html/>": store.Transient,
	} {
		s := answering(t, func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			_, _ = io.WriteString(w, answer)
		})
		if _, err := s.CompleteUpload(t.Context(), "k", "id", []store.Part{{Number: 1, Size: 1, ETag: "e"}}, store.PutOptions{}); store.ClassOf(err) != class {
			t.Errorf("complete answered by %s: %v", answer, err)
		}
	}
	endless := answering(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, `{"done":false}`) })
	if _, err := endless.Copy(t.Context(), endless, store.Object{Key: "a"}, "b", store.PutOptions{}); store.ClassOf(err) != store.Transient {
		t.Errorf("copy without a token: %v", err)
	}
}

// TestMetadataThatIsTooLarge is refused before anything is sent.
func TestMetadataThatIsTooLarge(t *testing.T) {
	s := answering(t, func(http.ResponseWriter, *http.Request) { t.Error("something was sent") })
	opts := store.PutOptions{Meta: store.Metadata{User: map[string]string{"a": strings.Repeat("x", maxMetadata)}}}
	if _, err := s.Put(t.Context(), "k", store.Body{}, opts); store.ClassOf(err) != store.Permanent {
		t.Errorf("Put() error = %v, want class permanent", err)
	}
	if _, err := s.CreateUpload(t.Context(), "k", opts); store.ClassOf(err) != store.Permanent {
		t.Errorf("create upload: %v", err)
	}
	bad := store.PutOptions{Condition: store.Condition{ETag: "not a generation"}}
	if _, err := s.Put(t.Context(), "k", store.Body{}, bad); store.ClassOf(err) != store.Permanent {
		t.Errorf("Put() with an invalid condition: error = %v, want class permanent", err)
	}
}
