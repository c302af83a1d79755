//go:build integration

package matrix_test

import (
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/driver"
	fakes3 "github.com/bucketbrigade/brigade/test/fakes/s3"
)

// We believe that R2 responds like this to a token that may access only objects.
func TestMigrateWithDeniedVersioning(t *testing.T) {
	busy.Parallel(t)
	from, to := startFake(t, "s3"), startFake(t, "s3")
	source, at := fakes3.Start(t, fakes3.Habits{})
	source.SetVersioning("Enabled")
	from.options.Set("endpoint", at)
	destination, at := fakes3.Start(t, fakes3.Habits{})
	destination.OnRequest(func(w http.ResponseWriter, r *http.Request) bool {
		if !r.URL.Query().Has("versioning") {
			return false
		}
		w.WriteHeader(http.StatusForbidden)
		io.WriteString(w, "<Error><Code>AccessDenied</Code><Message>Access Denied</Message></Error>")
		return true
	})
	to.options.Set("endpoint", at)
	objects := addingServer{header: "Cache-Control"}
	objects.fill(t, from, "a", "no-store")

	program := driver.Program{Path: shared.binary, Env: slices.Concat(from.env("SRC"), to.env("DST"), []string{"HOME=" + t.TempDir()})}
	args := []string{"migrate", from.location("a").String(), to.location("a").String(), "--yes"}
	if got, err := program.Run(t.Context(), args...); got.Code != 1 || !strings.Contains(got.Stderr, "--versions current") {
		t.Fatalf("migrate = %+v, %v; want exit 1 and the advice --versions current", got, err)
	}
	if got, err := program.Run(t.Context(), append(args, "--versions", "current")...); got.Code != 0 || err != nil {
		t.Fatalf("migrate --versions current = %+v, %v; want exit 0", got, err)
	}
	objects.wantStored(t, to, "a", "", "no-store")
}
