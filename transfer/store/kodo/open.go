package kodo

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// Limits of Kodo.
const (
	maxKey = 750 // bytes (https://developer.qiniu.com/kodo/1206/put-policy, scope)
	// bytes; the last part may be smaller (https://developer.qiniu.com/kodo/6366/upload-part)
	minPartSize = 1 << 20
	maxPartSize = 1 << 30 // bytes
	maxParts    = 10000
	pageSize    = 1000 // keys or parts per page
)

// Store is a bucket, or a prefix within one. It implements store.Destination and the optional
// interfaces MultipartUploader, Copier, SumChooser, SingleObjectSource, Renewer, MetadataAdapter
// and Restorer.
type Store struct {
	wire.Base
	opts options
	role store.Role
	api  [services]wire.Caller // Base.Calls is for downloads

	creds   atomic.Pointer[store.Credentials]
	info    atomic.Pointer[bucketInfo] // cached bucket lookup; nil until needed
	domain  atomic.Pointer[domain]     // the download domain; nil until known
	markers atomic.Int32               // markersUnknown, markersMade or markersOpaque
	now     func() time.Time
}

// Provider describes this store for a store.Registry.
func Provider() store.Provider {
	return store.Provider{Open: Open, Validate: Validate, Options: Options(), ListBuckets: listBuckets}
}

// Open opens the store that cfg describes. It sends no requests.
func Open(_ context.Context, cfg store.Config) (store.Destination, error) { return open(cfg) }

func open(cfg store.Config) (*Store, error) {
	opts, err := parseOptions(cfg.Location)
	if err != nil {
		return nil, err
	}
	base, err := wire.NewBase(cfg)
	if err != nil {
		return nil, err
	}
	creds, err := credentials(cfg.Credentials)
	if err != nil {
		return nil, err
	}
	s := &Store{
		Base: base, opts: opts, role: cfg.Role, now: time.Now,
	}
	s.Calls, s.Look = s.downloader(), s.statObject
	for of := range services {
		s.api[of] = s.caller(of)
	}
	s.Pages = wire.Listing{PageSize: pageSize, Order: opts.listOrder, Fetch: s.listPage}
	s.Parts = wire.PartLimits{Smallest: minPartSize, Largest: maxPartSize, Most: maxParts}
	s.creds.Store(&creds)
	if opts.domain != nil {
		s.domain.Store(&domain{URL: *opts.domain})
	}
	return s, nil
}

// Renew implements store.Renewer.
func (s *Store) Renew(_ context.Context, c store.Credentials) error {
	c, err := credentials(c)
	if err != nil {
		return err
	}
	s.creds.Store(&c)
	return nil
}

// credentials returns the job's credentials or, if it has none, those in the environment variables
// that Qiniu's tools use.
func credentials(c store.Credentials) (store.Credentials, error) {
	c, err := wire.CredentialsOf(c, []string{"QINIU_ACCESS_KEY", "QINIU_SECRET_KEY"})
	if err != nil {
		return c, err
	}
	if c.SessionToken != "" {
		return c, &store.Error{Op: "open", Class: store.Misconfigured, Hint: "remove session_token", Err: errors.New("session tokens are not supported by Kodo")}
	}
	return c, nil
}

// Abilities returns the capabilities of a Kodo store.
func (s *Store) Abilities() store.Capabilities {
	unit := putTimeUnit
	if s.opts.headByRead {
		unit = time.Second // the precision of Last-Modified
	}
	a := store.Capabilities{
		Sums:   []string{"qetag", "md5"},
		Scheme: "kodo", ConditionalCreate: true, Pinned: true, Metadata: true,
		ModTimeUnit: unit, MaxKey: maxKey, Classes: classes,
	}
	s.opts.listOrder.Declare(&a)
	return a
}

// Check implements store.Source. It lists one key under the prefix, which verifies the bucket,
// credentials and region. For a source, it also checks that there is a download domain.
func (s *Store) Check(ctx context.Context) (time.Time, error) {
	header, err := s.api[ofListings].Read(ctx, s.listRequest("check", "", 1), &listing{})
	if err != nil {
		return time.Time{}, wire.FirstContact(err)
	}
	if s.role == store.RoleSource {
		if _, err := s.domainOf(ctx); err != nil {
			return time.Time{}, err
		}
	}
	return wire.Date(header.Get("Date")), nil // zero if a proxy removed the header
}
