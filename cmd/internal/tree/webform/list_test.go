//go:build integration

package webform

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io/fs"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/urllist"
)

const signature = "s1gnatur3"

// startNodeWithLists starts a node that has the provider for URL lists.
func startNodeWithLists(t *testing.T) *treetest.Node {
	n := &treetest.Node{Bench: treetest.NewBench(t)}
	n.App.Stores[store.ListScheme] = urllist.Provider()
	n.Data = filepath.Join(n.Dir, "data")
	n.Env["BRIGADE_DATA"] = n.Data
	n.Start()
	return n
}

// startSite returns the URL of a server whose files contain their names. A name that is a number is
// the status of its response, and the file signed needs the signature.
func startSite(t *testing.T) string {
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name := path.Base(r.URL.Path)
		if status, err := strconv.Atoi(name); err == nil {
			w.WriteHeader(status)
		}
		if name == "signed" && r.URL.RawQuery != "k="+signature {
			w.WriteHeader(http.StatusForbidden)
		}
		fmt.Fprint(w, name)
	}))
	t.Cleanup(site.Close)
	return site.URL
}

// upload is like submit, and chooses a file for the list.
func (b *tab) upload(name, content string, pairs ...string) *tab {
	b.t.Helper()
	var body bytes.Buffer
	parts := multipart.NewWriter(&body)
	file, err := parts.CreateFormFile("list_file", name)
	must(b.t, err)
	fmt.Fprint(file, content)
	for i := 0; i < len(pairs); i += 2 { // The first value of a field counts.
		must(b.t, parts.WriteField(pairs[i], pairs[i+1]))
	}
	for field := range b.fields {
		must(b.t, parts.WriteField(field, b.fields.Get(field)))
	}
	must(b.t, parts.Close())
	return b.sendBody(http.MethodPost, b.path, parts.FormDataContentType(), &body).awaitPlan()
}

func awaitFile(n *treetest.Node, name, want string) {
	n.Eventually(name+" has arrived", func() bool {
		got, _ := os.ReadFile(filepath.Join(n.Dst, name))
		return string(got) == want
	})
}

func utf16WithBOM(ascii string) string {
	return "\xff\xfe" + strings.Join(strings.Split(ascii, ""), "\x00") + "\x00"
}

func TestListIsPastedOrUploaded(t *testing.T) {
	n, site := startNodeWithLists(t), startSite(t)
	b := openTab(t, n, signature)
	form := b.newJob("download").shows("One URL per line").holds("source.remote", "-list").submit("destination.url", n.Dst)

	plain := site + "/a\r\n\r\n" + site + "/b\tother"
	plan := form.submit("do", "plan", "id", "a b", "list_text", plain).rejects("id").holds("list_text", plain).
		submit("do", "plan", "id", "plain").shows("To copy</dt><dd>2<")
	plan.submit("do", "form").holds("list_text", plain).holds("source.url", "").
		submit("do", "yaml").submit("do", "plan").submit("do", "start")
	awaitFile(n, "other", "b")

	form.submit("do", "plan", "id", "signed", "list_text", site+"/signed?k="+signature).
		submit("do", "form").holds("list_text", "").shows("Use the pasted list").submit("do", "plan").submit("do", "start")
	awaitFile(n, "signed", "signed")
	b.get("/jobs/signed/edit")

	table := utf16WithBOM("name,url\r\n\r\nfrom-table," + site + "/c\r\n")
	form.upload("my list?.csv", table, "do", "plan", "id", "table", "source.url", "?key_column=nothing").rejects("list_text").
		submit("do", "plan", "source.url", "?key_column=name").submit("do", "form").shows("Use the uploaded file my_list_.csv").
		submit("do", "plan").submit("do", "start")
	awaitFile(n, "from-table", "c")

	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	fmt.Fprintf(z, "%s/d\nftp://elsewhere/e\n", site)
	must(t, z.Close())
	form.upload("urls.gz", packed.String(), "do", "plan").shows("To copy</dt><dd>1<", "lines that will fail: 1")
}

func TestEditKeepsOrReplacesTheList(t *testing.T) {
	n, site := startNodeWithLists(t), startSite(t)
	b := openTab(t, n)
	b.newJob("download").submit("do", "plan", "id", "j", "destination.url", n.Dst, "list_text", site+"/a").submit("do", "start")
	n.Reaches("j", fsm.Succeeded)
	list := b.get("/jobs/j/edit").shows("keeps its uploaded list").fields.Get("list")
	b.get("/jobs/j/edit").submit("do", "save", "priority", "3").shows("Configuration saved.")
	b.get("/jobs/j/edit").holds("list", list).upload("same.txt", site+"/a", "do", "save").shows("Configuration saved.")
	b.get("/jobs/j/edit").holds("list", list).upload("new.txt", site+"/b", "do", "save", "priority", "high").rejects("priority").
		submit("do", "save", "priority", "3").shows("Configuration saved.")
	if got := b.get("/jobs/j/edit").holds("source.url", "/pasted-urls.txt").fields.Get("list"); got == list {
		t.Errorf("list after uploading another = %s, want a new one", got)
	}
}

func TestFormRefusesBadLists(t *testing.T) {
	n, site := startNodeWithLists(t), startSite(t)
	c, err := n.Client()
	must(t, err)
	operator, err := c.AddToken(t.Context(), client.NewToken{Name: "operator", Role: fsm.Operator})
	must(t, err)
	b := openTab(t, n, signature)
	b.send(http.MethodPost, "/session", url.Values{"token": {operator.Token}})
	form := b.newJob("download").submit("destination.url", n.Dst)

	form.submit("do", "plan").rejects("list_text").shows("Paste a list")
	form.submit("do", "plan", "list_text", "# nothing").rejects("list_text").shows("the list is empty")
	form.submit("do", "plan", "list_text", site+"/a", "source.url", site+"/list").rejects("list_text").shows("not both")
	form.submit("do", "form", "source.url", site+"/list?k="+signature).holds("source.url", "***")

	const limit = 4 << 20
	largest := (site + "/a\n" + strings.Repeat("\n", limit))[:limit]
	form.upload("urls.txt", largest, "do", "plan").shows("To copy</dt><dd>1<")
	for _, excess := range []int{1, 5 * limit} {
		form.upload("urls.txt", largest+strings.Repeat("\n", excess), "do", "plan").
			rejects("list_text").shows("larger than 4 MiB").holds("destination.url", n.Dst)
	}

	// A path is only the name of a list, so the node does not read its own file.
	onNode := filepath.Join(n.Src, "urls.txt")
	write(t, onNode, site+"/a\n"+site+"/b\n")
	form.submit("do", "plan", "source.url", onNode).rejects("list_text")
	form.submit("do", "plan", "source.url", onNode, "list_text", site+"/c").shows("To copy</dt><dd>1<")

	b.expire()
	form.upload("urls.txt", site+"/signed?k="+signature, "do", "plan", "list_text", site+"/signed?k="+signature).shows("signed out")
}

func TestStartUploadsTheListAgain(t *testing.T) {
	n, site := startNodeWithLists(t), startSite(t)
	plan := openTab(t, n).newJob("download").submit("do", "plan", "id", "j", "destination.url", n.Dst, "list_text", site+"/a")
	// Nodes delete a list that no job has referred to for an hour.
	removed := 0
	must(t, filepath.WalkDir(filepath.Join(n.Data, "spool"), func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		removed++
		return os.Remove(path)
	}))
	if removed == 0 {
		t.Fatal("the spool is empty after the plan, want the list's segments")
	}
	plan.submit("do", "start")
	n.Reaches("j", fsm.Succeeded)
}
