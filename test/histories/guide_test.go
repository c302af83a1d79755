//go:build integration

package histories_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/servers"
)

// shellBlocks returns the commands of a page under docs.
func shellBlocks(t *testing.T, page string) (script string) {
	text, err := os.ReadFile(filepath.Join("..", "..", "docs", page))
	must(t, err)
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllSubmatch(text, -1) {
		script += string(block[1])
	}
	return script
}

func TestGuideMigratesAServer(t *testing.T) {
	t.Parallel()
	followGuide(t, servers.StartVersityGW(t), servers.StartVersityGW(t))
}

func followGuide(t *testing.T, src, dst *servers.S3Server) {
	if zh, en := shellBlocks(t, "zh/reference/migrate.md"), shellBlocks(t, "reference/migrate.md"); zh != en {
		t.Fatalf("the Chinese reference has the commands\n%s\nwant those of the English one\n%s", zh, en)
	}
	// Package test/guides runs the guide's last section, which needs a cluster, and compares the languages.
	script, _, _ := strings.Cut(shellBlocks(t, "guides/migrate-a-server.md"), "brigade ctl")
	script += shellBlocks(t, "reference/migrate.md")
	must(t, account.New(src).Fill(t.Context(), account.Plan{Seed: 1, Buckets: 4, Versions: 60, NoNull: true, Settings: account.AllSettings()}))
	dir := t.TempDir()
	shell := driver.Program{Path: "sh", Dir: dir, Env: []string{
		"PROGRAM=" + program, "XDG_STATE_HOME=" + dir, "XDG_CONFIG_HOME=" + dir,
		"OLD_ENDPOINT=" + src.URL, "OLD_ACCESS_KEY=" + src.AccessKey, "OLD_SECRET_KEY=" + src.SecretKey,
		"NEW_ENDPOINT=" + dst.URL, "NEW_ACCESS_KEY=" + dst.AccessKey, "NEW_SECRET_KEY=" + dst.SecretKey,
	}}
	output, err := shell.Output(t.Context(), "-ec", `brigade() { [ $1 != migrate ] || set -- "$@" --yes; "$PROGRAM" "$@"; }; `+script)
	must(t, err)
	t.Logf("%s", output)
	want, err := account.New(src).Read(t.Context(), "")
	must(t, err)
	got, err := account.New(dst).Read(t.Context(), "")
	must(t, err)
	if differences := account.Diff(want, got, account.Options{Locks: true}); len(differences) > 0 {
		t.Errorf("the servers have %s", account.Summary(differences))
	}
}

func programIn(dir string) driver.Program {
	return driver.Program{Path: program, Dir: dir, Env: []string{"XDG_STATE_HOME=" + dir, "XDG_CONFIG_HOME=" + dir}}
}
