package s3

import (
	"bytes"
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"strings"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/feature/ec2/imds"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go/logging"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// Limits of S3, https://docs.aws.amazon.com/AmazonS3/latest/userguide/qfacts.html and
// UsingMetadata.html.
const (
	maxKey      = 1024    // bytes
	minPartSize = 5 << 20 // bytes; the last part may be smaller
	maxPartSize = 5 << 30 // bytes; also the limit for a single Put or Copy
	maxParts    = 10000
	maxMetadata = 2 << 10 // total bytes of user metadata names and values
	pageSize    = 1000    // keys, uploads or parts per page
)

// defaultRegion is the signing region that servers without regions expect.
const defaultRegion = "us-east-1"

// Store is a bucket, or a prefix within one. It implements store.Destination and the optional
// interfaces MultipartUploader, Copier, SumChooser, SingleObjectSource, Renewer, MetadataAdapter,
// TagACLReader and Restorer.
type Store struct {
	bucket string
	prefix string // "" or ending in "/"
	path   string // the location's path, unmodified
	region string // the configured region; see route

	route atomic.Pointer[route]
	// routeChecked is set once a response has confirmed the route, or would have corrected it.
	routeChecked atomic.Bool
	server       atomic.Pointer[serverFacts] // nil before the first response
	addressing   addressing

	base   url.URL // the bucket's URL in the configured region
	client *wire.Client
	api    *s3.Client
	creds  *keyring
	clock  wire.Clock
	now    func() time.Time // clock.Now, except in tests
	sums   sumState
	reads  readState
	// conditions tracks whether the endpoint supports conditional writes.
	conditions conditions
	noted      notedWorkarounds
	parts      partRules
	trials     trialState

	anonymous, requesterPays bool
	// keepsDots is set if the server is known to treat "." and ".." in keys literally.
	keepsDots bool
	listOrder wire.ListOrder
	aws       bool // the endpoint is Amazon S3 itself
	// plain is set if a write without a storage class means STANDARD. The vendors listed in
	// dialects use a per-bucket default instead.
	plain     bool
	keepsTags bool
	metadata  metadataListings
	classes   classes
	offered   store.StorageClasses // the storage classes, cached because Abilities is called often

	writes     wire.WritePolicy
	ignoresSSE atomic.Bool // set once the server has failed to confirm the sse option
	// encryptsUploads is set once any response of a multipart upload has confirmed its encryption.
	encryptsUploads atomic.Bool
	// wroteEncrypted and wroteKMS are set once the response to a write has shown any encryption, or KMS.
	wroteEncrypted, wroteKMS atomic.Bool
	// customerKey holds the headers for SSE-C, or is nil.
	customerKey http.Header
	// refusesTagging is set once the server has rejected GetObjectTagging as unsupported.
	refusesTagging atomic.Bool
	// knowsTagging is set once the server has shown that it does not ignore the query "tagging".
	knowsTagging atomic.Bool

	identity identity
	cfg      store.Config
}

// identity holds the settings, other than credentials, that two stores must share for a server-side
// copy.
type identity struct{ endpoint, region, profile, role string }

// Provider describes this store for a store.Registry.
func Provider() store.Provider {
	return store.Provider{
		Open: Open, Validate: Validate, Options: Options(), ListBuckets: listBuckets, LocateRegion: locateRegion,
		CustomerKeys: true,
	}
}

// Open opens the store that cfg describes. It reads the AWS configuration, but sends no requests.
func Open(ctx context.Context, cfg store.Config) (store.Destination, error) {
	return open(ctx, cfg)
}

func open(ctx context.Context, cfg store.Config) (*Store, error) {
	opts, err := parseOptions(cfg.Location)
	if err != nil {
		return nil, err
	}
	if opts.anonymous && cfg.Credentials != (store.Credentials{}) {
		return nil, &store.Error{Op: "open", Class: store.Misconfigured, Err: errors.New("anonymous=true cannot be used with an access key")}
	}
	if cfg.Location.Scheme != "s3" && !opts.anonymous && cfg.Credentials == (store.Credentials{}) {
		// The default chain finds AWS credentials, which other vendors do not accept.
		return nil, &store.Error{Op: "open", Class: store.Misconfigured,
			Err: fmt.Errorf("%w: %s URLs need an access key and a secret key", store.ErrNoCredentials, cfg.Location.Scheme)}
	}
	conf, err := loadConfig(ctx, cfg, opts)
	if err != nil {
		return nil, configError("open", opts, err)
	}
	if !cfg.SelfContained || opts.profile != "" {
		warnOfPluginEndpoint(cfg.Diagnostics.Log, opts)
	}
	buildable, ok := conf.HTTPClient.(*awshttp.BuildableClient)
	if !ok {
		return nil, &store.Error{Op: "open", Class: store.Misconfigured, Err: fmt.Errorf("load AWS configuration: unexpected HTTP client %T", conf.HTTPClient)}
	}
	ring := &keyring{}
	transport := buildable.GetTransport()
	transport.DialContext = wire.DialStore // the SDK fetches credentials with its own dialer
	transport.DialTLSContext = nil         // may have been set for token services
	client, err := wire.NewStoreClient(transport, cfg)
	if err != nil {
		return nil, err
	}
	client.SendDirectly()
	s := &Store{
		bucket: cfg.Location.Bucket, path: cfg.Location.Path, prefix: wire.Folder(cfg.Location.Path), region: conf.Region,
		client: client,
		creds:  ring, cfg: cfg,
		listOrder: opts.listOrder, parts: opts.parts,
		anonymous: opts.anonymous, requesterPays: opts.requesterPays,
		conditions: conditions{first: newConnectingGate(client)},
		reads:      readState{first: newConnectingGate(client), pinned: newProbeGate()},
		sums:       sumState{first: newConnectingGate(client), parts: newProbeGate(), bare: newProbeGate()},
	}
	s.now = s.clock.Now
	s.addressing.explicit = opts.pathStyle != nil
	s.writes.Dialect, s.writes.Options = writeDialect(), opts.writes
	// The parts of a resumed upload are listed before any response shows the encryption.
	s.sums.etagOpaque.Store(cfg.Role == store.RoleDestination && s.writes.Dialect.UsesKMS(opts.writes))
	if cfg.AssumeRole.ARN != "" {
		ring.assume(cfg.AssumeRole, conf, opts.endpoint, client)
	}
	ring.use(cfg, opts, conf, &s.clock)
	client.WatchKeys(ring.signing, s.Check)
	conf.Credentials = aws.AnonymousCredentials{} // see apiClient
	conf.APIOptions = nil                         // they trace requests for credentials, and s.client traces its own
	s.api = s3.NewFromConfig(conf, func(o *s3.Options) {
		o.HTTPClient = apiClient{s}
		o.Retryer = aws.NopRetryer{}
		if opts.endpoint != "" {
			// Set the endpoint only on this client, so that token exchanges still go to AWS STS.
			o.BaseEndpoint = &opts.endpoint
		}
		o.UsePathStyle = pathStyle(opts, aws.ToString(o.BaseEndpoint))
		o.RequestChecksumCalculation = aws.RequestChecksumCalculationWhenRequired
		o.ResponseChecksumValidation = aws.ResponseChecksumValidationWhenRequired
		o.DisableLogOutputChecksumValidationSkipped = true
		// The SDK requires a valid DNS label, which a region such as KS3's JR_BEIJING is not.
		o.Region = strings.ReplaceAll(o.Region, "_", "-")
	})
	endpoint := aws.ToString(s.api.Options().BaseEndpoint)
	// Check only an endpoint that the job sets. Any other endpoint is AWS or was configured by the
	// machine's owner. A proxy is checked in either case.
	ring.mayLeave = func() error {
		to := cmp.Or(s.addressing.candidate.Load(), &s.base)
		return client.CheckToken(cfg.Guard, to, trustedHosts(to, opts.endpoint)...)
	}
	if err := s.resolve(ctx); err != nil {
		return nil, err
	}
	if err := s.useCustomerKey(cfg.CustomerKey); err != nil {
		return nil, err
	}
	s.identity = identity{endpoint, s.region, opts.profile, cfg.AssumeRole.ARN}
	s.classes, s.plain, s.keepsTags = awsClasses(), true, true
	if d := opts.dialect; d != nil {
		// These vendors' S3-compatible APIs either lack tags or do not document them.
		s.classes, s.plain, s.keepsTags = d.classes, false, false
	}
	s.offered = s.classes.all()
	if v, _ := vendorOf(endpoint); v != nil {
		s.reads.gzip.Store(v.unpacks)
		s.parts = s.parts.withDefaults(v.parts)
	}
	if s.aws = isAWS(endpoint); s.aws {
		s.sums.crc64.Store(headerAccepted)
		s.sums.md5.Store(headerAccepted)
		s.sums.second.Store(headerAccepted)
		s.reads.sums.Store(sumsReported)
		s.reads.versions.Store(versionsSupported)
		s.conditions.state.Store(headerAccepted)
		s.keepsDots = true
	}
	return s, nil
}

// pathStyle reports whether to use https://endpoint/bucket/key rather than
// https://bucket.endpoint/key.
func pathStyle(opts options, endpoint string) bool {
	if opts.pathStyle != nil {
		return *opts.pathStyle
	}
	return !isAWS(endpoint) && opts.dialect == nil
}

func loadConfig(ctx context.Context, cfg store.Config, opts options) (aws.Config, error) {
	load := []func(*config.LoadOptions) error{
		config.WithHTTPClient(newBuildable(cfg, nil)),
		// the SDK would log to stderr; failures are returned as errors anyway
		config.WithLogger(logging.Nop{}),
		// The SDK needs a region for STS, although a role or a web identity does not.
		config.WithDefaultRegion(cmp.Or(amazonRegionInHost(hostOf(opts.endpoint)), defaultRegion)),
	}
	if tracer := cfg.Diagnostics.Tracer; tracer != nil {
		load = append(load, traceCredentials(tracer))
	}
	if opts.region != "" {
		load = append(load, config.WithRegion(opts.region))
	}
	if opts.profile != "" {
		load = append(load, config.WithSharedConfigProfile(opts.profile))
	}
	if !isAWS(opts.endpoint) {
		// Only AWS accepts instance role credentials, and outside AWS there may be no metadata
		// service to query.
		load = append(load, config.WithEC2IMDSClientEnableState(imds.ClientDisabled))
	}
	if opts.anonymous {
		load = append(load, config.WithCredentialsProvider(aws.AnonymousCredentials{}))
	}
	if c := cfg.Credentials; c != (store.Credentials{}) {
		load = append(load, config.WithCredentialsProvider(
			credentials.NewStaticCredentialsProvider(c.AccessKey, c.SecretKey, c.SessionToken)))
	}
	bundle := environmentBundle()
	if bundle != nil {
		// The SDK parses the whole file again unless it is given another bundle, and adds that to the pool.
		load = append(load, config.WithHTTPClient(newBuildable(cfg, bundle.roots.Clone())),
			config.WithCustomCABundle(bytes.NewReader(bundle.first)))
	}
	conf, err := config.LoadDefaultConfig(ctx, load...)
	if c, ok := conf.HTTPClient.(*awshttp.BuildableClient); err == nil && ok && bundle == nil && c.GetTransport().TLSClientConfig.RootCAs != nil {
		// A CA bundle should extend the system roots rather than replace them. Loading the system
		// roots takes 50 ms, so do it only if there is a bundle.
		if roots, missing := x509.SystemCertPool(); missing == nil {
			conf, err = config.LoadDefaultConfig(ctx, append(load, config.WithHTTPClient(newBuildable(cfg, roots)))...)
		}
	}
	if err == nil && cfg.SelfContained {
		warnOnce(cfg.Diagnostics.Log, isolate(&conf, cfg.Credentials.AccessKey, opts))
	}
	conf.Region = signingRegion(opts, conf)
	return conf, err
}

// signingRegion returns the region to sign requests for. In order of preference, it comes from the
// region option, the endpoint's host name, or the AWS configuration.
func signingRegion(opts options, conf aws.Config) string {
	region := opts.region
	if region == "" {
		endpoint := cmp.Or(opts.endpoint, aws.ToString(conf.BaseEndpoint))
		_, region = vendorOf(endpoint)
	}
	region = cmp.Or(region, conf.Region, defaultRegion)
	if region == "aws-global" { // the SDK's name for https://s3.amazonaws.com
		region = defaultRegion
	}
	return region
}

// resolve sets the bucket's URL and the first route.
func (s *Store) resolve(ctx context.Context) (err error) {
	o := s.api.Options()
	if s.base, err = s.bucketURL(ctx, aws.ToString(o.BaseEndpoint), o.Region, o.UsePathStyle); err != nil {
		return &store.Error{Op: "open", Class: store.Misconfigured, Hint: hintRegion, Err: fmt.Errorf("resolve endpoint: %w", err)}
	}
	s.route.Store(&route{host: s.base.Host, signer: signer{region: s.region}})
	return nil
}

// bucketURL returns the bucket's URL from the SDK's endpoint resolver. endpoint is "" for Amazon's
// default.
func (s *Store) bucketURL(ctx context.Context, endpoint, region string, inPath bool) (url.URL, error) {
	o := s.api.Options()
	params := s3.EndpointParameters{
		Region: &region, ForcePathStyle: &inPath,
		UseFIPS:      aws.Bool(o.EndpointOptions.UseFIPSEndpoint == aws.FIPSEndpointStateEnabled),
		UseDualStack: aws.Bool(o.EndpointOptions.UseDualStackEndpoint == aws.DualStackEndpointStateEnabled),
	}
	if endpoint != "" {
		params.Endpoint = &endpoint
	}
	if s.bucket != "" {
		params.Bucket = &s.bucket
	}
	resolved, err := o.EndpointResolverV2.ResolveEndpoint(ctx, params)
	base := resolved.URI
	base.Path, base.RawPath = strings.TrimSuffix(base.Path, "/"), ""
	return base, err
}

func userMetadata() wire.MetaRules {
	return wire.MetaRules{Prefix: "X-Amz-Meta-", Most: maxMetadata, Store: "S3"}
}

// Abilities returns the capabilities of an S3 store.
func (s *Store) Abilities() store.Capabilities {
	a := store.Capabilities{
		Scheme: "s3", Conditional: true, Pinned: true, Metadata: true, ModTimeUnit: time.Second, MaxKey: maxKey,
		Sums:    knownSums,
		Classes: s.offered, Tags: s.keepsTags, Access: true, Encryption: true,
	}
	s.listOrder.Declare(&a)
	return a
}

// Single implements store.SingleObjectSource. A path without a trailing "/" may name a single
// object.
func (s *Store) Single(ctx context.Context) (key string, ok bool, err error) {
	return wire.Single(s.path, &s.prefix, func(key string) error {
		used := s.route.Load()
		_, err := s.Stat(ctx, key)
		err = wire.Explained(ctx, err, s.Check)
		if err != nil && s.route.Load().virtual != used.virtual {
			// A response to HEAD has no error code, so only Check has found the addressing style.
			_, err = s.Stat(ctx, key)
			err = wire.Explained(ctx, err, s.Check)
		}
		return err
	})
}

// AssumeSingle implements store.SingleAssumer.
func (s *Store) AssumeSingle() (key string) {
	s.prefix, key = path.Split(s.path)
	return key
}

// Hides implements store.KeyHider. Only a write that hides an object could detect this behavior, so
// it follows from the server's software. MinIO lists it among its limits
// (https://min.io/docs/minio/linux/operations/concepts/thresholds.html#conflicting-objects), and
// test/interop observes it on both servers.
func (s *Store) Hides() store.Hiding {
	switch s.Software() {
	case store.SoftwareMinIO:
		return store.HidesChildren
	case store.SoftwareSeaweedFS:
		return store.HidesParent
	}
	return store.HidesNothing
}

// Close closes idle connections.
func (s *Store) Close() error {
	s.client.CloseIdleConnections()
	return nil
}

// Place implements store.PathBacked, because some servers store buckets and objects as directories
// and files.
func (s *Store) Place() string { return s.bucket + "/" + s.prefix }
