//go:build integration

package histories_test

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/account"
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
	w.wantText(w.run(0, "copy"), "1 copied despite an ETag mismatch")
	w.runReadOnly(0, "check", "--verify", "reread")
	w.wantText(w.runReadOnly(0, "copy"), "1 copied despite an ETag mismatch")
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
