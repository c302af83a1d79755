package released

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/released/replay"
	"github.com/bucketbrigade/brigade/test/s3op"
)

// today is the path of the program that the working tree builds.
var today string

func TestMain(m *testing.M) {
	busy.RaiseParallel()
	binary.Main(func(path, _ string) (int, error) {
		today = path
		if err := binary.UseScratch(); err != nil {
			return 1, err
		}
		return m.Run(), nil
	})
}

// TestReleasedData checks that the current program opens everything that the latest release stored,
// has the same state, shows what that release showed, and finishes all jobs. It needs no server;
// TestReleasedMigration finishes the jobs that do. TestOlderReleasesData covers the other releases.
func TestReleasedData(t *testing.T) {
	busy.Parallel(t)
	forEachArchive(t, []binary.Release{binary.LatestRelease()}, "*", (*opened).check)
}

// forEachArchive opens those archives of the releases whose scenario matches a pattern, and passes each
// to test in a parallel subtest.
func forEachArchive(t *testing.T, releases []binary.Release, scenario string, test func(*opened)) {
	t.Helper()
	var archives []string
	for _, release := range releases {
		archives = append(archives, glob(t, recordingOf(t, release), scenario+".tar.zst")...)
	}
	if len(archives) == 0 {
		t.Fatalf("the releases %v have no archives named %s", releases, scenario)
	}
	for _, archive := range archives {
		t.Run(filepath.Base(filepath.Dir(archive))+"/"+scenarioOf(archive), func(t *testing.T) {
			busy.Parallel(t)
			test(open(t, archive))
		})
	}
}

// recordingOf returns the directory that holds the recording of a release.
func recordingOf(t *testing.T, release binary.Release) string {
	t.Helper()
	folder, err := Folder()
	if err != nil {
		t.Fatal(err)
	}
	return filepath.Join(folder, release.ShortCommit())
}

func scenarioOf(archive string) string { return strings.TrimSuffix(filepath.Base(archive), ".tar.zst") }

// opened is an archive that today's program works with.
type opened struct {
	t       *testing.T
	archive string
	dir     string
	store   *Store
	program *Program
	// leftByKill holds the temporary objects of the killed moves, by bucket; see prepareKilledMoves.
	leftByKill map[string]Objects
}

func open(t *testing.T, archive string) *opened {
	t.Helper()
	o := openEmpty(t)
	o.archive = archive
	o.must("", Unpack(archive, o.dir))
	o.must("", o.store.LoadFrom(o.dir))
	return o
}

// openEmpty returns an empty directory and store.
func openEmpty(t *testing.T) *opened {
	t.Helper()
	o := &opened{t: t, dir: t.TempDir()}
	var err error
	if o.store, err = StartStore(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { o.store.Close() })
	o.program = &Program{Path: today, Dir: o.dir, Env: append(o.store.Environment(), binary.ShortLeases)}
	return o
}

// must is for what has to succeed; it returns the output that came with the error.
func (o *opened) must(out string, err error) string {
	o.t.Helper()
	if err != nil {
		o.t.Fatal(err)
	}
	return out
}

func (o *opened) check() {
	o.t.Helper()
	o.sameState()
	switch scenarioOf(o.archive) {
	case "imports":
		o.imports()
	case "imports-guards":
		o.checkLocalGuards()
	case "imports-records":
		o.checkLocalRecords()
	case "invited":
		o.checkInvited()
	case "workers":
		o.checkWorkers()
	case "switch", "imports-switch":
		o.checkStoredSwitches()
	case "journal", "imports-journal":
		o.checkJournal()
	case "protection", "imports-protection":
		o.checkProtection()
	case "votes":
		o.checkMovedVotes()
	case "scans":
		o.checkSplitScans()
	case "rules":
		o.checkLearnedRules()
	case "imports-back": // Everything else needs versitygw; see TestReleasedGoingBack.
	case "users", "imports-removals": // Everything else needs MinIO; see TestReleasedUsers and TestReleasedRemovals.
	case "links":
		o.checkNodeLinks()
	case "imports-links":
		o.checkLocalLinks()
	case "results":
		o.checkResults()
	case "guards":
		o.withNodes(func(nodes []*Node) {
			o.shows(nodes[0])
			o.checkNodeGuards(nodes[0])
		})
	case "migration":
		o.checkCluster(o.checkStoredMigration)
	default:
		o.checkCluster(o.finish)
	}
}

// checkCluster checks the output, tokens and secrets of the recorded nodes, and then calls finish.
func (o *opened) checkCluster(finish func(*Node)) {
	o.t.Helper()
	o.withNodes(func(nodes []*Node) {
		last := nodes[len(nodes)-1]
		o.shows(last)
		for _, token := range []string{"alice.token", "grafana.token"} {
			o.must(last.Ctl(0, "status", "--token-file", filepath.Join(o.dir, token)))
		}
		o.signs(nodes[0])
		finish(nodes[0])
	})
}

// isLocal reports whether the archive holds a state directory of local commands, instead of nodes.
func (o *opened) isLocal() bool { return strings.HasPrefix(scenarioOf(o.archive), "imports") }

// withHost calls test with a function that returns the host of the recorded jobs. The store has no
// faults, and a recorded node runs meanwhile.
func (o *opened) withHost(test func(hostOf func(*opened) host)) {
	o.t.Helper()
	o.useCredentials()
	if o.isLocal() {
		test(func(o *opened) host { return localHost{o} })
		return
	}
	o.withNodes(func(nodes []*Node) {
		o.store.Meet(nil)
		test(func(o *opened) host { return nodeHost{o, nodes[0]} })
	})
}

// withNodes starts the recorded nodes, calls test, and stops them. The store holds every request, so
// no job makes progress until test calls Store.Meet.
func (o *opened) withNodes(test func([]*Node)) {
	o.t.Helper()
	folders, err := filepath.Glob(filepath.Join(o.dir, "*", "node.json"))
	if err != nil || len(folders) == 0 {
		o.t.Fatalf("no data folders: %v", err)
	}
	o.store.Meet(func(s3op.Request) Trouble { return Trouble{Held: true} })
	nodes := o.start(folders)
	test(nodes)
	for _, n := range nodes {
		if code, err := n.End(syscall.SIGTERM); err != nil || code != 0 {
			o.t.Errorf("%s ended with %d: %v: %s", n.Data, code, err, n.Output())
		}
	}
}

// sameState compares the states that today's code computes with what the release's own code did,
// after every command of the log.
func (o *opened) sameState() {
	o.t.Helper()
	all, err := replay.Recorded(o.dir)
	if err != nil || len(all) == 0 {
		o.t.Fatalf("no states: %v", err)
	}
	for folder, want := range all {
		if got, err := replay.State(filepath.Join(o.dir, folder), want.Index); err != nil || got != want {
			o.t.Errorf("%s: the state is %v, and was %v: %v", folder, got, want, err)
		}
	}
	recorded, err := os.ReadFile(strings.TrimSuffix(o.archive, ".tar.zst") + ".hashes")
	if err != nil {
		o.t.Fatal(err)
	}
	got := strings.Split(o.must(replay.TraceAll(o.dir)), "\n")
	for i, want := range strings.Split(string(recorded), "\n") {
		if i >= len(got) || got[i] != want {
			o.t.Fatalf("replaying the log gives the indexes and hashes %q, want %q last", got[max(i-2, 0):min(i+1, len(got))], want)
		}
	}
}

func (o *opened) start(folders []string) (nodes []*Node) {
	o.t.Helper()
	var err error
	if _, alone := os.Stat(filepath.Join(o.dir, "cluster.key")); alone != nil {
		n, startErr := o.program.Alone(filepath.Dir(folders[0]))
		nodes, err = append(nodes, n), startErr
	} else {
		var names []string
		for _, file := range folders {
			names = append(names, filepath.Base(filepath.Dir(file)))
		}
		nodes, err = o.program.Cluster(o.dir, names...)
	}
	o.t.Cleanup(func() {
		for _, n := range nodes {
			n.Kill()
			if o.t.Failed() {
				said := n.Output()
				o.t.Logf("%s said:\n%s", n.Data, said[max(0, len(said)-4000):])
			}
		}
	})
	o.must("", err)
	return nodes
}

// shows asks again what the release's program was asked, and wants the same answers; more may be in them.
func (o *opened) shows(n *Node) {
	o.t.Helper()
	files, err := filepath.Glob(filepath.Join(o.dir, "said", "*.json"))
	if err != nil || len(files) == 0 {
		o.t.Fatalf("nothing is known of what was shown: %v", err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			o.t.Fatal(err)
		}
		what, job, _ := strings.Cut(strings.TrimSuffix(filepath.Base(file), ".json"), "-")
		args := map[string][]string{
			"settings": {"set"}, "tokens": {"token", "list"}, "history": {"history"}, "job": {"status", "--jobID", job},
			"report": {"report", job}, "errors": {"errors", job}, "spec": {"look", job}, "remotes": {"remote", "list"},
			"destinations": {"destinations"},
		}[what]
		now := documents(o.t, o.must(n.Ctl(0, append(args, "--json")...)))
		for _, then := range documents(o.t, string(text)) {
			if !slices.ContainsFunc(now, func(v any) bool { return holds(v, then) }) {
				shown, _ := json.Marshal(now)
				o.t.Errorf("%s said %v, now: %.3000s", filepath.Base(file), then, shown)
			}
		}
	}
}

// signs has a message sent to the webhook, which is signed with a secret that the release sealed.
func (o *opened) signs(n *Node) {
	o.t.Helper()
	signed := make(chan bool, 1)
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		at, sum, _ := strings.Cut(r.Header.Get("X-Brigade-Signature"), ",v1=")
		mac := hmac.New(sha256.New, []byte("not-a-secret-4"))
		fmt.Fprintf(mac, "%s.%s", strings.TrimPrefix(at, "t="), body)
		select {
		case signed <- sum == hex.EncodeToString(mac.Sum(nil)):
		default: // notices that waited come as well
		}
	}))
	defer hook.Close()
	file := filepath.Join(o.dir, "hook.url")
	o.must("", os.WriteFile(file, []byte(hook.URL), 0o600))
	o.must(n.Ctl(0, "set", "webhook.chat.url=file:"+file))
	o.must(n.Ctl(0, "webhook", "test", "chat"))
	if !<-signed {
		o.t.Error("the message is not signed with the secret that was set")
	}
}

// documents reads JSON documents, one behind the other.
func documents(t *testing.T, text string) (all []any) {
	t.Helper()
	for dec := json.NewDecoder(strings.NewReader(text)); dec.More(); {
		var v any
		if err := dec.Decode(&v); err != nil {
			t.Fatalf("cannot decode JSON: %v in %.1000s", err, text)
		}
		all = append(all, v)
	}
	return all
}

// passing are the fields that tell of the moment or are words for people.
var passing = []string{"index", "stale", "rate", "eta_seconds", "nodes", "meaning", "reason", "next_retry_at", "retries", "feature_level"}

// isUnnamedNode reports whether a release showed the start of a node's ID because it did not know the name.
func isUnnamedNode(document map[string]any) bool {
	id, _ := document["id"].(string)
	return len(document) == 2 && len(id) == 32 && document["name"] == id[:12]
}

// holds reports whether all of an old document is in a new one. Settings that nobody set may have other defaults.
func holds(now, then any) bool {
	switch then := then.(type) {
	case map[string]any:
		m, ok := now.(map[string]any)
		if !ok {
			return false
		}
		// 0.7.0 listed a server's quotas, tiers and users without looking, which is now "not checked".
		if code, _ := then["code"].(string); strings.HasPrefix(code, "server.") && then["cause"] == "manual" {
			return m["code"] == code && m["cause"] == "unknown"
		}
		if isUnnamedNode(then) {
			return m["id"] == then["id"]
		}
		for name, v := range then {
			if slices.Contains(passing, name) || name == "value" && then["origin"] != "set" {
				continue
			}
			if !holds(m[name], v) {
				return false
			}
		}
		return true
	case []any:
		list, ok := now.([]any)
		if !ok {
			return false
		}
		for _, v := range then {
			if !slices.ContainsFunc(list, func(n any) bool { return holds(n, v) }) {
				return false
			}
		}
		return true
	}
	return now == then
}

// finish takes all jobs to their end, and looks at the destination.
func (o *opened) finish(n *Node) {
	o.t.Helper()
	o.store.Meet(nil)
	var list struct{ Jobs []driver.Job }
	if err := json.Unmarshal([]byte(o.must(n.Ctl(0, "status", "--json"))), &list); err != nil || len(list.Jobs) == 0 {
		o.t.Fatalf("no jobs: %v", err)
	}
	for _, job := range list.Jobs {
		switch job.State {
		case "paused":
			o.must(n.Ctl(0, "continue", job.ID))
		case "failed":
			o.must(n.Ctl(0, "retry", job.ID))
		}
	}
	for _, job := range list.Jobs {
		var spec struct {
			Type                string
			Source, Destination struct{ URL string }
		}
		if err := json.Unmarshal([]byte(o.must(n.Ctl(0, "look", job.ID, "--json"))), &spec); err != nil {
			o.t.Fatal(err)
		}
		if spec.Type == "verify" {
			o.must("", n.Reaches(job.ID, "failed")) // it found differences, and finds them again
			continue
		}
		o.must("", n.Reaches(job.ID, "succeeded"))
		if !strings.HasPrefix(spec.Source.URL, "s3:") {
			continue // the files are on the machine that made the archive
		}
		done := n.Job(job.ID).Objects
		o.arrived(job.ID, spec.Source.URL, done["copied"]+done["skipped"], done["listed"])
	}
}

// arrived wants every object of a synthetic source at the destination, where the job listed the source.
func (o *opened) arrived(job, source string, settled, listed int64) {
	o.t.Helper()
	m := regexp.MustCompile(`syn(\d+)-(\d+)`).FindStringSubmatch(source)
	if m == nil {
		o.t.Fatalf("%s: the source is %s", job, source)
	}
	n, _ := strconv.ParseInt(m[1], 10, 64)
	size, _ := strconv.ParseInt(m[2], 10, 64)
	var there int64
	for key, has := range o.store.Sizes("copies") {
		if strings.HasPrefix(key, job+"/") {
			if there++; has != size {
				o.t.Errorf("%s has %d bytes, want %d", key, has, size)
			}
		}
	}
	if there != settled || listed == n && there != n || there == 0 {
		o.t.Errorf("%s: %d objects are there, %d are settled, %d of %d listed", job, there, settled, listed, n)
	}
}

// imports goes on with each import by the command line that began it.
func (o *opened) imports() {
	o.t.Helper()
	text, err := os.ReadFile(filepath.Join(o.dir, "imports.json"))
	if err != nil {
		o.t.Fatal(err)
	}
	var lines map[string][]string
	if err := json.Unmarshal(text, &lines); err != nil {
		o.t.Fatal(err)
	}
	for id, line := range lines {
		var done driver.Job
		if err := json.Unmarshal([]byte(o.must(o.program.Run(0, line...))), &done); err != nil {
			o.t.Fatal(err)
		}
		if id == "interrupted" && done.Objects["copied"] == 0 {
			o.t.Error(fmt.Sprint(id, " had nothing left to do: ", done.Objects))
		}
		o.arrived(id, line[1], done.Objects["copied"]+done.Objects["skipped"], done.Objects["listed"])
	}
}
