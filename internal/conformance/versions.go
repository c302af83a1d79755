package conformance

import (
	"slices"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func versionChecks() []check {
	return []check{{name: "history", topic: topicVersions, lacks: lacksVersions, run: history}}
}

func lacksVersions(h Harness) string {
	return unless(implements[store.VersionDestination](h), "does not support versions")
}

// history writes two versions and a delete marker, and reads them back.
func history(t *T, h Harness) {
	s := h.Store.(store.VersionDestination)
	state, err := get(t, func() (store.VersionState, error) { return s.VersionState(t.Context()) })
	switch {
	case store.IsDenied(err):
		t.skip("the credentials may not read whether the bucket has versioning")
	case err != nil:
		t.Fatalf("VersionState() error = %v, want nil", err)
	case !state.Enabled:
		t.skip("the bucket does not have versioning enabled")
	}
	contents := []string{"first", "the second"}
	var written []store.Version
	for _, text := range contents {
		w := s.NewVersion("k", store.VersionStamp{})
		v := store.Version{Object: put(t, w, "k", []byte(text))}
		v.ID, _ = w.Written()
		written = append(written, v)
	}
	err = t.do(func() error {
		_, err := s.PutMarker(t.Context(), "k", store.VersionStamp{})
		return err
	})
	if err != nil {
		t.Fatalf("PutMarker() error = %v, want nil", err)
	}
	absent(t, s, "k")
	page, err := get(t, func() (store.VersionPage, error) {
		return s.ListVersions(t.Context(), store.VersionQuery{Prefix: "k"})
	})
	if err != nil || len(page.Entries) != 3 {
		t.Fatalf("ListVersions() = %d entries, %v; want two versions and a delete marker", len(page.Entries), err)
	}
	if !slices.ContainsFunc(page.Entries, func(v store.Version) bool { return v.Marker && v.Latest }) {
		t.Errorf("the delete marker is not listed as the latest entry")
	}
	for i, v := range written {
		if !slices.ContainsFunc(page.Entries, func(listed store.Version) bool { return listed.ID == v.ID && listed.Size == v.Size }) {
			t.Errorf("version %d is not listed with the ID and size of its write", i+1)
		}
		if got, _ := read(t, s.AtVersion("k", v.ID), "k", store.OpenOptions{Length: -1, IfMatch: v.ETag}); string(got) != contents[i] {
			t.Errorf("version %d contains %q, want %q", i+1, got, contents[i])
		}
	}
}
