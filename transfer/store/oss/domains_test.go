package oss

import (
	"context"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/fakes/fakehttp"
	"github.com/bucketbrigade/brigade/test/fakes/oss"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/storetest"
)

// vendors serves the vendor's own hosts of a region, and a domain bound to the bucket "photos", until the test ends. open opens a bucket
// by whatever host: every connection goes to the server.
func vendors(t *testing.T, account oss.Options) (server *oss.Server, open func(bucket string, options ...string) *Store) {
	t.Helper()
	account.AccessKey, account.SecretKey = "LTAItest", "secret-of-the-test"
	account.Domain, account.Bound = "oss-cn-hangzhou.aliyuncs.com", map[string]string{"files.example.com": "photos"}
	server = oss.New(account)
	addr := strings.TrimPrefix(fakehttp.Start(t, server), "http://")
	for _, name := range []string{"photos", "other"} {
		server.NewBucket(name)
	}
	return server, func(bucket string, options ...string) *Store {
		t.Helper()
		at := store.Location{Scheme: "oss", Bucket: bucket}
		s := openWith(t, storetest.Config(at, store.RoleDestination, store.Credentials{AccessKey: account.AccessKey, SecretKey: account.SecretKey}, options...))
		s.Client.Transport.Proxy = nil
		s.Client.Transport.DialContext = func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, addr)
		}
		return s
	}
}

// TestAccountsThatThePublicDomainRefuses are told the ways in, and the ways work.
func TestAccountsThatThePublicDomainRefuses(t *testing.T) {
	_, open := vendors(t, oss.Options{Since2025: true})
	_, err := open("photos", "endpoint", "http://oss-cn-hangzhou.aliyuncs.com").Check(t.Context())
	if store.ClassOf(err) != store.Misconfigured {
		t.Errorf("%v, want it to be the setup", err)
	}
	for _, way := range []string{"bound_domain=true", "endpoint=oss-cn-hangzhou-internal.aliyuncs.com"} {
		if err == nil || !strings.Contains(err.Error(), way) {
			t.Errorf("%v does not name %s", err, way)
		}
	}
	bound := open("photos", "endpoint", "http://files.example.com", "bound_domain", "true", "region", "cn-hangzhou")
	for name, s := range map[string]*Store{"bound": bound, "inside": open("other", "endpoint", "http://oss-cn-hangzhou-internal.aliyuncs.com")} {
		if _, err := s.Check(t.Context()); err != nil {
			t.Errorf("%s: Check() error = %v, want nil", name, err)
		}
	}
}

// TestCopiesByBoundDomains: a domain of the account's own is in the region of its bucket, whose buckets copy from each other.
func TestCopiesByBoundDomains(t *testing.T) {
	_, open := vendors(t, oss.Options{})
	bound := open("photos", "endpoint", "http://files.example.com", "bound_domain", "true", "region", "cn-hangzhou")
	other := open("other", "endpoint", "http://oss-cn-hangzhou.aliyuncs.com")
	for _, way := range [][2]*Store{{bound, other}, {other, bound}} {
		from, to := way[0], way[1]
		if !to.CanCopyFrom(from) {
			t.Errorf("%s does not copy from %s", to.base.Host, from.base.Host)
			continue
		}
		if _, err := from.Put(t.Context(), "a b+", store.Body{Bytes: []byte("x"), Size: 1}, store.PutOptions{}); err != nil {
			t.Fatal(err)
		}
		if _, err := to.Copy(t.Context(), from, store.Object{Key: "a b+"}, "copy", store.PutOptions{}); err != nil {
			t.Errorf("from %s to %s: %v", from.base.Host, to.base.Host, err)
		}
	}
	for name, at := range map[string][]string{
		"another region":       {"endpoint", "http://oss-cn-beijing.aliyuncs.com"},
		"an unknown region":    {"endpoint", "http://files.example.com", "bound_domain", "true", "signature", "v1"},
		"a server of its own":  {"endpoint", "http://oss.example.com", "region", "cn-hangzhou"},
		"acceleration, no one": {"endpoint", "http://oss-accelerate.aliyuncs.com", "signature", "v1"},
	} {
		if s := open("photos", at...); s.CanCopyFrom(other) || other.CanCopyFrom(s) {
			t.Errorf("%s: CanCopyFrom() = true in at least one direction, want false in both", name)
		}
	}
}

// TestForcedDownloadsAreNotTheObjects: what the vendor's own domains add so that browsers show nothing is no metadata.
func TestForcedDownloadsAreNotTheObjects(t *testing.T) {
	_, open := vendors(t, oss.Options{})
	s := open("photos", "endpoint", "http://oss-cn-hangzhou.aliyuncs.com")
	if _, err := s.Put(t.Context(), "a.png", store.Body{Bytes: []byte("x"), Size: 1}, store.PutOptions{Meta: store.Metadata{ContentType: "image/png"}}); err != nil {
		t.Fatal(err)
	}
	o, err := s.Stat(t.Context(), "a.png")
	if err != nil || o.Meta.ContentDisposition != "" {
		t.Errorf("Stat() metadata = %+v, error = %v; want no Content-Disposition", o.Meta, err)
	}
	named := store.Metadata{ContentType: "text/plain", ContentDisposition: "attachment"}
	if _, err := s.Put(t.Context(), "a.txt", store.Body{Bytes: []byte("x"), Size: 1}, store.PutOptions{Meta: named}); err != nil {
		t.Fatal(err)
	}
	if o, err := s.Stat(t.Context(), "a.txt"); err != nil || o.Meta.ContentDisposition != "attachment" {
		t.Errorf("the object's own: %+v, %v", o.Meta, err)
	}
}

// TestNamesOfMetadata: what OSS cannot keep is a loss, and the object arrives.
func TestNamesOfMetadata(t *testing.T) {
	_, at := newPlace(t)
	s := openWith(t, at.config("", store.RoleDestination))
	fitted, lost := s.Fit(store.Metadata{User: map[string]string{"mtime": "1", "a_b": "2", "a-b": "3"}})
	if len(lost) != 1 || lost[0].Name != "a_b" || len(fitted.User) != 2 {
		t.Errorf("kept %v, lost %+v", fitted.User, lost)
	}
	if _, err := s.Put(t.Context(), "k", store.Body{Bytes: []byte("x"), Size: 1}, store.PutOptions{Meta: fitted}); err != nil {
		t.Error(err)
	}
}

// TestWrongClock: the server's time is taken once it has refused a request for its own.
func TestWrongClock(t *testing.T) {
	for _, signature := range []string{"v1", "v4"} {
		for _, off := range []time.Duration{-26 * time.Hour, time.Hour} {
			_, at := newPlace(t)
			s := openWith(t, at.config("", store.RoleDestination, "signature", signature))
			s.Clock.Machine = func() time.Time { return time.Now().Add(off) }
			if _, err := s.Check(t.Context()); store.ClassOf(err) != store.Transient || !strings.Contains(err.Error(), "clock") {
				t.Errorf("%s, %v off: %v, want to be told to try again", signature, off, err)
			}
			if _, err := s.Check(t.Context()); err != nil {
				t.Errorf("%s, %v off, again: %v", signature, off, err)
			}
		}
	}
}

func TestCustomDomainWithoutItsOption(t *testing.T) {
	_, open := vendors(t, oss.Options{})
	s := open("photos", "endpoint", "http://files.example.com", "region", "cn-hangzhou")
	s.Client.Transport.DialContext = func(context.Context, string, string) (net.Conn, error) {
		return nil, &net.DNSError{Name: "photos.files.example.com", IsNotFound: true}
	}
	if _, err := s.Check(t.Context()); store.ClassOf(err) != store.Misconfigured || !strings.Contains(err.Error(), "bound_domain=true") {
		t.Errorf("Check() error = %v, want a configuration error that names bound_domain=true", err)
	}
	if s := open("photos", "endpoint", "localhost", "bound_domain", "true", "region", "cn-hangzhou"); s.base.Path != "" {
		t.Errorf("path of a bound local endpoint = %q, want none", s.base.Path)
	}
}

// The IDs are from https://help.aliyun.com/zh/oss/regions-and-endpoints.
func TestFinanceCloudIsSignedForItsRegionID(t *testing.T) {
	_, open := vendors(t, oss.Options{})
	for _, c := range []struct {
		options []string
		want    string
	}{
		{[]string{"endpoint", "oss-cn-shanghai-finance-1-pub.aliyuncs.com"}, "cn-shanghai-finance-1"},
		{[]string{"region", "oss-cn-beijing-finance-1-pub"}, "cn-beijing-finance-1"},
		{[]string{"endpoint", "oss-cn-hzjbp-a-internal.aliyuncs.com"}, "cn-hangzhou-finance"},
		{[]string{"endpoint", "oss-cn-szfinance.aliyuncs.com", "region", "cn-szfinance"}, "cn-szfinance"},
	} {
		if got := open("photos", c.options...).signer.region; got != c.want {
			t.Errorf("signing region for %q = %q, want %q", c.options, got, c.want)
		}
	}
}
