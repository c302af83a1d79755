package foreign_test

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
	"pgregory.net/rapid"

	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/remote"
	"github.com/bucketbrigade/brigade/internal/remote/foreign"
	"github.com/bucketbrigade/brigade/test/output"
)

// The rclone files in testdata were written by rclone 1.73, and mc.json by mc. The others follow the
// sources that ossutil.go and coscli.go cite; the secrets in cos.yaml were encrypted with openssl.
// Every secret contains the word SECRET, in plain text or in base64.
var tools = map[string]foreign.Tool{
	"rclone.conf": foreign.Rclone, "rclone-encrypted.conf": foreign.Rclone, "mc.json": foreign.MC,
	"ossutil1.conf": foreign.Ossutil, "ossutil2.conf": foreign.Ossutil, "cos.yaml": foreign.Coscli,
}

var secretText = regexp.MustCompile(`(?i:secret[#@]|secret(?:ali|ceph|r2|token|proxy|sas|gcs|one|two|minio|coscli|external))|U0VDUkVU|GSduie1V`)

func fixture(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// importOne imports one remote as "imported", and fails the test if a message quotes a secret.
func importOne(t rapid.TB, file, text, name string) (def *remote.Definition, warnings string, err error) {
	t.Helper()
	var defs []*remote.Definition
	var all []string
	config, err := foreign.Parse(tools[filepath.Base(file)], file, []byte(text))
	if err == nil {
		defs, all, err = config.Import(job.Providers(), name+"=imported")
	}
	if messages := fmt.Sprint(all, err); secretText.MatchString(messages) {
		t.Fatalf("importing %s quotes a secret: %s", name, messages)
	}
	if err != nil {
		return nil, "", err
	}
	return defs[0], strings.Join(all, "\n"), nil
}

// summary returns the URL of a bucket in the remote, followed by the remote's secrets and role.
func summary(d *remote.Definition) string {
	parts := []string{d.Location("b", "").String()}
	for _, s := range []remote.Secret{d.AccessKey, d.SecretKey, d.SessionToken, remote.Secret(d.RoleARN), d.RoleExternalID, d.Proxy} {
		if s != "" {
			parts = append(parts, string(s))
		}
	}
	return strings.NewReplacer("%3A", ":", "%2F", "/").Replace(strings.Join(parts, " "))
}

var importable = []struct {
	file, name, want string
	warnings         []string
}{
	{"rclone.conf", "nas", "s3://b/?endpoint=https://nas.example.com:9000&part_size=64MiB AKIANAS SECRET#nas;1=/+", nil},
	{"rclone.conf", "short", "s3://b/?endpoint=https://nas.example.com:9000&part_size=64MiB AKIANAS SECRET#nas;1=/+", nil},
	{"rclone.conf", "aws", "s3://b/?profile=archive&region=eu-west-1&sse=AES256 arn:aws:iam::123456789012:role/mover SECRETexternal",
		[]string{"rclone.conf:19: aws: storage_class is not imported"}},
	{"rclone.conf", "public", "s3://b/?anonymous=true&region=us-east-1", []string{"anonymous"}},
	{"rclone.conf", "r2", "s3://b/?endpoint=https://0123abcd.r2.cloudflarestorage.com&region=auto AKIAR2 SECRETr2", nil},
	{"rclone.conf", "ali", "s3://b/?endpoint=oss-cn-hangzhou.aliyuncs.com LTAIali SECRETali", nil},
	{"rclone.conf", "my ceph", "s3://b/?endpoint=ceph.example.com&path_style=false AKIACEPH SECRETceph SECRETtoken " +
		"http://user:SECRETproxy@proxy.example.com:3128", []string{"no_check_certificate is not imported"}},
	{"rclone.conf", "azure", "azblob://b/?account=photos photos U0VDUkVUYXp1cmU=", nil},
	{"rclone.conf", "sas", "azblob://b/?account=photos&endpoint=https://photos.blob.core.windows.net photos sv=2022-11-02&sp=rl&sig=SECRETsas%3D", nil},
	{"rclone.conf", "azconn", "azblob://b/?account=photos&endpoint=https://photos.blob.core.chinacloudapi.cn photos U0VDUkVUYXp1cmU=", nil},
	{"rclone.conf", "gcs", "gs://b/?user_project=billing-project mover@p.iam.gserviceaccount.com " +
		`{"type":"service_account","client_email":"mover@p.iam.gserviceaccount.com","private_key":"SECRETgcs"}`, nil},
	{"mc.json", "minio", "s3://b/?endpoint=http://127.0.0.1:9000&path_style=true AKIAMINIO SECRETminio<&>", nil},
	{"mc.json", "local", "s3://b/?anonymous=true&endpoint=http://localhost:9000", nil},
	{"ossutil1.conf", "default", "oss://b/?endpoint=oss-cn-hangzhou.aliyuncs.com LTAIone SECRETone http://me:SECRET%40proxy@proxy.example.com:3128",
		[]string{"endpoints of single buckets"}},
	{"ossutil1.conf", "old-logs", "oss://b/?endpoint=http://oss-cn-beijing-internal.aliyuncs.com LTAIone SECRETone " +
		"http://me:SECRET%40proxy@proxy.example.com:3128", nil},
	{"ossutil1.conf", "web-site", "oss://b/?bound_domain=true&endpoint=http://static.example.com&signature=v1 LTAIone SECRETone " +
		"http://me:SECRET%40proxy@proxy.example.com:3128", []string{"uses unencrypted HTTP"}},
	{"ossutil2.conf", "default", "oss://b/?region=cn-hangzhou LTAItwo SECRETtwo", nil},
	{"ossutil2.conf", "dev", "oss://b/?region=cn-shanghai LTAItwo SECRETtwo", []string{":9: dev: buckets"}},
	{"ossutil2.conf", "ecs", "oss://b/?region=cn-beijing", nil},
	{"cos.yaml", "media", "cos://b/?region=ap-guangzhou AKIDcoscliAKIDcoscliAKIDcoscli012345 SECRETcoscliSECRETcoscli01234567",
		[]string{"imported:media-1250000000/"}},
	{"cos.yaml", "logs-1250000000", "cos://b/?endpoint=cos.ap-beijing.myqcloud.com AKIDcoscliAKIDcoscliAKIDcoscli012345 " +
		"SECRETcoscliSECRETcoscli01234567", []string{"imported:logs-1250000000/"}},
}

func TestImportTranslatesEachTool(t *testing.T) {
	for _, test := range importable {
		def, warnings, err := importOne(t, test.file, fixture(t, test.file), test.name)
		if err != nil {
			t.Errorf("import %s from %s: %v", test.name, test.file, err)
			continue
		}
		if got := summary(def); got != test.want {
			t.Errorf("import %s from %s:\n got %s\nwant %s", test.name, test.file, got, test.want)
		}
		output.Contains(t, "warnings for "+test.name, warnings, test.warnings...)
		if n := len(slices.Collect(strings.Lines(warnings))); n != len(test.warnings) {
			t.Errorf("import %s from %s gave %d warnings, want %d:\n%s", test.name, test.file, n, len(test.warnings), warnings)
		}
	}
}

func TestImportRejectsWithLineAndReason(t *testing.T) {
	const s3 = "[a]\ntype = s3\naccess_key_id = AK\n"
	for _, test := range []struct{ file, text, name, want string }{
		{"rclone.conf", "", "secret", `:\d+: secret: a crypt remote encrypts`},
		{"rclone.conf", "", "chunks", `:\d+: chunks: a chunker remote splits`},
		{"rclone.conf", "", "photos", `:\d+: photos: the alias includes a path.* import nas`},
		{"rclone.conf", "", "qing", `:\d+: qing: .*qingstor API.*S3-compatible`},
		{"rclone.conf", "", "box", `:\d+: box: .*not support sftp`},
		{"rclone.conf", "", "ssec", `:\d+: ssec: sse_customer_key is not supported`},
		{"rclone.conf", "", "azuser", `:\d+: azuser: username is not supported`},
		{"rclone.conf", "", "nass", `did you mean "nas"`},
		{"rclone-encrypted.conf", "", "nas", `:3: the file is encrypted.*rclone config show`},
		{"rclone.conf", s3 + "secret_access_key =\nSECRETone\n", "a", `:5: expected \[NAME\] or KEY = VALUE`},
		{"rclone.conf", s3 + "secret_access_key = XXX\n", "a", `:4: a: secret_access_key is a placeholder`},
		{"rclone.conf", s3 + "secret_access_key = SECRETone # new\n", "a", `:4: a: .*comment`},
		{"rclone.conf", s3 + "secret_access_key = env:HOME\n", "a", `:4: a: .*starts with env:`},
		{"rclone.conf", s3, "a", `:1: a: .*must be given together`},
		{"rclone.conf", s3 + "endpoint = h secret_access_key = SECRETone\n", "a", `:4: a: endpoint contains a space`},
		{"rclone.conf", "[a]\ntype = s3\nendpoint = https://h/?sig=SECRETone\n", "a", `:3: a: invalid endpoint`},
		{"rclone.conf", "[a]\ntype = s3\nprovider = Minio\nendpont = h\n", "a", `:3: a: the endpoint is missing`},
		{"rclone.conf", "[a]\ntype = s3\n[b]\n[a]\ntype = s3\n", "a", `:4: a: the name is defined more than once`},
		{"rclone.conf", "[a]\ntype = alias\nremote = a:\n", "a", `:3: a: the aliases refer to each other`},
		{"rclone.conf", "type = s3\n", "a", `:1: a setting comes before`},
		{"rclone.conf", "[a]\ntype = azureblob\nsas_url = https://cdn.example.com/pics?sr=c&sig=x\n", "a", `:3: a: .*not name the storage account`},
		{"mc.json", "", "s3", `:27: s3: accesskey is a placeholder`},
		{"mc.json", "{\n\"aliases\": {\n\"a\": {\"secretKey\": SECRETone}}}", "a", `:3: invalid JSON`},
		{"ossutil2.conf", "", "role", `:16: role: only s3 remotes can assume a role`},
		{"ossutil2.conf", "[profile a]\nsource_profile = a\n", "a", `:2: a: source_profile`},
		{"cos.yaml", "cos:\n  base:\n    secretkey: \"SECRETone\n", "a", `:3: invalid YAML`},
	} {
		_, _, err := importOne(t, test.file, cmp.Or(test.text, fixture(t, test.file)), test.name)
		if err == nil || !regexp.MustCompile(test.want).MatchString(err.Error()) {
			t.Errorf("import %s from %s %q = %v, want an error that matches %s", test.name, test.file, test.text, err, test.want)
		}
	}
}

func TestImportFollowsTheToolsConventions(t *testing.T) {
	const azure, dashes = "[a]\ntype = azureblob\n", "--------------------\n"
	sas := func(place string) string { return azure + "sas_url = " + place + "?sr=c&sig=x\n" }
	for _, test := range []struct{ file, text, want, warning string }{
		{"rclone.conf", dashes + "[a]\ntype = s3\nenv_auth = true\nregion = eu-west-1\n" + dashes, "s3://b/?region=eu-west-1", ""},
		{"rclone.conf", sas("https://pics.z12.blob.storage.azure.net/c"), "account=pics&endpoint=https://pics.z12.blob.storage.azure.net ", ""},
		{"rclone.conf", sas("https://pics.privatelink.blob.core.windows.net/c"), "account=pics&", ""},
		{"rclone.conf", sas("http://127.0.0.1:10000/pics/c"), "account=pics&endpoint=http://127.0.0.1:10000/pics ", ""},
		{"rclone.conf", sas("https://cdn.example.com/pics") + "account = pics\n", "account=pics&endpoint=https://cdn.example.com ", ""},
		{"rclone.conf", azure + "account = pics\nenv_auth = true\n", "azblob://b/?account=pics", "managed_identity=true"},
		{"ossutil2.conf", "[profile a]\nendpoint = oss.example.com\n", "endpoint=oss.example.com", ""},
	} {
		def, warnings, err := importOne(t, test.file, test.text, "a")
		if err != nil {
			t.Errorf("import %q: %v", test.text, err)
			continue
		}
		if got := summary(def); !strings.Contains(got, test.want) || !strings.Contains(warnings, test.warning) || test.warning == "" && warnings != "" {
			t.Errorf("import %q = %s with the warnings %q, want %s and %q", test.text, got, warnings, test.want, test.warning)
		}
	}
}

func TestImportWarnsOfRepeatedAndUnknownKeys(t *testing.T) {
	def, warnings, err := importOne(t, "rclone.conf", "[a]\ntype = s3\nenv_auth = true\nregion = one\nregion = two\nendpont = h\nSECRETone:x\n", "a")
	if err != nil || def.Region != "two" {
		t.Fatalf("import = %v, %v; want the last region", def, err)
	}
	output.Contains(t, "warnings", warnings, ":5: a: region is also set on line 4", ":6: a: the setting", "did you mean endpoint?", ":7: a: the setting")
}

func TestImportReadsTheFilesThatARemoteNames(t *testing.T) {
	dir := t.TempDir()
	const key = `{"type": "service_account", "client_email": "a@b"}`
	if err := os.WriteFile(filepath.Join(dir, "key.json"), []byte(key+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	text := "[a]\ntype = google cloud storage\nservice_account_file = ${RCLONE_CONFIG_DIR}/key.json\n"
	def, _, err := importOne(t, filepath.Join(dir, "rclone.conf"), text, "a")
	if err != nil || summary(def) != "gs://b/ a@b "+key {
		t.Errorf("import = %v, %v; want the key from the file", def, err)
	}
}

// editByHand changes an INI line in ways that do not change its meaning.
func editByHand(t *rapid.T, line string) string {
	pick := func(choices ...string) string { return rapid.SampledFrom(choices).Draw(t, "choice") }
	if key, value, ok := strings.Cut(line, "="); ok {
		key, value = strings.TrimSpace(key), strings.TrimSpace(value)
		if quote := pick("", "", `"`, "'", "`"); value != "" {
			value = quote + value + quote
		}
		line = key + pick("=", " = ", "\t=\t", " =", ": ") + value
		if key == "region" || key == "type" {
			line += pick("", " # checked", "\t; old")
		}
		line += pick("", "", "\n"+line)
	}
	return pick("", "", "# 备注 = x\n", "; [old]\n", "\n") + pick("", "  ", "\t") + line + pick("", " ", "\u00a0")
}

func TestSavedVariantsImportTheSameRemote(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		test := rapid.SampledFrom(importable).Draw(r, "remote")
		lines := strings.Split(fixture(t, test.file), "\n")
		want, _, _ := importOne(r, test.file, strings.Join(lines, "\n"), test.name)
		for i := 0; i < len(lines) && strings.HasSuffix(test.file, ".conf"); i++ {
			lines[i] = editByHand(r, lines[i])
		}
		text := strings.ReplaceAll(strings.Join(lines, "\n"), "\n", rapid.SampledFrom([]string{"\n", "\r\n", "\r"}).Draw(r, "line ending"))
		var err error
		switch rapid.IntRange(0, 3).Draw(r, "encoding") {
		case 1:
			text = "\ufeff" + text
		case 2:
			text, err = unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text)
		case 3:
			text, err = unicode.UTF16(unicode.BigEndian, unicode.UseBOM).NewEncoder().String(text)
		}
		if err != nil {
			r.Fatal(err)
		}
		got, _, err := importOne(r, test.file, text, test.name)
		if err != nil || !reflect.DeepEqual(got, want) {
			r.Fatalf("import %s = %v, %v; want %v, from:\n%q", test.name, got, err, want, text)
		}
	})
}

func TestDamagedFilesFailWithALineAndNoSecret(t *testing.T) {
	located := regexp.MustCompile(`:\d+:|has no remote named`)
	rapid.Check(t, func(r *rapid.T) {
		test := rapid.SampledFrom(importable).Draw(r, "remote")
		lines := slices.Collect(strings.Lines(fixture(t, test.file)))
		first := max(0, slices.Index(lines, "["+test.name+"]\n"))
		for range rapid.IntRange(1, 3).Draw(r, "changes") {
			i := rapid.IntRange(first, min(first+25, len(lines)-1)).Draw(r, "line")
			at := rapid.IntRange(0, len(lines[i])).Draw(r, "column")
			lines[i] = rapid.SampledFrom([]string{
				lines[i][:at] + "\n" + lines[i][at:], lines[i][:at] + "\n", lines[i][at:], strings.TrimSuffix(lines[i], "\n") + " ",
				strings.TrimSuffix(lines[i], "\n"), lines[i][:at] + `"` + lines[i][at:], lines[i][:at] + "\x00" + lines[i][at:],
			}).Draw(r, "damage")
		}
		if _, _, err := importOne(r, test.file, strings.Join(lines, ""), test.name); err != nil && !located.MatchString(err.Error()) {
			r.Fatalf("import %s = %v, want an error with a line number", test.name, err)
		}
	})
}
