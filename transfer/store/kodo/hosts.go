package kodo

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// service identifies one of Kodo's APIs, each of which has its own hosts.
type service int

// Kodo's services.
const (
	ofBuckets  service = iota // uc: looks up a bucket's region and domains
	ofUploads                 // up: uploads
	ofObjects                 // rs: stat, copy and delete
	ofListings                // rsf: listings
	services
)

// hostOfBuckets is the uc host, which serves buckets in all regions (see DefaultBucketHosts in
// storagev2/http_client of Qiniu's SDK).
const hostOfBuckets = "uc.qiniuapi.com"

// pathLookup is the path of the request for a bucket's region and hosts.
const pathLookup = "/v4/query"

// hosts holds the base URL of each service. With a custom endpoint, they are all the same.
type hosts [services]*url.URL

// bucketInfo is the result of looking up a bucket.
type bucketInfo struct {
	region string
	hosts  hosts
	source *url.URL // the bucket's origin domain; nil if it has none
}

// domain is the host from which objects are downloaded.
type domain struct {
	url.URL
	// source is set for the origin domain that Kodo gives every bucket. Reads from it are signed
	// even if the bucket is public (see iqshell/storage/object/download/url.go in Qiniu's qshell).
	// Its responses use the QETag as their ETag (get_downloader.go in qshell compares the two).
	source bool
}

// serviceHosts lists the hosts of one service.
type serviceHosts struct {
	Domains []string `json:"domains"`
}

// bucketRegion describes one region in which a bucket is stored.
type bucketRegion struct {
	Region  string       `json:"region"`
	Uploads serviceHosts `json:"up"`
	Objects serviceHosts `json:"rs"`
	Lists   serviceHosts `json:"rsf"`
	Source  serviceHosts `json:"io_src"`
}

// host returns the first valid host, or nil. A host name without a scheme gets the given one, which
// should be the scheme of the uc host.
func (v *serviceHosts) host(scheme string) *url.URL { return firstHost(v.Domains, scheme) }

func firstHost(names []string, scheme string) *url.URL {
	for _, name := range names {
		if strings.HasPrefix(name, ".") || strings.HasPrefix(name, "*") {
			continue // a wildcard domain
		}
		if !strings.Contains(name, "://") {
			name = scheme + "://" + name
		}
		if u, err := wire.ParseHost("domain", name, "https://host"); err == nil {
			return u
		}
	}
	return nil
}

// ask looks up the bucket's region and hosts, and caches the result (see storagev2/region/query.go
// in Qiniu's SDK). If the bucket is in several regions, it uses the configured one, or else the
// first.
func (s *Store) ask(ctx context.Context) (*bucketInfo, error) {
	if t := s.info.Load(); t != nil {
		return t, nil
	}
	const op = "find the bucket"
	var doc struct {
		Hosts []bucketRegion `json:"hosts"`
	}
	query := "ak=" + wire.EscapeQuery(s.creds.Load().AccessKey) + "&bucket=" + wire.EscapeQuery(s.Bucket)
	r := wire.Request{Op: op, Method: http.MethodGet, Path: pathLookup, Query: query}
	if _, err := s.api[ofBuckets].Read(ctx, r, &doc); err != nil {
		return nil, err
	}
	if len(doc.Hosts) == 0 {
		return nil, &store.Error{Op: op, Class: store.Misconfigured, Hint: hintRegion, Err: errors.New("no region was returned for the bucket")}
	}
	at := &doc.Hosts[max(0, slices.IndexFunc(doc.Hosts, func(h bucketRegion) bool { return h.Region == s.opts.region }))]
	scheme := s.opts.hosts[ofBuckets].Scheme
	t := &bucketInfo{region: at.Region, source: at.Source.host(scheme), hosts: hosts{
		ofBuckets: s.opts.hosts[ofBuckets], ofUploads: at.Uploads.host(scheme), ofObjects: at.Objects.host(scheme), ofListings: at.Lists.host(scheme),
	}}
	s.info.Store(t)
	return t, nil
}

// PublicByACL implements store.PublicInspector (see GetBucketInfo in storage/uc.go of Qiniu's SDK).
func (s *Store) PublicByACL(ctx context.Context) (bool, error) {
	doc := struct{ Private int }{Private: 1}
	r := wire.Request{Op: "get bucket info", Method: http.MethodPost, Path: "/v2/bucketInfo", Query: "bucket=" + wire.EscapeQuery(s.Bucket)}
	_, err := s.api[ofBuckets].Read(ctx, r, &doc)
	return doc.Private == 0, err
}

// hostOf returns the host of a service. If the location does not determine it, hostOf looks up the
// bucket.
func (s *Store) hostOf(ctx context.Context, of service) (*url.URL, error) {
	if u := s.opts.hosts[of]; u != nil {
		return u, nil
	}
	t, err := s.ask(ctx)
	if err != nil {
		return nil, wire.FirstContact(err)
	}
	if t.hosts[of] == nil {
		err := fmt.Errorf("some of the Kodo API hosts are missing for region %q", wire.Truncate(t.region, 50))
		return nil, &store.Error{Op: "find the bucket", Class: store.Misconfigured, Hint: hintRegion, Err: err}
	}
	return t.hosts[of], nil
}

// place returns a value that identifies the bucket's region, or "" if the region is not known yet.
func (s *Store) place() string {
	region := s.opts.region
	if t := s.info.Load(); t != nil {
		region = t.region
	}
	if region == "" && s.opts.hosts[ofObjects] == nil {
		return ""
	}
	return s.opts.hosts[ofBuckets].String() + " " + region
}

// domainOf returns the download domain: the one in the location, or else the bucket's origin
// domain. If the origin domain is unusable, it returns the first domain bound to the bucket
// (https://developer.qiniu.com/kodo/3949/get-the-bucket-space-domain).
//
// The origin domain is unusable in two cases. Private installations have none, and may reject the
// lookup with 401. And no TLS certificate covers the origin domain of a bucket whose name contains
// dots.
func (s *Store) domainOf(ctx context.Context) (*domain, error) {
	if d := s.domain.Load(); d != nil {
		return d, nil
	}
	t, err := s.ask(ctx)
	if class := store.ClassOf(err); err != nil && class != store.NotFound && class != store.Permanent && class != store.Auth {
		return nil, wire.FirstContact(err)
	}
	if t != nil && t.source != nil && !uncertified(t.source, s.Bucket) {
		d := &domain{URL: *t.source, source: true}
		s.domain.Store(d)
		return d, nil
	}
	const op = "find a domain"
	var names []string
	r := wire.Request{Op: op, Method: http.MethodGet, Path: "/v2/domains", Query: "tbl=" + wire.EscapeQuery(s.Bucket)}
	if _, err := s.api[ofBuckets].Read(ctx, r, &names); err != nil {
		return nil, wire.FirstContact(err)
	}
	u := firstHost(names, s.opts.hosts[ofBuckets].Scheme)
	if u == nil {
		return nil, &store.Error{
			Op: op, Class: store.Misconfigured, Hint: "bind a domain to the bucket, or specify one with domain=...",
			Err: fmt.Errorf("bucket %q has no download domain", s.Bucket),
		}
	}
	d := &domain{URL: *u}
	s.domain.Store(d)
	return d, nil
}

// uncertified reports whether an origin domain has too many labels to match a wildcard certificate
// (RFC 6125, section 6.4.3).
func uncertified(source *url.URL, bucket string) bool {
	return source.Scheme == "https" && strings.Contains(bucket, ".") && strings.HasPrefix(source.Hostname(), bucket+".")
}
