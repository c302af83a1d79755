package remote_test

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"strings"
	"sync"
	"testing"

	"pgregory.net/rapid"

	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/remote"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func sample(name string) *remote.Definition {
	return &remote.Definition{
		Name: name, Provider: "s3", Endpoint: "https://nas.example.com", Options: map[string]string{"path_style": "true"},
		AccessKey: "SECRETid", SecretKey: "SECRET<key>", SessionToken: "env:TOKEN", Proxy: "http://me:SECRETproxy@proxy:3128",
		RoleARN: "arn:aws:iam::1:role/a&b", RoleExternalID: "SECRETexternal",
	}
}

func newFile(t *testing.T, names ...string) remote.File {
	t.Helper()
	f := remote.File{Path: filepath.Join(t.TempDir(), "brigade", "remotes.json")}
	for _, name := range names {
		if err := f.Add(t.Context(), false, sample(name)); err != nil {
			t.Fatal(err)
		}
	}
	return f
}

func wantError(t *testing.T, call string, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "SECRET") {
		t.Errorf("%s = %v, want an error that contains %q and no secret", call, err, want)
	}
}

func TestParseRefLeavesOtherLocationsAlone(t *testing.T) {
	for _, text := range []string{"s3://b/p", "./nas:b", "/nas:b", "dir/nas:b", `C:\dir`, "C:/dir", "file:/x", "urllist:l.txt", "me@host:p", "nas", ":b"} {
		if ref, ok := remote.ParseRef(text); ok {
			t.Errorf("ParseRef(%q) = %v, want no reference", text, ref)
		}
	}
	for text, want := range map[string]remote.Ref{
		"nas:": {Name: "nas"}, "s3:b": {Name: "s3", Bucket: "b"}, "nas:/b/p": {Name: "nas", Bucket: "b", Path: "p"},
		"备份:b/a%20b?c//d:e": {Name: "备份", Bucket: "b", Path: "a%20b?c//d:e"},
	} {
		if got, ok := remote.ParseRef(text); !ok || got != want || got.Check() != nil {
			t.Errorf("ParseRef(%q) = %#v, %t; want %#v", text, got, ok, want)
		}
	}
}

func TestRefSurvivesFormatting(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := remote.Ref{Name: "nas", Bucket: rapid.StringMatching(`[a-z0-9.-]{1,8}`).Draw(t, "bucket"), Path: rapid.String().Draw(t, "path")}
		if got, ok := remote.ParseRef(want.String()); !ok || got != want {
			t.Fatalf("ParseRef(%q) = %#v, %t; want %#v", want, got, ok, want)
		}
	})
}

func TestValidateRejectsUnusableDefinitions(t *testing.T) {
	for want, change := range map[string]func(*remote.Definition){
		"Windows drive":          func(d *remote.Definition) { d.Name = "c" },
		"already has a meaning":  func(d *remote.Definition) { d.Name = "File" },
		"unknown provider":       func(d *remote.Definition) { d.Provider = "file" },
		"do not put credentials": func(d *remote.Definition) { d.Endpoint = "https://a:SECRET@h" },
		"a setting of its own":   func(d *remote.Definition) { d.Options["endpoint"] = "h" },
		`mean "path_style"`:      func(d *remote.Definition) { d.Options["pathstyle"] = "true" },
		"given together":         func(d *remote.Definition) { d.SecretKey = "" },
		"placeholder":            func(d *remote.Definition) { d.SecretKey = remote.Masked },
		"mistyped reference":     func(d *remote.Definition) { d.SecretKey = "ENV:SECRET" },
		"relative path":          func(d *remote.Definition) { d.SecretKey = "file:SECRET" },
		"contains a space":       func(d *remote.Definition) { d.AccessKey = "SECRET key" },
		"expected an ARN":        func(d *remote.Definition) { d.RoleARN = "mover" },
		"invalid proxy":          func(d *remote.Definition) { d.Proxy = "ftp://me:SECRET@h" },
	} {
		d := sample("nas")
		if err := d.Validate(job.Providers()); err != nil {
			t.Fatalf("Validate() of the sample = %v, want nil", err)
		}
		change(d)
		wantError(t, "Validate()", d.Validate(job.Providers()), want)
	}
}

func TestErrorsNameTheirField(t *testing.T) {
	for i, test := range []struct {
		field string
		d     remote.Definition
	}{
		{"name", remote.Definition{Name: "c"}},
		{"endpoint", remote.Definition{Endpoint: "ftp://h"}},
		{"endpoint", remote.Definition{Provider: "oss", Endpoint: "ftp://h", Region: "cn-hangzhou"}},
		{"endpoint", remote.Definition{Provider: "gs", Endpoint: "https://h/path"}},
		{"endpoint", remote.Definition{Provider: "cos", Endpoint: "cos.ap-beijing.myqcloud.com", Region: "ap-guangzhou"}},
		{"region", remote.Definition{Region: "two\nlines"}},
		{"region", remote.Definition{Provider: "oss"}},
		{"region", remote.Definition{Provider: "bos", Region: "a b"}},
		{"region", remote.Definition{Provider: "kodo", Region: "nowhere"}},
		{"options", remote.Definition{Options: map[string]string{"regoin": "x"}}},
		{"options", remote.Definition{Options: map[string]string{"path_style": "endpoint"}}},
		{"options", remote.Definition{Provider: "azblob"}},
		{"region", remote.Definition{Provider: "azblob", Region: "westus"}},
		{"access_key", remote.Definition{SecretKey: "key"}},
		{"secret_key", remote.Definition{AccessKey: "id"}},
		{"secret_key", remote.Definition{AccessKey: "id", SecretKey: "file:relative"}},
		{"session_token", remote.Definition{SessionToken: "token"}},
		{"role_arn", remote.Definition{RoleARN: "mover"}},
		{"role_session_name", remote.Definition{RoleARN: "arn:x", RoleSessionName: "?"}},
		{"ca", remote.Definition{CA: "text"}},
		{"fingerprint", remote.Definition{Fingerprint: "00"}},
		{"client_cert", remote.Definition{ClientCert: "text"}},
		{"proxy", remote.Definition{Proxy: "ftp://h"}},
	} {
		test.d.Name, test.d.Provider = cmp.Or(test.d.Name, "nas"), cmp.Or(test.d.Provider, "s3")
		if err := test.d.Validate(job.Providers()); store.FieldOf(err) != test.field {
			t.Errorf("case %d: Validate() = %v in the field %q, want %q", i, err, store.FieldOf(err), test.field)
		}
	}
}

func TestAzureAccountDefaultsToTheAccessKey(t *testing.T) {
	for name, test := range map[string]struct {
		d    remote.Definition
		want string
	}{
		"a key":             {remote.Definition{Provider: "azblob", AccessKey: "photos"}, "photos"},
		"another cloud":     {remote.Definition{Provider: "azblob", AccessKey: "photos", Endpoint: "blob.core.chinacloudapi.cn"}, "photos"},
		"an option":         {remote.Definition{Provider: "azblob", AccessKey: "photos", Options: map[string]string{"account": "own"}}, "own"},
		"an account's host": {remote.Definition{Provider: "azblob", AccessKey: "photos", Endpoint: "own.blob.core.windows.net"}, ""},
		"a reference":       {remote.Definition{Provider: "azblob", AccessKey: "env:ID"}, ""},
		"another provider":  {remote.Definition{Provider: "s3", AccessKey: "photos"}, ""},
	} {
		test.d.SetDefaults()
		if got := test.d.Options["account"]; got != test.want {
			t.Errorf("%s: the account after SetDefaults() is %q, want %q", name, got, test.want)
		}
	}
}

func TestSecretsAreNeverPrintedOrStoredInPlainText(t *testing.T) {
	d, f := sample("nas"), newFile(t, "nas")
	stored, err := os.ReadFile(f.Path)
	shown := bytes.NewBuffer(stored)
	if err := errors.Join(err, json.NewEncoder(shown).Encode(d.View())); err != nil {
		t.Fatal(err)
	}
	fmt.Fprintf(shown, "%v %+v %#v", d, *d, d)
	slog.New(slog.NewJSONHandler(shown, nil)).Info("remote", "pointer", d, "value", *d)
	if strings.Contains(shown.String(), "SECRET") {
		t.Errorf("a secret appears in:\n%s", shown)
	}
	if got, err := f.Lookup("nas"); err != nil || !reflect.DeepEqual(got, d) {
		t.Errorf("Lookup() = %v, %v; want %v", got, err, d)
	}
	for _, path := range f.Paths() {
		if info, err := os.Stat(path); err != nil || runtime.GOOS != "windows" && info.Mode().Perm() != 0o600 {
			t.Errorf("Stat(%s) = %v, %v; want mode 0600", path, info, err)
		}
	}
}

func TestLookupRejectsAModifiedFile(t *testing.T) {
	for _, test := range []struct{ old, now, name, want string }{
		{"nas.example.com", "other.example.com", "nas", "was modified"},
		{"proxy:3128", "other:3128", "nas", "was modified"},
		{`"nas": {`, `"copy": {`, "copy", "was modified"},
		{`"provider"`, `"route": "x", "provider"`, "nas", "unknown field"},
		{`"version": 1`, `"version": 2`, "nas", "upgrade Brigade"},
		{`"remotes": {`, `"remotes": `, "nas", "is damaged"},
	} {
		f := newFile(t, "nas")
		data, err := os.ReadFile(f.Path)
		if err := errors.Join(err, os.WriteFile(f.Path, bytes.Replace(data, []byte(test.old), []byte(test.now), 1), 0o600)); err != nil {
			t.Fatal(err)
		}
		_, err = f.Lookup(test.name)
		wantError(t, "Lookup() with "+test.now, err, test.want)
	}
}

func TestALostKeyIsNotReplacedWhileItIsNeeded(t *testing.T) {
	f := newFile(t, "nas")
	if err := os.Remove(f.Path + ".key"); err != nil {
		t.Fatal(err)
	}
	_, err := f.Lookup("nas")
	wantError(t, "Lookup()", err, "is missing")
	wantError(t, "Add()", f.Add(t.Context(), false, sample("other")), "is missing")
	if views, err := f.Views(); err != nil || len(views) != 1 {
		t.Errorf("Views() = %v, %v; want one remote", views, err)
	}
	if err := f.Add(t.Context(), true, sample("nas")); err != nil {
		t.Errorf("Add() that replaces the only remote = %v, want nil", err)
	}
}

func TestChangesAreAllOrNothing(t *testing.T) {
	f := newFile(t, "nas")
	wantError(t, "Add()", f.Add(t.Context(), false, sample("new"), sample("nas")), "nas already exists")
	wantError(t, "Remove()", f.Remove(t.Context(), "nas", "other"), "other does not exist")
	if names, err := f.Names(); err != nil || fmt.Sprint(names) != "[nas]" {
		t.Errorf("Names() = %v, %v; want [nas]", names, err)
	}
}

func TestConcurrentAddsLoseNothing(t *testing.T) {
	f := newFile(t)
	var adding sync.WaitGroup
	const count = 8
	for i := range count {
		adding.Go(func() {
			if err := f.Add(t.Context(), false, sample(fmt.Sprint("nas", i))); err != nil {
				t.Error(err)
			}
		})
	}
	adding.Wait()
	for i := range count {
		if def, err := f.Lookup(fmt.Sprint("nas", i)); def == nil {
			t.Errorf("Lookup(nas%d) = nil, %v; want the remote", i, err)
		}
	}
}
