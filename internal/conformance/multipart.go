package conformance

import (
	"bytes"
	"errors"
	"fmt"
	"runtime"
	"slices"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func multipartChecks() []check {
	cases := []check{
		{name: "multipart around the part size", run: partSizes},
		{name: "multipart in any order", topic: topicUploads, run: anyOrder},
		{name: "multipart resumed", topic: topicUploads, run: resumed},
		{name: "multipart replaced part", run: replacedPart},
		{name: "multipart aborted", topic: topicUploads, lacks: lacksAbort, run: aborted},
		{name: "multipart metadata", topic: topicMetadata, lacks: lacksMetadata, run: multipartMetadata},
		{name: "multipart stopped before commit", run: stoppedBeforeCommit},
		{name: "multipart on condition", topic: topicConditions, lacks: lacksConditionalCreate, run: multipartConditional},
		{name: "multipart wrong sums", lacks: lacksSums, run: multipartWrongSums},
		{name: "multipart short part", run: shortPart},
		{name: "uploads of exactly one key", lacks: hidesUploads, run: exactUploads},
		{name: "unknown upload", run: unknownUpload},
	}
	for i := range cases {
		own := cases[i].lacks
		cases[i].lacks = func(h Harness) string {
			if reason := lacksParts(h); reason != "" || own == nil {
				return reason
			}
			return own(h)
		}
	}
	return cases
}

func lacksParts(h Harness) string {
	return unless(implements[store.MultipartUploader](h), "does not support multipart uploads")
}

func lacksAbort(h Harness) string {
	return unless(!h.KeepsUploads, "cannot abort uploads")
}

func hidesUploads(h Harness) string { return unless(!h.HidesUploads, "does not list open uploads") }

// upload is a multipart upload that a test case has started.
type upload struct {
	t    *T
	h    Harness
	m    store.MultipartUploader
	key  string
	id   string
	size int // the part size in bytes
}

func newUpload(t *T, h Harness, key string, opts store.PutOptions) *upload {
	if h.NoUploads != "" {
		t.skip(h.NoUploads)
	}
	m := h.Store.(store.MultipartUploader)
	smallest, _, _ := m.PartLimits()
	id, err := t.createUpload(m, key, opts)
	if errors.Is(err, store.ErrNoParts) {
		t.find(Limited, "%v", store.ErrNoParts)
		runtime.Goexit()
	}
	if err != nil {
		t.Fatalf("create upload of %q: %v", key, err)
	}
	return &upload{t, h, m, key, id, int(max(smallest, 1<<20))}
}

func (u *upload) part(n int, b []byte) store.Part {
	body := streamed(b)
	if n%2 == 0 {
		body = inMemory(b)
	}
	body.Sums = sumsOf(b)
	p, err := get(u.t, func() (store.Part, error) { return u.m.UploadPart(u.t.ctx, u.key, u.id, n, rewound(body)) })
	if err != nil {
		u.t.Fatalf("upload part %d of %q: %v", n, u.key, err)
	}
	if p.Number != n || p.Size != int64(len(b)) {
		u.t.Errorf("UploadPart(%d) = number %d, size %d; want the number and size that were sent", n, p.Number, p.Size)
	}
	wantSums(u.t, fmt.Sprintf("part %d", n), p.Sums, b)
	return p
}

func (u *upload) listUploads() ([]store.Upload, error) {
	open, err := get(u.t, func() ([]store.Upload, error) { return u.m.ListUploads(u.t.ctx, u.key) })
	u.endIfUnlisted(err)
	return open, err
}

func (u *upload) listParts() ([]store.Part, error) {
	held, err := get(u.t, func() ([]store.Part, error) { return u.m.ListParts(u.t.ctx, u.key, u.id) })
	u.endIfUnlisted(err)
	return held, err
}

// endIfUnlisted ends the check if the server lacks or denies a listing that only resuming needs.
func (u *upload) endIfUnlisted(err error) {
	if store.ClassOf(err) == store.Permanent || store.IsDenied(err) {
		u.t.find(Limited, "uploads or their parts cannot be listed, so jobs may start an interrupted upload over")
		runtime.Goexit()
	}
}

func (u *upload) tryComplete(parts []store.Part, opts store.PutOptions) (store.Object, error) {
	return get(u.t, func() (store.Object, error) { return u.m.CompleteUpload(u.t.ctx, u.key, u.id, parts, opts) })
}

func (u *upload) complete(parts []store.Part, opts store.PutOptions) store.Object {
	o, err := u.tryComplete(parts, opts)
	if err != nil {
		u.t.Fatalf("complete upload of %q: %v", u.key, err)
	}
	return o
}

// holds checks that the object has the content want, and that its key has no open uploads.
func (u *upload) holds(o store.Object, want []byte) {
	if o.Size != int64(len(want)) || o.Key != u.key {
		u.t.Errorf("complete = key %q of %d bytes, want %q of %d", o.Key, o.Size, u.key, len(want))
	}
	wantSums(u.t, "complete", o.Sums, want)
	stat, err := u.t.stat(u.h.Store, u.key)
	if o.ETag == "" && stat.ETag != "" {
		u.t.find(WorkedAround, "the server returns no ETag for a completed upload, so jobs rely on the checksums of its parts")
		o.ETag = stat.ETag
	}
	if err != nil || stat.Size != int64(len(want)) || stat.ETag != o.ETag {
		u.t.Errorf("Stat() = %s, %v; want the completed object %s", describe(stat), err, describe(o))
	}
	wantSums(u.t, "stat", stat.Sums, want)
	if got := readWhole(u.t, u.h.Store, u.key); !bytes.Equal(got, want) {
		u.t.Errorf("read %d bytes that differ from the %d uploaded", len(got), len(want))
	}
	u.noneOpen()
}

func (u *upload) noneOpen() {
	open, err := u.listUploads()
	if err != nil || len(open) != 0 {
		u.t.Errorf("uploads of %q = %+v, %v; want none", u.key, open, err)
	}
}

func (u *upload) abort() {
	if err := u.t.do(func() error { return u.m.AbortUpload(u.t.ctx, u.key, u.id) }); err != nil {
		u.t.Errorf("abort upload of %q: %v", u.key, err)
	}
}

func partSizes(t *T, h Harness) {
	for _, extra := range []int{-1, 0, 1} {
		u := newUpload(t, h, fmt.Sprintf("big%+d", extra), store.PutOptions{})
		whole := content(2*u.size+extra, uint64(extra+2))
		var parts []store.Part
		for rest, n := whole, 1; len(rest) > 0; n++ {
			size := min(u.size, len(rest))
			parts = append(parts, u.part(n, rest[:size]))
			rest = rest[size:]
		}
		u.holds(u.complete(parts, store.PutOptions{}), whole)
	}
}

func anyOrder(t *T, h Harness) {
	u := newUpload(t, h, "folder/big object", store.PutOptions{})
	whole := content(2*u.size+100, 9)
	third := u.part(3, whole[2*u.size:])
	first := u.part(1, whole[:u.size])
	second := u.part(2, whole[u.size:2*u.size])
	u.holds(u.complete([]store.Part{first, second, third}, store.PutOptions{}), whole)
}

func resumed(t *T, h Harness) {
	u := newUpload(t, h, "big", store.PutOptions{})
	whole := content(2*u.size+1, 10)
	u.part(2, whole[u.size:2*u.size])
	u.part(1, whole[:u.size])
	if h.NewStore != nil { // simulate another process resuming the upload
		next := h.NewStore(store.RoleDestination)
		u.h.Store, u.m = next, next.(store.MultipartUploader)
	}
	open, err := u.listUploads()
	switch {
	case h.HidesUploads:
	case err == nil && (len(open) == 0 || len(open) == 1 && open[0].Began.IsZero()):
		t.find(Limited, "the server does not list unfinished uploads with their start, so a job that is killed may leave one behind")
	case err != nil || len(open) != 1 || open[0].ID != u.id:
		t.Fatalf("list uploads = %+v, %v; want %q", open, err, u.id)
	}
	held, err := u.listParts()
	if err != nil || len(held) != 2 || held[0].Number != 1 || held[1].Number != 2 {
		t.Fatalf("ListParts() = %d parts, %v; want the parts 1 and 2", len(held), err)
	}
	for i, p := range held {
		if p.Size != int64(u.size) || p.ETag == "" {
			t.Errorf("part %d is listed with %d bytes and ETag %q, want %d bytes and an ETag", i+1, p.Size, p.ETag, u.size)
		}
		wantSums(t, fmt.Sprintf("listed part %d", i+1), p.Sums, whole[i*u.size:(i+1)*u.size])
	}
	u.holds(u.complete(append(held, u.part(3, whole[2*u.size:])), store.PutOptions{}), whole)
}

func replacedPart(t *T, h Harness) {
	u := newUpload(t, h, "big", store.PutOptions{})
	u.part(1, content(u.size, 1))
	whole := content(u.size, 2)
	u.holds(u.complete([]store.Part{u.part(1, whole)}, store.PutOptions{}), whole)
}

func aborted(t *T, h Harness) {
	u := newUpload(t, h, "big", store.PutOptions{})
	p := u.part(1, content(u.size, 1))
	u.abort()
	u.abort()
	u.noneOpen()
	_, err := u.tryComplete([]store.Part{p}, store.PutOptions{})
	wantClass(t, "complete after abort", err, store.NotFound)
	if held, err := u.listParts(); err == nil && len(held) == 0 {
		t.find(WorkedAround, "the server lists an aborted upload as empty, so jobs notice its end only when they send a part")
	} else {
		wantClass(t, "list parts after abort", err, store.NotFound)
	}
	absent(t, h.Store, "big")
}

func multipartMetadata(t *T, h Harness) {
	want := store.Metadata{ContentType: "video/x-test", CacheControl: "no-store", User: map[string]string{"who": "Zoë", store.MTimeKey: "1.5"}}
	want = h.fit(want)
	opts := store.PutOptions{Meta: want}
	u := newUpload(t, h, "big", opts)
	u.complete([]store.Part{u.part(1, content(100, 1))}, opts)
	wantMeta(t, "a multipart upload", want, mustStat(t, h.Store, "big").Meta)
}

func stoppedBeforeCommit(t *T, h Harness) {
	u := newUpload(t, h, "big", store.PutOptions{})
	p := u.part(1, content(100, 1))
	cause := errors.New("the lease is lost")
	_, err := u.tryComplete([]store.Part{p}, store.PutOptions{BeforeCommit: func() error { return cause }})
	if !errors.Is(err, cause) {
		t.Errorf("CompleteUpload = %v, want the error from BeforeCommit", err)
	}
	absent(t, h.Store, "big")
	u.abort()
}

func multipartConditional(t *T, h Harness) {
	put(t, h.Store, "big", []byte("there"))
	u := newUpload(t, h, "big", store.PutOptions{})
	p := u.part(1, content(100, 1))
	_, err := u.tryComplete([]store.Part{p}, store.PutOptions{Condition: store.Condition{Absent: true}})
	h.wantRejected(t, "multipart uploads", err)
	if got := readWhole(t, h.Store, "big"); string(got) != "there" {
		t.Errorf("a rejected upload changed the object")
	}
	u.abort()
	u.noneOpen()
}

func multipartWrongSums(t *T, h Harness) {
	u := newUpload(t, h, "big", store.PutOptions{})
	u.part(1, content(100, 1))
	body := inMemory(content(100, 2))
	body.Sums.MD5 = sumsOf(content(100, 3)).MD5
	_, err := u.m.UploadPart(t.Context(), "big", u.id, 2, body)
	wantClass(t, "part with a wrong MD5", err, store.Mismatch)
	held, err := u.listParts()
	if err != nil || len(held) != 1 {
		t.Errorf("ListParts after a rejected part = %+v, %v; want one part", held, err)
	}
	u.abort()
}

func shortPart(t *T, h Harness) {
	u := newUpload(t, h, "big", store.PutOptions{})
	for n, body := range map[int]store.Body{1: announced(content(1000, 1), 1001), 2: announced(content(1000, 1), 999)} {
		if _, err := u.m.UploadPart(t.Context(), "big", u.id, n, body); err == nil {
			t.Errorf("UploadPart accepted 1000 bytes declared as %d", body.Size)
		}
	}
	if held, err := u.listParts(); err != nil || len(held) != 0 {
		t.Errorf("parts = %+v, %v; want none", held, err)
	}
	u.abort()
}

func exactUploads(t *T, h Harness) {
	var ups []*upload
	for _, key := range []string{"big", "big2", "big/1", "bi", "big"} {
		ups = append(ups, newUpload(t, h, key, store.PutOptions{}))
	}
	want := []string{ups[0].id, ups[4].id}
	open, err := ups[0].m.ListUploads(t.Context(), "big")
	if err != nil {
		t.Fatalf("list uploads: %v", err)
	}
	var got []string
	for _, u := range open {
		got = append(got, u.ID)
	}
	slices.Sort(want)
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Errorf("uploads of \"big\" = %q, want %q", got, want)
	}
	for _, u := range ups {
		u.abort()
		u.notOpen()
	}
}

// notOpen checks that the aborted upload is no longer listed. Other uploads of the same key may be.
func (u *upload) notOpen() {
	open, err := u.listUploads()
	if err != nil {
		u.t.Errorf("list uploads of %q: %v", u.key, err)
	}
	for _, o := range open {
		if o.ID == u.id && !u.h.KeepsUploads {
			u.t.Errorf("upload %s of %q is still open after it was aborted", u.id, u.key)
		}
	}
}

func unknownUpload(t *T, h Harness) {
	u := newUpload(t, h, "big", store.PutOptions{})
	p := u.part(1, []byte("x"))
	u.abort()
	ids := []string{u.id, "no-such-upload"}
	if h.KeepsUploads {
		ids = ids[1:]
	}
	for _, id := range ids {
		_, err := u.m.CompleteUpload(t.Context(), "big", id, []store.Part{p}, store.PutOptions{})
		wantClass(t, "complete "+id, err, store.NotFound)
		_, err = u.m.ListParts(t.Context(), "big", id)
		wantClass(t, "list parts of "+id, err, store.NotFound)
		_, err = u.m.UploadPart(t.Context(), "big", id, 1, inMemory([]byte("x")))
		wantClass(t, "upload part of "+id, err, store.NotFound)
		if err := u.m.AbortUpload(t.Context(), "big", id); err != nil {
			t.Errorf("AbortUpload(%s) = %v, want nil", id, err)
		}
	}
}
