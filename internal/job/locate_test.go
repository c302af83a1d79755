package job

import (
	"encoding/json"
	"path/filepath"
	"reflect"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

func TestJobsSpareTheObjectsOfOtherSources(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	at := func(names ...string) string {
		return filepath.ToSlash(filepath.Join(append([]string{dir}, names...)...))
	}
	spec := func(id, from, to string) fsm.Spec {
		return fsm.Spec{Version: fsm.SpecVersion, ID: id, Type: "copy", Source: fsm.Side{URL: from}, Destination: &fsm.Side{URL: to}}
	}
	own := spec("own", at("all", "team"), at("to", "team"))
	for name, test := range map[string]struct {
		other  fsm.Spec
		spared map[string]bool
	}{
		"below":                {spec("other", at("b"), at("to", "team", "x")), map[string]bool{"x/1": true, "1": false}},
		"same place":           {spec("other", at("b"), at("to", "team")), map[string]bool{"1": true}},
		"same copy":            {spec("other", at("all", "team"), at("to", "team")), map[string]bool{"1": false}},
		"above":                {spec("other", at("b"), at("to")), map[string]bool{"x/1": true, "1": true}},
		"other part of a copy": {spec("other", at(), at("to")), map[string]bool{"1": true}},
		"part of a copy":       {spec("other", at("all"), at("to")), map[string]bool{"1": false}},
		"beside":               {spec("other", at("b"), at("to", "teams")), map[string]bool{"1": false}},
	} {
		guard := fsm.GuardAmong("own", map[string]*fsm.Ends{"own": endsOf(t, own), "other": endsOf(t, test.other)})
		for key, want := range test.spared {
			if why := guard.KeepReason(key); (why != "") != want {
				t.Errorf("%s: KeepReason(%q) = %q, want a reason = %v", name, key, why, want)
			}
		}
	}
}

func endsOf(t *testing.T, spec fsm.Spec) *fsm.Ends {
	t.Helper()
	text, err := json.Marshal(spec)
	if err != nil {
		t.Fatal(err)
	}
	return LocateStored(Providers(), &fsm.Job{ID: spec.ID, Spec: text})
}

func TestLocationsDoNotDependOnSpelling(t *testing.T) {
	t.Parallel()
	locateURL := func(url string) fsm.Location {
		return endsOf(t, fsm.Spec{Version: fsm.SpecVersion, Type: "copy", Source: fsm.Side{URL: url}, Destination: &fsm.Side{URL: url}}).Source
	}
	want := locateURL("s3://bucket/a/?endpoint=https://host")
	for url, same := range map[string]bool{
		"s3://bucket/a?endpoint=https://host":                      true,
		"s3://bucket/a/?endpoint=https://HOST:443&path_style=true": true,
		"s3://bucket/a/?endpoint=https://other":                    false,
		"s3://bucket/ab/?endpoint=https://host":                    false,
	} {
		if got := locateURL(url); reflect.DeepEqual(got, want) != same {
			t.Errorf("%s is located at %+v; want it to equal %+v: %v", url, got, want, same)
		}
	}
}
