package wire

import (
	"bytes"
	"context"
	"encoding/json"
	"encoding/xml"
	"net/http"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// FeatureHeaders names, in canonical form, the response headers that reveal an object's
// store.Features. A name is empty if the vendor has no such header.
type FeatureHeaders struct{ VersionID, RetainUntil, LegalHold, EventHold, Redirect, TagCount string }

// Read returns the features that the headers of a GET or HEAD response reveal.
func (f FeatureHeaders) Read(h http.Header) store.Features {
	get := func(name string) string { return Field(h, name) }
	version, hold, tags := get(f.VersionID), get(f.LegalHold), get(f.TagCount)
	// Some servers send the version "null" for buckets that never had versioning.
	return store.FeatureVersions.If(version != "" && version != "null") |
		store.FeatureRetention.If(IsRetained(get(f.RetainUntil))) |
		store.FeatureLegalHold.If(strings.EqualFold(hold, "on") || strings.EqualFold(hold, "true")) |
		store.FeatureEventHold.If(IsEventHold(get(f.EventHold))) |
		store.FeatureRedirect.If(get(f.Redirect) != "") |
		store.FeatureTags.If(tags != "" && tags != "0")
}

// IsEventHold reports whether the status of an event hold, which may be "", shows one in force. An unknown
// status counts as such.
func IsEventHold(status string) bool { return status != "" && !strings.EqualFold(status, "off") }

// IsRetained reports whether a retain-until date is set and has not passed. A date in an unknown
// format counts as set.
func IsRetained(until string) bool {
	if until == "" {
		return false
	}
	date, err := time.Parse(time.RFC3339, until)
	if err != nil {
		date, err = http.ParseTime(until)
	}
	return err != nil || date.After(time.Now())
}

// bucketSetting is the union of the documents in which S3, OSS, COS and BOS return a bucket's
// versioning, lock and website configuration. BOS uses JSON, and the others use XML.
type bucketSetting struct {
	Versioning string `xml:"Status" json:"status"`

	ObjectLock    string `xml:"ObjectLockEnabled" json:"-"`
	ObjectWORM    string `xml:"ObjectWormEnabled" json:"-"`
	RetentionDays int    `xml:"RetentionPeriodInDays" json:"retentionDays"`

	Index       string     `xml:"IndexDocument>Suffix" json:"index"`
	RedirectAll string     `xml:"RedirectAllRequestsTo>HostName" json:"-"`
	Rules       []struct{} `xml:"RoutingRules>RoutingRule" json:"-"`
}

func (s *bucketSetting) features() store.Features {
	enabled := func(status string) bool { return strings.EqualFold(status, "enabled") }
	// A bucket keeps its history while versioning is suspended.
	return store.FeatureVersions.If(enabled(s.Versioning) || strings.EqualFold(s.Versioning, "suspended")) |
		(store.FeatureRetention | store.FeatureLegalHold).If(enabled(s.ObjectLock)) |
		store.FeatureRetention.If(enabled(s.ObjectWORM) || s.RetentionDays > 0) |
		store.FeatureRedirect.If(s.Index != "" || s.RedirectAll != "" || len(s.Rules) > 0)
}

// ReadBucketFeatures implements store.BucketInspector for S3 and similar APIs. It calls get with
// the query of each bucket subresource, beginning with the one for versioning.
func ReadBucketFeatures(
	get func(query string) (*http.Response, error), versioning string, others ...string,
) (found store.Features, versioningHidden bool) {
	found, err := readBucketSetting(get, versioning)
	versioningHidden = store.ClassOf(err) == store.Auth
	for _, query := range others {
		// the server also returns an error if the setting is absent
		more, _ := readBucketSetting(get, query)
		found |= more
	}
	return found, versioningHidden
}

func readBucketSetting(get func(query string) (*http.Response, error), query string) (store.Features, error) {
	resp, err := get(query)
	if err != nil {
		return 0, err
	}
	data, err := ReadDocument(resp)
	if err != nil {
		return 0, err
	}
	unmarshal := xml.Unmarshal
	if bytes.HasPrefix(bytes.TrimSpace(data), []byte("{")) {
		unmarshal = json.Unmarshal
	}
	var setting bucketSetting
	if err := unmarshal(data, &setting); err != nil {
		return 0, err
	}
	return setting.features(), nil
}

// BucketGetter returns a function for ReadBucketFeatures that sends its requests through c.
func (c *Caller) BucketGetter(ctx context.Context) func(query string) (*http.Response, error) {
	return func(query string) (*http.Response, error) {
		return c.Do(ctx, Request{Op: "get bucket setting", Method: http.MethodGet, Bucket: true, Query: query})
	}
}
