//go:build integration

package e2e_test

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/s3op"
)

// readings counts the content that a bucket's server gives.
type readings struct {
	bytes atomic.Int64
}

// counted puts a server before the bucket's that counts the content that is read.
func (b *bucket) counted(t *testing.T) *readings {
	t.Helper()
	to, err := url.Parse(b.url)
	if err != nil {
		t.Fatal(err)
	}
	r := &readings{}
	front := httptest.NewServer(&httputil.ReverseProxy{
		Rewrite: func(p *httputil.ProxyRequest) {
			p.Out.URL.Scheme, p.Out.URL.Host, p.Out.URL.RawQuery, p.Out.Host = to.Scheme, to.Host, p.In.URL.RawQuery, p.In.Host
		},
		Transport: &http.Transport{DisableCompression: true},
		ModifyResponse: func(a *http.Response) error {
			if s3op.Parse(a.Request).Op == s3op.GetObject {
				a.Body = &readBody{a.Body, &r.bytes}
			}
			return nil
		},
	})
	t.Cleanup(front.Close)
	b.url = front.URL
	return r
}

// readBody counts what passes.
type readBody struct {
	io.ReadCloser
	n *atomic.Int64
}

// Read counts.
func (b *readBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.n.Add(int64(n))
	return n, err
}

// stored is an object as some tool wrote it.
type stored struct {
	data  []byte
	mtime string // recorded in metadata; "" for none
	kind  string // Content-Type
	part  int    // size of its parts; 0 for none
}

// store writes an object by the independent client.
func (b *bucket) store(t *testing.T, key string, o stored) {
	t.Helper()
	meta := map[string]string{}
	if o.mtime != "" {
		meta["mtime"] = o.mtime
	}
	kind := aws.String("text/plain")
	if o.kind != "" {
		kind = &o.kind
	}
	if o.part == 0 {
		if _, err := b.client.PutObject(t.Context(), &s3.PutObjectInput{Bucket: &b.name, Key: &key, Body: bytes.NewReader(o.data), Metadata: meta, ContentType: kind}); err != nil {
			t.Fatal(err)
		}
		return
	}
	up, err := b.client.CreateMultipartUpload(t.Context(), &s3.CreateMultipartUploadInput{Bucket: &b.name, Key: &key, Metadata: meta, ContentType: kind})
	if err != nil {
		t.Fatal(err)
	}
	var parts []types.CompletedPart
	for piece := range slices.Chunk(o.data, o.part) {
		n := aws.Int32(int32(len(parts) + 1))
		done, err := b.client.UploadPart(t.Context(), &s3.UploadPartInput{Bucket: &b.name, Key: &key, UploadId: up.UploadId, PartNumber: n, Body: bytes.NewReader(piece)})
		if err != nil {
			t.Fatal(err)
		}
		parts = append(parts, types.CompletedPart{ETag: done.ETag, PartNumber: n})
	}
	if _, err := b.client.CompleteMultipartUpload(t.Context(), &s3.CompleteMultipartUploadInput{
		Bucket: &b.name, Key: &key, UploadId: up.UploadId, MultipartUpload: &types.CompletedMultipartUpload{Parts: parts},
	}); err != nil {
		t.Fatal(err)
	}
}

// rot flips a byte of a stored object behind its server's back, as a disk does. All that the server tells of it stays.
func (b *bucket) rot(t *testing.T, key string) {
	t.Helper()
	name := filepath.Join(shared.gateway.VersityGW(t).Dir, b.name, key)
	f, err := os.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var one [1]byte
	if _, err := f.ReadAt(one[:], 1000); err != nil {
		t.Fatal(err)
	}
	one[0] ^= 1
	if _, err := f.WriteAt(one[:], 1000); err != nil {
		t.Fatal(err)
	}
}

// sameButFor makes two sides that differ in one thing a key: what each mode is to say of them, and of nothing else, is in verifyCases.
func sameButFor(t *testing.T, put func(side, key string, o stored)) {
	t.Helper()
	text := func(seed int) []byte { return bytes.Repeat(fmt.Appendf(nil, "content %d ", seed), 400) }
	large := bytes.Repeat([]byte("0123456789abcdef"), 12*mib/16)
	const then, later = "1700000000", "1700000001"
	for i := range 20 {
		o := stored{data: text(i), mtime: then}
		put("source", fmt.Sprintf("same%02d", i), o)
		put("destination", fmt.Sprintf("same%02d", i), o)
	}
	flipped := text(100)
	put("source", "flipped", stored{data: flipped, mtime: then})
	flipped = slices.Clone(flipped)
	flipped[77] ^= 1
	put("destination", "flipped", stored{data: flipped, mtime: then})
	put("source", "missing", stored{data: text(101), mtime: then})
	put("destination", "extra", stored{data: text(102), mtime: then})
	put("source", "later", stored{data: text(103), mtime: later})
	put("destination", "later", stored{data: text(103), mtime: then})
	put("source", "parts", stored{data: large, mtime: then, part: 5 * mib})
	put("destination", "parts", stored{data: large, mtime: then, part: 6 * mib})
	put("source", "rotten", stored{data: text(104), mtime: then})
	put("destination", "rotten", stored{data: text(104), mtime: then})
}

// verifyCase is what a mode is to find, and to read for it at each side.
type verifyCase struct {
	mode string
	want map[string]string // class by key; what only the destination has is no failure, and counted by itself
	read bool              // the content of both sides
	says string
}

func verifyCases() []verifyCase {
	found := func(keys ...string) map[string]string {
		all := map[string]string{"missing": "missing"}
		for _, key := range keys {
			all[key] = "differs"
		}
		return all
	}
	return []verifyCase{
		{"none", found(), false, ""},
		{"size", found(), false, ""},
		{"headers", found("later"), false, "modification time is 2023-11-14T22:13:21Z at the source, 2023-11-14T22:13:20Z at the destination"},
		{"checksum", found("flipped"), false, "md5 differs at the destination"},
		{"reread", found("flipped", "rotten"), true, "content differs at byte offset 77"},
		{"sample:100%", found("flipped", "rotten"), true, "content differs at byte offset 1000"},
		{"sample:0.000000001%", found("flipped"), false, ""}, // the listings of both sides are compared all the same
	}
}

// check holds a run to its case.
func (c *verifyCase) check(t *testing.T, d driver.Job) {
	t.Helper()
	got, reasons := map[string]string{}, ""
	for _, e := range d.Errors {
		got[e.Key] = e.Class
		reasons += e.Key + ": " + e.Reason + "\n"
	}
	if diff := cmp.Diff(c.want, got); diff != "" || d.Objects["extra"] != 1 {
		t.Errorf("%d at the destination only; -want +got:\n%s%s", d.Objects["extra"], diff, reasons)
	}
	if !strings.Contains(reasons, c.says) {
		t.Errorf("no reason says %q:\n%s", c.says, reasons)
	}
}

// bytesRead holds a side to all that both have, of small objects and one large one, or to nothing.
func (c *verifyCase) bytesRead(t *testing.T, side string, got int64) {
	t.Helper()
	least, most := int64(0), int64(0)
	if c.read { // one that differs may end early
		least, most = 12*mib+20*4000, 12*mib+24*5000
	}
	if got < least || got > most {
		t.Errorf("%d bytes of the %s's content were read, want %d to %d", got, side, least, most)
	}
}

// TestVerifyModes: each mode of a verify job finds exactly what it is to find, and reads no content unless it has to.
func TestVerifyModes(t *testing.T) {
	busy.Parallel(t)
	src, dst := newBucket(t), newBucket(t)
	sides := map[string]*bucket{"source": src, "destination": dst}
	sameButFor(t, func(side, key string, o stored) { sides[side].store(t, key, o) })
	dst.rot(t, "rotten")
	for _, c := range verifyCases() {
		t.Run(c.mode, func(t *testing.T) {
			from, to := *src, *dst
			read, back := from.counted(t), to.counted(t)
			run := command{env: append(from.env("SRC"), to.env("DST")...)}
			d := run.run(t, "import", "--type", "verify", "--verify", c.mode, from.location(""), to.location(""), "--yes", "--json").want(t, 4).document(t)
			c.check(t, d)
			c.bytesRead(t, "source", read.bytes.Load())
			c.bytesRead(t, "destination", back.bytes.Load())
		})
	}
}

// TestVerifyModesOfFiles is the same for a folder at the source, which tells no sums: content is read there wherever it counts.
func TestVerifyModesOfFiles(t *testing.T) {
	busy.Parallel(t)
	folder, dst := t.TempDir(), newBucket(t)
	sameButFor(t, func(side, key string, o stored) {
		if side == "destination" {
			dst.store(t, key, o)
			return
		}
		name := filepath.Join(folder, key)
		if err := os.WriteFile(name, o.data, 0o600); err != nil {
			t.Fatal(err)
		}
		var seconds int64
		if _, err := fmt.Sscan(o.mtime, &seconds); err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(name, time.Unix(seconds, 0), time.Unix(seconds, 0)); err != nil {
			t.Fatal(err)
		}
	})
	dst.rot(t, "rotten")
	for _, c := range verifyCases() {
		t.Run(c.mode, func(t *testing.T) {
			if c.mode == "sample:0.000000001%" {
				delete(c.want, "flipped") // no listing has a sum of a file
			}
			to := *dst
			back := to.counted(t)
			run := command{env: to.env("DST")}
			d := run.run(t, "import", "--type", "verify", "--verify", c.mode, folder, to.location(""), "--yes", "--json").want(t, 4).document(t)
			c.check(t, d)
			c.bytesRead(t, "destination", back.bytes.Load())
		})
	}
}
