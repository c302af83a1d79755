package job

import (
	"net/url"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestChangedCredentialTarget(t *testing.T) {
	type spec = fsm.Spec
	from := func(source, keys string) spec {
		return spec{Source: fsm.Side{URL: source}, Filter: fsm.FilterSpec{KeysFrom: keys}}
	}
	to := func(destination string) spec { return spec{Destination: &fsm.Side{URL: destination}} }
	queue := func(name string) spec { return spec{Watch: fsm.WatchSpec{Queue: name}} }
	include := func(patterns ...string) spec { return spec{Buckets: fsm.BucketsSpec{Include: patterns}} }
	excludes, renames := spec{Buckets: fsm.BucketsSpec{Exclude: []string{"a"}}}, spec{Buckets: fsm.BucketsSpec{Rename: []string{"a=b"}}}
	bucket, listed := from("s3://a/", ""), to("s3://a/")
	listed.Filter.KeysFrom = "s3://b/keys"
	for name, c := range map[string]struct {
		before, now         spec
		source, destination string
	}{
		"other prefix":                       {bucket, from("s3://a/x/", ""), "", ""},
		"other bucket":                       {bucket, from("s3://b/", ""), "bucket of source.url", ""},
		"other destination":                  {to("s3://a/"), to("s3://b/"), "", "bucket of destination.url"},
		"list in the bucket":                 {bucket, from("s3://a/", "s3://a/keys"), "", ""},
		"list in another bucket":             {bucket, from("s3://a/", "s3://b/keys"), "filter.keys_from", ""},
		"list at another provider":           {bucket, from("s3://a/", "gs://b/keys"), "", ""},
		"list at the destination's provider": {to("s3://a/"), listed, "", ""},
		"local list":                         {bucket, from("s3://a/", "keys"), "", ""},
		"URL list in another bucket":         {from("urllist:s3://a/urls", ""), from("urllist:s3://b/urls", ""), "bucket of source.url", ""},
		"URL list over HTTP":                 {from("urllist:s3://a/urls", ""), from("urllist:http://b.invalid/urls", ""), "", ""},
		"URL list over HTTPS":                {from("urllist:s3://a/urls", ""), from("urllist:https://b.invalid/urls", ""), "", ""},
		"other queue":                        {queue("a"), queue("b"), "watch.queue", ""},
		"same queue":                         {queue("a"), queue("a"), "", ""},
		"no queue":                           {queue("a"), queue(""), "", ""},
		"fewer buckets":                      {include("a", "b"), include("a"), "", ""},
		"first selection":                    {include(), include("a"), "", ""},
		"more buckets":                       {include("a"), include("a", "b"), "buckets.include", "buckets.include"},
		"all buckets":                        {include("a"), include(), "buckets.include", "buckets.include"},
		"exclusion added":                    {spec{}, excludes, "", ""},
		"exclusion removed":                  {excludes, spec{}, "buckets.exclude", "buckets.exclude"},
		"renamed":                            {spec{}, renames, "", "buckets.rename"},
	} {
		for role, want := range map[store.Role]string{store.RoleSource: c.source, store.RoleDestination: c.destination} {
			if got, err := ChangedCredentialTarget(Providers(), role, &c.before, &c.now); got != want || err != nil {
				t.Errorf("%s: ChangedCredentialTarget(%s) = %q, %v, want %q", name, role, got, err, want)
			}
		}
	}
	forHost := store.Location{Scheme: store.ListScheme, Options: url.Values{"auth_host": {"a.invalid"}}}
	if listTakesCredentials(&KeyList{URLs: true}, store.Location{Scheme: "s3"}, forHost) {
		t.Error("listTakesCredentials() with auth_host = true, want false")
	}
}

func TestListOnAWebServerGetsRenewedCredentials(t *testing.T) {
	source := store.Location{Scheme: store.ListScheme, Options: map[string][]string{"auth_host": {"h"}}}
	for scheme, want := range map[string]bool{"https": true, "s3": false} {
		if got := listTakesCredentials(&KeyList{URLs: true}, store.Location{Scheme: scheme}, source); got != want {
			t.Errorf("listTakesCredentials(%s) = %t, want %t", scheme, got, want)
		}
	}
}
