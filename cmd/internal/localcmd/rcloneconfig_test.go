//go:build integration

package localcmd_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/test/ports"
)

func TestChangedRcloneConfigStopsTheCommand(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.Env["HOME"] = t.TempDir()
	file := filepath.Join(b.Env["HOME"], ".rclone.conf")
	write := func(settings string) {
		if err := os.WriteFile(file, []byte("[nas]\n"+settings), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const s3 = "type = s3\naccess_key_id = a\nsecret_access_key = b\nendpoint = http://" + ports.NoHost
	write(s3 + ":1\n")
	b.Run(exitcode.OK, "remote", "import", "--rclone", file, "nas")
	if got := b.App.RcloneDisagrees("nas"); got != "" {
		t.Errorf("RcloneDisagrees(nas) after the import = %q, want no file", got)
	}
	for _, settings := range []string{s3 + ":2\n", "type = alias\nremote = other:\n"} {
		write(settings)
		_, errs := b.Run(exitcode.Usage, "sync", b.Src, "nas:bucket", "--patterns", "rclone")
		output.Contains(t, settings, errs, "another server")
	}

	// The unknown flag ends each command before it sends a request.
	for setting, want := range map[string]string{
		"storage_class = REDUCED_REDUNDANCY": "preserve.storage_class",
		"server_side_encryption = AES256":    "another value for sse",
		"acl = public-read":                  "another value for acl",
	} {
		write(s3 + ":1\n" + setting + "\n")
		_, errs := b.Run(exitcode.Usage, "copy", b.Src, "nas:bucket", "--patterns", "rclone", "--unheard-of")
		output.Contains(t, setting, errs, want)
	}
}
