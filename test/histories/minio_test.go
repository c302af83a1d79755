//go:build integration

package histories_test

import (
	"bytes"
	"io"
	"maps"
	"net/http"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/fakes/fakehttp"
	"github.com/bucketbrigade/brigade/test/servers"
)

func TestMinIOToMinIO(t *testing.T) {
	runCases(t, servers.StartMinIO(t), servers.StartMinIO(t), true)
}

// MinIO adds no marker on top of another unless it is given an ID, and it rejects those of versitygw.
func TestMinIOStoresRepeatedMarkers(t *testing.T) {
	w := newWorld(t, servers.StartVersityGW(t), servers.StartMinIO(t))
	w.create(account.Enabled, account.Enabled)
	w.src.write("key", "a--b--")
	w.run(0, "copy")
	w.wantEqual()
	w.runReadOnly(0, "copy")
	w.run(0, "check")
}

// Unlike versitygw, MinIO stores no checksum but the ETag unless the client asks for one.
func TestMinIOVersionWithUnevenParts(t *testing.T) {
	w := newWorld(t, servers.StartMinIO(t), servers.StartMinIO(t))
	w.create(account.Enabled, account.Enabled)
	w.src.put("even", multipart('a'))
	w.src.put("uneven", account.Object{Data: make([]byte, 2*account.PartSize+2), PartGrowth: 1, ContentType: "text/plain"})
	w.src.write("uneven", "a")
	if out := w.run(0, "copy"); strings.Contains(out, "ETag mismatch") {
		t.Errorf("copy reports an ETag mismatch, although MinIO reports the sizes of the parts:\n%s", out)
	}
	w.runReadOnly(0, "check", "--verify", "reread")
}

// A cache returns the same corrupt data for every read, so only the ETag can expose it.
func TestMinIOMoveThroughACorruptCache(t *testing.T) {
	server := servers.StartMinIO(t)
	target, err := url.Parse(server.URL)
	must(t, err)
	cache := httputil.NewSingleHostReverseProxy(target)
	cache.ModifyResponse = func(r *http.Response) error {
		hasFirstByte := r.StatusCode == http.StatusOK || strings.HasPrefix(r.Header.Get("Content-Range"), "bytes 0-")
		if r.Request.Method != http.MethodGet || !strings.Contains(r.Request.URL.Path, "/cached") || !hasFirstByte {
			return nil
		}
		data, err := io.ReadAll(r.Body)
		data[0] ^= 1
		_ = r.Body.Close()
		r.Body = io.NopCloser(bytes.NewReader(data))
		return err
	}
	endpoint := fakehttp.Start(t, cache)
	for name, threshold := range map[string]string{"in one request": "64MiB", "in parts": "5MiB"} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, server, server)
			w.create(account.Unversioned, account.Unversioned)
			uneven := account.Object{Data: make([]byte, 3*account.PartSize), PartGrowth: 1000, ContentType: "text/plain"}
			w.src.put("cached", uneven)
			w.src.put("intact", uneven)
			out := w.exec(3, "move", w.src.url(endpoint), w.dst.url(server.URL), "--yes", "--set", "move.min_age=0s",
				"--set", "server_side_copy=false", "--set", "multipart.threshold="+threshold)
			w.wantText(out, "the sizes of all parts are known")
			for side, want := range map[bucket]string{w.src: "cached", w.dst: "intact"} {
				if keys := slices.Sorted(maps.Keys(side.read().Keys)); !slices.Equal(keys, []string{want}) {
					t.Errorf("%s has %q, want only %q", side.name, keys, want)
				}
			}
			if strings.Contains(out, "despite an ETag mismatch") {
				t.Errorf("the move has not verified the intact object:\n%s", out)
			}
			w.wantText(out, "copy it with --verify size")
			w.exec(0, "copy", w.src.url(endpoint), w.dst.url(server.URL), "--set", "server_side_copy=false", "--verify", "size")
		})
	}
}

func TestMinIOExcludedPrefixes(t *testing.T) {
	server := servers.StartMinIO(t)
	exclude := func(b bucket) {
		must(t, b.ExcludeFromVersioning(t.Context(), b.name, "work/"))
	}
	t.Run("at the source", func(t *testing.T) {
		w := newWorld(t, server, server)
		w.create(account.Enabled, account.Enabled)
		exclude(w.src)
		w.src.write("key", "a")
		w.src.write("work/result", "a")
		w.run(0, "copy")
		w.src.write("work/result", "-")
		w.repeatUntil("work/result", "v-", w.args("sync", unlimited...))
		w.src.write("work/result", "b")
		w.repeatUntil("work/result", "v-v", w.args("sync", unlimited...))
		w.src.write("work/result", "c")
		w.repeatUntil("work/result", "v-vv", w.args("sync", unlimited...))
		w.runReadOnly(0, "check")
	})
	t.Run("at a time", func(t *testing.T) {
		w := newWorld(t, server, server)
		w.create(account.Enabled, account.Unversioned)
		exclude(w.src)
		w.src.write("key", "a")
		w.dst.write("work/result", "a")
		w.dst.write("later", "b")
		at := account.PointInTime().Format(time.RFC3339Nano)
		output := w.repeatUntil("later", "", w.args("sync", append([]string{"--versions", "current", "--at", at}, unlimited...)...))
		w.wantText(output, "keeps no versions under")
		if got := w.dst.history("work/result"); got != "v" {
			t.Errorf("after sync --at, the only copy of an unversioned key has the history %q, want v", got)
		}
	})
	t.Run("at the destination", func(t *testing.T) {
		w := newWorld(t, server, server)
		w.create(account.Enabled, account.Enabled)
		exclude(w.dst)
		w.src.write("work/result", "ab")
		w.wantText(w.runReadOnly(1, "copy"), "excludes this key")
	})
}

func TestGuideMigratesMinIO(t *testing.T) {
	followGuide(t, servers.StartMinIO(t), servers.StartMinIO(t))
}
