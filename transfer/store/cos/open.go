package cos

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	sdk "github.com/tencentyun/cos-go-sdk-v5"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// Limits of COS, https://www.tencentcloud.com/document/product/436/14518.
const (
	maxKey      = 850     // bytes
	minPartSize = 1 << 20 // bytes; the last part may be smaller
	maxPartSize = 5 << 30 // bytes; also the limit for a single Put or Copy
	maxParts    = 10000
	pageSize    = 1000 // keys, uploads or parts per page
)

// Store is a bucket, or a prefix within one. It implements store.Destination and the optional
// interfaces MultipartUploader, Copier, SumChooser, SingleObjectSource, Renewer, MetadataAdapter,
// TagACLReader and Restorer.
type Store struct {
	wire.Base
	wire.Account
	wire.XMLBucket
	writes     wire.WritePolicy
	opts       options
	base       url.URL // the bucket's URL
	api        *sdk.Client
	etagOpaque atomic.Bool // set once a response shows that ETags may not be MD5s
}

var _ store.VersionDestination = (*Store)(nil)

var markerHeaders = wire.MarkerHeaders{IsMarker: "X-Cos-Delete-Marker", VersionID: featureHeaders.VersionID}

// Provider describes this store for a store.Registry. Bucket names are globally unique, because
// they include the APPID.
func Provider() store.Provider {
	return store.Provider{
		Open: Open, Validate: Validate, Options: Options(), ListBuckets: listBuckets, LocateRegion: locateRegion,
		Namespace: store.GlobalNamespace(".myqcloud.com", ".tencentcos.cn"),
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
	base, err := wire.NewBase(cfg)
	if err != nil {
		return nil, err
	}
	s := &Store{Base: base, opts: opts, base: wire.BucketURL(opts.endpoint, cfg.Location.Bucket, opts.pathStyle, opts.bound), api: newSDK()}
	s.Bind(finder, s.Client, s.base, cfg.Guard)
	s.Files = cfg.CredentialFiles
	s.Watch(s.Client, s.Check)
	if err := s.Renew(context.Background(), cfg.Credentials); err != nil {
		return nil, err
	}
	s.Calls, s.Describe, s.Look = s.caller(), s.objectOf, s.statObject
	s.XMLBucket = wire.NewXMLBucket(s, &s.Base, markerHeaders)
	s.Pages = wire.Listing{PageSize: pageSize, Fetch: s.listPage, Object: s.listed, Order: opts.listOrder}
	s.writes.Dialect, s.writes.Options = writeDialect(), opts.writes
	s.etagOpaque.Store(cfg.Role == store.RoleDestination && s.writes.Dialect.UsesKMS(opts.writes))
	s.Parts = wire.PartLimits{Smallest: minPartSize, Largest: maxPartSize, Most: maxParts}
	return s, nil
}

// Abilities returns the capabilities of a COS store.
func (s *Store) Abilities() store.Capabilities {
	a := store.Capabilities{
		Scheme: "cos", ConditionalCreate: true, Pinned: true, Metadata: true,
		ModTimeUnit: time.Second, MaxKey: maxKey,
		Sums: []string{"crc64ecma", "md5"}, Classes: s.classes(), Tags: true, Access: true, Encryption: true,
	}
	s.opts.listOrder.Declare(&a)
	return a
}

// Check implements store.Source. It lists one key under the prefix, which verifies the bucket,
// credentials, region and clock.
func (s *Store) Check(ctx context.Context) (time.Time, error) {
	clock, err := s.Probe(ctx, wire.ListV1Query(s.Prefix, "", 1), wire.CheckPage)
	return clock, s.addRegionHint(ctx, err)
}

// keyFinder returns a KeyFinder that uses the same sources as Tencent's tools and SDKs. The COS_
// variables come from its COS examples, and the TENCENTCLOUD_ variables are common to all its
// products. Instance roles are described at https://cloud.tencent.com/document/product/213/4934.
// The machine's owner can also configure a credential process.
func keyFinder() wire.KeyFinder {
	return wire.KeyFinder{
		Variables: [][]string{
			{"COS_SECRET_ID", "COS_SECRET_KEY", "COS_SESSION_TOKEN"},
			{"COS_SECRETID", "COS_SECRETKEY", "COS_TOKEN"},
			{"TENCENTCLOUD_SECRET_ID", "TENCENTCLOUD_SECRET_KEY", "TENCENTCLOUD_TOKEN", "TENCENTCLOUD_SECURITY_TOKEN"},
		},
		Program: "COS_CREDENTIAL_PROCESS", Role: "COS_CVM_ROLE", Hosts: []string{vendorDomain, newDomain}, IsStorage: isStorageHost,
		Service: wire.RoleService{
			Base: "http://metadata.tencentyun.com", Path: "/latest/meta-data/cam/security-credentials/", Here: wire.RunsOn("Tencent Cloud"),
		},
		Identity: wire.WebIdentity{
			Role: "TKE_ROLE_ARN", Provider: "TKE_PROVIDER_ID", File: "TKE_WEB_IDENTITY_TOKEN_FILE",
			Base: "https://sts.tencentcloudapi.com", Ask: assumeRole,
		},
	}
}

// assumeRole builds the request for a role's temporary credentials
// (https://www.tencentcloud.com/document/product/1150/49454). The request is not signed, because
// the identity token authenticates it.
func assumeRole(base string, who wire.Identity) (*http.Request, error) {
	document, err := json.Marshal(map[string]string{
		"RoleArn": who.Role, "ProviderId": who.Provider, "WebIdentityToken": who.Token, "RoleSessionName": wire.SessionName,
	})
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequest(http.MethodPost, base+"/", bytes.NewReader(document))
	if err != nil {
		return nil, err
	}
	for name, value := range map[string]string{
		"Authorization": "SKIP", "Content-Type": "application/json", "X-TC-Action": "AssumeRoleWithWebIdentity", "X-TC-Version": "2018-08-13",
		"X-TC-Region": cmp.Or(os.Getenv("TKE_REGION"), "ap-guangzhou"), "X-TC-Timestamp": strconv.FormatInt(who.Now.Unix(), 10),
	} {
		req.Header.Set(name, value)
	}
	return req, nil
}
