package localrun

import (
	"encoding/json"
	"errors"
	"path/filepath"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

func TestPaths(t *testing.T) {
	home := t.TempDir()
	env := &job.Env{Getenv: func(name string) string {
		return map[string]string{"XDG_STATE_HOME": home}[name]
	}}
	p, err := pathsOf(env, "", "photos")
	want := jobPaths{dir: filepath.Join(home, "brigade/jobs/photos"), key: filepath.Join(home, "brigade/jobs/photos.key")}
	if err != nil || p != want {
		t.Errorf("got %+v, %v, want %+v", p, err, want)
	}
	if _, err := pathsOf(env, "", "photos.key"); codeOf(err) != exitcode.Usage {
		t.Errorf("an ID that is another job's key file: got %v", err)
	}
	p, err = pathsOf(env, filepath.Join(home, "x"), "photos")
	if err != nil || p.dir != filepath.Join(home, "x/jobs/photos") {
		t.Errorf("--state-dir: got %+v, %v", p, err)
	}
}

func codeOf(err error) int {
	var e *exitcode.Error
	if errors.As(err, &e) {
		return e.Code
	}
	return -1
}

func specFor(t *testing.T, change func(*fsm.Spec)) fsm.Spec {
	t.Helper()
	s := fsm.Spec{
		Version: fsm.SpecVersion, ID: "j", Type: "copy", Source: fsm.Side{URL: "file:///a"},
		Destination: &fsm.Side{URL: "s3://b/"}, Compare: "default", Verify: "checksum",
	}
	if change != nil {
		change(&s)
	}
	return s
}

func TestDecide(t *testing.T) {
	j := func(state fsm.JobState, pass uint64) *fsm.Job {
		text, err := json.Marshal(specFor(t, func(s *fsm.Spec) { s.Source.Sealed = map[string][]byte{"secret_key": {1}} }))
		if err != nil {
			t.Fatal(err)
		}
		return &fsm.Job{ID: "j", State: state, Pass: pass, Spec: text}
	}
	options := func(s *fsm.Spec) { s.Verify = "size" }
	source := func(s *fsm.Spec) { s.Source.URL = "file:///c" }
	for _, tc := range []struct {
		name   string
		job    *fsm.Job
		change func(*fsm.Spec)
		want   action
		diffs  string
	}{
		{"none", nil, nil, submit, ""},
		{"pending", j(fsm.Pending, 0), nil, edit, ""},
		{"paused before it began", j(fsm.Paused, 0), nil, edit, ""},
		{"running", j(fsm.Running, 1), nil, resume, ""},
		{"paused", j(fsm.Paused, 1), nil, unpause, ""},
		{"succeeded", j(fsm.Succeeded, 1), nil, startPass, ""},
		{"failed", j(fsm.Failed, 2), nil, startPass, ""},
		{"canceled", j(fsm.Canceled, 1), nil, edit, ""},
		{"finished, other options", j(fsm.Succeeded, 1), options, edit, "verify was checksum, now size"},
		{"running, other limits", j(fsm.Running, 1), func(s *fsm.Spec) { s.Limits.Bandwidth = "1M" }, resume, ""},
		{"finished, other limits", j(fsm.Succeeded, 1), func(s *fsm.Spec) { s.Limits.Bandwidth = "1M" }, startPass, ""},
		{"running, other options", j(fsm.Running, 1), options, edit, "verify was checksum, now size"},
		{"running, other source", j(fsm.Running, 1), source, startOver, "source was file:///a, now file:///c"},
		{"finished, other source", j(fsm.Succeeded, 1), source, startOver, "source was file:///a, now file:///c"},
		{"other type", j(fsm.Succeeded, 1), func(s *fsm.Spec) { s.Type, s.Destination = "list", nil }, startOver,
			"type was copy, now list; destination was s3://b/, now none"},
		{"other filter", j(fsm.Running, 1), func(s *fsm.Spec) { s.Filter.Include = []string{"*.jpg"} }, edit,
			`filter.include was none, now ["*.jpg"]`},
	} {
		got, diffs := decide(job.Providers(), tc.job, specFor(t, nil), specFor(t, tc.change))
		if got != tc.want || job.JoinDifferences(diffs) != tc.diffs {
			t.Errorf("%s: got %d, %q, want %d, %q", tc.name, got, job.JoinDifferences(diffs), tc.want, tc.diffs)
		}
	}
	newer := j(fsm.Running, 1)
	newer.Spec = []byte(`{"version": 99}`)
	if _, err := job.DecodeSpec(newer); err == nil {
		t.Error("a spec of a newer version was accepted")
	}
}
