package wire

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/seeds"
	"github.com/bucketbrigade/brigade/test/tlstest"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func clientWith(t *testing.T, c store.Connection) *Client {
	t.Helper()
	client, err := ConnectTo(store.Config{Connection: c})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Transport.CloseIdleConnections)
	return client
}

func reach(ctx context.Context, c *Client, target string) error {
	req, err := http.NewRequest(http.MethodGet, target, nil)
	if err != nil {
		return err
	}
	resp, err := c.Send(ctx, req, c.Idle)
	if err == nil {
		DrainAndClose(resp.Body)
	}
	return err
}

func TestInvalidConnectionsAreRejectedWithoutShowingSecrets(t *testing.T) {
	t.Parallel()
	one, other := tlstest.SelfSigned(t), tlstest.SelfSigned(t)
	for i, c := range []store.Connection{
		{CA: "text"}, {CA: one.PEM + one.KeyPEM}, {CA: strings.Repeat(one.PEM, store.MaxPEM/len(one.PEM)+1)},
		{Fingerprint: strings.Repeat("ab", 20)}, {Fingerprint: strings.Repeat("zz", 32)},
		{ClientCert: one.PEM}, {ClientKey: one.KeyPEM}, {ClientCert: one.PEM, ClientKey: other.KeyPEM},
		{Proxy: "user:hunter2@host:1"}, {Proxy: "ftp://user:hunter2@host"}, {Proxy: "http://user:hunter2/@host"},
		{Proxy: "http://user:hunter2%@host"}, {Proxy: "http://user:hunter2@host:65536"}, {Proxy: "http://user:1#hunter2@host"},
	} {
		_, err := ConnectTo(store.Config{Connection: c})
		text := fmt.Sprintf("%v %v %#v %+v", err, c, c, store.Config{Connection: c})
		if store.ClassOf(err) != store.Misconfigured || strings.Contains(text, "hunter2") || strings.Contains(text, "BEGIN") {
			t.Errorf("case %d: printed %s, want a configuration error and no secrets", i, text)
		}
	}
	for _, text := range []string{"sha256 Fingerprint=" + strings.Repeat("AB:", 31) + "AB\n", "sha256:" + strings.Repeat("ab", 32)} {
		if pin, err := (store.Connection{Fingerprint: text}).Pin(); string(pin) != strings.Repeat("\xab", 32) {
			t.Errorf("Pin() of %q = %x, %v, want 32 bytes 0xab", text, pin, err)
		}
	}
}

func TestTokenRequestsUseOnlyTheProxy(t *testing.T) {
	t.Parallel()
	ca := tlstest.SelfSigned(t)
	leaf := ca.Issue(t)
	service, mutual := leaf.Serve(t, http.NotFoundHandler(), nil), leaf.Serve(t, http.NotFoundHandler(), ca)
	agent := httptest.NewServer(http.NotFoundHandler())
	defer agent.Close()
	for _, scheme := range []string{"http", "https", "socks5"} {
		proxy := tlstest.StartProxy(t, scheme, ca.Issue(t))
		client := clientWith(t, store.Connection{
			CA: ca.PEM, Fingerprint: store.Fingerprint(leaf.Leaf.Raw), ClientCert: leaf.PEM, ClientKey: leaf.KeyPEM, Proxy: proxy.URL,
		})
		for _, c := range []struct {
			name, target          string
			own, reached, proxied bool
		}{
			{"the machine's identity does not trust the CA or the pin", service, false, false, true},
			{"the store's own credentials trust the CA", service, true, true, true},
			{"the client certificate is not presented", mutual, true, false, true},
			{"plain HTTP bypasses the proxy", agent.URL, false, true, false},
		} {
			tokens, err := client.ForTokens(c.own)
			if err != nil {
				t.Fatal(err)
			}
			before := proxy.Requests()
			err = reach(t.Context(), tokens, c.target)
			if proxied := proxy.Requests() > before; (err == nil) != c.reached || proxied != c.proxied {
				t.Errorf("%s proxy: %s: error = %v, proxied = %v; want reached = %v, proxied = %v", scheme, c.name, err, proxied, c.reached, c.proxied)
			}
		}
	}
}

func TestMachineTokensAreNotShownToAProxy(t *testing.T) {
	t.Parallel()
	guard, ca := &store.Guard{}, tlstest.SelfSigned(t).PEM
	guard.LimitTokens("allowed.invalid")
	for _, c := range []struct {
		scheme     string
		connection store.Connection
		allowed    bool
	}{
		{"https", store.Connection{CA: ca}, true},
		{"https", store.Connection{Proxy: "http://proxy.invalid"}, true},
		{"http", store.Connection{Proxy: "http://proxy.invalid"}, false},
		{"https", store.Connection{Proxy: "http://proxy.invalid", CA: ca}, false},
		{"https", store.Connection{Proxy: "socks5://proxy.invalid", Fingerprint: store.Fingerprint(nil)}, false},
		{"https", store.Connection{Proxy: "http://allowed.invalid", CA: ca}, true},
	} {
		err := clientWith(t, c.connection).CheckToken(guard, &url.URL{Scheme: c.scheme, Host: "store.vendor.invalid"}, ".vendor.invalid")
		if (err == nil) != c.allowed {
			t.Errorf("CheckToken() for %s with %v = %v, want allowed = %v", c.scheme, c.connection, err, c.allowed)
		}
	}
}

// TestProxyGuardStopsRequests treats a loopback address as a metadata service. The proxy records
// requests and forwards nothing.
func TestProxyGuardStopsRequests(t *testing.T) {
	t.Parallel()
	seen := make(chan string, 10)
	proxy := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { seen <- r.Host }))
	defer proxy.Close()
	service, lookups := netip.MustParseAddr("127.0.0.9"), 0
	guard := newProxyGuard(false)
	guard.refused = func(a netip.Addr) bool { return a == service }
	guard.lookup = func(_ context.Context, _, host string) ([]netip.Addr, error) {
		lookups++
		if host == "alias.invalid" {
			return []netip.Addr{netip.IPv6Loopback(), service}, nil
		}
		return nil, errors.New("no such host")
	}
	client := clientWith(t, store.Connection{})
	client.Transport.Proxy = (&route{proxy: proxyFunc(store.Connection{Proxy: proxy.URL}), guard: guard}).proxyFor
	for _, host := range []string{"127.0.0.9", "127.0.0.9.", "2130706441", "0x7f.0.011", "alias.invalid", "ALIAS.invalid."} {
		err := reach(t.Context(), client, "http://"+host)
		if _, refused := errors.AsType[metadataAddrError](err); !refused || len(seen) > 0 {
			t.Fatalf("request to %s: error = %v and the proxy saw %d requests, want a refusal", host, err, len(seen))
		}
	}
	if err := reach(t.Context(), client, "http://store.invalid"); err != nil || len(seen) != 1 || lookups != 2 {
		t.Errorf("request to another host: error = %v, %d requests, %d lookups; want nil, 1 and 2", err, len(seen), lookups)
	}
	for _, name := range metadataNames { // sends no requests
		if newProxyGuard(false).check(t.Context(), name) == nil {
			t.Errorf("check(%q) = nil, want a refusal", name)
		}
	}
}

func TestParseLooseAddr(t *testing.T) {
	t.Parallel()
	seed := seeds.For(t)
	random := rand.New(rand.NewPCG(seed, 0))
	for range 1000 {
		n := random.Uint32()
		want := netip.AddrFrom4([4]byte{byte(n >> 24), byte(n >> 16), byte(n >> 8), byte(n)})
		format := func(n uint32) string { return fmt.Sprintf([]string{"%d", "0%o", "0x%x"}[random.IntN(3)], n) }
		text, leading := "", random.IntN(4)
		for i := range leading {
			text += format(n>>(24-8*i)&0xff) + "."
		}
		text += format(n << (8 * leading) >> (8 * leading))
		if got, ok := parseLooseAddr(text); !ok || got != want {
			t.Fatalf("seed %d: parseLooseAddr(%q) = %v, %v, want %v", seed, text, got, ok, want)
		}
	}
	for _, text := range []string{"", "host", "1.2.3.4.5", "256.1", "1..2", "4294967296", "1.example"} {
		if got, ok := parseLooseAddr(text); ok {
			t.Errorf("parseLooseAddr(%q) = %v, want no address", text, got)
		}
	}
}

func TestBucketListingThatRepeatsIsAnError(t *testing.T) {
	t.Parallel()
	got, err := ListBuckets(func(string) ([]store.Bucket, string, error) { return []store.Bucket{{Name: "a"}}, "same", nil })
	if store.ClassOf(err) != store.Permanent {
		t.Errorf("ListBuckets() = %v, %v, want a permanent error", got, err)
	}
}
