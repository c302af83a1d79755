package page

import (
	"cmp"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/leaf/catalog"
)

func TestMaskSecrets(t *testing.T) {
	const rest = "\nfilter:\n  keys_from: /a\n  exclude:\n    - secret files\n"
	for _, text := range []string{
		"  secret_key: hunter2", "secret_key:hunter2", "secret_key hunter2", "secretKey=hunter2", "secert_key：hunter2",
		"session_token: |\n  hunter2", "secret_key:\r\n  hunter2", `{"access_key":"a","secret_key":"x}hunter2"}`,
		"source: {url: a, secret_key: x,hunter2}", "# source.secret_key: 'hunter2", "url: s3://me:hunter2@bucket",
	} {
		if got := maskSecrets(text + rest); strings.Contains(got, "hunter2") || !strings.HasSuffix(got, rest) {
			t.Errorf("maskSecrets(%q) = %q, want only the secret masked", text+rest, got)
		}
	}
}

func TestFormsAreTranslated(t *testing.T) {
	w := maps.Collect(catalog.Page.All())
	var texts []string
	for _, v := range vendors() {
		texts = append(texts, v.Name, cmp.Or(v.accessKey, "Access key"), cmp.Or(v.secretKey, "Secret key"))
	}
	files, _ := filepath.Glob("jobform*.go")
	for _, file := range append(files, "screen_remoteform.go") {
		code, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range regexp.MustCompile(`\.t\("([^"]+)"`).FindAllSubmatch(code, -1) {
			texts = append(texts, string(m[1]))
		}
	}
	for _, text := range texts {
		if w[text] == "" {
			t.Errorf("%q has no translation", text)
		}
	}
}

func TestVendorOf(t *testing.T) {
	for want, d := range map[string]client.RemoteDefinition{
		"Amazon S3":         {Provider: "s3"},
		"Cloudflare R2":     {Provider: "s3", Endpoint: "https://a.r2.cloudflarestorage.com:443"},
		s3Compatible:        {Provider: "s3", Endpoint: "http://s3.amazonaws.com.example.com"},
		"MinIO":             {Provider: "s3", Endpoint: "http://10.0.0.1:9000", Vendor: "minio"},
		"Wasabi":            {Provider: "s3", Endpoint: "https://s3.wasabisys.com", Vendor: "minio"},
		"Alibaba Cloud OSS": {Provider: "oss", Endpoint: "files.example.com"},
	} {
		if got := vendorOf(d); got.Name != want || got.provider != d.Provider {
			t.Errorf("vendorOf(%s at %q) = %+v, want %s", d.Provider, d.Endpoint, got, want)
		}
	}
}

func TestHintsNameControls(t *testing.T) {
	f := &jobForm{exchange: &exchange{p: &Page{}}, values: map[string]string{}}
	for _, key := range f.goal().choices {
		f.keys = append(f.keys, client.JobKey{Key: key, Default: "false"})
	}
	for text, want := range map[string]string{
		"run the job with preserve.tags=true":  "run the job with “Copy object tags”",
		"lifecycle in buckets.settings":        "lifecycle in “Bucket settings to copy” (Advanced, Buckets)",
		"requires buckets.all (--all-buckets)": "requires “All buckets” (Advanced, Buckets)",
		"raise move.min_age":                   "raise move.min_age",
		"cannot read photo.jpg":                "cannot read photo.jpg",
	} {
		if got := f.nameControls(text); got != want {
			t.Errorf("nameControls(%q) = %q, want %q", text, got, want)
		}
	}
}
