//go:build integration

package ctl_test

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/ctl"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// trace asks why with --json.
func trace(n *treetest.Node, id string, key ...string) (t client.Trace) {
	n.T.Helper()
	out, _ := n.Run(exitcode.OK, append([]string{"ctl", "why", id, "--json"}, key...)...)
	if err := json.Unmarshal([]byte(out), &t); err != nil {
		n.T.Fatalf("Unmarshal(%s) = %v, want nil", out, err)
	}
	return t
}

// outcomesOf are the outcomes that the records of a trace tell, in order.
func outcomesOf(t *testing.T, trace client.Trace) (outcomes []string) {
	t.Helper()
	for _, raw := range trace.Records {
		var r record.Record
		if err := json.Unmarshal(raw, &r); err != nil {
			t.Fatal(err)
		}
		if r.RawKey() != trace.Exact() || r.Node == "" || r.At.IsZero() || r.Task == 0 {
			t.Errorf("record %s of key %q", raw, trace.Exact())
		}
		outcomes = append(outcomes, string(r.Outcome))
	}
	return outcomes
}

// TestCtlWhy asks about keys that were copied, left out, failed and retried, that are under way, and that are not there.
func TestCtlWhy(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	const strange = "caf\xe9"
	n.Write("d/"+strange, "x")
	var mended atomic.Bool
	n.Put = func(_ context.Context, key string) error {
		if !mended.Load() && (key == "d/3" || key == "d/"+strange) {
			return &store.Error{Op: "put", Key: key, Class: store.Permanent, Err: errors.New("no entry")}
		}
		return nil
	}
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos", "filter: {exclude: [\"9\"]}"))
	n.Reaches("photos", fsm.Failed)
	in64 := base64.StdEncoding.EncodeToString([]byte("d/" + strange))
	for name, test := range map[string]struct {
		key      []string
		standing string
		outcomes string
		says     []string
	}{
		"copied":          {[]string{"d/1"}, client.Settled, "copied", []string{"it was copied", "crc64nvme ", "attempts"}},
		"left out":        {[]string{"d/9"}, client.Settled, "filtered", []string{"it was filtered; its record gives the reason", "exclude"}},
		"failed":          {[]string{"d/3"}, client.Settled, "failed", []string{"it failed; run brigade ctl retry photos", "permanent error: ", "no entry"}},
		"bytes in base64": {[]string{"--key-base64", in64}, client.Settled, "failed", []string{`"d/caf\xe9"`, "no entry"}},
		"as in key lists": {[]string{`\b64:` + in64}, client.Settled, "failed", []string{`"d/caf\xe9"`}},
		"not there":       {[]string{"d/11"}, client.NotFound, "", []string{"did not include it in pass 1"}},
		"part of a key":   {[]string{"d/"}, client.NotFound, "", []string{"did not include it"}},
	} {
		t.Run(name, func(t *testing.T) {
			got := trace(n, "photos", test.key...)
			if got.Standing != test.standing || strings.Join(outcomesOf(t, got), " ") != test.outcomes || got.Pass != 1 || got.Missing != nil {
				t.Errorf("trace = %+v, want %v with outcomes %q in pass 1 and no missing records", got, test.standing, test.outcomes)
			}
			out, _ := n.Run(exitcode.OK, append([]string{"ctl", "why", "photos"}, test.key...)...)
			output.Contains(t, "why", out, test.says...)
		})
	}
	mended.Store(true)
	n.Run(exitcode.OK, "ctl", "retry", "photos")
	n.Reaches("photos", fsm.Succeeded)
	_, errs := n.Run(exitcode.OK, "ctl", "errors", "photos")
	output.Contains(t, "errors after the retry", errs, "job photos has no failed objects")
	if got := trace(n, "photos", "d/3"); got.Standing != client.Settled || strings.Join(outcomesOf(t, got), " ") != "failed copied" {
		t.Errorf("after the retry: %+v", got)
	}
	for name, test := range map[string]struct {
		code int
		args []string
		want string
	}{
		"no key":      {2, []string{"photos"}, "no key given"},
		"two keys":    {2, []string{"photos", "a", "--key-base64", "YQ=="}, "cannot be used together"},
		"not base64":  {2, []string{"photos", "--key-base64", "%"}, `"%"`},
		"no such job": {1, []string{"nope", "a"}, `job "nope" not found`},
	} {
		t.Run(name, func(t *testing.T) {
			_, errs := n.Run(test.code, append([]string{"ctl", "why"}, test.args...)...)
			output.Contains(t, "stderr", errs, test.want)
		})
	}
}

// TestWhyOfKeysUnderWay asks about keys that a task has, of a job that runs and of one that is paused.
func TestWhyOfKeysUnderWay(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	writing, goOn := make(chan struct{}, 100), make(chan struct{})
	n.Put = func(ctx context.Context, _ string) error {
		writing <- struct{}{}
		select {
		case <-goOn:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos"))
	<-writing
	n.Eventually("the listing is over", func() bool { return n.Status("photos").ListingDone })
	got := trace(n, "photos", "d/5")
	if got.Standing != client.InTask || got.Task == nil || got.Task.Node == "" || got.Task.Kind != fsm.ListTask || len(got.Records) != 0 {
		t.Errorf("trace of d/5 = %+v, want it in a list task assigned to a node, with no records", got)
	}
	name := n.Machines().Nodes[0].Name
	n.Eventually("the node is named", func() bool { return strings.Contains(trace(n, "photos", "d/5").Explanation, "node "+name) })
	out, _ := n.Run(exitcode.OK, "ctl", "why", "photos", "d/5")
	output.Contains(t, "why", out, "it has not been processed yet: it belongs to task ", "which is running on node "+name, "list, node "+name, "photos is running, pass 1")
	if got := trace(n, "photos", "d/55"); got.Standing != client.NotFound || got.Task != nil {
		t.Errorf("a key that is in no list: %+v", got)
	}
	n.Run(exitcode.OK, "ctl", "pause", "photos")
	if got := trace(n, "photos", "d/5"); got.Standing != client.InTask || got.Task.Node != "" || !strings.Contains(got.Explanation, "waiting for the job to be resumed") {
		t.Errorf("of a paused job: %+v", got)
	}
	close(goOn)
	n.Run(exitcode.OK, "ctl", "continue", "photos")
	n.Reaches("photos", fsm.Succeeded)
}

// reportLines reads a report in JSON lines: the outcome of each key, and the line of totals.
func reportLines(n *treetest.Node, id string) (outcomes map[string]string, last ctl.TotalsLine) {
	n.T.Helper()
	out, _ := n.Run(exitcode.OK, "ctl", "report", id, "--json")
	outcomes = map[string]string{}
	for line := range strings.Lines(out) {
		var r record.Record
		if strings.HasPrefix(line, `{"totals":`) {
			if err := json.Unmarshal([]byte(line), &last); err != nil {
				n.T.Fatalf("Unmarshal(%s) = %v, want nil", line, err)
			}
			continue
		}
		if err := json.Unmarshal([]byte(line), &r); err != nil || last.Totals != nil {
			n.T.Fatalf("%s: %v, or behind the totals", line, err)
		}
		if before, twice := outcomes[r.RawKey()]; twice {
			n.T.Errorf("%q has two records, %s and %s", r.RawKey(), before, r.Outcome)
		}
		outcomes[r.RawKey()] = string(r.Outcome)
	}
	if last.Totals == nil {
		n.T.Fatalf("no totals in %s", out)
	}
	return outcomes, last
}

// TestCtlReport: every object has one record, with what became of it last, and the sums agree with them.
func TestCtlReport(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	var mended atomic.Bool
	n.Put = func(_ context.Context, key string) error {
		if key == "d/7" || !mended.Load() && key == "d/3" {
			return &store.Error{Op: "put", Key: key, Class: store.Permanent, Err: errors.New("no entry")}
		}
		return nil
	}
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos", "filter: {exclude: [\"9\"]}"))
	n.Reaches("photos", fsm.Failed)
	check := func(d3 string, copied, failed int64) {
		t.Helper()
		got, last := reportLines(n, "photos")
		want := map[string]string{"d/3": d3, "d/7": "failed", "d/9": "filtered"}
		for i := range 10 {
			key := fmt.Sprintf("d/%d", i)
			if want[key] == "" {
				want[key] = "copied"
			}
			if got[key] != want[key] {
				t.Errorf("%s is %q, want %q", key, got[key], want[key])
			}
		}
		o := last.Totals.Job.Objects
		if len(got) != 10 || last.Records != 10 || o.Found != 10 || o.Copied != copied || o.Failed != failed || last.Totals.Missing != nil {
			t.Errorf("%d records, totals %+v", len(got), last)
		}
		if e := last.Totals.Evidence; e.Copied != copied || e.Hashed != copied || len(e.Filtered) != 1 || !last.Totals.HashedBefore {
			t.Errorf("evidence = %+v, want %d copied and hashed, 1 filter entry and HashedBefore set", e, copied)
		}
	}
	check("failed", 7, 2)
	mended.Store(true)
	n.Run(exitcode.OK, "ctl", "retry", "photos")
	n.Eventually("the retry is over", func() bool { return n.Status("photos").Objects.Copied == 8 && n.Status("photos").State == fsm.Failed })
	check("copied", 8, 1)
	out, _ := n.Run(exitcode.OK, "ctl", "report", "photos")
	output.Contains(t, "report", out, "photos: pass 1 finished, 1 object failed", "copied", "found", "filtered:", "failed, permanent error (1):", "d/7",
		"brigade ctl errors photos --list", "brigade ctl report photos --json", "hashed           8 of 8 copied objects")
	_, errs := n.Run(exitcode.Fatal, "ctl", "report", "nope")
	output.Contains(t, "stderr", errs, `job "nope" not found`)
}

// answers has a user at a terminal who says the same to every question.
func answers(n *treetest.Node, with string) {
	n.App.Terminals, n.App.In = term.Terminals{In: true, Err: true}, strings.NewReader(strings.Repeat(with+"\n", 10))
}

// TestAddAsksFirst: objects that stand at the destination are told of before a copy touches them.
func TestAddAsksFirst(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	var writes atomic.Int64
	n.Put = func(context.Context, string) error { writes.Add(1); return nil }
	for i := range 7 {
		name := filepath.Join(n.Dst, "old", fmt.Sprint(i))
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte("123"), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	file := n.JobFile("photos")
	holds := "file://" + n.Dst + " already contains 7 objects (21 B): old/0, old/1, old/2, old/3, old/4, …"

	_, errs := n.Run(exitcode.Fatal, "ctl", "add", file)
	output.Contains(t, "without a terminal", errs, "photos was not submitted: "+holds, "use --yes to submit it anyway")
	answers(n, "n")
	_, errs = n.Run(exitcode.Fatal, "ctl", "add", file)
	output.Contains(t, "at a terminal", errs, holds, "Submit photos? [y/N]", "photos was not submitted")
	_, errs = n.Run(exitcode.Fatal, "ctl", "status", "--jobID=photos")
	output.Contains(t, "after no", errs, `job "photos" not found`)
	if writes.Load() != 0 {
		t.Error("something was written")
	}
	answers(n, "y")
	_, errs = n.Run(exitcode.Fatal, "ctl", "add", file, "--json")
	output.Contains(t, "with --json", errs, "use --yes to submit it anyway")
	out, _ := n.Run(exitcode.OK, "ctl", "add", file)
	output.Contains(t, "after yes", out, "photos submitted")
	n.Reaches("photos", fsm.Succeeded)
	n.CheckCopied()

	n.App.Terminals, n.App.In = term.Terminals{}, strings.NewReader("")
	out, _ = n.Run(exitcode.OK, "ctl", "add", n.JobFile("check", "type: verify"))
	output.Contains(t, "verify", out, "check submitted")
	list := filepath.Join(n.Dir, "list.yaml")
	if err := os.WriteFile(list, fmt.Appendf(nil, "id: list\ntype: list\nsource: {url: %q}\n", n.Src), 0o600); err != nil {
		t.Fatal(err)
	}
	n.Run(exitcode.OK, "ctl", "add", list)
	out, _ = n.Run(exitcode.OK, "ctl", "add", n.JobFile("again"), "--yes", "--json")
	output.Contains(t, "--yes", out, `{"id":"again"}`)
}

// TestAddOfUnseenDestination: where no node can look, nobody knows that nothing is there.
func TestAddOfUnseenDestination(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	nowhere := "s3://bucket/x/?endpoint=http://" + treetest.ClosedPort(t) + "&region=r"
	text := fmt.Sprintf("id: away\nsource: {url: %q}\ndestination: {url: %q, access_key: a, secret_key: hidden-secret}\n", n.Src, nowhere)
	file := filepath.Join(n.Dir, "away.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	_, errs := n.Run(exitcode.Fatal, "ctl", "add", file)
	output.Contains(t, "stderr", errs, "; away was not submitted", "s3://bucket/x/", "could not be checked", "refused", "use --yes to submit it anyway")
	if strings.Contains(errs, "hidden-secret") {
		t.Error("the secret is shown")
	}
	answers(n, "y")
	_, errs = n.Run(exitcode.Fatal, "ctl", "add", file)
	output.Contains(t, "at a terminal", errs, "; away was not submitted", "could not be checked", "use --yes to submit it anyway")
	if strings.Contains(errs, "[y/N]") {
		t.Errorf("somebody is asked to add what cannot work: %q", errs)
	}
	n.Run(exitcode.OK, "ctl", "add", file, "--yes")
}

// TestAddTwice: the same again is no change, another of the same ID is refused, and credentials are part of what is the same.
func TestAddTwice(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	file := filepath.Join(n.Dir, "s3.yaml")
	write := func(secret string) {
		text := fmt.Sprintf("id: s3\nsource: {url: \"s3://bucket/?endpoint=http://%s&region=r\", access_key: a, secret_key: %q}\ndestination: {url: %q}\n",
			"127.0.0.1:1", secret, n.Dst)
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("one")
	n.Run(exitcode.OK, "ctl", "add", file)
	n.Reaches("s3", fsm.Paused)
	for _, yes := range [][]string{nil, {"--yes"}} {
		out, _ := n.Run(exitcode.OK, append([]string{"ctl", "add", file}, yes...)...)
		output.Contains(t, "the same again", out, "s3 was added before, with the same configuration, and is paused; nothing was changed")
	}
	write("two")
	_, errs := n.Run(exitcode.Fatal, "ctl", "add", file)
	output.Contains(t, "other credentials", errs, `"s3" already exists`)
	write("one")
	_, errs = n.Run(exitcode.Fatal, "ctl", "add", file, "--set", "verify=size")
	output.Contains(t, "other description", errs, `"s3" already exists`)
	if d := n.Status("s3"); d.State != fsm.Paused {
		t.Errorf("status = %+v, want paused", d)
	}
}

func TestInterruptAtTheQuestionOfAdd(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	if err := os.MkdirAll(n.Dst, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(n.Dst, "old"), []byte("123"), 0o600); err != nil {
		t.Fatal(err)
	}
	keyboard, _ := io.Pipe() // Nobody types.
	defer keyboard.Close()
	n.App.Terminals, n.App.In = term.Terminals{In: true, Err: true}, keyboard
	n.App.NotifyStop = func() (context.Context, context.CancelFunc) {
		ctx, sendSignal := context.WithCancel(t.Context())
		sendSignal()
		return ctx, sendSignal
	}
	_, errs := n.Run(exitcode.Interrupted, "ctl", "add", n.JobFile("photos"))
	output.Contains(t, "stderr", errs, "Submit photos? [y/N]", "photos was not submitted")
	_, errs = n.Run(exitcode.Fatal, "ctl", "status", "--jobID=photos")
	output.Contains(t, "after the interruption", errs, `job "photos" not found`)
}
