//go:build integration

package kodo

import (
	"crypto/md5"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/qiniu/go-sdk/v7/auth"
	vendor "github.com/qiniu/go-sdk/v7/storage"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// vendorOf is the vendor's own client of a place.
func vendorOf(at place) (*vendor.BucketManager, *auth.Credentials) {
	mac := auth.New(at.account.AccessKey, at.account.SecretKey)
	return vendor.NewBucketManager(mac, &vendor.Config{RsHost: at.url, RsfHost: at.url, CentralRsHost: strings.TrimPrefix(at.url, "http://")}), mac
}

// TestVendorReadsWhatWasWritten: content, type, metadata and class, in one request and in parts.
func TestVendorReadsWhatWasWritten(t *testing.T) {
	_, at := newPlace(t)
	s := openWith(t, at.config("dir/", store.RoleDestination))
	meta := store.Metadata{ContentType: "text/x-test", User: map[string]string{"who": "me", store.MTimeKey: "1.5"}, Class: classes[1]}
	const key = "a 中+&%?.txt"
	one := mustPut(t, s, key, "hello wire", meta)
	opts := store.PutOptions{Meta: meta}
	id, err := s.CreateUpload(t.Context(), "parts", opts)
	if err != nil {
		t.Fatal(err)
	}
	p, err := s.UploadPart(t.Context(), "parts", id, 1, small("hello wire"))
	if err != nil {
		t.Fatal(err)
	}
	if sum := md5.Sum([]byte("hello wire")); p.Sums.MD5 != string(sum[:]) {
		t.Errorf("part checksums = %v, want MD5 %x", p.Sums.Hex(), sum)
	}
	if _, err := s.CompleteUpload(t.Context(), "parts", id, []store.Part{p}, opts); err != nil {
		t.Fatal(err)
	}
	theirs, mac := vendorOf(at)
	for _, key := range []string{key, "parts"} {
		info, err := theirs.Stat("bucket", "dir/"+key)
		if err != nil || info.Hash != one.ETag || info.MimeType != "text/x-test" || info.Type != 1 || info.Fsize != 10 {
			t.Errorf("SDK Stat(%q) = %+v, %v, want hash %s, MIME type text/x-test, type 1 and size 10", key, info, err, one.ETag)
		}
		resp, err := http.Get(vendor.MakePrivateURLv2(mac, at.domain, "dir/"+key, time.Now().Add(time.Hour).Unix()))
		if err != nil {
			t.Fatal(err)
		}
		data, err := io.ReadAll(resp.Body)
		_ = resp.Body.Close()
		if err != nil || string(data) != "hello wire" || resp.Header.Get("X-Qn-Meta-Who") != "me" || resp.Header.Get("X-Qn-Meta-Mtime") != "1.5" {
			t.Errorf("%s: download = %q with headers %v, error = %v; want \"hello wire\" and its user metadata", key, data, resp.Header, err)
		}
		o, err := s.Stat(t.Context(), key)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(&meta, o.Meta); diff != "" {
			t.Errorf("%s: metadata (-put +read):\n%s", key, diff)
		}
	}
}
