package conf

import (
	"testing"
)

// TestKeysWithoutEffect checks that an unused key is reported if it comes from the command line, and
// not if it comes from a job file.
func TestKeysWithoutEffect(t *testing.T) {
	const sides = "source: {url: /a}\ndestination: {url: /b}\n"
	for _, c := range []struct{ file, set, want string }{
		{sides, "preserve.tags=true", ""},
		{sides + "type: verify\n", "preserve.tags=true", ""},
		{sides + "type: verify\n", "preserve.acl=true", "preserve.acl: has no effect on a job of type verify"},
		{sides + "type: verify\npreserve: {acl: true}\n", "limits.bandwidth=1M", ""},
		{sides + "type: verify\n", "archived=skip", ""},
		{"source: {url: /a}\ntype: list\n", "preserve.metadata=false", "preserve.metadata: has no effect on a job of type list"},
		{"source: {url: /a}\ntype: list\n", "destination.access_key=env:A", "destination.access_key: has no effect on a job of type list"},
		{"source: {url: /a}\ntype: list\n", "limits.bandwidth=1M", "limits.bandwidth: has no effect on a job of type list"},
		{"source: {url: /a}\ntype: list\n", "limits.requests=100", ""},
		{"source: {url: /a}\ntype: list\n", "filter.min_size=1M", ""},
	} {
		j, err := Parse("job.yaml", []byte(c.file))
		if err != nil {
			t.Fatal(err)
		}
		if err := j.Assign(c.set); err != nil {
			t.Fatal(err)
		}
		if got := j.Warnings(); (len(got) == 0) != (c.want == "") || len(got) > 0 && got[0].In("") != c.want {
			t.Errorf("%q with --set %s: Warnings() = %v, want %q", c.file, c.set, got, c.want)
		}
	}
}
