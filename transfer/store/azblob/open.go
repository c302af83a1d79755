package azblob

import (
	"context"
	"crypto/rand"
	"encoding/xml"
	"errors"
	"io"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// Limits of Blob Storage, https://learn.microsoft.com/azure/storage/blobs/scalability-targets.
const (
	maxKey      = 1024       // characters
	maxSegments = 254        // slash-separated segments in a name
	minPartSize = 1          // bytes
	maxPartSize = 4000 << 20 // bytes per Put Block request
	maxPutSize  = 5000 << 20 // bytes per Put Blob request
	maxParts    = 50000 - 1  // blocks per blob, minus one for the upload's marker block
	maxMetadata = 8 << 10    // total bytes of user metadata names and values
	maxTags     = 10
	pageSize    = 5000 // names per page
)

// Store is a container, or a prefix within one. It implements store.Destination and the optional
// interfaces MultipartUploader, SumChooser, SingleObjectSource, Renewer, MetadataAdapter,
// TagACLReader and Restorer.
type Store struct {
	wire.Base
	account string
	opts    options
	role    store.Role
	atAzure bool // the endpoint is in one of Azure's own domains

	base   url.URL // the container's URL
	env    environment
	secret atomic.Pointer[secret]
	now    func() time.Time
	random io.Reader // source of upload nonces
	sums   sumState
	clock  clock
	names  namespace
	gone   abortedUploads
	guard  *store.Guard

	lacksTags atomic.Bool // the account has rejected the request for the tags of a readable blob

	tokenClient *wire.Client // sends the requests for the machine's access tokens
}

// Provider describes this store for a store.Registry. Container names are unique within an account.
func Provider() store.Provider {
	return store.Provider{Open: Open, Validate: Validate, Options: Options(), ListBuckets: listContainers, Namespace: accountURL}
}

// Open opens the store that cfg describes. It sends no requests.
func Open(_ context.Context, cfg store.Config) (store.Destination, error) { return open(cfg, getenv) }

func open(cfg store.Config, env environment) (*Store, error) {
	opts, err := parseOptions(cfg.Location)
	if err != nil {
		return nil, err
	}
	common, err := wire.NewBase(cfg)
	if err != nil {
		return nil, err
	}
	base := opts.base
	base.Path += "/" + cfg.Location.Bucket
	s := &Store{
		Base: common, account: opts.account, opts: opts, role: cfg.Role, base: base, env: env, now: time.Now, random: rand.Reader, guard: cfg.Guard,
		atAzure: isAzure(base.Hostname()),
	}
	if s.tokenClient, err = s.Client.ForTokens(false); err != nil {
		return nil, err
	}
	if err := s.useCredentials(cfg.Credentials); err != nil {
		return nil, err
	}
	s.Calls, s.Describe = s.caller(), s.objectOf
	s.Parts = wire.PartLimits{Smallest: minPartSize, Largest: maxPartSize, Most: maxParts}
	return s, nil
}

// Renew implements store.Renewer.
func (s *Store) Renew(_ context.Context, c store.Credentials) error { return s.useCredentials(c) }

// Abilities returns the store's capabilities. The listing capabilities are accurate only after
// Check has detected the kind of namespace.
func (s *Store) Abilities() store.Capabilities {
	a := store.Capabilities{
		Sums:   []string{"md5"},
		Scheme: "azblob", Conditional: true, Pinned: true, Metadata: true,
		ModTimeUnit: time.Second, MaxKey: maxKey * 3,
		Classes: classes(), Tags: true, Encryption: true, AlwaysEncrypts: true,
	}
	s.order().Declare(&a)
	a.ListsByKeys = a.ListsByKeys && s.opts.startFrom()
	return a
}

// Single implements store.SingleObjectSource. A path without a trailing "/" may name a single blob.
func (s *Store) Single(ctx context.Context) (key string, ok bool, err error) {
	return wire.Single(s.Path, &s.Prefix, func(key string) error {
		o, err := s.Stat(ctx, key)
		if err == nil && o.Kind == store.KindSkipped {
			return &store.Error{Op: "stat", Key: key, Class: store.NotFound}
		}
		if store.ClassOf(err) == store.NotFound && s.sas().isForBlob() { // The path cannot be a directory.
			return &store.Error{Op: "stat", Key: key, Class: store.Misconfigured, Err: errors.New("the blob of the SAS token does not exist")}
		}
		return err
	})
}

// Check implements store.Source. It lists one blob under the prefix, which verifies the container,
// credentials, API version and clock, and reveals whether the namespace is hierarchical.
func (s *Store) Check(ctx context.Context) (time.Time, error) {
	clock, err := s.statObject(ctx)
	if token := s.sas(); store.IsDenied(err) && token.isForBlob() && token.mayRead() {
		return time.Time{}, nil // A job for one blob reads its properties instead of a listing.
	}
	return clock, wire.FirstContact(err)
}

func (s *Store) statObject(ctx context.Context) (time.Time, error) {
	resp, err := s.Calls.Do(ctx, wire.Request{Op: "check", Method: http.MethodGet, Bucket: true, Query: s.listQuery("", "", 1)})
	if err != nil {
		return time.Time{}, err
	}
	clock := wire.Date(resp.Header.Get("Date")) // zero if a proxy removed the header
	page, err := readPage(resp)
	if err != nil {
		return time.Time{}, &store.Error{Op: "check", Class: store.Misconfigured, Hint: "check the endpoint", Err: err}
	}
	if s.names.learn(page); s.names.kind.Load() == namespaceUnknown {
		s.fetchNamespace(ctx)
	}
	return clock, nil
}

// clock tracks how far the service's clock is ahead of this machine's, based on the most recent
// response.
type clock struct {
	known atomic.Bool
	ahead atomic.Int64 // in nanoseconds; the service's time is truncated to seconds
}

// learn updates the offset from a response's Date header.
func (c *clock) learn(h http.Header, now time.Time) {
	if date, err := http.ParseTime(h.Get("Date")); err == nil {
		c.ahead.Store(int64(date.Sub(now)))
		c.known.Store(true)
	}
}

// at converts a local time to the service's time. The result is between zero and two seconds later
// than the time that the service would report.
func (c *clock) at(now time.Time) time.Time {
	return now.Add(time.Duration(c.ahead.Load())).Truncate(time.Second).Add(time.Second)
}

// readDocument decodes an XML response and closes its body.
func readDocument(resp *http.Response, into any) error {
	defer wire.DrainAndClose(resp.Body)
	return xml.NewDecoder(wire.Bounded(resp.Body)).Decode(into)
}
