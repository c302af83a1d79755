package oss

import (
	"context"
	"net/url"
	"time"

	sdk "github.com/aliyun/alibabacloud-oss-go-sdk-v2/oss"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// Limits of OSS, https://www.alibabacloud.com/help/en/oss/product-overview/limits.
const (
	maxKey      = 1023      // bytes
	minPartSize = 100 << 10 // bytes; the last part may be smaller
	maxPartSize = 5 << 30   // bytes; also the limit for a single Put
	maxCopySize = 1 << 30   // bytes; OSS copies larger objects in one request only in some cases
	maxParts    = 10000
	maxMetadata = 8 << 10 // total bytes of user metadata names and values
	pageSize    = 1000    // keys, uploads or parts per page
)

// Store is a bucket, or a prefix within one. It implements store.Destination and the optional
// interfaces MultipartUploader, Copier, SumChooser, SingleObjectSource, Renewer, MetadataAdapter,
// TagACLReader and Restorer.
type Store struct {
	wire.Base
	wire.Account
	wire.XMLBucket
	writes wire.WritePolicy
	opts   options
	role   store.Role
	base   url.URL // the bucket's URL
	api    *sdk.Client
	signer signer
	sums   sumState
}

var _ store.VersionDestination = (*Store)(nil)

var markerHeaders = wire.MarkerHeaders{IsMarker: "X-Oss-Delete-Marker", VersionID: featureHeaders.VersionID}

// Provider describes this store for a store.Registry. Bucket names are globally unique
// (https://www.alibabacloud.com/help/en/oss/user-guide/bucket-naming-conventions).
func Provider() store.Provider {
	return store.Provider{
		Open: Open, Validate: Validate, Options: Options(), ListBuckets: listBuckets, LocateRegion: locateRegion,
		Namespace: store.GlobalNamespace(".aliyuncs.com"),
	}
}

// Open opens the store that cfg describes. It sends no requests.
func Open(_ context.Context, cfg store.Config) (store.Destination, error) { return open(cfg) }

func open(cfg store.Config) (*Store, error) { return openBy(cfg, keyFinder()) }

func openBy(cfg store.Config, finder wire.KeyFinder) (*Store, error) {
	opts, err := parseOptions(cfg.Location)
	if err != nil {
		return nil, err
	}
	if opts.profile != "" {
		if err := cfg.Guard.CheckProfile(variableProfile); err != nil {
			return nil, err
		}
	}
	finder.Configured = func(with wire.KeyServices) wire.FoundKeys { return configuredKeys(with, opts.profile) }
	base, err := wire.NewBase(cfg)
	if err != nil {
		return nil, err
	}
	s := &Store{
		Base: base, opts: opts, role: cfg.Role,
		base: wire.BucketURL(opts.endpoint, cfg.Location.Bucket, opts.pathStyle, opts.bound), api: newSDK(),
		signer: signer{bucket: cfg.Location.Bucket, region: opts.signingRegion, v1: opts.v1},
	}
	s.Bind(finder, s.Client, s.base, cfg.Guard)
	s.Files = cfg.CredentialFiles
	s.Watch(s.Client, nil) // OSS explains the rejection of a HEAD request in a header
	if err := s.Renew(context.Background(), cfg.Credentials); err != nil {
		return nil, err
	}
	s.Calls, s.Describe, s.Look = s.caller(), s.objectOf, s.statObject
	s.XMLBucket = wire.NewXMLBucket(s, &s.Base, markerHeaders)
	s.Pages = wire.Listing{PageSize: pageSize, Fetch: s.listPage, Object: s.listed, Order: opts.listOrder}
	s.writes.Dialect, s.writes.Options = writeDialect(), opts.writes
	s.sums.etagOpaque.Store(cfg.Role == store.RoleDestination && s.writes.Dialect.UsesKMS(opts.writes))
	s.Parts = wire.PartLimits{Smallest: minPartSize, Largest: maxPartSize, Most: maxParts}
	return s, nil
}

// Abilities returns the capabilities of an OSS store.
func (s *Store) Abilities() store.Capabilities {
	a := store.Capabilities{
		Scheme: "oss", ConditionalCreate: s.opts.forbidOverwrite, Pinned: true, Metadata: true, ModTimeUnit: time.Second, MaxKey: maxKey,
		Sums: []string{"crc64ecma", "md5"}, Classes: classes(), Tags: true, Access: true, Encryption: true,
	}
	s.opts.listOrder.Declare(&a)
	return a
}

func userMetadata() wire.MetaRules {
	// The naming rules are at https://help.aliyun.com/en/oss/user-guide/0011-00000004.
	return wire.MetaRules{Prefix: "X-Oss-Meta-", Most: maxMetadata, Store: "OSS", Name: wire.PlainNames("OSS")}
}

// Check implements store.Source. It lists one key under the prefix, which verifies the bucket,
// credentials, region and clock.
func (s *Store) Check(ctx context.Context) (time.Time, error) {
	return s.Probe(ctx, s.listQuery("", "", 1), wire.CheckPage)
}

// variableNoRole is the environment variable that disables instance roles.
const variableNoRole = "ALIBABA_CLOUD_ECS_METADATA_DISABLED"

// keyFinder returns a KeyFinder that uses the same sources as Alibaba Cloud's tools
// (https://aliyun.github.io/elastic-compute-control-cli/docs/credentials/ecs-ram-role). The
// machine's owner can also configure a credential process.
func keyFinder() wire.KeyFinder {
	return wire.KeyFinder{
		Variables: [][]string{
			{"OSS_ACCESS_KEY_ID", "OSS_ACCESS_KEY_SECRET", "OSS_SESSION_TOKEN"},
			{"ALIBABA_CLOUD_ACCESS_KEY_ID", "ALIBABA_CLOUD_ACCESS_KEY_SECRET", "ALIBABA_CLOUD_SECURITY_TOKEN"},
		},
		Program: "OSS_CREDENTIAL_PROCESS", Role: "ALIBABA_CLOUD_ECS_METADATA", NoRole: variableNoRole,
		Hosts: []string{vendorDomain}, IsStorage: storageHost.MatchString,
		Service: wire.RoleService{
			Base: "http://100.100.100.200", Path: "/latest/meta-data/ram/security-credentials/", Session: "X-Aliyun-Ecs-Metadata-Token",
			Here: wire.RunsOn("Alibaba Cloud"),
		},
		Identity: wire.WebIdentity{
			Role: "ALIBABA_CLOUD_ROLE_ARN", Provider: "ALIBABA_CLOUD_OIDC_PROVIDER_ARN", File: "ALIBABA_CLOUD_OIDC_TOKEN_FILE",
			Base: stsURL("", "", false), Ask: assumeRole,
		},
	}
}
