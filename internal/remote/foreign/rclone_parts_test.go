package foreign_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/remote/foreign"
)

func TestImportCarriesOrNamesEachSetting(t *testing.T) {
	const (
		s3    = "type = s3\nenv_auth = true\n"
		b2    = "type = b2\nkey = k\nendpoint = s3.us-west-004.backblazeb2.com\n"
		azure = "type = azureblob\naccount = photos\nkey = a2V5\n"
	)
	for _, c := range []struct{ settings, options, warning string }{
		{s3 + "chunk_size = 8M\nmax_upload_parts = 1000\nprofile = p", "map[max_parts:1000 part_size:8MiB profile:p]", ""},
		{s3 + "chunk_size = 6144", "map[part_size:6MiB]", ""},
		{s3 + "chunk_size = 5Mi", "map[part_size:5MiB]", ""},
		{s3 + "chunk_size = 1M", "map[]", "chunk_size is not imported"},
		{s3 + "max_upload_parts = 20000", "map[]", "max_upload_parts is not imported"},
		{s3 + "upload_cutoff = 0\nno_head = true\nlist_chunk =", "map[]", "does not need them: no_head, upload_cutoff"},
		{azure + "chunk_size = 8M", "map[account:photos]", "does not need them: chunk_size"},
		{b2 + "account = 0040123456789ab0000000001\nchunk_size = 96M", "map[part_size:96MiB]", ""},
		{b2 + "account = 0123456789ab", "map[]", "master key"},
	} {
		config, err := foreign.Parse(foreign.Rclone, "rclone.conf", []byte("[aa]\n"+c.settings+"\n"))
		if err != nil {
			t.Fatal(err)
		}
		config.NameAllDropped()
		defs, warnings, err := config.Import(job.Providers(), "aa")
		if err != nil {
			t.Fatalf("Import(%q) = %v, want nil", c.settings, err)
		}
		if got := fmt.Sprint(defs[0].Options); got != c.options {
			t.Errorf("Import(%q) gave the options %s, want %s", c.settings, got, c.options)
		}
		if len(warnings) != min(len(c.warning), 1) || !strings.Contains(strings.Join(warnings, ""), c.warning) {
			t.Errorf("Import(%q) warned %q, want %q", c.settings, warnings, c.warning)
		}
	}
}
