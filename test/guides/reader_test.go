//go:build integration && linux

package guides_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/servers"
)

// exampleDirectory matches the start of an absolute path that the guides use for the reader's files.
var exampleDirectory = regexp.MustCompile(`(?m)(^|[\s='"]|file:(?://)?)(/(?:backup|data|etc|mnt|root|run|srv|var)\b)`)

// reader is the machine of someone who follows one guide.
type reader struct {
	*shell
	page         string       // relative to englishGuides
	translation  string       // relative to chineseGuides
	root         string       // stands for / in the page's example directories
	home         string       // the home directory, where the shell starts
	ports        driver.Ports // the default ports of a node, and of ctl
	replacements []string     // pairs of an example and the text that replaces it
}

// newReader starts a shell for a page of docs/guides, and makes the test parallel.
func newReader(t *testing.T, page string) *reader {
	t.Helper()
	t.Parallel()
	// The name of t.TempDir is too long for the path of a node's socket.
	root, err := os.MkdirTemp("", "guide-")
	must(t, err)
	t.Cleanup(func() { os.RemoveAll(root) })
	r := &reader{page: page, translation: page, root: root, home: filepath.Join(root, "home")}
	r.ports, err = driver.ReservePorts()
	must(t, err)
	bin := filepath.Join(root, "bin")
	must(t, os.Mkdir(r.home, 0o700))
	must(t, os.Mkdir(bin, 0o700))
	must(t, os.Symlink(program, filepath.Join(bin, "brigade")))

	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		t.Errorf("a command sent a request for %s, want only loopback", req.Host)
		w.WriteHeader(http.StatusForbidden)
	}))
	t.Cleanup(proxy.Close)
	r.shell = startShell(t, r.home, append(binary.Environment(),
		"HOME="+r.home, "XDG_CONFIG_HOME=", "XDG_STATE_HOME=", "LC_ALL=C.UTF-8", "PATH="+bin+":"+os.Getenv("PATH"),
		"HTTP_PROXY="+proxy.URL, "HTTPS_PROXY="+proxy.URL, "BRIGADE_HTTP="+r.ports.Addr(),
		"BRIGADE_DATA="+r.path(".local/state/brigade/node"), // root's default is the machine's own /var/lib/brigade
		fmt.Sprint("BRIGADE_PEER_PORT=", r.ports.Peer), fmt.Sprint("BRIGADE_GOSSIP_PORT=", r.ports.Gossip)))
	return r
}

// replace substitutes actual for an example, such as an endpoint, in the page's commands and files.
func (r *reader) replace(example, actual string) {
	r.replacements = append(r.replacements, example, actual)
}

// localize applies the replacements, and moves the example directories below the root.
func (r *reader) localize(text string) string {
	text = exampleDirectory.ReplaceAllString(text, "${1}"+r.root+"${2}")
	return strings.NewReplacer(r.replacements...).Replace(text)
}

// path returns the real path of a file that the page names.
func (r *reader) path(name string) string {
	if filepath.IsAbs(name) {
		return filepath.Join(r.root, name)
	}
	return filepath.Join(r.home, name)
}

// write creates a file and its directories.
func (r *reader) write(name, content string) {
	r.t.Helper()
	must(r.t, os.MkdirAll(filepath.Dir(r.path(name)), 0o755))
	must(r.t, os.WriteFile(r.path(name), []byte(content), 0o600))
}

// saveBlock saves the block that contains the text, where the page tells the reader to save it.
func (r *reader) saveBlock(name, text string) {
	r.t.Helper()
	for _, b := range readBlocks(r.t, englishGuides, r.page) {
		if b.language != "sh" && strings.Contains(b.text, text) {
			r.write(name, r.localize(b.text))
			return
		}
	}
	r.t.Fatalf("%s has no block with %q to save as %s", r.page, text, name)
}

func (r *reader) export(name, value string) {
	r.t.Helper()
	r.run(fmt.Sprintf("export %s=%q", name, value))
}

// useS3 makes a server the one that s3:// URLs refer to, and creates unversioned buckets in it.
func (r *reader) useS3(server *servers.S3Server, buckets ...string) *account.Client {
	r.t.Helper()
	r.export("AWS_ENDPOINT_URL", server.URL)
	r.export("AWS_REGION", server.Region)
	r.export("AWS_ACCESS_KEY_ID", server.AccessKey)
	r.export("AWS_SECRET_ACCESS_KEY", server.SecretKey)
	return r.createBuckets(server, buckets...)
}

// addRemote saves a server as a local remote, and creates unversioned buckets in it.
func (r *reader) addRemote(name string, server *servers.S3Server, buckets ...string) *account.Client {
	r.t.Helper()
	r.run(fmt.Sprintf("brigade remote add %s --endpoint %s --access-key %s --secret-key - <<<%s",
		name, server.URL, server.AccessKey, server.SecretKey))
	return r.createBuckets(server, buckets...)
}

func (r *reader) createBuckets(server *servers.S3Server, buckets ...string) *account.Client {
	r.t.Helper()
	client := account.New(server)
	for _, bucket := range buckets {
		must(r.t, client.CreateBucket(r.t.Context(), bucket, account.Unversioned))
	}
	return client
}

// startNode starts a cluster of one node, which inherits the variables that were exported so far.
func (r *reader) startNode() *process {
	r.t.Helper()
	node := r.start("env "+binary.ShortLeases+" brigade node start", inBackground)
	node.await("the node was ready", func(string) bool { return r.succeeds("brigade ctl status") })
	return node
}
