// Package urllist reads objects from HTTP and HTTPS URLs. It is a source only and cannot list: its
// keys are URLs, which come from a list supplied by the job (see transfer.ParseURLLine).
//
// Objects are copied as served. Content-Encoding is kept as metadata and never decoded, so sizes
// and checksums match what the destination stores.
package urllist

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/textproto"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// The options of a urllist location. store.Parse also recognizes them.
const (
	optionAuthHost = "auth_host" // comma-separated hosts that receive the credentials
	optionMaxSize  = "max_size"  // the maximum size in bytes of a response without a length
)

// Limits that protect against slow or misbehaving servers.
const (
	dialTimeout    = 20 * time.Second
	idleTimeout    = 60 * time.Second // maximum wait for the response or its next byte
	poolTimeout    = 90 * time.Second
	maxRedirects   = 5
	maxHeader      = 256 << 10
	maxDrain       = 64 << 10 // bytes to drain so that a connection can be reused
	defaultMaxSize = 1 << 30
	maxResumes     = 20 // per download
)

// options holds a location's parsed options.
type options struct {
	authHosts     []string
	maxSize       int64
	headers       http.Header // for every host in the list
	secretHeaders []string    // the names of the headers in store.Credentials, which only authHosts get
}

// Options returns the query options that a urllist location supports. Any other parameters belong
// to the list's own URL.
func Options() store.Options {
	all := store.Options{optionAuthHost: store.AffectsHost, optionMaxSize: store.Harmless, store.HeaderOption: store.Harmless}
	for _, name := range formatOptions() {
		all[name] = store.Harmless
	}
	return all
}

// formatOptions returns the options that describe the list itself. Package listformat reads them.
func formatOptions() []string {
	return append(store.ListFormatOptions(), "columns", "cut", "cut_length")
}

// Validate checks a location's options.
func Validate(l store.Location) error {
	if l.Path == "" {
		return errors.New("urllist: the list is missing; use urllist:FILE or urllist:URL")
	}
	_, err := readOptions(l.Options)
	return err
}

func readOptions(values url.Values) (options, error) {
	o := options{maxSize: defaultMaxSize, headers: http.Header{}}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		value := values.Get(name)
		header, isHeader := strings.CutPrefix(name, store.HeaderOption)
		switch {
		case slices.Contains(formatOptions(), name):
		case name == optionAuthHost:
			for host := range strings.SplitSeq(value, ",") {
				if host == "" || strings.ContainsAny(host, "/@ ") {
					return o, fmt.Errorf("option auth_host: %q is not a host; expected HOST or HOST:PORT, separated by commas", host)
				}
				o.authHosts = append(o.authHosts, strings.ToLower(host))
			}
		case name == optionMaxSize:
			size, err := strconv.ParseInt(value, 10, 64)
			if err != nil || size <= 0 {
				return o, fmt.Errorf("option max_size: %q is not a positive number of bytes", value)
			}
			o.maxSize = size
		case strings.HasPrefix(name, store.SecretHeaderOption):
			header = strings.TrimPrefix(name, store.SecretHeaderOption)
			if err := CheckSecretHeader(header, value, values); err != nil {
				return o, err
			}
			o.secretHeaders = append(o.secretHeaders, textproto.CanonicalMIMEHeaderKey(header))
		case isHeader:
			if err := o.addHeader(header, value); err != nil {
				return o, err
			}
		default:
			return o, fmt.Errorf("unknown option %q for urllist; supported options: auth_host, max_size, header.NAME, %s",
				name, strings.Join(formatOptions(), ", "))
		}
	}
	return o, nil
}

// addHeader adds a header for every host. It rejects those that are always secret.
func (o *options) addHeader(name, value string) error {
	if err := checkHeader(name, value); err != nil {
		return err
	}
	switch name = textproto.CanonicalMIMEHeaderKey(name); name {
	case "Authorization", "Cookie", "Proxy-Authorization":
		return fmt.Errorf("option header.%s: do not put secrets in the URL; "+
			"write header.%[1]s=env:NAME or file:PATH, and add auth_host=HOST", name)
	}
	o.headers.Set(name, value)
	return nil
}

// CheckSecretHeader returns an error if a location with the given options cannot send a secret header. The
// error does not include the value.
func CheckSecretHeader(name, value string, options url.Values) error {
	if !options.Has(optionAuthHost) {
		return fmt.Errorf("option header.%s: a secret is sent only to the hosts that you name; add auth_host=HOST", name)
	}
	return checkHeader(name, value)
}

// checkHeader rejects invalid headers, and those that this package sets itself.
func checkHeader(name, value string) error {
	strange := func(r rune) bool { return r < ' ' || r > '~' }
	blank := func(r rune) bool { return strange(r) || strings.ContainsRune(" :()<>@,;\\\"/[]?={}", r) }
	if name == "" || strings.ContainsFunc(name, blank) || strings.ContainsFunc(value, strange) {
		return fmt.Errorf("option header.%s: invalid header name or value", name)
	}
	switch name = textproto.CanonicalMIMEHeaderKey(name); name {
	case "Host", "Range", "If-Range", "If-Match", "If-None-Match", "Accept-Encoding", "Connection", "Content-Length", "Transfer-Encoding", "Te":
		return fmt.Errorf("option header.%s: this header is managed by Brigade and cannot be set", name)
	}
	return nil
}

// Store is a source whose keys are URLs.
type Store struct {
	client    *http.Client
	transport *http.Transport
	opts      options
	now       func() time.Time
	idle      time.Duration
	log       *slog.Logger // may be nil
	faults    hostFaults

	credentials atomic.Pointer[http.Header] // the headers for the hosts in auth_host
}

// Provider describes this store for a store.Registry.
func Provider() store.Provider {
	return store.Provider{Open: Open, Validate: Validate, Options: Options(), SourceOnly: true}
}

// Open returns a store that reads objects by URL. It does no I/O.
func Open(_ context.Context, cfg store.Config) (store.Destination, error) {
	s, err := newStore(cfg)
	if err != nil {
		return nil, err
	}
	return s, nil
}

func newStore(cfg store.Config) (*Store, error) {
	opts, err := readOptions(cfg.Location.Options)
	if err != nil {
		return nil, err
	}
	s := &Store{opts: opts, now: time.Now, idle: idleTimeout, log: cfg.Diagnostics.Log}
	if err := s.Renew(context.Background(), cfg.Credentials); err != nil {
		return nil, err
	}
	s.transport = newTransport(cfg.Concurrency)
	if cfg.Connection != (store.Connection{}) {
		if err := wire.Configure(s.transport, cfg.Connection); err != nil {
			return nil, err
		}
	}
	wire.ResumeSessions(s.transport)
	sockets().limit(s.transport)
	s.client = &http.Client{
		Transport:     pacedTransport{cfg.Diagnostics.Traced(s.transport), cfg.Endpoint},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	return s, nil
}

// pacedTransport applies the context's rate limits to each request.
type pacedTransport struct {
	http.RoundTripper
	endpoint string
}

// RoundTrip waits for the rate limits and then sends the request.
func (p pacedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	return store.Paced(r.Context(), p.endpoint, func() (*http.Response, error) { return p.RoundTripper.RoundTrip(r) })
}

// Abilities returns the capabilities of a generic HTTP server.
func (s *Store) Abilities() store.Capabilities {
	return store.Capabilities{Scheme: store.ListScheme, Order: store.OrderNone, Pinned: true, Metadata: true, ModTimeUnit: time.Second, MaxKey: 16 << 10, Sums: []string{"md5"}}
}

// Check does nothing, because each line of the list may name a different server.
func (s *Store) Check(context.Context) (time.Time, error) { return time.Time{}, nil }

// List returns a Lister that always fails, because the keys come from the job's URL list instead.
func (s *Store) List(store.ListOptions) store.Lister { return noLister{} }

type noLister struct{}

func (noLister) Next(context.Context) ([]store.Object, error) { return nil, readOnly("list", "") }
func (noLister) Close() error                                 { return nil }

// Put always fails, because the store is read-only.
func (s *Store) Put(_ context.Context, key string, _ store.Body, _ store.PutOptions) (store.Object, error) {
	return store.Object{}, readOnly("put", key)
}

// Delete always fails, because the store is read-only.
func (s *Store) Delete(_ context.Context, key string) error { return readOnly("delete", key) }

func readOnly(op, key string) error {
	return &store.Error{Op: op, Key: redactURL(key), Class: store.Permanent, Err: errors.New("a URL list can only be used as a source")}
}

// Close closes idle connections.
func (s *Store) Close() error {
	s.transport.CloseIdleConnections()
	return nil
}

// redactURL returns a URL with its credentials, signatures and query hidden.
func redactURL(raw string) string {
	head, _, signed := strings.Cut(raw, "?")
	head = store.RedactURLs(head)
	if signed {
		return head + store.HiddenQuery
	}
	return head
}
