//go:build integration

package cluster_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestPageAdviceWorks follows the advice that the pages give for denied requests.
func TestPageAdviceWorks(t *testing.T) {
	parallel(t)
	u := jobsUser{newPageUser(t, false), startCluster(t, 1).nodes[0]}
	waitForLevel2(t, u.at)
	u.signIn(u.at)
	u.addDeniedHeader()
	u.saveWrongSecret(newJob(t))
}

// retype replaces the text of a field.
func (u jobsUser) retype(name, value string) {
	u.t.Helper()
	field := fmt.Sprintf("[name=%q]", name)
	u.sees(field)
	u.read(field, "e.value = ''", nil)
	u.fill(name, value)
}

func (u jobsUser) addDeniedHeader() {
	const token = "Bearer t0ken"
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/private" && r.Header.Get("Authorization") != token {
			w.WriteHeader(http.StatusForbidden)
		}
	}))
	defer web.Close()
	list, destination := u.write(filepath.Join(u.t.TempDir(), "urls"), web.URL+"/a\n"+web.URL+"/private\n"), u.t.TempDir()
	u.add("urls", "urllist:"+list, destination, "retries: 0")
	u.shows("#failures", "header.secret:NAME=VALUE and auth_host=HOST")
	u.follow("#act-configuration", "#edit")
	location := func(header string) string {
		return list + "?" + header + "&auth_host=" + strings.TrimPrefix(web.URL, "http://")
	}
	for _, c := range []struct{ typed, kept, advice string }{
		{"header.Authorization=env:TOKEN", "header.Authorization=env:TOKEN", "header.secret:NAME=VALUE"},
		{"header.Authorization=" + token, "header.Authorization=***", "header.secret:Authorization=VALUE"},
	} {
		u.retype("source.url", location(c.typed))
		u.follow("#save")
		u.says(c.advice)
		u.hasValues(map[string]string{"source.url": location(c.kept)})
	}
	u.follow("#yaml")
	if u.is("html", "e.outerHTML.includes('t0ken')") {
		u.t.Error("the page contains the header's value, want it sealed")
	}
	u.follow("#back")
	u.retype("source.url", location("header.secret:Authorization=***"))
	u.follow("#save")
	u.answer("retry")
	u.sees("#verdict.done")
	if _, err := os.Stat(filepath.Join(destination, "private")); err != nil {
		u.t.Errorf("after the retry: %v, want the private file", err)
	}
}

func (u jobsUser) saveWrongSecret(j *job) {
	saveSecret := func(verb, secret string, more ...string) {
		file := u.write(filepath.Join(u.t.TempDir(), "secret"), secret)
		u.at.must(u.t, append([]string{"ctl", "remote", verb, "store", "--secret-key", "file:" + file}, more...)...)
	}
	saveSecret("add", j.gateway.SecretKey,
		"--provider", "s3", "--endpoint", j.gateway.URL, "--region", j.gateway.Region, "--access-key", j.gateway.AccessKey)
	u.check(u.Go(fmt.Sprint("http://127.0.0.1:", u.at.ports.HTTP, "/remotes/store")))
	u.follow("#test")
	if text := u.text("#checks"); strings.Count(text, "enter a bucket") != 1 || strings.Contains(text, "NAME:BUCKET") {
		u.t.Errorf("the checks are %q, want one request for a bucket", text)
	}
	u.audit("remote-checks")

	u.write(filepath.Join(j.source, "photo"), "content")
	text := fmt.Sprintf("id: photos\nsource: {url: %q}\ndestination: {url: \"store:%s-new/\"}\nbuckets: {create: true}\n", j.source, j.bucket)
	u.at.must(u.t, "ctl", "add", u.write(filepath.Join(u.t.TempDir(), "job.yaml"), text), "--yes")
	u.open("photos")
	u.sees("#verdict.done")
	saveSecret("edit", "wrong")
	u.at.must(u.t, "ctl", "run", "photos")
	u.shows("#verdict.held", "No node can open")
	for _, want := range []string{"the destination has denied access", "correct the credentials"} {
		u.says(want)
		if status := string(u.at.must(u.t, "ctl", "status", "photos")); strings.Count(status, want) != 1 {
			u.t.Errorf("ctl status prints\n%s\nwant %q once", status, want)
		}
	}
}
