//go:build integration

package typed_test

import (
	"net/url"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/sas"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/test/azure"
	"github.com/bucketbrigade/brigade/test/servers"
)

func TestSASURLIsALocation(t *testing.T) {
	azurite := servers.StartAzurite(t)
	w := &world{Node: treetest.StartNode(t)}
	t.Chdir(w.Dir)
	w.App.Stores["azblob"] = job.Providers()["azblob"] // The node shares this map.
	w.must(os.Mkdir("up", 0o700))
	w.must(os.WriteFile("up/a b.txt", []byte("text"), 0o600))
	container := azure.Client(t, azurite).ServiceClient().NewContainerClient(azure.NewContainer(t, azurite))
	expiry := time.Now().Add(time.Hour)
	whole, err := container.GetSASURL(sas.ContainerPermissions{Read: true, Write: true, List: true}, expiry, nil)
	w.must(err)
	blob, err := container.NewBlobClient("dir/a b.txt").GetSASURL(sas.BlobPermissions{Read: true}, expiry, nil)
	w.must(err)
	folder := strings.Replace(whole, "?", "/dir/?", 1)

	printed := w.run("copy up %s -v --dump headers --log-file log", folder)
	printed += w.run("copy %s local --json", folder) + w.run("ctl add %s ./cluster", folder) + w.run("copy %s single", blob)
	for _, dir := range []string{"local", "cluster", "single"} {
		if text, err := os.ReadFile(dir + "/a b.txt"); string(text) != "text" {
			t.Errorf("the copy in %s has %q, %v, want the source's text", dir, text, err)
		}
	}
	u, err := url.Parse(whole)
	w.must(err)
	w.wantHidden(u.Query().Get("sig"), printed)
	w.wantHidden(url.QueryEscape(u.Query().Get("sig")), printed)
}
