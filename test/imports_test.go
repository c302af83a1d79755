// Package test holds what is tested across packages: the import rules here, servers, proxies, end-to-end runs and
// measurements in the folders below.
package test

import (
	"encoding/json"
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
)

const module = "github.com/bucketbrigade/brigade"

// listed is what `go list -json` tells of a package.
type listed struct {
	ImportPath string
	Dir        string
	GoFiles    []string
	Imports    []string
}

// name is the import path without the module: "transfer/store/s3".
func (p *listed) name() string {
	return strings.TrimPrefix(strings.TrimPrefix(p.ImportPath, module), "/")
}

// ours returns the imports of this module, without the module.
func (p *listed) ours() (names []string) {
	for _, i := range p.Imports {
		if rest, ok := strings.CutPrefix(i, module+"/"); ok {
			names = append(names, rest)
		}
	}
	return names
}

// theirs returns the imports of other modules.
func (p *listed) theirs() (paths []string) {
	for _, i := range p.Imports {
		if first, _, _ := strings.Cut(i, "/"); strings.Contains(first, ".") && !within(i, module) {
			paths = append(paths, i)
		}
	}
	return paths
}

func within(path, tree string) bool { return path == tree || strings.HasPrefix(path, tree+"/") }

func withinAny(path string, trees ...string) bool {
	return slices.ContainsFunc(trees, func(tree string) bool { return within(path, tree) })
}

var goList = sync.OnceValues(func() ([]byte, error) {
	cmd := exec.Command("go", "list", "-e", "-json=ImportPath,Dir,GoFiles,Imports", "./...")
	cmd.Dir = ".."
	cmd.Stderr = os.Stderr
	return cmd.Output()
})

func packages(t *testing.T) []*listed {
	t.Helper()
	out, err := goList()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	var all []*listed
	for dec := json.NewDecoder(strings.NewReader(string(out))); ; {
		p := new(listed)
		if err := dec.Decode(p); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatalf("read go list: %v", err)
		}
		all = append(all, p)
	}
	for _, must := range []string{"cmd/brigade", "fsm", "transfer", "transfer/store"} {
		if !slices.ContainsFunc(all, func(p *listed) bool { return p.name() == must }) {
			t.Fatalf("go list does not name %s: the rules below would hold of nothing", must)
		}
	}
	return all
}

// isLeaf reports whether a package is one of the small helpers that every layer may import.
func isLeaf(name string) bool {
	return within(name, "internal/leaf")
}

// importRule says which packages of this module a tree of packages may import, besides the leaves.
type importRule struct {
	tree    string
	allowed []string
}

// mayImport lists the rules. The first whose tree holds a package decides; cmd and test may import everything.
func mayImport() []importRule {
	return []importRule{
		{"internal/change/files", []string{"internal/change", "fsm", "transfer/store", "transfer/store/escape", "transfer/store/file", "transfer/store/mount"}},
		{"internal/change/minio", []string{"internal/change", "fsm"}},
		{"internal/change/sqs", []string{"internal/change", "fsm", "transfer/store"}},
		{"internal/change", nil},
		{"internal/leaf", nil},
		{"fsm", []string{"internal/leaf/tally"}},
		{"transfer/store/storetest", []string{"internal/conformance", "transfer/store"}},
		// Providers, and what they share; store itself would import itself.
		{"transfer/store/escape", []string{"transfer/store"}},
		{"transfer/store/groupsync", nil},
		{"transfer/store/http1", nil},
		{"transfer/store/file/internal/dirfd", nil},
		{"transfer/store/file", []string{
			"transfer/store", "transfer/store/escape", "transfer/store/groupsync", "transfer/store/mount", "transfer/store/sorting", "transfer/store/xattr",
			"transfer/store/file/internal/dirfd", "transfer/internal/rights",
		}},
		{"transfer/store", []string{
			"transfer/store", "transfer/store/wire", "transfer/store/http1", "transfer/store/sorting", "transfer/store/mount",
			"transfer/internal/partlimit", "transfer/internal/plainer", "transfer/internal/streamparts",
		}},
		{"transfer/limit", nil},
		{"transfer/filter", []string{"transfer/store"}},
		{"transfer/keyspace", []string{"transfer/store"}},
		{"transfer/record", []string{"transfer/store"}},
		{"transfer/checksum", []string{"transfer/store", "transfer/md5lanes"}},
		{"transfer/compare", []string{"transfer/store", "transfer/checksum"}},
		{"transfer/listformat", []string{"transfer/store"}},
		{"transfer/internal/urlformat", []string{"transfer/listformat"}},
		{"transfer/keylist", []string{"transfer/store", "transfer/listformat", "transfer/internal/urlformat", "transfer/compare", "transfer/record"}},
		{"transfer/internal/keyset", nil},
		{"transfer/backlog", []string{"transfer/internal/keyset", "transfer/keylist", "transfer/record"}},
		{"transfer/breaker", []string{"transfer/limit", "transfer/store"}},
		{"transfer/concurrency", []string{"transfer/limit"}},
		{"transfer/internal/streamparts", nil},
		{"transfer/internal/partlimit", []string{"transfer/store"}},
		{"transfer/internal/plainer", []string{"transfer/store"}},
		{"transfer/internal/blame", []string{"transfer/store"}},
		{"transfer/internal/hosts", []string{"transfer/breaker", "transfer/internal/blame"}},
		{"transfer/request", []string{
			"transfer/breaker", "transfer/concurrency", "transfer/internal/blame", "transfer/internal/hosts", "transfer/limit", "transfer/store",
		}},
		{"transfer/batchdelete", []string{"transfer/listing", "transfer/request", "transfer/store"}},
		{"transfer/listing", []string{"transfer/keyspace", "transfer/limit", "transfer/request", "transfer/store"}},
		{"transfer/versions", []string{"transfer/request", "transfer/store"}},
		{"transfer/history", []string{
			"transfer/limit", "transfer/listing", "transfer/record", "transfer/request", "transfer/store", "transfer/store/sorting", "transfer/versions",
		}},
		{"transfer/hardlink", []string{"transfer/limit", "transfer/store"}},
		{"transfer/finish", []string{
			"transfer/compare", "transfer/filter", "transfer/hardlink", "transfer/limit", "transfer/listing", "transfer/record", "transfer/request",
			"transfer/store", "transfer/store/sorting", "transfer/store/xattr", "transfer/internal/rights",
		}},
		{"transfer/internal/handler", []string{
			"transfer/compare", "transfer/history", "transfer/record", "transfer/request", "transfer/store",
		}},
		{"transfer/internal/move", []string{
			"transfer/compare", "transfer/filter", "transfer/internal/handler", "transfer/internal/proof", "transfer/listing", "transfer/record",
			"transfer/request", "transfer/store", "transfer/store/mount", "transfer/versions", "transfer/internal/overlap",
		}},
		{"transfer/internal/proof", []string{
			"transfer/checksum", "transfer/compare", "transfer/internal/handler", "transfer/limit", "transfer/record", "transfer/request", "transfer/store",
		}},
		{"transfer/internal/verify", []string{
			"transfer/compare", "transfer/filter", "transfer/internal/handler", "transfer/internal/proof", "transfer/record", "transfer/store",
		}},
		{"transfer/internal/properties", []string{
			"transfer/compare", "transfer/history", "transfer/internal/move", "transfer/internal/proof", "transfer/mediatype", "transfer/request",
			"transfer/store", "transfer/store/xattr",
		}},
		// The copier knows nothing of jobs, tasks, the pipeline or the scan, which are all in package transfer.
		{"transfer/internal/objectcopy", []string{
			"transfer/access", "transfer/breaker", "transfer/checksum", "transfer/compare", "transfer/hardlink", "transfer/limit",
			"transfer/listing", "transfer/md5lanes", "transfer/mediatype", "transfer/readahead", "transfer/record", "transfer/request",
			"transfer/store", "transfer/store/xattr", "transfer/internal/handler", "transfer/internal/move", "transfer/internal/plainer",
			"transfer/internal/proof", "transfer/internal/properties", "transfer/internal/streamparts", "transfer/internal/uploadstate",
			"transfer/internal/partlimit", "transfer/internal/privacy", "transfer/filter",
		}},
		{"transfer/internal/overlap", []string{"transfer/listing", "transfer/request", "transfer/store", "transfer/store/mount", "transfer/versions"}},
		{"transfer/internal/privacy", []string{"transfer/request", "transfer/store"}},
		{"transfer/internal/uploadstate", []string{"transfer/internal/plainer", "transfer/record", "transfer/store"}},
		{"transfer/internal/journal", nil},
		{"transfer/internal/spread", nil},
		{"transfer/internal/samedirs", []string{"transfer/store"}},
		{"transfer/internal/rights", []string{"transfer/store", "transfer/store/xattr"}},
		{"transfer/internal/restrict", []string{"transfer/internal/rights", "transfer/store"}},
		{"transfer/workpool", nil},
		{"transfer/readahead", []string{"transfer/limit", "transfer/request", "transfer/store"}},
		{"transfer/access", []string{"transfer/checksum", "transfer/compare", "transfer/listing", "transfer/request", "transfer/store"}},
		{"transfer", []string{
			"transfer/access", "transfer/finish", "transfer/hardlink", "transfer/history", "transfer/versions", "transfer/readahead",
			"transfer/internal/keyset", "transfer/internal/restrict", "transfer/internal/rights",
			"transfer/batchdelete",
			"transfer/breaker", "transfer/concurrency", "transfer/request", "transfer/listing", "transfer/store/escape", "transfer/store/xattr",
			"transfer/store", "transfer/store/mount", "transfer/mediatype", "transfer/listformat", "transfer/md5lanes", "transfer/limit", "transfer/filter",
			"transfer/keyspace", "transfer/record", "transfer/checksum", "transfer/compare", "transfer/keylist", "transfer/backlog",
			"transfer/internal/overlap", "transfer/internal/samedirs", "transfer/internal/spread", "transfer/internal/privacy",
			"transfer/internal/objectcopy", "transfer/internal/plainer", "transfer/internal/journal", "transfer/internal/properties", "transfer/internal/uploadstate",
			"transfer/workpool", "transfer/internal/blame", "transfer/internal/handler", "transfer/internal/hosts",
			"transfer/internal/move", "transfer/internal/proof", "transfer/internal/verify",
		}},
		{"cluster/keyring", nil},
		{"cluster/rpc", []string{"cluster/keyring"}},
		{"cluster/spool", []string{"cluster/rpc"}},
		{"cluster", []string{"cluster/keyring", "cluster/rpc", "cluster/spool"}},
		{"deploy", nil}, // files that are built into the program
		{"notify", nil},
		{"internal/throughput", nil},
		{"internal/schedule", []string{"fsm"}},
		{"conf/conftest", []string{"conf", "test/golden"}},
		{"conf", []string{"conf", "fsm", "internal/schedule", "transfer/filter"}}, // one folder for each foreign format
		// No package here imports the leader.
		{"scheduler/follow", []string{
			"internal/change", "fsm", "internal/schedule", "scheduler/manifest", "scheduler/place", "scheduler/protocol",
			"transfer/record", "transfer/store",
		}},
		{"scheduler/protocol", []string{"internal/change", "fsm", "transfer", "transfer/breaker", "transfer/limit", "transfer/request", "transfer/store", "transfer/store/mount"}},
		{"scheduler/outbox", []string{"fsm"}},
		{"scheduler/limitshare", []string{"fsm", "internal/schedule", "scheduler/protocol", "transfer/limit"}},
		{"scheduler/manifest", []string{"fsm", "scheduler/protocol", "transfer", "transfer/record"}},
		{"scheduler/place", []string{"fsm", "scheduler/protocol", "transfer/store/mount"}},
		{"scheduler/worker", []string{
			"internal/change", "fsm", "scheduler/manifest", "scheduler/place", "scheduler/protocol",
			"transfer", "transfer/backlog", "transfer/breaker", "transfer/limit", "transfer/record",
			"transfer/request", "transfer/store", "transfer/store/mount",
		}},
		{"scheduler", []string{
			"fsm", "internal/schedule", "scheduler/follow", "scheduler/limitshare", "scheduler/manifest",
			"scheduler/outbox", "scheduler/place", "scheduler/protocol", "transfer",
			"transfer/breaker", "transfer/limit", "transfer/record", "transfer/request", "transfer/store", "transfer/store/mount",
		}},
		{"api/client", []string{"api/internal/auth", "api/internal/wire", "fsm"}},
		{"api/internal", []string{"api/client", "api/internal/wire", "fsm"}},
		{"api/settings", []string{"api/client", "api/internal/wire", "fsm", "notify"}},
		{"api", []string{
			"fsm", "internal/schedule", "scheduler", "scheduler/protocol", "notify", "internal/throughput", "api",
			"api/client", "api/settings", "api/internal/auth", "api/internal/openapi", "api/internal/wire",
			"internal/change", "scheduler/follow", "internal/jobstatus",
			"internal/doubt", "internal/job/leftbehind", "internal/job/migration",
		}},
		// These packages are in internal only to keep their names private. Lower layers import them, so
		// they must not import the application.
		{"internal/conformance", []string{"transfer/request", "transfer/store"}},
		{"internal/doubt", []string{"api/client", "fsm", "internal/job/leftbehind"}},
		{"internal/job/leftbehind", []string{"api/client", "fsm"}},
		{"internal/job/migration", []string{"api/client", "conf", "fsm", "internal/doubt", "internal/job/leftbehind", "transfer/filter"}},
		{"internal/jobstatus", []string{
			"api/client", "fsm", "internal/schedule", "scheduler",
			"internal/doubt", "internal/job/leftbehind", "internal/job/migration",
		}},
		{"internal/node/metrics", []string{
			"cluster", "cluster/spool", "fsm", "scheduler", "scheduler/outbox", "transfer", "transfer/breaker",
			"transfer/request", "transfer/store",
		}},
	}
}

func TestPackagesImportOnlyWhatTheyMay(t *testing.T) {
	for _, p := range packages(t) {
		rules := mayImport()
		i := slices.IndexFunc(rules, func(r importRule) bool { return within(p.name(), r.tree) })
		if i < 0 && withinAny(p.name(), "cmd", "internal", "test", "tools", "") {
			continue
		}
		if i < 0 {
			t.Errorf("%s is in no rule: add one, or move it where one holds", p.name())
			continue
		}
		for _, imported := range p.ours() {
			if isLeaf(imported) && !within(p.name(), "fsm") {
				continue // fsm stores its results, so they must not change with a helper.
			}
			if !slices.Contains(rules[i].allowed, imported) {
				t.Errorf("%s imports %s; allowed: %v", p.name(), imported, rules[i].allowed)
			}
		}
	}
}

func TestOnlyCmdAndTestImportConfAndTest(t *testing.T) {
	for _, p := range packages(t) {
		for _, imported := range p.ours() {
			if within(imported, "conf") && !withinAny(p.name(), "cmd", "internal", "conf", "test", "tools") {
				t.Errorf("%s imports %s: only cmd reads configuration", p.name(), imported)
			}
			if within(imported, "test") && !withinAny(p.name(), "test", "tools", "cmd/internal/tree/treetest", "conf/conftest") {
				t.Errorf("%s imports %s: what ships does not need test code", p.name(), imported)
			}
		}
	}
}

// Only localcmd and node start an engine. The client must not depend on them, not even through another package.
func TestCtlCannotStartAnEngine(t *testing.T) {
	imports := map[string][]string{}
	for _, p := range packages(t) {
		imports[p.name()] = p.ours()
	}
	reached := []string{"cmd/internal/ctl"}
	for i := 0; i < len(reached); i++ {
		for _, imported := range imports[reached[i]] {
			if withinAny(imported, "cmd/internal/localcmd", "internal/job/localrun", "internal/job/plan", "internal/node", "internal/machine") {
				t.Errorf("%s imports %s, so ctl depends on it: hand that work in through ctl.Local", reached[i], imported)
			}
			if !slices.Contains(reached, imported) {
				reached = append(reached, imported)
			}
		}
	}
	if !slices.Contains(reached, "api/client") {
		t.Errorf("ctl reaches only %v: has it moved?", reached)
	}
}

// Programs that import the Go client must not link the engine, or any other module.
func TestClientDependsOnlyOnLeafPackages(t *testing.T) {
	allowed := []string{
		"api/client", "api/internal/auth", "api/internal/wire", "fsm",
		"internal/leaf/clip", "internal/leaf/lazyre", "internal/leaf/message", "internal/leaf/placement",
		"internal/leaf/reasoncode", "internal/leaf/tally",
	}
	byName := map[string]*listed{}
	for _, p := range packages(t) {
		byName[p.name()] = p
	}
	reached := []string{"api/client"}
	for i := 0; i < len(reached); i++ {
		p := byName[reached[i]]
		if libraries := p.theirs(); len(libraries) > 0 {
			t.Errorf("api/client depends on %v through %s, want only the standard library", libraries, p.name())
		}
		for _, imported := range p.ours() {
			if !slices.Contains(allowed, imported) {
				t.Errorf("api/client depends on %s through %s, want only %v", imported, p.name(), allowed)
			} else if !slices.Contains(reached, imported) {
				reached = append(reached, imported)
			}
		}
	}
}

// A vendor's SDK, or a library that fixes a format on disk or on the wire, has one home.
func TestLibrariesHaveOneHome(t *testing.T) {
	homes := map[string][]string{
		"github.com/aws":                   {"transfer/store/s3", "test", "tools/bench", "tools/demo"},
		"github.com/aliyun":                {"transfer/store/oss", "test"},
		"github.com/tencentyun":            {"transfer/store/cos", "test"},
		"github.com/baidubce":              {"test"},
		"github.com/qiniu":                 {"test"},
		"cloud.google.com/go":              {"test"},
		"golang.org/x/oauth2":              {"transfer/store/gs", "notify", "test"},
		"github.com/Azure":                 {"transfer/store/azblob", "test"},
		"github.com/hashicorp/raft":        {"cluster", "test/released/replay"},
		"github.com/hashicorp/raft-boltdb": {"cluster", "test/released/replay"},
		"go.etcd.io/bbolt":                 {"cluster"},
		"github.com/prometheus":            {"internal/node", "test"},
		"github.com/spf13/cobra":           {"cmd"},
		"github.com/spf13/pflag":           {"cmd", "test"},
		"github.com/vbauerster/mpb":        {"cmd"},
		"github.com/goccy/go-yaml":         {"conf", "api/page"},
		"github.com/parquet-go":            {"internal/job/report", "internal/job/inventory", "internal/leaf/parquetfooter"},
		"github.com/jedib0t/go-pretty":     {"cmd", "internal/render", "test", "tools"},
		"github.com/netresearch/go-cron":   {"internal/schedule"},
		"github.com/secure-io/sio-go":      {"transfer/store/s3"},
		"github.com/wneessen/go-mail":      {"notify"},
		"github.com/wcharczuk/go-chart":    {"notify"},
		"golang.org/x/crypto/ssh":          {"internal/deploy/sshhost", "test"},
	}
	for _, p := range packages(t) {
		for _, imported := range p.theirs() {
			for library, where := range homes {
				if within(imported, library) && !withinAny(p.name(), where...) {
					t.Errorf("%s imports %s, which belongs in %v", p.name(), imported, where)
				}
			}
		}
	}
}

// A provider brings the SDK of its vendor and nothing else that a reader would have to know.
func TestProvidersImportTheirSDKOnly(t *testing.T) {
	allowed := map[string][]string{
		"transfer/store/file":   {"golang.org/x/sys", "golang.org/x/sync", "golang.org/x/text"},
		"transfer/store/s3":     {"github.com/aws", "github.com/secure-io/sio-go", "golang.org/x/crypto/argon2"},
		"transfer/store/oss":    {"github.com/aliyun"},
		"transfer/store/cos":    {"github.com/tencentyun"},
		"transfer/store/bos":    nil,
		"transfer/store/uss":    nil,
		"transfer/store/kodo":   nil,
		"transfer/store/gs":     {"golang.org/x/oauth2"},
		"transfer/store/azblob": {"github.com/Azure"},
	}
	providers := 0
	for _, p := range packages(t) {
		if !strings.HasPrefix(p.name(), "transfer/store/") ||
			withinAny(p.name(), "transfer/store/storetest", "transfer/store/wire", "transfer/store/sorting", "transfer/store/mount",
				"transfer/store/escape", "transfer/store/groupsync", "transfer/store/http1", "transfer/store/xattr",
				"transfer/store/file/internal/dirfd") {
			continue
		}
		providers++
		for _, imported := range p.theirs() {
			if !withinAny(imported, allowed[p.name()]...) {
				t.Errorf("%s imports %s; allowed: %v", p.name(), imported, allowed[p.name()])
			}
		}
	}
	if providers < len(allowed) {
		t.Errorf("found %d providers, want at least %d", providers, len(allowed))
	}
}

func TestNoPackageIsNamedAfterNothing(t *testing.T) {
	for _, p := range packages(t) {
		for element := range strings.SplitSeq(p.name(), "/") {
			switch element {
			case "util", "utils", "common", "types", "helpers", "helper", "misc", "shared", "base", "lib", "pkg":
				t.Errorf("%s: a package is named after what it provides", p.name())
			}
		}
	}
}

// The state machine replays on every node and must come to the same state: no clock, no randomness, no I/O, nothing
// that runs on its own.
func TestStateMachineIsPure(t *testing.T) {
	forbidden := []string{"os", "io/fs", "io/ioutil", "net", "log", "math/rand", "math/rand/v2", "crypto/rand", "syscall", "runtime", "unsafe", "context"}
	for _, p := range packages(t) {
		if !within(p.name(), "fsm") {
			continue
		}
		for _, imported := range p.Imports {
			if withinAny(imported, forbidden...) || strings.Contains(imported, "golang.org/x/") {
				t.Errorf("%s imports %s, which is forbidden", p.name(), imported)
			}
		}
		for _, file := range p.GoFiles {
			checkPure(t, filepath.Join(p.Dir, file))
		}
	}
}

func checkPure(t *testing.T, path string) {
	t.Helper()
	files := token.NewFileSet()
	f, err := parser.ParseFile(files, path, nil, 0)
	if err != nil {
		t.Fatalf("ParseFile() = %v, want nil", err)
	}
	clock := "" // the name that package time goes by in this file
	for _, i := range f.Imports {
		if p, _ := strconv.Unquote(i.Path.Value); p == "time" {
			clock = "time"
			if i.Name != nil {
				clock = i.Name.Name
			}
		}
	}
	ast.Inspect(f, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.GoStmt:
			t.Errorf("%s: starts a goroutine", files.Position(n.Pos()))
		case *ast.SelectStmt:
			t.Errorf("%s: select chooses at random", files.Position(n.Pos()))
		case *ast.SelectorExpr:
			x, ok := n.X.(*ast.Ident)
			if ok && clock != "" && x.Name == clock &&
				slices.Contains([]string{"Now", "Since", "Until", "After", "Sleep", "Tick", "NewTimer", "NewTicker", "AfterFunc", "Local"}, n.Sel.Name) {
				t.Errorf("%s: reads the clock", files.Position(n.Pos()))
			}
		}
		return true
	})
}
