//go:build integration

package localcmd_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/azure"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/test/servers"
)

// tierlessAccount is a container of Azurite behind a proxy that rejects access tiers, as a premium
// account does (https://github.com/Azure/azure-sdk-for-rust/issues/165).
type tierlessAccount struct {
	*treetest.Bench
	format   string       // the URL, with a verb for the prefix
	rejected atomic.Int64 // requests with a tier
	// blocks counts the blocks that were sent before and after the first rejection. The first number
	// includes the retries of requests that Azurite did not answer.
	blocks [2]atomic.Int64
}

func newTierlessAccount(t *testing.T, azurite *servers.Azurite) *tierlessAccount {
	t.Helper()
	a := &tierlessAccount{Bench: treetest.NewBench(t)}
	target, _ := url.Parse(azurite.URL)
	forward := httputil.NewSingleHostReverseProxy(target)
	forward.Transport = &http.Transport{DisableKeepAlives: true} // Node.js drops idle connections.
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, "./") {
			t.Errorf("got %s %s, which Azure would apply to another name", r.Method, r.URL.Path)
		}
		if r.URL.Query().Get("comp") == "block" && r.ContentLength > 1 {
			a.blocks[min(a.rejected.Load(), 1)].Add(1)
		}
		if r.Header.Get("X-Ms-Access-Tier") == "" {
			forward.ServeHTTP(w, r)
			return
		}
		a.rejected.Add(1)
		_, _ = io.Copy(io.Discard, r.Body)
		w.WriteHeader(http.StatusBadRequest)
		fmt.Fprint(w, "<Error><Code>UnsupportedHeader</Code><HeaderName>x-ms-access-tier</HeaderName></Error>")
	}))
	t.Cleanup(proxy.Close)
	a.App.Stores["azblob"] = job.Providers()["azblob"]
	for _, side := range []string{"SRC", "DST"} {
		a.Env["BRIGADE_"+side+"_ACCESS_KEY"], a.Env["BRIGADE_"+side+"_SECRET_KEY"] = azurite.Account, azurite.Key
	}
	a.format = "azblob://" + azure.NewContainer(t, azurite) + "/%s/?account=" + azurite.Account + "&endpoint=" + proxy.URL
	return a
}

func (a *tierlessAccount) at(prefix string) string { return fmt.Sprintf(a.format, prefix) }

func TestAzureDestination(t *testing.T) {
	t.Parallel()
	var shared servers.SharedAzurite
	t.Cleanup(func() { _ = shared.Stop() })
	azurite := shared.Azurite(t)

	t.Run("trailing dot", func(t *testing.T) {
		a := newTierlessAccount(t, azurite)
		a.Write("Acme Inc./x.pdf", "content")
		out, errs := a.Run(exitcode.OK, "plan", a.Src+"/", a.at("to"))
		output.Contains(t, "plan", out+errs, "ends with a dot")
		out, errs = a.Run(exitcode.OK, "copy", a.Src+"/", a.at("to"), "--dry-run")
		output.Contains(t, "dry run", out+errs, "ends with a dot")
		if d := a.Document(3, "copy", a.Src+"/", a.at("to")); d.Objects.Copied != 10 || d.Objects.Failed != 1 {
			t.Errorf("objects = %+v, want 10 copied and 1 failed", d.Objects)
		}
	})
	t.Run("check after a move", func(t *testing.T) {
		a := newTierlessAccount(t, azurite)
		a.Run(exitcode.OK, "copy", a.Src+"/", a.at("from"))
		a.Run(exitcode.OK, "move", a.at("from"), a.Dst, "--move-min-age=0s", "--accept-loss=all")
		a.Run(exitcode.OK, "check", a.at("from"), a.Dst)
		out, _ := a.Run(exitcode.Failed, "check", a.at("from"), a.Dst, "--verify=reread")
		output.Contains(t, "check", out, "only its recorded checksum can be compared")
	})
	t.Run("tier", func(t *testing.T) {
		a := newTierlessAccount(t, azurite)
		a.Run(exitcode.OK, "copy", a.Src+"/", a.at("from")) // Azurite reports these blobs as Hot
		d := a.Document(exitcode.OK, "copy", a.at("from"), a.at("to"), "--transfers=1")
		if d.Objects.Copied != 10 || d.Objects.Lossy != 10 || a.rejected.Load() != 3 {
			t.Errorf("objects = %+v after %d rejections, want 10 copied without their tier after 3", d.Objects, a.rejected.Load())
		}
	})
	t.Run("tier of a large object", func(t *testing.T) {
		a := newTierlessAccount(t, azurite)
		a.Write("large/object", strings.Repeat("x", 10<<20))
		a.Run(exitcode.OK, "copy", a.Src+"/large/", a.at("from"))
		d := a.Document(exitcode.OK, "copy", a.at("from"), a.at("to"), "--set", "multipart.threshold=5MiB", "--set", "multipart.part_size=5MiB")
		before, after := a.blocks[0].Load(), a.blocks[1].Load()
		if d.Objects.Copied != 1 || d.Objects.Lossy != 1 || before < 2 || after != 0 {
			t.Errorf("objects = %+v with %d blocks before the rejection and %d after it, want 1 copied without its tier, and all blocks before",
				d.Objects, before, after)
		}
	})
}
