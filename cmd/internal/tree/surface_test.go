package tree_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/bucketbrigade/brigade/cmd/internal/ctl"
	"github.com/bucketbrigade/brigade/cmd/internal/localcmd"
	"github.com/bucketbrigade/brigade/cmd/internal/nodecmd"
	"github.com/bucketbrigade/brigade/cmd/internal/tree"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/plan"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/tally"
	"github.com/bucketbrigade/brigade/internal/node"
	"github.com/bucketbrigade/brigade/internal/node/metrics"
	"github.com/bucketbrigade/brigade/notify"
	"github.com/bucketbrigade/brigade/test/released"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestReleasedCommands: each command that a release had is there with its aliases, flags and numbers of arguments, and exit codes mean
// what they meant.
func TestReleasedCommands(t *testing.T) {
	t.Parallel()
	facts := []string{
		fmt.Sprint("exit code of what is done: ", exitcode.OK), fmt.Sprint("exit code of what is refused: ", exitcode.Fatal),
		fmt.Sprint("exit code of wrong usage: ", exitcode.Usage), fmt.Sprint("exit code of failed objects: ", exitcode.Failed),
		fmt.Sprint("exit code of differences: ", exitcode.Differs), fmt.Sprint("exit code of an interruption: ", exitcode.Interrupted),
	}
	root := tree.New(treetest.NewBench(t).App)
	root.InitDefaultHelpFlag()
	root.InitDefaultVersionFlag()
	released.Surface(t, "commands", append(facts, commandFacts(root)...))
}

func commandFacts(cmd *cobra.Command) []string {
	path := cmd.CommandPath()
	facts := []string{path}
	for _, name := range cmd.Aliases {
		facts = append(facts, path+" is also called "+name)
	}
	for _, n := range []int{0, 1, 2, 3, 1000} {
		if cmd.ValidateArgs(slices.Repeat([]string{"a"}, n)) == nil {
			facts = append(facts, fmt.Sprintf("%s takes %d arguments", path, n))
		}
	}
	for _, word := range cmd.ValidArgs {
		facts = append(facts, path+" "+word)
	}
	tell := func(f *pflag.Flag) {
		facts = append(facts, path+" --"+f.Name+" "+f.Value.Type())
		if f.Shorthand != "" {
			facts = append(facts, path+" --"+f.Name+" is also called -"+f.Shorthand)
		}
		if f.NoOptDefVal != "" {
			facts = append(facts, path+" --"+f.Name+" alone means "+f.NoOptDefVal)
		}
	}
	cmd.InheritedFlags().VisitAll(tell)
	cmd.LocalFlags().VisitAll(tell)
	for _, inner := range cmd.Commands() {
		facts = append(facts, commandFacts(inner)...)
	}
	return facts
}

// TestReleasedJobFiles: each key of a release's job files is there and takes the values that it took; so do URLs of stores.
func TestReleasedJobFiles(t *testing.T) {
	t.Parallel()
	var facts []string
	for _, key := range conf.Keys() {
		facts = append(facts, key)
		for _, value := range slices.Concat(conf.Words(key), jobValues[key]) {
			if conf.New("").SetFlag("", key, value) == nil {
				facts = append(facts, key+": "+value)
			}
		}
	}
	facts = append(facts, released.Fields("job", reflect.TypeFor[job.Description]())...)
	known := regexp.MustCompile(`supported options: (.*)$`)
	for scheme, sample := range sampleLocations() {
		at, err := store.Parse(sample)
		if err == nil {
			err = job.Providers().Validate(at)
		}
		if err != nil {
			t.Errorf("sample %s: error = %v, want nil", sample, err)
			continue
		}
		facts = append(facts, scheme+":// is a store")
		at.Options.Set("0", "0") // near no name, so that the error lists them all
		if err = job.Providers().Validate(at); err == nil {
			t.Errorf("%s: an unknown option is taken", scheme)
			continue
		}
		if names := known.FindStringSubmatch(err.Error()); names != nil {
			for _, name := range strings.Split(names[1], ", ") {
				facts = append(facts, scheme+":// has the option "+name)
			}
		}
	}
	released.Surface(t, "jobfile", facts)
}

// jobValues are what keys are tried with that take more than a few words.
var jobValues = map[string][]string{
	"id": {"photos", "A.b_c-9"}, "source.url": {"/data/photos", "s3://bucket/prefix/"}, "destination.url": {"/data/photos", "s3://bucket/prefix/"},
	"source.access_key": {"env:NAME", "file:/etc/key"}, "source.secret_key": {"env:NAME", "file:/etc/key"}, "source.session_token": {"env:NAME", "file:/etc/key"},
	"destination.access_key": {"env:NAME", "file:/etc/key"}, "destination.secret_key": {"env:NAME", "file:/etc/key"}, "destination.session_token": {"env:NAME", "file:/etc/key"},
	"filter.include": {"*.jpg", "2024/**", "{a,b}/*.txt,*.png"}, "filter.exclude": {"*.jpg", "2024/**", "{a,b}/*.txt,*.png"},
	"filter.since": {"2024-01-31", "2024-01-31T12:00:00Z", "2024-01-31T12:00:00.5+08:00"}, "filter.min_size": {"0", "64KiB", "1GB", "1.5GiB"},
	"filter.keys_from": {"/data/keys.txt", "s3://bucket/keys.txt"}, "task.objects": {"1", "10000000"}, "task.bytes": {"1", "1GB", "1GiB"},
	"preserve.metadata": {"true", "false"}, "preserve.tags": {"true", "false"}, "preserve.acl": {"true", "false"}, "preserve.encryption": {"true", "false"},
	"preserve.hard_links": {"true", "false"}, "preserve.xattrs": {"true", "false"}, "preserve.dir_times": {"true", "false"},
	"preserve.owner": {"true", "false"}, "preserve.content_type": {"true", "false"},
	"preserve.md5": {"true", "false"}, "preserve.storage_class": {"keep", "default", "KEEP", "STANDARD_IA"}, "restore.days": {"1", "365"},
	"restore.speed": {"Standard", "Bulk"}, "max_failures": {"1", "9007199254740992"}, "retries": {"0", "100"}, "priority": {"-1000", "0", "1000"},
	"multipart.threshold": {"0", "100KiB", "5GiB"}, "multipart.part_size": {"0", "100KiB", "5GiB"}, "server_side_copy": {"true", "false"},
	"delete.max": {"1", "9007199254740992"}, "delete.max_share": {"1%", "0.5%", "100%"},
	"delete.trash": {".trash/", "a/b"}, "backup_dir": {".old/", "a/b"}, "update": {"true", "false"},
	"verify_until":     {"2024-01-31", "2024-01-31T12:00:00Z"},
	"limits.bandwidth": {"off", "10M", "512K", "2G", "1048576", "08:00,10M 19:00,off", "Mon-00:00,1M Sat-00:00,off"},
	"limits.requests":  {"off", "300", "300/s", "08:00,100 19:00,off", "Mon-00:00,100 Sat-00:00,off"},
	"list":             {conf.ListPrefix + strings.Repeat("0f", 32)}, "notify.mail": {"a@example.com", "a@example.com,b@example.com"},
}

// TestReleasedConfig: each key of a release's node configuration is there with its variable, and so are the variables that other
// commands and stores read.
func TestReleasedConfig(t *testing.T) {
	t.Parallel()
	b, facts := treetest.NewBench(t), []string(nil)
	env := b.App.Getenv
	b.App.Getenv = func(name string) string { // some names are put together, so that only their use tells them
		if strings.HasPrefix(name, "BRIGADE_") {
			facts = append(facts, "environment: "+name)
		}
		return env(name)
	}
	if code := tree.Run(t.Context(), b.App, []string{"import", b.Src, b.Dst}); code != exitcode.OK {
		t.Fatalf("import ended with %d: %s", code, b.Stderr.String())
	}
	facts = append(facts, released.Fields("printed configuration", reflect.TypeFor[node.ConfigValue]())...)
	start, _, err := tree.New(b.App).Find([]string{"node", "start"})
	if err != nil {
		t.Fatal(err)
	}
	for _, v := range b.ShownConfig() {
		facts = append(facts, v.Name+": "+start.Flag(v.Name).Value.Type(), "environment: "+v.Variable)
		if v.Live {
			facts = append(facts, v.Name+" changes while the node runs")
		}
	}
	for name, values := range map[string][]string{
		"log-level": {"debug", "info", "warn", "error"}, "log-format": {"text", "json"}, "http-tls": {"auto", "always"},
		"memory": {"8MiB", "1TiB"}, "stop-timeout": {"1s", "1h"}, "log-max-size": {"1MiB", "10GiB"}, "log-max-files": {"2", "1000"},
		"concurrency": {"1", "1024"}, "join": {"10.0.0.1", "10.0.0.1:7462,node-2"}, "http": {"127.0.0.1", "127.0.0.1:7460", "localhost:0", "[::1]:7460"},
	} {
		for _, value := range values {
			args := []string{"node", "start", "--print-config", "--" + name, value}
			if name == "join" {
				args = append(args, "--cluster-key-file", "cluster.key")
			}
			if tree.Run(t.Context(), b.App, args) == exitcode.OK {
				facts = append(facts, name+": "+value)
			}
		}
	}
	released.Surface(t, "config", append(facts, variables(t)...))
}

// variables are those that the code names where it reads the environment.
func variables(t *testing.T) (facts []string) {
	t.Helper()
	name := regexp.MustCompile(`^[A-Z][A-Z0-9]*_[A-Z0-9_]*[A-Z0-9]$|^(VISUAL|EDITOR)$`)
	err := filepath.WalkDir("../../..", func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && slices.Contains([]string{"test", "storetest", "treetest", "bin", ".git"}, d.Name()) {
			return fs.SkipDir
		}
		if !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return nil
		}
		text, err := os.ReadFile(path)
		if err != nil || !regexp.MustCompile(`[gG]etenv|CredentialsOf|KeyFinder`).Match(text) {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, text, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		ast.Inspect(file, func(n ast.Node) bool {
			if lit, ok := n.(*ast.BasicLit); ok && lit.Kind == token.STRING {
				if text, err := strconv.Unquote(lit.Value); err == nil && name.MatchString(text) {
					facts = append(facts, "environment: "+text)
				}
			}
			return true
		})
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(facts, func(fact string) bool {
		return slices.Contains([]string{"environment: ACCESS_KEY", "environment: SECRET_KEY", "environment: SESSION_TOKEN"}, fact)
	})
}

// TestReleasedMetrics: each metric that a release had is there with its type and labels.
func TestReleasedMetrics(t *testing.T) {
	t.Parallel()
	var facts []string
	for _, f := range metrics.Families() {
		facts = append(facts, f.Name+" "+string(f.Type))
		for _, label := range f.Labels {
			facts = append(facts, f.Name+" has the label "+label)
		}
	}
	released.Surface(t, "metrics", facts)
}

// TestReleasedDocuments: what commands print as JSON that no route answers, what records hold and what webhooks get has each field that a
// release had.
func TestReleasedDocuments(t *testing.T) {
	t.Parallel()
	facts := slices.Concat(
		released.Fields("dry run", reflect.TypeFor[plan.DryRun]()), released.Fields("listed object", reflect.TypeFor[localcmd.ListedKey]()),
		released.Fields("report", reflect.TypeFor[ctl.TotalsLine]()), released.Fields("new key", reflect.TypeFor[nodecmd.KeyFile]()),
		released.Fields("record", reflect.TypeFor[record.Record]()), hookFacts(t),
	)
	for _, k := range notify.Kinds() {
		facts = append(facts, "notice "+string(k))
	}
	released.Surface(t, "documents", facts)
}

// hookFacts are the fields of the message that a webhook of kind json gets.
func hookFacts(t *testing.T) []string {
	t.Helper()
	var body []byte
	var header http.Header
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ = io.ReadAll(r.Body)
		header = r.Header
	}))
	defer hook.Close()
	r, err := notify.NewRenderer(notify.Cluster{Name: "photos", Nodes: 1}, "en")
	if err != nil {
		t.Fatal(err)
	}
	m, err := r.Render([]notify.Notice{{ID: 1, Kind: notify.JobFailed, At: time.Unix(1, 0), Node: "node-1", Reason: "one object failed", Job: &notify.Job{
		ID: "photos", Type: "copy", State: "failed", Counts: tally.Counts{Copied: 1, Failed: 1},
	}}})
	if err != nil {
		t.Fatal(err)
	}
	h := notify.Webhook{Name: "chat", Kind: "json", URL: hook.URL, Secret: "a secret", Private: true, Now: time.Now}
	if err := h.Send(t.Context(), m); err != nil {
		t.Fatal(err)
	}
	var doc any
	if err := json.NewDecoder(bytes.NewReader(body)).Decode(&doc); err != nil {
		t.Fatal(err)
	}
	facts := released.Values("webhook", doc)
	for name := range header {
		if strings.HasPrefix(name, "X-") {
			facts = append(facts, "webhook has the header "+name)
		}
	}
	return facts
}
