package versions_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/account"
	fakecos "github.com/bucketbrigade/brigade/test/fakes/cos"
	"github.com/bucketbrigade/brigade/test/fakes/memory"
	fakeoss "github.com/bucketbrigade/brigade/test/fakes/oss"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/cos"
	"github.com/bucketbrigade/brigade/transfer/store/oss"
	"github.com/bucketbrigade/brigade/transfer/versions"
)

// bucket is an opened bucket that starts empty and without versioning.
type bucket struct {
	store.VersionDestination
	setVersioning func(account.Kind)
}

func openStore(t *testing.T, p store.Provider, url, key, secret string) store.VersionDestination {
	t.Helper()
	at, err := store.Parse(url)
	must(t, err)
	s, err := p.Open(t.Context(), store.Config{
		Location: at, Role: store.RoleDestination, Concurrency: 2, Credentials: store.Credentials{AccessKey: key, SecretKey: secret},
	})
	must(t, err)
	t.Cleanup(func() { s.Close() })
	return s.(store.VersionDestination)
}

func fakeBucket(b *memory.Bucket, s store.VersionDestination) bucket {
	states := map[account.Kind]string{account.Enabled: memory.Enabled, account.Suspended: memory.Suspended}
	return bucket{s, func(kind account.Kind) { b.SetVersioning(states[kind]) }}
}

func TestOSS(t *testing.T) {
	testStore(t, func(t *testing.T) bucket {
		server, opts, url := fakeoss.Start(t)
		url = "oss://test/p/?region=" + opts.Region + "&endpoint=" + url
		return fakeBucket(server.NewBucket("test"), openStore(t, oss.Provider(), url, opts.AccessKey, opts.SecretKey))
	})
}

func TestCOS(t *testing.T) {
	testStore(t, func(t *testing.T) bucket {
		server, opts, url := fakecos.Start(t)
		url = "cos://test-1250000000/p/?endpoint=" + url
		return fakeBucket(server.NewBucket("test-1250000000"), openStore(t, cos.Provider(), url, opts.AccessKey, opts.SecretKey))
	})
}

// testStore runs the tests that every store with versions must pass.
func testStore(t *testing.T, open func(*testing.T) bucket) {
	t.Run("views address one version", func(t *testing.T) { testViews(t, open(t)) })
	t.Run("a snapshot fails if its version is lost", func(t *testing.T) { testLostVersions(t, open(t)) })
	for seed := range uint64(4) {
		t.Run(fmt.Sprint("scans are exact with seed ", seed), func(t *testing.T) { testScans(t, open(t), seed) })
	}
}

func body(text string) store.Body { return store.Body{Bytes: []byte(text), Size: int64(len(text))} }

// put writes a version and returns its ID.
func put(t *testing.T, w store.VersionWriter, key, text string) string {
	t.Helper()
	_, err := w.Put(t.Context(), key, body(text), store.PutOptions{})
	must(t, err)
	id, _ := w.Written()
	return id
}

// putParts is like put, but uses a multipart upload.
func putParts(t *testing.T, w store.VersionWriter, key, text string) string {
	t.Helper()
	uploader := w.(store.MultipartUploader)
	upload, err := uploader.CreateUpload(t.Context(), key, store.PutOptions{})
	must(t, err)
	part, err := uploader.UploadPart(t.Context(), key, upload, 1, body(text))
	must(t, err)
	_, err = uploader.CompleteUpload(t.Context(), key, upload, []store.Part{part}, store.PutOptions{})
	must(t, err)
	id, _ := w.Written()
	return id
}

func read(t *testing.T, s store.Source, key string) (string, error) {
	r, _, err := s.Open(t.Context(), key, store.OpenOptions{Length: -1})
	if err != nil {
		return "", err
	}
	defer r.Close()
	var text bytes.Buffer
	_, err = io.Copy(&text, r)
	return text.String(), err
}

// wantHistory compares the labels of a key's entries, oldest first.
func wantHistory(t *testing.T, s store.VersionSource, key string, want ...string) {
	t.Helper()
	h, err := versions.Read(t.Context(), s, key, versions.Options{})
	must(t, err)
	if got, err := labels(h.Oldest(t.Context())); err != nil || !slices.Equal(got, want) {
		t.Errorf("history of %q = %v, %v; want %v", key, got, err, want)
	}
}

var unstamped store.VersionStamp

func testViews(t *testing.T, b bucket) {
	const key = "a b+c%é"
	ctx := t.Context()
	wantState := func(want store.VersionState) {
		if got, err := b.VersionState(ctx); err != nil || got != want {
			t.Errorf("VersionState = %+v, %v; want %+v", got, err, want)
		}
	}
	wantState(store.VersionState{})
	null := put(t, b.NewVersion(key, unstamped), key, "null")
	b.setVersioning(account.Enabled)
	wantState(store.VersionState{Enabled: true})
	_, statErr := b.AtVersion(key, null).Stat(ctx, key)
	_, tagsErr := b.AtVersion(key, null).(store.TagACLReader).Detail(ctx, key, store.Details{Tags: true}, &store.Metadata{})
	if statErr != nil || tagsErr != nil {
		t.Errorf("Stat and Detail of a current null version: %v and %v, want no errors", statErr, tagsErr)
	}
	put(t, b.NewVersion("other", unstamped), "other", "not null")
	if _, err := b.AtVersion("other", null).Stat(ctx, "other"); store.ClassOf(err) != store.NotFound {
		t.Errorf("Stat of a null version that never existed: %v, want NotFound", err)
	}
	w := b.NewVersion(key, unstamped)
	whole, parts := put(t, w, key, "whole"), putParts(t, b.NewVersion(key, unstamped), key, "in parts")
	if _, err := w.Put(ctx, key, body("again"), store.PutOptions{}); !errors.Is(err, store.ErrVersionWritten) {
		t.Errorf("second Put: %v, want ErrVersionWritten", err)
	}
	marker, err := b.PutMarker(ctx, key, unstamped)
	must(t, err)
	wantHistory(t, b, key, store.NullVersion, whole, parts, marker+"*")
	for id, want := range map[string]string{null: "null", whole: "whole", parts: "in parts"} {
		if got, err := read(t, b.AtVersion(key, id), key); err != nil || got != want {
			t.Errorf("Open of version %s = %q, %v; want %q", id, got, err, want)
		}
		if o, err := b.AtVersion(key, id).Stat(ctx, key); err != nil || o.Size != int64(len(want)) {
			t.Errorf("Stat of version %s = %d bytes, %v; want %d", id, o.Size, err, len(want))
		}
	}
	must(t, w.Delete(ctx, key))
	wantHistory(t, b, key, store.NullVersion, parts, marker+"*")
	for _, id := range []string{whole, marker} {
		_, statErr := b.AtVersion(key, id).Stat(ctx, key)
		_, openErr := read(t, b.AtVersion(key, id), key)
		if store.ClassOf(statErr) != store.NotFound || store.ClassOf(openErr) != store.NotFound {
			t.Errorf("Stat and Open of a deleted version or a marker: %v and %v, want NotFound", statErr, openErr)
		}
	}
	b.setVersioning(account.Suspended)
	wantState(store.VersionState{Suspended: true})
}

func testLostVersions(t *testing.T, b bucket) {
	put(t, b.NewVersion("replaced", unstamped), "replaced", "old")
	b.setVersioning(account.Enabled)
	w := b.NewVersion("deleted", unstamped)
	put(t, w, "deleted", "old")
	snapshot, keys := versions.NewSnapshot(b, time.Now()), []string{"replaced", "deleted"}
	for _, key := range keys {
		if got, err := read(t, snapshot, key); err != nil || got != "old" {
			t.Errorf("Open(%q) = %q, %v; want old", key, got, err)
		}
	}
	must(t, w.Delete(t.Context(), "deleted"))
	b.setVersioning(account.Suspended)
	put(t, b.NewVersion("replaced", unstamped), "replaced", "new")
	for _, key := range keys {
		if got, err := read(t, snapshot, key); !errors.Is(err, versions.ErrUnknownVersion) {
			t.Errorf("second Open(%q) = %q, %v; want ErrUnknownVersion", key, got, err)
		}
	}
}

// testScans writes random histories and compares scans with the order of the writes.
func testScans(t *testing.T, b bucket, seed uint64) {
	r := rand.New(rand.NewPCG(seed, 0))
	keys := []string{"a", "a", "a", "aa", "b.txt", "b/a", "b/b/c", "c d+é", "c/a", "d"}
	truth := map[string][]store.Version{}
	const unversioned = 4
	for i := range 60 {
		if i == unversioned {
			b.setVersioning(account.Enabled)
		}
		key := keys[r.IntN(len(keys))]
		history := truth[key]
		v := store.Version{Marker: i >= unversioned && len(history) > 0 && !history[0].Marker && r.IntN(3) == 0}
		if v.Marker {
			var err error
			v.ID, err = b.PutMarker(t.Context(), key, unstamped)
			must(t, err)
		} else {
			v.ID, v.Size = put(t, b.NewVersion(key, unstamped), key, strings.Repeat("x", i+1)), int64(i+1)
		}
		if i < unversioned {
			history = nil
		}
		truth[key] = slices.Insert(history, 0, v)
	}
	for _, opts := range []versions.Options{{}, {Page: 5}, {Page: 11}, randomOptions(r), randomOptions(r), randomOptions(r)} {
		if err := checkScan(t.Context(), b, opts, truth, false); err != nil {
			t.Error(err)
		}
	}
}
