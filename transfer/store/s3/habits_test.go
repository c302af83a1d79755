package s3

import (
	"bytes"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/test/fakes/memory"
	fake "github.com/bucketbrigade/brigade/test/fakes/s3"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func openHabits(t *testing.T, habits fake.Habits) (*Store, *fake.Server) {
	t.Helper()
	server, at := fake.Start(t, habits)
	return openURL(t, at, ""), server
}

// refusals is how many requests were refused for what the server does not know.
func refusals(s *fake.Server) (n int) {
	for _, count := range s.Refused() {
		n += count
	}
	return n
}

func content(text string) store.Body { return store.Body{Bytes: []byte(text), Size: int64(len(text))} }

// TestConditionsHoldWithoutTheServer: where the server knows no conditions, a write still does not replace what it must not.
func TestConditionsHoldWithoutTheServer(t *testing.T) {
	t.Parallel()
	s, server := openHabits(t, fake.Habits{NoConditions: true})
	absent := store.PutOptions{Condition: store.Condition{Absent: true}}
	first, err := s.Put(t.Context(), "k", content("one"), absent)
	if err != nil {
		t.Fatalf("Put() error = %v, want nil", err)
	}
	if _, err := s.Put(t.Context(), "k", content("two"), absent); store.ClassOf(err) != store.Precondition {
		t.Errorf("a write on absence over an object: %v", err)
	}
	if _, err := s.Put(t.Context(), "k", content("two"), store.PutOptions{Condition: store.Condition{ETag: "other"}}); store.ClassOf(err) != store.Precondition {
		t.Errorf("a write on another version: %v", err)
	}
	if _, err := s.Put(t.Context(), "k", content("three"), store.PutOptions{Condition: store.Condition{ETag: first.ETag}}); err != nil {
		t.Errorf("a write on the version that is there: %v", err)
	}
	if n := refusals(server); n != 1 {
		t.Errorf("%d requests were refused, want one that teaches", n)
	}
	if got := string(server.Get("k").Data); got != "three" {
		t.Errorf("there is %q", got)
	}
}

// TestListedETagIsProvisional: a listing does not say that an object is encrypted, so a different ETag proves nothing; its answer does.
func TestListedETagIsProvisional(t *testing.T) {
	t.Parallel()
	for _, encrypted := range []bool{false, true} {
		s, _ := openHabits(t, fake.Habits{Encrypted: encrypted})
		if _, err := s.Put(t.Context(), "k", content("one"), store.PutOptions{}); err != nil {
			t.Fatal(err)
		}
		s = reopen(t, s)
		page, err := s.List(store.ListOptions{}).Next(t.Context())
		if err != nil || len(page) != 1 {
			t.Fatalf("Next() = %v, %v, want 1 object", page, err)
		}
		other := store.Checksums{MD5: strings.Repeat("x", 16)}
		if _, known, _ := page[0].Sums.Match(other); known {
			t.Errorf("encrypted %v: a listed ETag alone proves a difference", encrypted)
		}
		o, err := s.Stat(t.Context(), "k")
		if err != nil {
			t.Fatal(err)
		}
		if _, known, _ := page[0].Sums.Merge(o.Sums).Match(other); known == encrypted {
			t.Errorf("encrypted %v: with the answer about the object, difference known: %v", encrypted, known)
		}
	}
}

// reopen opens the same bucket as one who has learned nothing yet.
func reopen(t *testing.T, s *Store) *Store {
	t.Helper()
	again, err := open(t.Context(), s.cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = again.Close() })
	return again
}

func TestFirstVersionOfListings(t *testing.T) {
	t.Parallel()
	s, server := openHabits(t, fake.Habits{FirstVersion: true})
	var want []string
	for i := range 2500 {
		key := "k" + strings.Repeat("0", 4-len(itoa(i))) + itoa(i)
		want = append(want, key)
		if err := server.Put(&memory.Object{Key: key, Data: []byte("x"), ETag: "e"}, nil); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := s.Check(t.Context()); err != nil {
		t.Fatalf("Check() error = %v, want nil", err)
	}
	for _, from := range []int{0, 1200} {
		opts := store.ListOptions{}
		if from > 0 {
			opts.From = store.Next(want[from-1])
		}
		got, err := listAll(t.Context(), reopen(t, s).List(opts))
		if err != nil {
			t.Fatalf("list from %d: %v", from, err)
		}
		if d := cmp.Diff(want[from:], got); d != "" {
			t.Errorf("listed from %d (-want +got):\n%.500s", from, d)
		}
	}
}

func itoa(i int) string {
	var b [8]byte
	n := len(b)
	for first := true; first || i > 0; first = false {
		n--
		b[n] = byte('0' + i%10)
		i /= 10
	}
	return string(b[n:])
}

// TestWhoPaysAndWhoIsNobody: the options of public buckets reach the wire, in requests made here and by the SDK.
func TestWhoPaysAndWhoIsNobody(t *testing.T) {
	t.Parallel()
	var seen []http.Header
	server, at := fake.Start(t, fake.Habits{})
	server.OnRequest(func(_ http.ResponseWriter, r *http.Request) bool {
		seen = append(seen, r.Header.Clone())
		return false
	})
	for option, check := range map[string]func(h http.Header) bool{
		"anonymous": func(h http.Header) bool { return h.Get("Authorization") == "" },
		"requester_pays": func(h http.Header) bool {
			return h.Get("X-Amz-Request-Payer") == "requester" && h.Get("Authorization") != ""
		},
	} {
		cfg := fakeConfig(at, "")
		cfg.Location.Options.Set(option, "true")
		if option == "anonymous" {
			cfg.Credentials = store.Credentials{}
		}
		s, err := open(t.Context(), cfg)
		if err != nil {
			t.Fatalf("%s: open() error = %v, want nil", option, err)
		}
		seen = nil
		if _, err := listAll(t.Context(), s.List(store.ListOptions{})); err != nil {
			t.Errorf("%s: listing error = %v, want nil", option, err)
		}
		if _, err := s.ListUploads(t.Context(), "k"); err != nil {
			t.Errorf("%s: list uploads: %v", option, err)
		}
		if len(seen) != 2 {
			t.Errorf("%s: %d requests, want 2", option, len(seen))
		}
		for _, h := range seen {
			if !check(h) {
				t.Errorf("%s: a request has headers %v", option, h)
			}
		}
		_ = s.Close()
	}
}

func TestRegionFromTheHost(t *testing.T) {
	t.Parallel()
	for endpoint, want := range map[string]string{
		"s3.eu-west-1.amazonaws.com": "eu-west-1", "https://s3.amazonaws.com": "us-east-1", "s3.dualstack.ap-south-1.amazonaws.com": "ap-south-1",
		"s3.us-west-004.backblazeb2.com": "us-west-004", "s3.eu-central-2.wasabisys.com": "eu-central-2", "abc123.r2.cloudflarestorage.com": "auto",
		"abc123.eu.r2.cloudflarestorage.com": "auto", "s3.oss-cn-hangzhou-internal.aliyuncs.com": "cn-hangzhou", "s3.oss-cn-hangzhou.aliyuncs.com": "cn-hangzhou",
		"storage.googleapis.com": "auto", "s3.fr-par.scw.cloud": "fr-par", "s3.gra.io.cloud.ovh.net": "gra", "fsn1.your-objectstorage.com": "fsn1",
		"s3-us-west-2.amazonaws.com": "us-west-2", "https://bucket.vpce-1a2b-3c4d.s3.eu-west-1.vpce.amazonaws.com": "eu-west-1", "s3.wasabisys.com": "us-east-1",
		"s3.eu-central-1.ionoscloud.com": "de", "s3.eu-central-3.ionoscloud.com": "eu-central-3", "s3.ir-1.idrivee2.com": "ir-1",
		"namespace.compat.objectstorage.us-phoenix-1.oraclecloud.com": "us-phoenix-1", "s3-cn-east-1.qiniucs.com": "cn-east-1",
		"tos-s3-cn-beijing.volces.com": "cn-beijing", "s3-cn-bj.ufileos.com": "cn-bj", "abc123.us.r2.cloudflarestorage.com": "auto",
		"127.0.0.1:9000": "us-east-1", "minio.example.com": "us-east-1", "s3.evil.example/amazonaws.com": "",
	} {
		cfg := fakeConfig(endpoint, "")
		cfg.Location.Options.Del("region")
		s, err := open(t.Context(), cfg)
		if want == "" {
			if err == nil {
				t.Errorf("%s: taken for an endpoint", endpoint)
			}
			continue
		}
		if err != nil {
			t.Errorf("endpoint %s: error = %v, want nil", endpoint, err)
			continue
		}
		if s.region != want {
			t.Errorf("%s: signed for %q, want %q", endpoint, s.region, want)
		}
		_ = s.Close()
	}
}

// TestStoredSumsWithoutTheirMode reads where x-amz-checksum-mode is refused, and asks for it once only.
func TestStoredSumsWithoutTheirMode(t *testing.T) {
	t.Parallel()
	s, server := openHabits(t, fake.Habits{NoSumsTold: true})
	if err := server.Put(&memory.Object{Key: "k", Data: []byte("hello"), ETag: "e"}, nil); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Stat(t.Context(), "missing"); store.ClassOf(err) != store.NotFound {
		t.Errorf("stat of a missing key: %v", err)
	}
	for range 3 {
		r, _, err := s.Open(t.Context(), "k", store.OpenOptions{Length: -1})
		if err != nil {
			t.Fatalf("Open() error = %v, want nil", err)
		}
		var got bytes.Buffer
		if _, err := io.Copy(&got, r); err != nil || got.String() != "hello" {
			t.Errorf("content = %q, %v, want \"hello\"", got.String(), err)
		}
		_ = r.Close()
	}
	if n := refusals(server); n != 1 {
		t.Errorf("%d requests were refused, want one that teaches", n)
	}
}
