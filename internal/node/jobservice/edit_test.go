package jobservice

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// testEnv knows all stores, and nothing of this machine.
func testEnv() *job.Env {
	return &job.Env{Stores: job.Providers(), Getenv: func(string) string { return "" }}
}

// editBench has the description of one job that copies from one endpoint to another.
type editBench struct {
	t     *testing.T
	specs *Service
	job   *fsm.Job
}

const editedJob = `{"id":"j","source":{"url":"s3://a/x/?endpoint=http://one:1","access_key":"AK","secret_key":"SK","session_token":"ST"},
	"destination":{"url":"s3://b/?endpoint=http://two:2","access_key":"DK","secret_key":"DS"}}`

// machineAt has a state of some level.
func machineAt(t *testing.T, level int) *fsm.Machine {
	t.Helper()
	m := fsm.NewMachine()
	if level == 0 {
		return m
	}
	entry, err := fsm.Encode(fsm.RaiseLevel{Level: level})
	if err != nil {
		t.Fatal(err)
	}
	if r, ok := m.Apply(1, entry).(fsm.Result); !ok || r.Err != nil || m.Level() != level {
		t.Fatalf("raised to %d: %v", m.Level(), r.Err)
	}
	return m
}

func newEditBench(t *testing.T) *editBench {
	t.Helper()
	sealer, err := job.LoadSealer(filepath.Join(t.TempDir(), "key"))
	if err != nil {
		t.Fatal(err)
	}
	b := &editBench{t: t, specs: &Service{Env: testEnv(), Sealer: sealer, Machine: machineAt(t, fsm.MaxLevel)}}
	c, err := b.specs.Submission(t.Context(), []byte(editedJob), []byte("0123456789abcdef"))
	if err != nil {
		t.Fatal(err)
	}
	b.job = &fsm.Job{ID: c.ID, Nonce: c.Nonce, Spec: c.Spec, Type: c.Kind, Limits: c.Limits}
	return b
}

// describe is the job's description as ctl reads it, after some replacements.
func (b *editBench) describe(replace ...string) []byte {
	b.t.Helper()
	d, err := b.specs.Description(b.job)
	if err != nil {
		b.t.Fatal(err)
	}
	text, err := json.Marshal(d)
	if err != nil {
		b.t.Fatal(err)
	}
	out := string(text)
	for i := 0; i < len(replace); i += 2 {
		changed := strings.Replace(out, replace[i], replace[i+1], 1)
		if changed == out {
			b.t.Fatalf("%s is not in %s", replace[i], out)
		}
		out = changed
	}
	return []byte(out)
}

// credentials opens what the job has after a change.
func (b *editBench) credentials(spec []byte) (source, destination store.Credentials) {
	b.t.Helper()
	job := *b.job
	job.Spec = spec
	sides, _, err := b.specs.Unseal(&job)
	if err != nil {
		b.t.Fatal(err)
	}
	return sides.Source.Credentials, sides.Destination.Credentials
}

// TestEditOfADescription says of changes what they touch, and what becomes of the credentials.
func TestEditOfADescription(t *testing.T) {
	const masks = `"access_key":"***","secret_key":"***","session_token":"***"`
	kept := store.Credentials{AccessKey: "AK", SecretKey: "SK", SessionToken: "ST"}
	for name, test := range map[string]struct {
		replace      []string
		fields, rest string
		places       string
		source       store.Credentials
	}{
		"nothing":      {nil, "", "", "", kept},
		"same secrets": {[]string{masks, `"access_key":"AK","secret_key":"SK","session_token":"ST"`}, "", "", "", kept},
		"all secrets": {[]string{masks, `"access_key":"A2","secret_key":"S2","session_token":"T2"`}, "source.access_key source.secret_key source.session_token",
			"", "", store.Credentials{AccessKey: "A2", SecretKey: "S2", SessionToken: "T2"}},
		"token alone": {[]string{masks, `"access_key":"***","secret_key":"***","session_token":"T2"`}, "source.session_token",
			"", "", store.Credentials{AccessKey: "AK", SecretKey: "SK", SessionToken: "T2"}},
		"no token": {[]string{masks, `"access_key":"A2","secret_key":"S2"`}, "source.access_key source.secret_key source.session_token",
			"", "", store.Credentials{AccessKey: "A2", SecretKey: "S2"}},
		"no secrets": {[]string{"," + masks, ""}, "source.access_key source.secret_key source.session_token", "", "", store.Credentials{}},
		"limits":     {[]string{`"task"`, `"limits":{"bandwidth":"1M"},"max_failures":7,"task"`}, "limits.bandwidth max_failures", "", "", kept},
		"notify":     {[]string{`"task"`, `"notify":{"mail":["ops@example.com"]},"task"`}, "notify.mail", "", "", kept},
		"rest": {[]string{`"compare":"default"`, `"compare":"size"`, `"task"`, `"filter":{"exclude":["x"]},"task"`},
			"compare filter.exclude", "compare filter.exclude", "", kept},
		"prefix": {[]string{"s3://a/x/", "s3://a/y/"}, "source.url", "source.url", "source.url", kept},
		"type":   {[]string{`"type":"copy"`, `"type":"verify"`}, "type", "type", "type", kept},
		"bucket, secret": {[]string{"s3://a/x/", "s3://c/x/", masks, `"access_key":"A2","secret_key":"S2"`},
			"source.access_key source.secret_key source.session_token source.url", "source.url", "source.url", store.Credentials{AccessKey: "A2", SecretKey: "S2"}},
		"bucket, same": {[]string{"s3://a/x/", "s3://c/x/", masks, `"access_key":"AK","secret_key":"SK","session_token":"ST"`}, "source.url", "source.url", "source.url", kept},
	} {
		t.Run(name, func(t *testing.T) {
			b := newEditBench(t)
			c, err := b.specs.Edit(t.Context(), b.job, b.describe(test.replace...))
			if err != nil {
				t.Fatal(err)
			}
			for what, pair := range map[string][2]string{
				"fields": {strings.Join(c.Fields, " "), test.fields}, "rest": {strings.Join(c.Rest, " "), test.rest},
				"places": {strings.Join(c.Places, " "), test.places},
			} {
				if pair[0] != pair[1] {
					t.Errorf("%s: %q, want %q", what, pair[0], pair[1])
				}
			}
			source, destination := b.credentials(c.Command.Spec)
			if source != test.source || destination != (store.Credentials{AccessKey: "DK", SecretKey: "DS"}) {
				t.Error("the credentials are not what they should be") // not shown: they could be real ones
			}
			if renews := strings.Contains(test.fields, "_"); name != "limits" && c.Command.Renews != renews {
				t.Errorf("renews is %v", c.Command.Renews)
			}
			if spec := string(c.Command.Spec); strings.Contains(spec, "***") || strings.Contains(spec, `"SK"`) {
				t.Error("a mask or a secret is in the state")
			}
			if len(c.Fields) == 0 && string(c.Command.Spec) != string(b.job.Spec) {
				t.Error("nothing changes, but what the state keeps")
			}
		})
	}
}

// TestSecretsAreBoundToTheirPlace: no edit brings a masked secret to where it was not given for.
func TestSecretsAreBoundToTheirPlace(t *testing.T) {
	for name, test := range map[string]struct {
		replace []string
		want    string
	}{
		"bucket": {[]string{"s3://a/x/", "s3://mine/x/"},
			"source.access_key is masked, but the stored value would be sent to a different endpoint because bucket of source.url changes"},
		"endpoint":    {[]string{"endpoint=http%3A%2F%2Fone%3A1", "endpoint=http%3A%2F%2Fmine%3A1"}, "endpoint of source.url changes; specify the value again"},
		"no endpoint": {[]string{"?endpoint=http%3A%2F%2Ftwo%3A2", ""}, "destination.access_key is masked"},
		"scheme":      {[]string{"s3://a/x/?endpoint=http%3A%2F%2Fone%3A1", "file:///x/"}, "source.access_key is masked"},
		"the other's": {[]string{`"access_key":"***","secret_key":"***"}`, `"access_key":"***","secret_key":"***","session_token":"***"}`},
			"destination.session_token is masked, but the job has no stored value"},
		"half":          {[]string{"s3://a/x/", "s3://mine/x/", `"access_key":"***"`, `"access_key":"A2"`}, "source.secret_key is masked"},
		"stale token":   {[]string{`"access_key":"***","secret_key":"***"`, `"access_key":"A2","secret_key":"S2"`}, "source.session_token belongs to the access keys being replaced"},
		"reference":     {[]string{`"secret_key":"***"`, `"secret_key":"file:/etc/passwd"`}, "source.secret_key: refers to an environment variable or a file"},
		"another ID":    {[]string{`"id":"j"`, `"id":"k"`}, "the ID of job j cannot be changed"},
		"within itself": {[]string{"s3://b/?endpoint=http%3A%2F%2Ftwo%3A2", "s3://a/x/y/?endpoint=http%3A%2F%2Fone%3A1"}, "is inside"},
	} {
		t.Run(name, func(t *testing.T) {
			b := newEditBench(t)
			_, err := b.specs.Edit(t.Context(), b.job, b.describe(test.replace...))
			var p *client.Problem
			if !errors.As(err, &p) || p.Code() != client.CodeInvalidJob || !strings.Contains(p.Detail, test.want) {
				t.Errorf("%v, want %s", err, test.want)
			}
		})
	}
}

// TestMasksAreNoSecrets: what was copied from where secrets are masked makes no job.
func TestMasksAreNoSecrets(t *testing.T) {
	b := newEditBench(t)
	if _, err := b.specs.Submission(t.Context(), b.describe(), []byte("0123456789abcdef")); err == nil || !strings.Contains(err.Error(), "source.access_key: is masked") {
		t.Error(err)
	}
}

// renewed is a store that notes what it is renewed with.
type renewed struct {
	store.Destination
	got []store.Credentials
}

func (r *renewed) Renew(_ context.Context, c store.Credentials) error {
	r.got = append(r.got, c)
	return nil
}

// TestRenewOfOpenStores: a side takes its own credentials over, and what changes more is opened anew.
func TestRenewOfOpenStores(t *testing.T) {
	for name, test := range map[string]struct {
		replace             []string
		source, destination []store.Credentials
		err                 error
	}{
		"source":      {[]string{`"session_token":"***"`, `"session_token":"T2"`}, []store.Credentials{{AccessKey: "AK", SecretKey: "SK", SessionToken: "T2"}}, nil, nil},
		"destination": {[]string{`"access_key":"***","secret_key":"***"}`, `"access_key":"D2","secret_key":"S2"}`}, nil, []store.Credentials{{AccessKey: "D2", SecretKey: "S2"}}, nil},
		"limits":      {[]string{`"task"`, `"limits":{"bandwidth":"1M"},"task"`}, nil, nil, nil},
		"filter":      {[]string{`"task"`, `"filter":{"exclude":["x"]},"task"`, `"session_token":"***"`, `"session_token":"T2"`}, nil, nil, errMustReopen},
	} {
		t.Run(name, func(t *testing.T) {
			b := newEditBench(t)
			c, err := b.specs.Edit(t.Context(), b.job, b.describe(test.replace...))
			if err != nil {
				t.Fatal(err)
			}
			src, dst := &renewed{}, &renewed{}
			now := *b.job
			now.Spec = c.Command.Spec
			if err := b.specs.Renew(b.job.Spec, &now, &transfer.Job{Stores: transfer.Stores{Source: src, Destination: dst}}); !errors.Is(err, test.err) {
				t.Errorf("%v, want %v", err, test.err)
			}
			if !slices.Equal(src.got, test.source) || !slices.Equal(dst.got, test.destination) {
				t.Errorf("the source was renewed %d times, the destination %d times", len(src.got), len(dst.got))
			}
		})
	}
	b := newEditBench(t)
	c, err := b.specs.Edit(t.Context(), b.job, b.describe(`"session_token":"***"`, `"session_token":"T2"`))
	if err != nil {
		t.Fatal(err)
	}
	now := *b.job
	now.Spec = c.Command.Spec
	if err := b.specs.Renew(b.job.Spec, &now, &transfer.Job{Stores: transfer.Stores{Source: struct{ store.Source }{}}}); !errors.Is(err, errMustReopen) {
		t.Errorf("a store that cannot: %v", err)
	}
}

// TestEndlessPatternsPause: a job that was stored before braces were counted says why it does not run, and holds no core.
func TestEndlessPatternsPause(t *testing.T) {
	e := newEditBench(t)
	e.specs.Env.Stores = job.Providers()
	text := fmt.Sprintf(`{"id":"j","type":"list","source":{"url":%q},"filter":{"exclude":["PATTERN"]}}`, t.TempDir())
	c, err := e.specs.Submission(t.Context(), []byte(text), []byte("0123456789abcdef"))
	if err != nil {
		t.Fatal(err)
	}
	for pattern, endless := range map[string]bool{"*.tmp": false, strings.Repeat("{a,a}", 28): true} {
		job := &fsm.Job{ID: c.ID, Nonce: c.Nonce, Spec: []byte(strings.ReplaceAll(string(c.Spec), "PATTERN", pattern)), Type: c.Kind}
		_, _, err := e.specs.Stores().Open(t.Context(), job)
		if endless != (err != nil) || endless && (store.ClassOf(err) != store.Misconfigured || !strings.Contains(err.Error(), "ctl edit")) {
			t.Errorf("Open() with pattern %s = %v, want failure = %v (as Misconfigured, naming ctl edit)", pattern, err, endless)
		}
	}
}
