package fsm

import "testing"

func TestNamedPath(t *testing.T) {
	for _, c := range []struct{ url, resolved, want string }{
		{"file:///a", "/a/", ""},
		{"file:///a/?links=follow", "/a/", ""},
		{"file:///a%20b", "/big/", "/a b/"},
		{"file:///a/f", "/a/f", ""},
		{"file:///a/f", "/big/f", "/a/f"},
		{"file:///a/", "/big/f", "/a/f"},
		{"file:///", "/", ""},
	} {
		j := &Job{Spec: []byte(`{"source":{"url":"` + c.url + `"}}`)}
		if got := j.namedPath("source", new(onServer("file", c.resolved))); string(got) != c.want {
			t.Errorf("namedPath() = %q for %s at %s, want %q", got, c.url, c.resolved, c.want)
		}
	}
}

func TestSwitchFollowsTheNameOfASource(t *testing.T) {
	at := onServer("file", "/new/")
	w := Writer{Job: "m", Source: onServer("file", "/old/"), Protected: 5}
	w.Routes = []Route{{Source: onServer("file", "/releases/1/"), Named: []byte("/current/"), Destination: at, Arrived: 1}}
	for _, c := range []struct {
		source, alias string
		want          binding
	}{
		{"/releases/2/", "/current/", boundForOthers},
		{"/releases/2/a/", "/current/a/", boundForOthers},
		{"/releases/2/", "/next/", unbound},
		{"/big/old/", "/old/", boundFully},
		{"/new/a/", "/old/a/", unbound}, // The old path now leads to the applications' data.
	} {
		ends := &Ends{Source: onServer("file", c.source), SourceAliases: pathsOf(c.alias), Destination: at}
		if got := w.relationTo(&Job{ID: "j", Arrived: 9, Ends: ends}, &at).binding(); got != c.want {
			t.Errorf("binding() = %d for %s, also known as %s, want %d", got, c.source, c.alias, c.want)
		}
	}
}
