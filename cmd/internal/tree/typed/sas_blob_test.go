//go:build integration

package typed_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

// blobService accepts only tokens for one blob, whose signature is the blob's name. Unlike Azurite, Azure
// rejects other requests with AuthenticationFailed (https://github.com/Azure/azure-sdk-for-net/issues/18108).
type blobService struct{ blobs sync.Map }

func (s *blobService) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	fail := func(status int, code string) {
		w.Header().Set("X-Ms-Error-Code", code)
		w.WriteHeader(status)
	}
	body, _ := io.ReadAll(r.Body)
	name := strings.TrimPrefix(r.URL.Path, "/acct/box/")
	stored, exists := s.blobs.Load(name)
	modified := time.Unix(1_700_000_000, 0).UTC()
	w.Header().Set("Etag", `"0x1"`)
	w.Header().Set("Last-Modified", modified.Format(http.TimeFormat))
	switch {
	case r.URL.Query().Get("sig") != "signature-of-"+name:
		fail(http.StatusForbidden, "AuthenticationFailed")
	case r.Method == http.MethodPut:
		s.blobs.Store(name, string(body))
		w.WriteHeader(http.StatusCreated)
	case !strings.Contains(r.URL.Query().Get("sp"), "r"):
		fail(http.StatusForbidden, "AuthorizationPermissionMismatch")
	case !exists:
		fail(http.StatusNotFound, "BlobNotFound")
	default:
		http.ServeContent(w, r, "", modified, strings.NewReader(stored.(string)))
	}
}

func TestSASURLOfOneBlob(t *testing.T) {
	service := &blobService{}
	server := httptest.NewServer(service)
	t.Cleanup(server.Close)
	w := &world{Node: treetest.StartNode(t)}
	t.Chdir(w.Dir)
	w.App.Stores["azblob"] = job.Providers()["azblob"] // The node shares this map.
	w.must(os.WriteFile("a.txt", []byte("text"), 0o600))
	url := func(name, permissions string) string {
		return server.URL + "/acct/box/" + name + "?sv=2024-11-04&sr=b&sp=" + permissions + "&sig=signature-of-" + name
	}

	for name, command := range map[string]string{"1.txt": "copy", "dir/2.txt": "copyto", "3.txt": "ctl add"} {
		printed := w.run("%s ./a.txt %s", command, url(name, "rcw"))
		if stored, _ := service.blobs.Load(name); stored != "text" || strings.Contains(printed, "always a directory") {
			t.Errorf("%s stored %q and printed %q, want the file's text and no warning", command, stored, printed)
		}
	}
	w.run("copy %s down/", url("dir/2.txt", "r"))
	w.run("copyto %s down/3.txt", url("dir/2.txt", "r"))
	for _, name := range []string{"down/2.txt", "down/3.txt"} {
		if text, err := os.ReadFile(name); string(text) != "text" {
			t.Errorf("%s has %q, %v, want the blob's text", name, text, err)
		}
	}
	output.Contains(t, "cat", w.run("cat %s", url("1.txt", "r")), "text")

	_, errs := w.Run(exitcode.Fatal, "copy", "a.txt", url("4.txt", "cw"))
	output.Contains(t, "the error for a write-only token", errs, "compare=always")
	w.run("copy a.txt %s --set compare=always", url("4.txt", "cw"))
	_, errs = w.Run(exitcode.Fatal, "copy", url("5.txt", "r"), "down/")
	output.Contains(t, "the error for a missing blob", errs, "does not exist")
	_, errs = w.Run(exitcode.Fatal, "copy", "down", url("5.txt", "rcw"))
	output.Contains(t, "the error for a directory", errs, "must be one object")
}

func TestSASOfOneBlobInTheEnvironment(t *testing.T) {
	service := &blobService{}
	server := httptest.NewServer(service)
	t.Cleanup(server.Close)
	b := treetest.NewBench(t)
	b.App.Stores["azblob"] = job.Providers()["azblob"]
	b.Write("a.txt", "text")
	t.Setenv("AZURE_STORAGE_SAS_TOKEN", "sv=2024-11-04&sr=b&sp=rcw&sig=signature-of-1.txt")
	b.Run(exitcode.OK, "copy", b.Src+"/a.txt", "azblob://box/1.txt?account=acct&endpoint="+server.URL)
	if stored, _ := service.blobs.Load("1.txt"); stored != "text" {
		t.Errorf("the blob has %q, want the file's text", stored)
	}
}
