package conformance

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func objectChecks() []check {
	return []check{
		{name: "round trip", topic: topicObjects, run: roundTrip},
		{name: "odd keys", topic: topicKeys, run: oddKeys},
		{name: "overwrite", topic: topicObjects, run: overwrite},
		{name: "metadata", topic: topicMetadata, lacks: lacksMetadata, run: metadata},
		{name: "metadata beyond ASCII", topic: topicMetadata, lacks: lacksMetadata, run: metadataBeyondASCII},
		{name: "ranges", topic: topicRanges, run: ranges},
		{name: "ranges of an empty object", topic: topicRanges, run: rangesOfEmpty},
		{name: "missing key", topic: topicObjects, run: missingKey},
		{name: "read of a changed object", topic: topicConditions, lacks: lacksPinned, run: readChanged},
		{name: "delete", topic: topicDeletion, run: deleteTwice},
		{name: "delete on condition", topic: topicDeletion, lacks: lacksDeleteIf, run: deleteIf},
		{name: "directory marker", run: directoryMarker},
		{name: "check", run: checkClock},
		{name: "second handle", lacks: lacksNewStore, run: secondHandle},
	}
}

func lacksMetadata(h Harness) string {
	return unless(h.Store.Abilities().Metadata, "does not store metadata")
}

func lacksPinned(h Harness) string {
	return unless(h.Store.Abilities().Pinned, "reads are not pinned to a version")
}

func lacksNewStore(h Harness) string {
	return unless(h.NewStore != nil, "cannot be opened twice")
}

func roundTrip(t *T, h Harness) {
	for _, size := range []int{0, 1, 64 << 10} {
		for name, body := range map[string]func([]byte) store.Body{"bytes": inMemory, "stream": streamed} {
			key, want := fmt.Sprintf("dir/%s-%d", name, size), content(size, uint64(size))
			o := putBody(t, h.Store, key, body(want), store.Metadata{})
			if o.Key != key || o.Size != int64(size) {
				t.Errorf("Put(%q) = key %q, size %d; want the key and size that were sent", key, o.Key, o.Size)
			}
			wantSums(t, "put "+key, o.Sums, want)
			stat := mustStat(t, h.Store, key)
			if stat.Key != key || stat.Kind != store.KindObject || stat.Size != int64(size) || stat.ETag != o.ETag {
				t.Errorf("Stat() = %s, but Put returned %s", describe(stat), describe(o))
			}
			h.wantRecent(t, "Stat("+key+")", stat.ModTime)
			wantSums(t, "stat "+key, stat.Sums, want)
			got, opened := read(t, h.Store, key, store.OpenOptions{Length: -1})
			if !bytes.Equal(got, want) {
				t.Errorf("Open(%q) returned %d bytes that differ from the %d written", key, len(got), size)
			}
			if opened.Key != key || opened.Size != int64(size) || opened.ETag != stat.ETag {
				t.Errorf("Open() = %s, but Stat returned %s", describe(opened), describe(stat))
			}
			if h.Store.Abilities().Metadata && (stat.Meta == nil || opened.Meta == nil) {
				t.Errorf("%q: no metadata from stat (%v) or open (%v)", key, stat.Meta, opened.Meta)
			}
		}
	}
}

// wantRecent checks that a modification time is within a minute of the server's time.
func (h Harness) wantRecent(t *T, what string, modified time.Time) {
	if now := time.Now().Add(h.ClockOffset); modified.Sub(now).Abs() > time.Minute {
		t.Errorf("%s: the modification time is %v, want within a minute of %v", what, modified, now.UTC().Round(time.Second))
	}
}

// wantSums checks that each checksum in got matches the content want.
func wantSums(t *T, what string, got store.Checksums, want []byte) {
	sums := sumsOf(want)
	compare := func(name, got, want string) {
		if got != "" && got != want {
			t.Errorf("%s: %s = %x, want %x", what, name, got, want)
		}
	}
	compare("MD5", got.MD5, sums.MD5)
	compare("CRC64NVME", got.CRC64NVME, sums.CRC64NVME)
	compare("CRC64ECMA", got.CRC64ECMA, sums.CRC64ECMA)
	compare("CRC32C", got.CRC32C, sums.CRC32C)
}

// oddNames returns keys that are easily broken by escaping, sorting or path normalization.
func oddNames() []string {
	return []string{
		"a-", "a/b", "a0", "a b", "a+b", "a%20b", "a%2Fb", "a&b=c", "a?b", "a#b", "a'b", "a\"b", "a<b>", "a;b,c", "a:b@c", "a*b",
		"a~b", "a!b$(c)", "a[b]{c}", "a^b`c|d", "...", "..a", ".hidden", " lead", "trail ", "ä", "a\u0308", "日本語/キー", "中文", "🪣", "ÿ",
		strings.Repeat("long-name-of-a-folder/", 40) + strings.Repeat("n", 100),
	}
}

// putOddKeys writes an object for each odd name that is valid in the store, and returns the keys of
// those that can be read back. It calls report for the others.
func (h Harness) putOddKeys(t *T, meta store.Metadata, report func(Severity, string, ...any)) (kept []string) {
	names := slices.DeleteFunc(oddNames(), func(key string) bool { return h.refuses(key) != "" })
	putBody(t, h.Store, "plain", inMemory([]byte("x")), meta) // shows that a failure is due to the key
	if err := t.delete(h.Store, "plain"); err != nil {
		t.Fatalf("Delete() = %v, want nil", err)
	}
	names = slices.DeleteFunc(names, func(key string) bool {
		_, err := t.put(h.Store, key, inMemory(contentOf(key)), store.PutOptions{Meta: meta})
		if err != nil {
			report(Limited, "the key %.30q (%d bytes) is rejected, so such objects fail: %v", key, len(key), err)
		}
		return err != nil
	})
	var aliases []string
	for _, key := range names {
		got := readWhole(t, h.Store, key)
		switch other := slices.IndexFunc(names, func(name string) bool { return bytes.Equal(got, contentOf(name)) }); {
		case other < 0:
			t.Errorf("%.60q contains %.60q, which was never written", key, got)
		case names[other] != key:
			report(Limited, "the keys %+q and %+q are stored as one object, so a job fails for one of them", key, names[other])
			aliases = append(aliases, key, names[other])
		}
	}
	for _, key := range aliases {
		if err := t.delete(h.Store, key); err != nil {
			t.Fatalf("Delete(%q) = %v, want nil", key, err)
		}
	}
	return slices.DeleteFunc(names, func(key string) bool { return slices.Contains(aliases, key) })
}

func contentOf(key string) []byte { return []byte("content of " + key) }

// reportedElsewhere ignores a finding that another check reports.
func reportedElsewhere(Severity, string, ...any) {}

func oddKeys(t *T, h Harness) {
	keys := h.putOddKeys(t, store.Metadata{}, t.find)
	for _, key := range keys {
		if err := t.delete(h.Store, key); err != nil {
			t.Errorf("Delete(%q) = %v, want nil", key, err)
		}
		absent(t, h.Store, key)
	}
}

func overwrite(t *T, h Harness) {
	first := put(t, h.Store, "k", content(100, 1))
	second := put(t, h.Store, "k", content(50, 2))
	if first.ETag != "" && first.ETag == second.ETag {
		t.Errorf("different contents have the same ETag %q", first.ETag)
	}
	if got := readWhole(t, h.Store, "k"); !bytes.Equal(got, content(50, 2)) {
		t.Errorf("read %d bytes after overwriting 100 bytes with 50, want the new content", len(got))
	}
}

func metadata(t *T, h Harness) {
	want := store.Metadata{
		ContentType: "text/x-test; charset=utf-8", CacheControl: "max-age=60", ContentDisposition: `attachment; filename="a b.txt"`,
		ContentEncoding: "gzip", ContentLanguage: "de-CH", Expires: "Wed, 21 Oct 2037 07:28:00 GMT",
		User: map[string]string{store.MTimeKey: "1700000000.123456789", "two-words": "one two", "empty-not": "x", "under_score": "y"},
	}
	sameMetadata(t, h, "k", want)
	// an overwrite must replace all metadata
	sameMetadata(t, h, "k", store.Metadata{ContentType: "application/json"})
}

func metadataBeyondASCII(t *T, h Harness) {
	sameMetadata(t, h, "k", store.Metadata{ContentType: "text/plain", User: map[string]string{
		"umlaut": "Grüße", "cjk": "東京", "emoji": "🪣", "encoded": "=?UTF-8?B?eA==?=", "spaces": "  two  each  ", "percent": "a%20b+c",
		"long": strings.Repeat("ö", 200), "quote": `"q" \ back`,
	}})
}

// fit returns the part of m that the store can preserve.
func (h Harness) fit(m store.Metadata) store.Metadata {
	if f, ok := h.Store.(store.MetadataAdapter); ok {
		m, _ = f.Fit(m)
	}
	return m
}

// wantMeta checks the reported metadata of an object. It ignores the storage class and encryption,
// which stores report for every object.
func wantMeta(t *T, written string, want store.Metadata, got *store.Metadata) {
	if got == nil {
		t.Errorf("no metadata is returned after %s", written)
		return
	}
	sent, stored := fieldsOf(&want), fieldsOf(got)
	var changes []string
	for _, name := range slices.Sorted(maps.Keys(sent)) {
		if value, ok := stored[name]; !ok {
			changes = append(changes, name+" is dropped")
		} else if value != sent[name] {
			changes = append(changes, fmt.Sprintf("%s is %.40q instead of %.40q", name, value, sent[name]))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(stored)) {
		if _, ok := sent[name]; !ok {
			changes = append(changes, name+" is added or left over")
		}
	}
	if len(changes) > 0 {
		t.find(Limited, "metadata changes in %s: %s", written, strings.Join(changes, ", "))
	}
}

// fieldsOf returns the content headers and the user metadata in m, by name.
func fieldsOf(m *store.Metadata) map[string]string {
	fields := map[string]string{
		"Content-Type": m.ContentType, "Cache-Control": m.CacheControl, "Content-Disposition": m.ContentDisposition,
		"Content-Encoding": m.ContentEncoding, "Content-Language": m.ContentLanguage, "Expires": m.Expires,
	}
	maps.DeleteFunc(fields, func(_, value string) bool { return value == "" })
	maps.Copy(fields, m.User)
	return fields
}

func sameMetadata(t *T, h Harness, key string, want store.Metadata) {
	want = h.fit(want)
	if _, err := t.put(h.Store, key, inMemory([]byte("x")), store.PutOptions{Meta: want}); err != nil {
		put(t, h.Store, key, []byte("x")) // shows that the failure is due to the metadata
		t.find(Limited, "long or unusual metadata is rejected, so such objects fail: %v", err)
		return
	}
	_, opened := read(t, h.Store, key, store.OpenOptions{Length: -1})
	wantMeta(t, "an upload", want, opened.Meta)
	wantMeta(t, "an upload", want, mustStat(t, h.Store, key).Meta)
}

func ranges(t *T, h Harness) {
	whole := content(1000, 3)
	put(t, h.Store, "k", whole)
	for _, r := range []struct{ off, length, from, to int64 }{
		{0, -1, 0, 1000}, {0, 1, 0, 1}, {0, 1000, 0, 1000}, {0, 2000, 0, 1000}, {1, -1, 1, 1000}, {999, 1, 999, 1000}, {999, -1, 999, 1000},
		{100, 200, 100, 300}, {900, 500, 900, 1000}, {0, 0, 0, 0}, {500, 0, 500, 500}, {1000, -1, 1000, 1000}, {1000, 0, 1000, 1000},
	} {
		got, o := read(t, h.Store, "k", store.OpenOptions{Offset: r.off, Length: r.length})
		if !bytes.Equal(got, whole[r.from:r.to]) {
			t.Errorf("range %d+%d: %d bytes, want [%d,%d)", r.off, r.length, len(got), r.from, r.to)
		}
		if o.Size != 1000 {
			t.Errorf("range %d+%d: Size = %d, want the full size 1000", r.off, r.length, o.Size)
		}
		wantSums(t, fmt.Sprintf("range %d+%d", r.off, r.length), o.Sums, whole)
	}
}

func rangesOfEmpty(t *T, h Harness) {
	put(t, h.Store, "empty", nil)
	for _, length := range []int64{-1, 0, 10} {
		if got, o := read(t, h.Store, "empty", store.OpenOptions{Length: length}); len(got) != 0 || o.Size != 0 {
			t.Errorf("Open with length %d returned %d bytes and Size %d, want 0 and 0", length, len(got), o.Size)
		}
	}
}

func missingKey(t *T, h Harness) {
	for _, key := range []string{"missing", "missing/folder/key"} {
		absent(t, h.Store, key)
		for _, opts := range []store.OpenOptions{{Length: -1}, {Offset: 5, Length: 5}, {Length: 0}} {
			err := t.open(h.Store, key, opts)
			wantClass(t, "open "+key, err, store.NotFound)
		}
	}
}

func readChanged(t *T, h Harness) {
	old := put(t, h.Store, "k", content(100, 1))
	now := put(t, h.Store, "k", content(100, 2))
	for _, opts := range []store.OpenOptions{{Length: -1}, {Offset: 10, Length: 10}, {Length: 0}} {
		opts.IfMatch = old.ETag
		err := t.open(h.Store, "k", opts)
		wantClass(t, "a read with a stale ETag", err, store.Precondition)
		opts.IfMatch = now.ETag
		read(t, h.Store, "k", opts)
	}
}

func deleteTwice(t *T, h Harness) {
	put(t, h.Store, "folder/k", []byte("x"))
	put(t, h.Store, "folder/other", []byte("y"))
	for range 2 {
		if err := t.delete(h.Store, "folder/k"); err != nil {
			t.Errorf("Delete() = %v, want nil", err)
		}
		absent(t, h.Store, "folder/k")
	}
	if err := t.delete(h.Store, "never/was/here"); err != nil {
		t.Errorf("delete a key in a missing directory: %v", err)
	}
	if got := readWhole(t, h.Store, "folder/other"); string(got) != "y" {
		t.Errorf("the sibling object contains %q, want \"y\"", got)
	}
}

func lacksDeleteIf(h Harness) string {
	return unless(implements[store.ConditionalDeleter](h) && !h.DeletesDespiteETag, "does not support conditional deletions")
}

func deleteIf(t *T, h Harness) {
	d := h.Store.(store.ConditionalDeleter)
	old, now := put(t, h.Store, "k", content(10, 1)), put(t, h.Store, "k", content(10, 2))
	wantClass(t, "a deletion with a stale ETag", t.do(func() error { return d.DeleteIf(t.Context(), "k", old.ETag) }), store.Precondition)
	mustStat(t, h.Store, "k")
	if err := t.do(func() error { return d.DeleteIf(t.Context(), "k", now.ETag) }); err != nil {
		t.Errorf("DeleteIf() with the right ETag = %v, want nil", err)
	}
	absent(t, h.Store, "k")
}

func directoryMarker(t *T, h Harness) {
	if _, err := t.put(h.Store, "marked/", store.Body{}, store.PutOptions{Kind: store.KindDir}); err != nil {
		t.Fatalf("Put() error = %v, want nil", err)
	}
	o, err := h.Store.Stat(t.Context(), "marked/")
	if err != nil || o.Kind != store.KindDir || o.Size != 0 {
		t.Errorf("stat = %+v, %v; want a directory marker", o, err)
	}
}

func checkClock(t *T, h Harness) {
	clock, err := h.Store.Check(t.Context())
	if err != nil {
		t.Fatalf("Check() error = %v, want nil", err)
	}
	if off := time.Since(clock); !clock.IsZero() && (off > time.Minute || off < -time.Minute) {
		t.Errorf("the store's clock is off by %v", off)
	}
}

func secondHandle(t *T, h Harness) {
	put(t, h.Store, "k", []byte("x"))
	for _, role := range []store.Role{store.RoleSource, store.RoleDestination} {
		other := h.NewStore(role)
		if got := readWhole(t, other, "k"); string(got) != "x" {
			t.Errorf("read through a %s handle = %q, want \"x\"", role, got)
		}
		if err := other.Close(); err != nil {
			t.Errorf("Close() = %v, want nil", err)
		}
	}
	if got := readWhole(t, h.Store, "k"); string(got) != "x" {
		t.Errorf("read after closing another handle = %q, want \"x\"", got)
	}
}
