//go:build integration

package gcs

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"cloud.google.com/go/storage"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestSignedURLs: URLs that the vendor's SDK signs are good for what they say, and no longer than they say.
func TestSignedURLs(t *testing.T) {
	behind := shared.FakeGCS(t)
	front := Start(t, behind)
	bucket := behind.NewBucket(t)
	if _, err := brigade(t, front, bucket).Put(t.Context(), "a folder/ü+%", store.Body{Bytes: []byte("hello"), Size: 5}, store.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	var key struct {
		Private string `json:"private_key"`
	}
	if err := json.Unmarshal([]byte(front.Key(t)), &key); err != nil {
		t.Fatal(err)
	}
	signed, err := storage.SignedURL(bucket, "a folder/ü+%", &storage.SignedURLOptions{
		GoogleAccessID: front.Email(), PrivateKey: []byte(key.Private), Method: http.MethodGet, Expires: time.Now().Add(time.Hour),
		Scheme: storage.SigningSchemeV4, Hostname: strings.TrimPrefix(front.URL, "http://"), Insecure: true,
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		url    string
		after  time.Duration
		status int
		says   string
	}{
		{signed, 0, http.StatusOK, "hello"},
		{strings.Replace(signed, "a%20folder", "b%20folder", 1), 0, http.StatusForbidden, "SignatureDoesNotMatch"},
		{strings.Replace(signed, "X-Goog-Expires=3", "X-Goog-Expires=9", 1), 0, http.StatusForbidden, "SignatureDoesNotMatch"},
		{signed, 2 * time.Hour, http.StatusBadRequest, "ExpiredToken"},
	} {
		front.Now = func() time.Time { return time.Now().Add(c.after) }
		resp, err := http.Get(c.url)
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(resp.Body)
		_ = resp.Body.Close()
		if err != nil || resp.StatusCode != c.status || !strings.Contains(string(text), c.says) {
			t.Errorf("%s: %s %s (%v), want %d %s", c.url, resp.Status, text, err, c.status, c.says)
		}
	}
}
