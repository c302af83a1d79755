//go:build integration

package bos

import (
	"fmt"
	"io"
	"testing"

	"github.com/baidubce/bce-sdk-go/bce"
	vendor "github.com/baidubce/bce-sdk-go/services/bos"
	"github.com/baidubce/bce-sdk-go/services/bos/api"
	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// kinds fills a bucket with an object of each kind that the vendor has.
func kinds(t *testing.T, at place) {
	t.Helper()
	c := vendorOf(t, at)
	put := func(key, text, class string) {
		if _, err := c.PutObjectFromString(at.bucket, key, text, &api.PutObjectArgs{StorageClass: class}); err != nil {
			t.Fatal(err)
		}
	}
	put("archived", "archived", "ARCHIVE")
	put("dir/", "", "")
	put("normal", "normal", "STANDARD_IA")
	body, err := bce.NewBodyFromString("appended")
	if err == nil {
		_, err = c.AppendObject(at.bucket, "appended", body, nil)
	}
	if err == nil {
		err = c.PutSymlink(at.bucket, "normal", "link", nil)
	}
	if err != nil {
		t.Fatal(err)
	}
	up, err := c.BasicInitiateMultipartUpload(at.bucket, "parts")
	if err != nil {
		t.Fatal(err)
	}
	etag, err := c.UploadPartFromBytes(at.bucket, "parts", up.UploadId, 1, []byte("parts"), nil)
	if err == nil {
		_, err = c.CompleteMultipartUploadFromStruct(at.bucket, "parts", up.UploadId, &api.CompleteMultipartUploadArgs{Parts: []api.UploadInfoType{{PartNumber: 1, ETag: etag}}})
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestKindsOfObjects(t *testing.T) {
	_, at := newPlace(t)
	kinds(t, at)
	s := openWith(t, at.config("", store.RoleSource))
	want := []row{
		{"appended", store.KindObject, 8, false, false, "STANDARD"}, {"archived", store.KindObject, 8, true, true, "ARCHIVE"},
		{"dir/", store.KindDir, 0, true, false, "STANDARD"}, {"link", store.KindObject, 6, true, false, "STANDARD_IA"},
		{"normal", store.KindObject, 6, true, false, "STANDARD_IA"}, {"parts", store.KindObject, 5, false, false, "STANDARD"},
	}
	listed := rowsOf(t, s)
	var looked []row
	for i, r := range listed {
		o, err := s.Stat(t.Context(), r.Key)
		if err != nil || len(o.Sums.CRC64ECMA) != 8 || o.Sums.PartsMD5 != "" || o.Meta.Class.Tier == "" {
			t.Errorf("Stat(%q) = %+v, %v, want a CRC64ECMA, a storage tier and no PartsMD5", r.Key, o, err)
			continue
		}
		looked = append(looked, row{r.Key, o.Kind, o.Size, o.Sums.MD5 != "", o.Archived, o.Meta.Class.Name})
		listed[i].Class = looked[i].Class
	}
	if diff := cmp.Diff(want, looked); diff != "" {
		t.Errorf("stat differs (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff(want, listed); diff != "" {
		t.Errorf("listing differs (-want +got):\n%s", diff)
	}
	if r, _, err := s.Open(t.Context(), "link", store.OpenOptions{Length: -1}); err != nil {
		t.Errorf("open a link: %v", err)
	} else if text, err := io.ReadAll(r); err != nil || string(text) != "normal" || r.Close() != nil {
		t.Errorf("a link shows %q, %v", text, err)
	}
}

// TestVendorReadsWhatIsWritten: the vendor's SDK finds all that was written, where it looks for it.
func TestVendorReadsWhatIsWritten(t *testing.T) {
	_, at := newPlace(t)
	s, c := openWith(t, at.config("", store.RoleDestination)), vendorOf(t, at)
	meta := store.Metadata{
		ContentType: "text/x", CacheControl: "no-store", ContentDisposition: "inline", ContentEncoding: "br", ContentLanguage: "de", Expires: "Wed, 21 Oct 2037 07:28:00 GMT",
		User: map[string]string{"who": "me"}, Class: store.StorageClass{Name: "COLD", Tier: store.TierCold}, Tags: map[string]string{"a": "b c"},
		Access: store.AccessPublicRead, Encryption: store.EncryptionStore,
	}
	opts := store.PutOptions{Meta: meta}
	if _, err := s.Put(t.Context(), "whole +&ü", store.Body{Bytes: []byte("x"), Size: 1}, opts); err != nil {
		t.Fatal(err)
	}
	id, err := s.CreateUpload(t.Context(), "parts", opts)
	if err != nil {
		t.Fatal(err)
	}
	part, err := s.UploadPart(t.Context(), "parts", id, 1, store.Body{Bytes: []byte("x"), Size: 1})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.CompleteUpload(t.Context(), "parts", id, []store.Part{part}, opts); err != nil {
		t.Fatal(err)
	}
	from, err := s.Stat(t.Context(), "parts")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.Copy(t.Context(), s, from, "copied", opts); err != nil {
		t.Fatal(err)
	}
	for _, key := range []string{"whole +&ü", "parts", "copied"} {
		m, err := c.GetObjectMeta(at.bucket, key)
		if err != nil {
			t.Fatal(err)
		}
		if m.ContentType != "text/x" || m.CacheControl != "no-store" || m.ContentDisposition != "inline" || m.ContentEncoding != "br" || m.ContentLanguage != "de" ||
			m.Expires != meta.Expires || m.UserMeta["Who"] != "me" || m.StorageClass != "COLD" || m.Encryption.ServerSideEncryption != "AES256" {
			t.Errorf("%s: SDK metadata = %+v, want the headers, user metadata, class and encryption that were written", key, m)
		}
		if tags, err := c.GetObjectTag(at.bucket, key); err != nil || fmt.Sprint(tags) != "map[a:b c]" {
			t.Errorf("GetObjectTag(%q) = %v, %v, want map[a:b c]", key, tags, err)
		}
		if acl, err := c.GetObjectAcl(at.bucket, key); err != nil || len(acl.AccessControlList) != 2 {
			t.Errorf("GetObjectAcl(%q) = %+v, %v, want 2 grants", key, acl, err)
		}
		if text, err := io.ReadAll(mustGet(t, c, at, key)); err != nil || string(text) != "x" {
			t.Errorf("content of %s = %q, %v, want \"x\"", key, text, err)
		}
	}
}

func mustGet(t *testing.T, c *vendor.Client, at place, key string) io.Reader {
	t.Helper()
	r, err := c.BasicGetObject(at.bucket, key)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.Body.Close() })
	return r.Body
}

// vendorOf is the vendor's own client of a place.
func vendorOf(t *testing.T, at place) *vendor.Client {
	t.Helper()
	client, err := vendor.NewClientWithConfig(vendor.NewBosClientConfig(at.account.AccessKey, at.account.SecretKey, at.url))
	if err != nil {
		t.Fatal(err)
	}
	return client
}
