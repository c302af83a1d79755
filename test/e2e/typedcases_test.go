//go:build integration

package e2e_test

import (
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/bucketbrigade/brigade/test/busy"
)

// typedCase is a file as people type or save it. The program reads it right, or says what is wrong with it; it never takes it for
// something else in silence.
type typedCase struct {
	input  string
	code   int
	says   string   // on stderr where it is refused, else in the report
	copied []string // to dst
}

// The source of all cases, as path and content.
var typedSource = map[string]string{
	"2019/a.jpg": "abc", "2019/b.jpg": "abcd", "2019/c d.jpg": "abcde", "big.bin": strings.Repeat("x", 2000), "readme.txt": "hi", "tmp/t.jpg": "x",
	"照片/一.jpg": "abc",
}

// typedJobs are job files.
var typedJobs = map[string]typedCase{
	"one slash":              {"source: {url: SRC}\ndestination:\n  url: \"s3:/archive/photos/\"\n", 2, `INPUT:3:3: destination.url: "s3:/archive/photos/"`, nil},
	"as rclone has it":       {"source: {url: SRC}\ndestination:\n  url: \"s3:archive/photos\"\n", 2, "s3://BUCKET/PREFIX/", nil},
	"host and path":          {"source: {url: SRC}\ndestination:\n  url: \"nas:/volume1/backup\"\n", 2, "must first be mounted", nil},
	"file, no slash":         {"source: {url: SRC}\ndestination:\n  url: \"file:OUT\"\n", 2, "three slashes", nil},
	"full-width colon of it": {"source: {url: SRC}\ndestination:\n  url: \"s3：//archive/photos/\"\n", 2, "s3://BUCKET/PREFIX/", nil},
	"home":                   {"source: {url: SRC}\ndestination:\n  url: ~/backup\n", 2, "~ is expanded only by a shell", nil},
	"patterns in a string": {
		"source: {url: SRC}\ndestination: {url: dst}\nfilter:\n  exclude: \"*.bin, *.txt\"\n", 0, "*.bin",
		[]string{"2019/a.jpg", "2019/b.jpg", "2019/c d.jpg", "tmp/t.jpg", "照片/一.jpg"},
	},
	"patterns, full-width comma": {"source: {url: SRC}\ndestination: {url: dst}\nfilter:\n  exclude: [big.bin，readme.txt]\n", 2, "INPUT:4:3: filter.exclude: a full-width comma", nil},
	"a folder as pattern": {
		"source: {url: SRC}\ndestination: {url: dst}\nfilter:\n  exclude: [tmp/]\n", 0, "tmp/",
		[]string{"2019/a.jpg", "2019/b.jpg", "2019/c d.jpg", "big.bin", "readme.txt", "照片/一.jpg"},
	},
	"full-width colon":    {"source: {url: SRC}\ndestination: {url: dst}\nverify：size\n", 2, "INPUT:3:7: unexpected full-width colon", nil},
	"no blank":            {"source:\n  url:SRC\ndestination:\n  url: dst\n", 2, "INPUT:2:6: missing space after the colon", nil},
	"TAB":                 {"source:\n\turl: SRC\ndestination:\n\turl: dst\n", 2, "INPUT:2:1: this line is indented with a tab", nil},
	"thousands":           {"source: {url: SRC}\ndestination: {url: dst}\nfilter:\n  min_size: 2.000\n", 2, `INPUT:4:3: filter.min_size: "2.000" is not a whole number of bytes`, nil},
	"full-width comma":    {"source: {url: s3://bkt/photos/， access_key: AKTEST， secret_key: sk/Test+Key=}\ndestination: {url: dst}\n", 2, "INPUT:1:31: a full-width comma", nil},
	"tens of thousands":   {"source: {url: SRC}\ndestination: {url: dst}\n" + strings.Repeat("x: 1\n", 60_000), 2, "INPUT", nil},
	"saved by an editor":  {"\ufeffsource: {url: SRC}\r\ndestination: {url: dst}\r\nfilter: {include: [\"*.txt\"]}\r\n", 0, "", []string{"readme.txt"}},
	"quoted by a program": {"source: {url: SRC}\ndestination: {url: “dst”}\n", 2, "typographic quotes", nil},
}

// typedLists are lists of keys.
var typedLists = map[string]typedCase{
	"aws s3 ls": {"2023-06-01 00:00:00          3 2019/a.jpg\n2024-06-01 00:00:00          4 2019/b.jpg\n", 2,
		`line 1: the list looks like the output of "aws s3 ls"`, nil},
	"rclone ls":          {"        3 2019/a.jpg\n     2000 big.bin\n", 2, "rclone ls", nil},
	"CSV without header": {"2019/a.jpg,3\n2019/b.jpg,4\n", 2, "comma-separated", nil},
	"spreadsheet":        {"\ufeffKey,Size\r\n2019/a.jpg,3\r\n2019/b.jpg,4\r\n", 0, "", []string{"2019/a.jpg", "2019/b.jpg"}},
	"GBK":                {"\xd5\xd5\xc6\xac/\xd2\xbb.jpg\n", 2, "line 1: invalid UTF-8", nil},
	"packed": {
		"\x1f\x8b\x08\x00\x00\x00\x00\x00\x02\xff\x01\x16\x00\xe9\xff2019/a.jpg\n2019/b.jpg\n\x43\xc4\xcd\x42\x16\x00\x00\x00", 0, "",
		[]string{"2019/a.jpg", "2019/b.jpg"},
	},
	"S3 Inventory":       {"\"src\",\"2019/a.jpg\",\"3\",\"2023-06-01T00:00:00.000Z\"\n", 0, "", []string{"2019/a.jpg"}},
	"blanks at the ends": {"2019/a.jpg \n2019/b.jpg \n", 2, "line 1: the list looks like keys with trailing spaces", nil},
	"UTF-16":             {"\xff\xfer\x00e\x00a\x00d\x00m\x00e\x00.\x00t\x00x\x00t\x00\r\x00\n\x00", 0, "", []string{"readme.txt"}},
	"Windows":            {"2019\\a.jpg\r\n2019\\b.jpg\r\n", 2, "Windows paths", nil},
}

// typedURLs are lists of URLs. None of them is asked for.
var typedURLs = map[string]typedCase{
	"two URL columns": {"a,b\nhttp://127.0.0.1:9/a.jpg,http://127.0.0.1:9/b.jpg\n", 2, "url_column=", nil},
	"GBK":             {"http://127.0.0.1:9/2019/a.jpg\tx/\xd2\xd2.jpg\t3\n", 2, "line 1: invalid UTF-8", nil},
	"a size as key":   {"http://127.0.0.1:9/2019/a.jpg\t3\n", 2, "size_column=2", nil},
}

// TestTypedCases gives the program files as people type and save them.
func TestTypedCases(t *testing.T) {
	busy.Parallel(t)
	for _, group := range []struct {
		name  string
		cases map[string]typedCase
		args  []string
	}{
		{"job", typedJobs, []string{"import", "INPUT", "--yes"}},
		{"keys", typedLists, []string{"import", "SRC", "dst", "--yes", "--set", "filter.keys_from=INPUT"}},
		{"verify", map[string]typedCase{"CSV without header": typedLists["CSV without header"]}, []string{"import", "--type", "verify", "SRC", "dst", "--set", "filter.keys_from=INPUT"}},
		{"URLs", typedURLs, []string{"import", "urllist:INPUT", "dst", "--yes"}},
	} {
		for name, c := range group.cases {
			t.Run(group.name+"/"+name, func(t *testing.T) {
				busy.Parallel(t)
				c.check(t, group.args)
			})
		}
	}
}

// check runs one case in a folder of its own, which gets what is copied and nothing else.
func (c *typedCase) check(t *testing.T, args []string) {
	t.Helper()
	dir := t.TempDir()
	for name, text := range typedSource {
		typedFile(t, filepath.Join(dir, "SRC", name), text)
	}
	typedFile(t, filepath.Join(dir, "INPUT"), c.input)
	r := (&command{wrap: []string{"env", "--chdir=" + dir}}).run(t, args...).want(t, c.code)
	said := r.Stdout
	if c.code != 0 {
		said = r.Stderr
	}
	if !strings.Contains(said, c.says) || strings.Contains(r.Stdout+r.Stderr, "sk/Test+Key") || len(r.Stderr) > 1000 {
		t.Errorf("it does not say %q, says a secret or too much:\n%s", c.says, said)
	}
	var copied []string
	if err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		name := strings.TrimPrefix(path, dir+"/")
		if name == "SRC" {
			return fs.SkipDir
		}
		if err == nil && !d.IsDir() && name != "INPUT" {
			copied = append(copied, strings.TrimPrefix(name, "dst/"))
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
	if slices.Sort(copied); !slices.Equal(copied, c.copied) {
		t.Errorf("copied %q, want %q", copied, c.copied)
	}
}

func typedFile(t *testing.T, path, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// TestTypedNodes reads the configuration of a node.
func TestTypedNodes(t *testing.T) {
	busy.Parallel(t)
	for input, want := range map[string]string{
		"metrics-open: yes\n": "metrics-open: true ",
		"cluster-key-file: k\njoin: 10.0.0.1：7463；10.0.0.2\n":       `join: "10.0.0.1:7463,10.0.0.2:7462"`,
		"cluster-key-file: k\njoin: 010.000.000.001:07463，１０.0.0.2": `join: "10.0.0.1:7463,10.0.0.2:7462"`,
		"metrics-open: \"off\"\n":                                   "metrics-open: false ",
		"peer-port: 07461\n":                                        "peer-port: 7461 ",
		"\ufeffpeer-port: 7470\r\n":                                 "peer-port: 7470 ",
		"cluster-key-file: k\njoin: 10.0.0.1, 10.0.0.2\n":           `join: "10.0.0.1:7462,10.0.0.2:7462"`,
		"cluster-key-file: k\njoin:\n  - 10.0.0.1\n  - 10.0.0.2":    `join: "10.0.0.1:7462,10.0.0.2:7462"`,
	} {
		file := filepath.Join(t.TempDir(), "node.yaml")
		typedFile(t, file, input)
		c := command{}
		if r := c.run(t, "node", "start", "--config", file, "--print-config").want(t, 0); !strings.Contains(r.Stdout, want) {
			t.Errorf("%q is not read as %q:\n%s", input, want, r.Stdout)
		}
	}
}

// TestTypedNodesRefused names file, line, value and what is allowed.
func TestTypedNodesRefused(t *testing.T) {
	busy.Parallel(t)
	const key = "cluster-key-file: k\n"
	for _, tc := range []struct{ input, problem, remedy string }{
		{"metrics-open: maybe", `node.yaml:2:1: metrics-open: "maybe"`, "neither true nor false"},
		{"peer-port: 99999", "node.yaml:2:1: peer-port: 99999", "is not a valid port number"},
		{"data: ~/brigade", `node.yaml:2:1: data: "~/brigade": only a shell expands ~ and variables`, "use the full path"},
		{`data: C:\brigade`, `node.yaml:2:1: data: C:\brigade looks like a Windows path`, "use a path on this machine"},
		{key + "join: tcp://10.0.0.1:7462", "node.yaml:3:1: join: ", "expected HOST[:PORT]"},
		{"cluster-key-file: $HOME/cluster.key", "node.yaml:2:1: cluster-key-file: ", "use the full path"},
		{key + "join:\n  -127.0.0.1\n  -127.0.0.2", "node.yaml:3:1: join: ", "expected HOST[:PORT]"},
		{key + "join: 127。0。0。1", "node.yaml:3:1: join: ", "expected HOST[:PORT]"},
		{"paths: /srv/a:/srv/b", "node.yaml:2:1: paths: ", "separate directories with commas"},
		{key + "join: “10.0.0.1”", "node.yaml:3:1: join: ", "use plain quotes"},
		{key + "advertise: 10.0.0.1:7461", "node.yaml:3:1: advertise: ", "expected one IP address or host name"},
	} {
		file := filepath.Join(t.TempDir(), "node.yaml")
		typedFile(t, file, "# a node\n"+tc.input+"\n")
		c := command{}
		r := c.run(t, "node", "start", "--config", file, "--print-config").want(t, 2)
		if !strings.Contains(r.Stderr, tc.problem) || !strings.Contains(r.Stderr, tc.remedy) {
			t.Errorf("config %q: stderr = %s, want %q and %q", tc.input, r.Stderr, tc.problem, tc.remedy)
		}
	}
}

// TestTypedSecret signs with a key whose file has lines too many.
func TestTypedSecret(t *testing.T) {
	busy.Parallel(t)
	var mu sync.Mutex
	var signed []string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		signed = append(signed, r.Header.Get("Authorization"))
		mu.Unlock()
		w.Header().Set("Content-Type", "application/xml")
		_, _ = w.Write([]byte(`<ListBucketResult><Name>b</Name><IsTruncated>false</IsTruncated></ListBucketResult>`))
	}))
	t.Cleanup(server.Close)
	dir := t.TempDir()
	typedFile(t, filepath.Join(dir, "key"), "\ufeffAKTEST\r\n\n")
	typedFile(t, filepath.Join(dir, "job.yaml"), "type: list\nsource: {url: 's3://b/?endpoint="+server.URL+
		"&region=r', access_key: 'file:"+filepath.Join(dir, "key")+"', secret_key: x}\n")
	c := command{}
	c.run(t, "import", filepath.Join(dir, "job.yaml")).want(t, 0)
	mu.Lock()
	defer mu.Unlock()
	if len(signed) == 0 || !strings.Contains(signed[0], "Credential=AKTEST/") {
		t.Errorf("signed with %q", signed)
	}
}
