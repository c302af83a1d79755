package store

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCheckTyped(t *testing.T) {
	for _, raw := range []string{
		"s3:/b/x", "s3:/b/x?endpoint=http://h", "s3//b/x?endpoint=https://h&sig=hush", "s3:b/x", "s3：//b", "S3:b", "nas:/volume1/backup",
		"user@host:/x", "~/x", "~", "$HOME/x", "${HOME}/x", "/data/${DAY}", `C:\x`, "c:/x", "%USERPROFILE%",
		`"/data"`, "“/data”", "'/data'", " /data", "/data ", "file:OUT", "–exclude", `\\nas\share`, "oss：/b", "s3%3A//b/x",
		"s3//b/x", "oss;//b/x", "s3.//b", "file//data", "～/x", "＄HOME/x", `%USERPROFILE%\x`, "10.0.0.5:/export", "root@10.0.0.5:/x",
		"b.s3.amazonaws.com/x", "oss-cn-hangzhou.aliyuncs.com/b", "b-125.cos.ap-guangzhou.myqcloud.com",
		`.\out`, `..\out`, "<DST>", "s3://b/x secret_key:hush", "out secret_key=hush", "s3://b/x、session_token：hush",
		"/home/$USER/x", "out/$DATE", "{{dest}}", "/data/{{ day }}/x", "b/x?region=eu-1", "/data?links=follow", `backup\photos`, "out，", "/data/out。",
		"\u202a/data/x", "\ufeffout", "out\u200b", "./out\r",
		"`pwd`/x", "/backup/`date +%F`", "/backup/db-$(date +%F)", "/backup/db_$DATE", "/backup/$date/x", "/backup/%DATE%", `"out`, `out"`, "out／x",
		"-", "／data/x", "arn:aws:s3:::bkt/x", "http:/h/x",
		"s3://bkt/photos/， access_key: AKTEST， secret_key: hush", "s3://b/x,secret_key=hush",
	} {
		err := ValidateLocation(raw)
		if err == nil {
			t.Errorf("%q is taken for a folder", raw)
		} else if strings.Contains(err.Error(), "hush") {
			t.Errorf("%q: the error repeats a secret: %v", raw, err)
		}
	}
	for _, raw := range []string{
		"/data/photos", "photos", "./s3:b", "/data/a:b", "../x", "a b/c", "s3://b/x", "urllist:/a", "照片：一", "/data/$x", "2024-01-01", "x~", "", "./-", "-x", ".", "照片/一，二", "s3://b/a,b",
		"s3/b", "files//b", "s3-backup//x", "12:30 photos", "/data//x", "10.0.0.5/x", "aliyuncs.com", "100%/x", "/data/by region=eu", "<a>b",
		"teachers'", "'90s", `disks 3.5"`, "Outer$Inner", "US$100", "50%-60%", "「通知」",
		"/mnt/$RECYCLE.BIN", "/data/what?", "/data/a?b=c", `/data/a\b`, "./out/$DATE", "./${DATE}", "file:///home/$USER",
	} {
		if err := ValidateLocation(raw); err != nil {
			t.Errorf("ValidateLocation(%q) = %v, want nil", raw, err)
		}
	}
}

// TestCredentialsInURLs: half of all secret keys have a slash, which would end the bucket's name.
func TestCredentialsInURLs(t *testing.T) {
	t.Parallel()
	for _, raw := range []string{
		"s3://AKIAIOSFODNN7EXAMPLE:hush/hush@b/x/?endpoint=http://h", "s3://AKIAIOSFODNN7EXAMPLE:/hush@b", "s3://admin:" + strings.Repeat("hush/", 8) + "@b/",
		"s3://admin:hush?hush@b/",
		"azblob://account:" + strings.Repeat("hush/", 17) + "a==@container/",
	} {
		if err := ValidateLocation(raw); err == nil || strings.Contains(err.Error(), "hush") {
			t.Errorf("ValidateLocation(%q) = %v, want an error that omits the secret", raw, err)
		}
	}
	for _, raw := range []string{
		"s3://tenant:photos/Users/ann@example.com/", "s3://Photos/a:b@c", "file:///C:/Users/ann@home", "urllist:https://H:8443/a@b",
		"s3://b?region=EU&endpoint=http://h&profile=ann@work", "s3://Tenant:Photos/img@2x/", "s3://tenant:photos?profile=ann@work",
	} {
		if err := ValidateLocation(raw); err != nil {
			t.Errorf("ValidateLocation(%q) = %v, want nil", raw, err)
		}
	}
}

// TestOptionSeparators: the cure is an ampersand. What follows the URL of a list belongs to its server.
func TestOptionSeparators(t *testing.T) {
	t.Parallel()
	for _, raw := range []string{"s3://b/?endpoint=http://h&amp;region=eu", "s3://b/?region=eu;endpoint=http://h", "oss://b/?region=r&amp;sig=hush"} {
		if err := ValidateLocation(raw); err == nil || !strings.Contains(err.Error(), `plain "&"`) || strings.Contains(err.Error(), "hush") {
			t.Errorf("ValidateLocation(%q) = %v, want an error that suggests a plain \"&\" and omits the secret", raw, err)
		}
	}
	for _, raw := range []string{"s3://b/R&amp;D/?region=eu", "urllist:https://h/list?a=1&amp;b=2"} {
		if err := ValidateLocation(raw); err != nil {
			t.Errorf("ValidateLocation(%q) = %v, want nil", raw, err)
		}
	}
}

// TestMeantSchemes: a scheme that is not known is answered with what was probably meant.
func TestMeantSchemes(t *testing.T) {
	registry := Registry{"s3": {}, "gs": {}}
	for scheme, want := range map[string]string{
		"'s3": "s3:// without", "\u0020s3": "s3:// without", "ｓ３": "s3:// without", "“s3": "s3:// without",
		"gcs": "gs://BUCKET", "minio": "endpoint=", "https": "urllist:FILE", "sftp": "mount it",
	} {
		if err := registry.Validate(Location{Scheme: scheme}); err == nil || !strings.Contains(err.Error(), "suggestion: ") || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", scheme, err, want)
		}
	}
	if err := registry.Validate(Location{Scheme: "s4"}); err == nil || strings.Contains(err.Error(), "suggestion") {
		t.Errorf("nothing is known of s4, and it says %v", err)
	}
}

// TestCheckTarget: a wildcard would become the name of a folder, but where there is one.
func TestCheckTarget(t *testing.T) {
	t.Parallel()
	there := filepath.Join(t.TempDir(), "*")
	if err := os.Mkdir(there, 0o700); err != nil {
		t.Fatal(err)
	}
	for raw, refused := range map[string]bool{
		"/none/*": true, "s3://b/*": true, "*.jpg": true, "s3://b/x?list=*": false, "./*": false, "/none/x": false, there: false, "s3://b/%2A": false,
	} {
		if err := CheckTarget(raw); (err != nil) != refused {
			t.Errorf("CheckTarget(%q) = %v, want rejected = %v", raw, err, refused)
		}
	}
}

func TestCheckPattern(t *testing.T) {
	for raw, want := range map[string]string{
		"s3://b/*.jpg": NoWildcards, "s3://b/2024/**/x.jpg?region=r": NoWildcards,
		"s3://b/a%2A": "", "/data/*.jpg": "", "s3://b/x?list_order=none": "", "s3://b": "",
		"urllist:https://h/***/list?***": "", "urllist:https://h/*/list": NoWildcards,
	} {
		err := CheckPattern(raw)
		if (err != nil) != (want != "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", raw, err, want)
		}
	}
}

// TestForcedPaths: what a refusal offers for a folder of that name is taken, and is that folder.
func TestForcedPaths(t *testing.T) {
	t.Parallel()
	for raw, forced := range map[string]string{
		"~/x": "./~/x", "out/${DAY}": "./out/${DAY}", "/data/${DAY}": "file:///data/$%7BDAY%7D", "/data\r": "file:///data%0D",
	} {
		if err := ValidateLocation(raw); err == nil || !strings.Contains(err.Error(), `with this name, write "`+forced+`"`) {
			t.Errorf("%q: %v, want %q", raw, err, forced)
		}
		meant, _ := Parse(raw)
		if at, err := Parse(forced); err != nil || ValidateLocation(forced) != nil || at.Path != meant.Path {
			t.Errorf("%q is refused, or is %q instead of %q", forced, at.Path, meant.Path)
		}
	}
}

// TestCheckPrefix: options, variables and stray signs would become part of the prefix, at the default endpoint.
func TestCheckPrefix(t *testing.T) {
	t.Parallel()
	for raw, want := range map[string]string{
		"s3://b/x？endpoint=http://h": `"?"`, "s3://b/x&region=eu": `"?"`, "s3://b/x endpoint=http://h": `"?"`, "s3://b/x？secret_key=hush": `"?"`,
		"s3://b/${DAY}/": "variables", "s3://b/$DAY/x?region=r": "variables", "s3://b/{{ day }}": "placeholder", "s3://b/<prefix>/": "placeholder",
		"s3://b/x\r": "ends with", "s3://b/x/ ?region=r": "ends with", "s3://b/x/\u200b": "ends with", `s3://b/x/"`: "ends with", "s3://b/x/，": "ends with",
		`s3://b/photos\2019`: "%5C", "s3://b/photos／2019": "%EF%BC%8F", "s3://b/db-$(date)/": "variables", "s3://t:b/a%40b": "", "s3://b/a@b": "",
		"s3://b/x/": "", "s3://b/a=1&b=2/": "", "s3://b/region=eu/": "", "s3://b/%24DAY/": "", "s3://b/x%20": "", "azblob://$web/": "", "s3://b/为什么？": "",
		"s3://b/x&region=eu&secret_key=hush": `"?"`, "s3://b/teachers'": "", "file:///home/$USER": "", "/data/x": "", "urllist:https://h/$LIST": "",
	} {
		err := CheckPrefix(raw)
		if (err != nil) != (want != "") || err != nil && (!strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hush")) {
			t.Errorf("%q: %v, want %q", raw, err, want)
		}
	}
}

func TestOnlyCertainTyposAreErrors(t *testing.T) {
	t.Parallel()
	for want, locations := range map[string][]string{
		"accepted": {
			"backup-2026-12-26T04:00:00/", "T04:00/x", "Re: invoices", "run:1", "Project：一", "out/year=2024,region=eu",
			"s3://b/year=2024,region=eu/", "s3://b/04:00:00/", "https-logs-04:00", "a, region: north",
		},
		"warning": {
			"out/$web", "$web/", "$RECYCLE.BIN", "5* hotels", "out/v*", "~backup", "~backup/x", `"best of"`, "out ", "out。",
			`a\b`, "<unknown>", "—draft", "backup:2026", "s3://b/$web/", "s3://b/5* hotels/", `s3://b/a\b/`, "s3://b/x ",
			"s3://b/year=2024&region=eu/", "Chapter1:Intro", "notes:第一章", "a:b",
		},
		"error": {
			"$HOME", "$HOME/x", "$S3_DIR/x", "${x}", "out/${VAR}", "out/$DATE", "out/$(date)", "~", "~/x", "{{dest}}",
			"s3:/b", "s3:b", "s3//b", "s3: b", "http:/h", "nas:/x", "nas:", "nas:~/x", "remote:bucket/x", "r2:my-bucket", "u@h:x", "minio:9000/bucket",
			`C:\x`, "10.0.0.5:/x", `"/data"`, " /data", "out\r", "out/*", "*.jpg", "-", "out?region=eu",
			"s3://b/${VAR}/$web/", "s3://b/$DATE/", "s3://b/x&region=eu", "s3://b/x, region: eu", "s3://b/*",
			"s3://b/?endpoint=http://h,region=eu", "out/a=1,secret_key=x",
		},
	} {
		for _, raw := range locations {
			got := "accepted"
			results := []error{ValidateLocation(raw), CheckTarget(raw), CheckPrefix(raw)}
			for _, err := range results {
				if err != nil && !IsWarning(err) {
					got = "error"
				} else if err != nil && got != "error" {
					got = "warning"
				}
			}
			if got != want {
				t.Errorf("checks of destination %q = %s %v, want %s", raw, got, results, want)
			}
		}
	}
}
