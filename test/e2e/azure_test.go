//go:build integration

package e2e_test

import (
	"encoding/base64"
	"encoding/binary"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore/streaming"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"

	"github.com/bucketbrigade/brigade/test/azure"
	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/servers"
)

// azureContainer is a container of Azurite, as the binary and the vendor's own client see it.
type azureContainer struct {
	server *servers.Azurite
	name   string
	url    string // where the binary asks: the server, or a proxy before it
	client *container.Client

	forward http.Handler // forward passes a request to the server.
	parts   atomic.Int64 // parts counts the parts that the proxy has forwarded.

	mu   sync.Mutex
	hook func(w http.ResponseWriter, r *http.Request) bool
}

// newAzureContainer makes an empty container behind a proxy with a hook; signatures do not cover the host.
func newAzureContainer(t *testing.T) *azureContainer {
	t.Helper()
	s := shared.azurite.Azurite(t)
	c := &azureContainer{server: s, name: azure.NewContainer(t, s)}
	c.client = azure.Client(t, s).ServiceClient().NewContainerClient(c.name)
	target, err := url.Parse(s.URL)
	if err != nil {
		t.Fatal(err)
	}
	forward := httputil.NewSingleHostReverseProxy(target)
	forward.ErrorHandler = func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) }
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c.mu.Lock()
		hook := c.hook
		c.mu.Unlock()
		if hook == nil || !hook(w, r) {
			forward.ServeHTTP(w, r)
			if isAzurePart(r) {
				c.parts.Add(1)
			}
		}
	}))
	t.Cleanup(proxy.Close)
	c.url, c.forward = proxy.URL, forward
	return c
}

// onRequest sets what sees requests first and may answer them.
func (c *azureContainer) onRequest(hook func(w http.ResponseWriter, r *http.Request) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.hook = hook
}

func (c *azureContainer) location(prefix string, options ...string) string {
	q := append([]string{"account=" + c.server.Account, "endpoint=" + url.QueryEscape(c.url)}, options...)
	return "azblob://" + c.name + "/" + prefix + "?" + strings.Join(q, "&")
}

func (c *azureContainer) env(sides ...string) []string {
	return driver.Credentials(c.server.Account, c.server.Key, sides...)
}

// holdings reads all blobs under a prefix by the vendor's client.
func (c *azureContainer) holdings(t *testing.T, prefix string) map[string]object {
	t.Helper()
	all := map[string]object{}
	pager := c.client.NewListBlobsFlatPager(&container.ListBlobsFlatOptions{Prefix: &prefix})
	for pager.More() {
		page, err := pager.NextPage(t.Context())
		if err != nil {
			t.Fatalf("list objects: %v", err)
		}
		for _, b := range page.Segment.BlobItems {
			r, err := c.client.NewBlobClient(*b.Name).DownloadStream(t.Context(), nil)
			if err != nil {
				t.Fatalf("get %q: %v", *b.Name, err)
			}
			all[strings.TrimPrefix(*b.Name, prefix)] = objectOf(t, *b.Name, r.Body)
		}
	}
	return all
}

// blockOf gives the number of the part that a request sends as a block, 0 for other requests.
func blockOf(r *http.Request) uint32 {
	q := r.URL.Query()
	raw, err := base64.StdEncoding.DecodeString(q.Get("blockid"))
	if q.Get("comp") != "block" || err != nil || len(raw) != 48 {
		return 0
	}
	return binary.BigEndian.Uint32(raw[27:])
}

func (c *azureContainer) handler() http.Handler { return c.forward }

func (c *azureContainer) checkLargeObject(t *testing.T, key string) {
	if p, err := c.client.NewBlobClient(key).GetProperties(t.Context(), nil); err != nil || p.Metadata["Mtime"] == nil {
		t.Errorf("the large file: %v, %v", p.Metadata, err)
	}
}

func isAzurePart(r *http.Request) bool { return blockOf(r) > 0 && blockOf(r) < 1000 }

func (c *azureContainer) watchUpload(t *testing.T, key string) (parts func() int, check func()) {
	// The foreign block's name has the same length as ours.
	name, block := base64.StdEncoding.EncodeToString([]byte(strings.Repeat("f", 48))), strings.NewReader("foreign")
	if _, err := c.client.NewBlockBlobClient(key).StageBlock(t.Context(), name, streaming.NopCloser(block), nil); err != nil {
		t.Fatal(err)
	}
	return func() int { return int(c.parts.Load()) }, func() {}
}

// Mistakes are told in one line that says what to do.
func TestAzureBadPlaces(t *testing.T) {
	busy.Parallel(t)
	c := newAzureContainer(t)
	source := filepath.Join(t.TempDir(), "source")
	writeFile(t, filepath.Join(source, "a"), 1, 1)
	wrong := []string{"BRIGADE_DST_ACCESS_KEY=" + c.server.Account, "BRIGADE_DST_SECRET_KEY=" + c.server.Other.Key}
	for name, b := range map[string]struct {
		env  []string
		to   string
		want string
	}{
		"wrong key":         {wrong, c.location("x/"), "check the"},
		"missing container": {c.env("DST"), strings.Replace(c.location("x/"), c.name, "missing", 1), "check the container"},
		"no account":        {c.env("DST"), "azblob://" + c.name + "/x/", "account=NAME"},
		"no credentials":    {nil, c.location("x/"), "AZURE_STORAGE_KEY"},
	} {
		run := command{env: b.env}
		r := run.run(t, "import", source, b.to, "--yes")
		if r.Code == 0 || !strings.Contains(r.Stderr, b.want) {
			t.Errorf("%s: exit code %d, %q; want %q", name, r.Code, r.Stderr, b.want)
		}
		if strings.Contains(r.Stderr, c.server.Other.Key) {
			t.Errorf("%s: the error shows the key", name)
		}
	}
}
