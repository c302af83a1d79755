//go:build integration

package account

import (
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/test/servers"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, c *Client) State {
	t.Helper()
	state, err := c.Read(t.Context(), "")
	must(t, err)
	return state
}

func TestDiffFindsChangesOnVersityGW(t *testing.T) {
	testDiffFindsChanges(t, servers.StartVersityGW, true)
}

func testDiffFindsChanges(t *testing.T, start func(testing.TB) *servers.S3Server, noNull bool) {
	ctx, a, b := t.Context(), New(start(t)), New(start(t))
	plan := Plan{Seed: 1, Buckets: 4, Versions: 160, Multipart: 1, Settings: AllSettings(), NoNull: noNull}
	must(t, a.Fill(ctx, plan))
	must(t, b.Fill(ctx, plan))
	all := Options{Tags: true, Locks: true, Settings: AllSettings()}
	source := read(t, a)
	if differences := Diff(source, read(t, b), all); len(differences) > 0 {
		t.Fatalf("two servers with the same plan have %s", Summary(differences))
	}
	if versions, markers := source.Count(); versions < 100 || markers < 10 {
		t.Errorf("Count() = %d, %d, want at least 100 versions and 10 markers", versions, markers)
	}

	// Each key gets the same history on both servers, except for one flaw on the second.
	bucket, o := "changes", Object{Data: []byte("x"), ContentType: "text/plain"}
	put := func(c *Client, key string, o Object) {
		_, err := c.Put(ctx, bucket, key, o)
		must(t, err)
	}
	for _, c := range []*Client{a, b} {
		must(t, c.CreateBucket(ctx, bucket, Locked))
		put(c, "duplicate", o)
		put(c, "marker", o)
	}
	put(b, "duplicate", o)
	must(t, a.Delete(ctx, bucket, "marker", ""))
	put(a, "marker", o)
	put(b, "marker", o)
	put(b, "lock", o)
	o.Lock, o.Tags = Lock{LegalHold: true}, map[string]string{"a": "b"}
	put(a, "lock", o)
	put(a, "lock", o) // The first version is no longer the current one.
	put(b, "lock", o)
	must(t, b.SetSetting(ctx, bucket, Tags, 1000))
	must(t, b.CreateBucket(ctx, "extra", Unversioned))

	source = read(t, a)
	var got []string
	for _, d := range Diff(source, read(t, b), all) {
		got = append(got, d.Key+":"+d.Field)
	}
	want := []string{":tags", "duplicate:history", "lock:object tags", "lock:lock", "marker:history", ":bucket"}
	if !slices.Equal(got, want) {
		t.Errorf("Diff() has %s\nwant the keys and fields %q", Summary(Diff(source, read(t, b), all)), want)
	}
	if history := source[bucket].Keys["marker"]; len(history) != 3 || !history[1].Marker {
		t.Errorf("history = %v, want a marker between two versions", history)
	}
}
