package gs

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// Limits of Cloud Storage (https://cloud.google.com/storage/quotas).
const (
	maxKey      = 1024    // bytes
	minPartSize = 5 << 20 // bytes; the last part may be smaller
	maxPartSize = 5 << 30 // bytes
	maxParts    = 10000
	maxMetadata = 8 << 10 // total bytes of user metadata names and values
	pageSize    = 1000    // keys, uploads or parts per page
)

// Store is a bucket, or a prefix within one. It implements store.Destination and the optional
// interfaces Copier, SumChooser, SingleObjectSource, Renewer, MetadataAdapter and TagACLReader.
// Parallel adds multipart uploads.
type Store struct {
	wire.Base
	opts options
	// local is set if the endpoint comes from STORAGE_EMULATOR_HOST. Default credentials are not
	// used then, because they are not meant for an emulator.
	local bool
	owner string // see ownerProject

	base   url.URL
	tokens atomic.Pointer[tokens]
	now    func() time.Time
	guard  *store.Guard
	files  store.CredentialFiles
}

// Parallel is a Store that also implements store.MultipartUploader.
type Parallel struct{ *Store }

// Provider describes this store for a store.Registry. Bucket names are globally unique
// (https://cloud.google.com/storage/docs/buckets#naming).
func Provider() store.Provider {
	return store.Provider{Open: Open, Validate: Validate, Options: Options(), ListBuckets: listBuckets, Namespace: store.GlobalNamespace(".googleapis.com")}
}

// Open opens the store that cfg describes. It sends no requests.
func Open(_ context.Context, cfg store.Config) (store.Destination, error) {
	s, err := open(cfg)
	if err != nil {
		return nil, err
	}
	if s.opts.takesParts(&s.base) {
		return &Parallel{s}, nil
	}
	return s, nil
}

// emulatorWarning limits the warning about an ignored emulator to one per process.
var emulatorWarning sync.Once

func open(cfg store.Config) (*Store, error) {
	opts, err := parseOptions(cfg.Location)
	if err != nil {
		return nil, err
	}
	endpoint, emulated, err := opts.address(cfg.SelfContained)
	if err != nil {
		return nil, misconfigured(err)
	}
	if log := cfg.Diagnostics.Log; log != nil && opts.endpoint == nil && !emulated && os.Getenv("STORAGE_EMULATOR_HOST") != "" {
		emulatorWarning.Do(func() {
			log.Warn("the remote has no endpoint, so it uses Google Cloud Storage and not STORAGE_EMULATOR_HOST; " +
				"edit the remote and set its endpoint")
		})
	}
	common, err := wire.NewBase(cfg)
	if err != nil {
		return nil, err
	}
	s := &Store{
		Base: common, opts: opts, local: emulated, base: *endpoint, now: time.Now, guard: cfg.Guard, files: cfg.CredentialFiles,
		owner: ownerProject(cfg, opts),
	}
	s.Calls, s.Look = s.caller(), s.statObject
	s.Pages = wire.Listing{PageSize: pageSize, Order: opts.listOrder, Fetch: s.fetchPage}
	s.Parts = wire.PartLimits{Smallest: minPartSize, Largest: maxPartSize, Most: maxParts}
	s.Client.WatchKeys(func() *wire.Keys { return s.tokens.Load().keys }, nil)
	return s, s.Renew(context.Background(), cfg.Credentials)
}

// Renew implements store.Renewer.
func (s *Store) Renew(_ context.Context, c store.Credentials) error {
	anonymous := s.opts.anonymous || s.local && c == (store.Credentials{})
	forTokens, err := s.Client.ForTokens(c != store.Credentials{})
	if err != nil {
		return err
	}
	client := &http.Client{Transport: s.Client.Diagnostics.Traced(forTokens.Transport), Timeout: tokenTimeout}
	if c == (store.Credentials{}) {
		client.Transport = wire.CredentialTransport(client.Transport)
	}
	t, err := newTokens(c, s.files, anonymous, client)
	if err != nil {
		return err
	}
	if t.sends() && s.base.Scheme == "http" && !isLoopback(s.base.Hostname()) {
		return misconfigured(errors.New("access tokens are not sent over plain HTTP; use an https:// endpoint, or set anonymous=true"))
	}
	if t.sends() && c == (store.Credentials{}) {
		if err := s.Client.CheckToken(s.guard, &s.base, vendorDomain); err != nil {
			return err
		}
	}
	s.tokens.Store(t)
	return nil
}

// Abilities returns the capabilities of a Cloud Storage store.
func (s *Store) Abilities() store.Capabilities {
	a := store.Capabilities{
		Sums:   []string{"crc32c", "md5"},
		Scheme: "gs", Conditional: true, ConditionalCreate: true, Pinned: true, Metadata: true,
		ModTimeUnit: time.Second, MaxKey: maxKey,
		Classes: classes(), Access: true, Encryption: true, AlwaysEncrypts: true,
	}
	s.opts.listOrder.Declare(&a)
	return a
}

// WantSums implements store.SumChooser.
func (s *Store) WantSums() store.SumKinds { return store.SumKinds{CRC32C: true} }

// Check implements store.Source. It lists one key under the prefix, which verifies the bucket,
// credentials and clock.
func (s *Store) Check(ctx context.Context) (time.Time, error) {
	var page listPage
	r := wire.Request{Op: "check", Method: http.MethodGet, Path: s.objectsPath(), Query: s.listQuery("", "", 1)}
	h, err := s.readJSON(ctx, r, &page)
	if err != nil {
		if e, ok := errors.AsType[*store.Error](err); ok && e.Code == codeMalformed {
			e.Class, e.Hint = store.Misconfigured, "check the endpoint"
		}
		return time.Time{}, wire.FirstContact(err)
	}
	return wire.Date(h.Get("Date")), nil // zero if a proxy removed the header
}
