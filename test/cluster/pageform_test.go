//go:build integration

package cluster_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// TestPageJobForm fills in the job form, leaves it in every way that a browser offers, and starts a job
// from an uploaded list. The job outlives the node that received the list.
func TestPageJobForm(t *testing.T) {
	parallel(t)
	const signature = "s1gnatur3"
	var held sync.RWMutex // locked while the site does not respond
	hold := func() (release func()) {
		held.Lock()
		release = sync.OnceFunc(held.Unlock)
		t.Cleanup(release)
		return release
	}
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		held.RLock()
		defer held.RUnlock()
		if r.URL.Path == "/dead" {
			w.WriteHeader(http.StatusNotFound)
		}
		fmt.Fprint(w, r.URL.Path)
	}))
	t.Cleanup(site.Close)
	u, j, c := newPageUser(t, false), newJob(t), startCluster(t, 3)
	_, others := c.leader(t)
	at, survivor := others[0], others[1]
	u.signIn(at)
	u.follow(`[href="/new"]`, "#goal-copy")

	// Typed input survives a reload, except for secrets.
	u.fill("source.remote", "-list")
	destination := fmt.Sprintf("s3://%s/?endpoint=%s&region=%s", j.bucket, j.proxy.URL, j.gateway.Region)
	typed := map[string]string{"id": j.id, "list_text": site.URL + "/pasted\n" + site.URL + "/dead", "destination.url": destination}
	for name, value := range typed {
		u.fill(name, value)
	}
	typed["source.remote"] = "-list"
	u.fill("destination.secret_key", j.gateway.SecretKey)
	u.fill("source.url", site.URL+"/list?k="+signature)
	u.navigate("location.reload()")
	u.hasValues(typed)
	u.hasValues(map[string]string{"destination.secret_key": "", "source.url": ""})
	u.audit("list-form")

	u.fill("destination.access_key", j.gateway.AccessKey)
	u.fill("destination.secret_key", j.gateway.SecretKey)
	typed["destination.secret_key"] = "***"

	// A slow plan has a page of its own, which must not come between the plan and the form.
	release := hold()
	u.follow("#plan")
	u.sees("#plan-progress")
	release()
	u.sees("#start")
	u.navigate("location.reload()")
	u.sees("#start")
	u.says("Cannot be read: 1")
	u.audit("list-plan")
	u.navigate("history.back()")
	u.hasValues(typed)
	for _, button := range []string{"#back", "#to-details"} {
		u.follow("#plan")
		u.sees("#start")
		u.follow(button)
		u.hasValues(typed)
	}
	u.navigate("location.reload()")
	u.hasValues(typed)

	u.check(u.ChooseFile("#f-list_file", writeList(t, strings.Repeat("\n", 4<<20+1))))
	u.until("the file is refused", "document.getElementById('f-list_file').validationMessage.includes('4 MiB')")
	u.check(u.ChooseFile("#f-list_file", writeList(t, site.URL+"/uploaded?k="+signature+"\r\n")))
	u.follow("#plan")
	u.sees("#start")
	u.navigate("history.back()")
	u.says("Use the uploaded file urls.txt")
	var stored string
	u.check(u.Run("JSON.stringify([sessionStorage, history.state]) + document.body.innerHTML", &stored))
	if strings.Contains(stored, signature) || strings.Contains(stored, j.gateway.SecretKey) {
		t.Errorf("the browser keeps %.2000s, want no secret", stored)
	}
	u.follow("#plan")
	u.sees("#start")
	release = hold()
	u.follow("#start")

	u.editAndGoBack()
	u.checkConsole()
	at.signal(t, os.Kill)
	at.waitEnd(t)
	release()
	j.waitSucceeded(t, survivor)
	j.checkText(t, "uploaded", "/uploaded")
}

// editAndGoBack changes the job that the page shows, and returns to the changes without saving them.
func (u *pageUser) editAndGoBack() {
	u.navigate("location.assign(location.pathname + '/edit')")
	typed := map[string]string{"limits.bandwidth": "7M"}
	u.fill("limits.bandwidth", "7M")
	u.follow("#yaml")
	u.navigate("history.back()")
	u.hasValues(typed)
	u.navigate("location.reload()")
	u.hasValues(typed)
	u.follow(".crumb a + a")
	u.navigate("location.assign(location.pathname + '/edit')")
	u.hasValues(map[string]string{"limits.bandwidth": ""})
}

// navigate runs a script that leaves the page, and waits for the next one.
func (u *pageUser) navigate(script string) {
	u.t.Helper()
	u.check(u.Run("window.previous = true; addEventListener('pagehide', () => window.previous = false); setTimeout(() => "+script+")", nil))
	u.until(script+" leads to a page", "!window.previous && document.readyState === 'complete'")
}

// hasValues waits until the job form has the values, by field name.
func (u *pageUser) hasValues(values map[string]string) {
	u.t.Helper()
	for name, value := range values {
		u.until(fmt.Sprintf("the field %s has %q", name, value),
			fmt.Sprintf("!document.getElementById('live').inert && document.getElementById('f-%s').value === %q", name, value))
	}
}

func writeList(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "urls.txt")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
