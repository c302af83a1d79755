package wire

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// addition describes what a header that a server added implies about the stored one.
type addition uint8

const (
	unstored  addition = iota // the object has no such header
	defaulted                 // the object has no such header, or one with the same value
	forced                    // the object may have any value, or none
)

// addedHeader is a content header that a vendor adds to its responses.
type addedHeader struct {
	name    string
	kind    addition
	matches func(value string, h http.Header) bool // recognizes an added value; nil matches all
}

// addingVendor describes the headers that one vendor adds.
type addingVendor struct {
	store string // the MetaRules.Store of a provider whose responses need no sign; may be empty
	// signs identify the vendor's responses in any API and under any host name. Each is a header, as
	// "Name" or "Name: value".
	signs []string
	adds  []addedHeader
}

var forcedDownload = []addedHeader{{"Content-Disposition", forced, oneOf("attachment")}}

// addingVendors lists the vendors whose responses differ from the stored headers. Amazon and Azure add
// none. TestAddedHeaders in test/matrix runs jobs against each entry.
var addingVendors = [...]addingVendor{
	// The default domains of COS (https://www.tencentcloud.com/document/product/436/57456) and OSS
	// (https://www.alibabacloud.com/help/en/oss/user-guide/0048-00000101). The S3 API of COS renames the
	// sign.
	{signs: []string{"X-Cos-Force-Download: true", "X-Oss-Force-Download: true", "X-Amz-Force-Download: true"}, adds: forcedDownload},
	// The default domains of OBS force downloads too, and we believe that they use the same value
	// (https://support.huaweicloud.com/intl/en-us/usermanual-obs/obs_03_0032.html).
	{signs: []string{"Server: OBS", "X-Obs-Request-Id"}, adds: forcedDownload},
	// https://cloud.google.com/storage/docs/metadata#cache-control
	{store: "Cloud Storage", signs: []string{"X-Goog-Generation", "X-Goog-Hash", "X-Guploader-Uploadid"}, adds: []addedHeader{
		{"Cache-Control", defaulted, oneOf("private, max-age=0", "public, max-age=3600")},
		{"Expires", unstored, nil},
	}},
	// https://cloud.baidu.com/doc/BOS/s/Ikc5nv3wc
	{store: "BOS", signs: []string{"Server: BceBos", "X-Bce-Request-Id"}, adds: []addedHeader{
		{"Expires", unstored, func(value string, h http.Header) bool {
			return (Date(value).Sub(Date(Field(h, "Date"))) - 72*time.Hour).Abs() <= 2*time.Second
		}},
	}},
	// Kodo's defaults, as in the responses that its users have published. They always come together. We
	// do not know whether its S3 API sends them.
	{store: "Kodo", signs: []string{"X-Reqid"}, adds: []addedHeader{
		{"Content-Disposition", defaulted, func(value string, _ http.Header) bool { return kodoDisposition.MatchString(value) }},
		{"Cache-Control", defaulted, func(value string, h http.Header) bool {
			return value == "public, max-age=31536000" && Field(h, "Content-Disposition") != ""
		}},
	}},
	// Kodo's download domain may be a CDN with caching rules of its own.
	{store: "Kodo", adds: []addedHeader{{"Cache-Control", defaulted, nil}, {"Expires", forced, nil}}},
	// USS cannot store these.
	{store: "USS", adds: []addedHeader{
		{"Content-Encoding", unstored, nil}, {"Content-Language", unstored, nil}, {"Expires", unstored, nil},
	}},
}

var kodoDisposition = lazyre.New(`^inline; filename="[^"]*"(; filename\*=utf-8'.*)?$`)

func oneOf(values ...string) func(string, http.Header) bool {
	return func(value string, _ http.Header) bool { return slices.Contains(values, value) }
}

// sent reports whether a response to the named provider comes from the vendor.
func (v *addingVendor) sent(h http.Header, provider string) bool {
	return v.store != "" && v.store == provider || slices.ContainsFunc(v.signs, func(sign string) bool {
		name, want, _ := strings.Cut(sign, ": ")
		have := Field(h, name)
		return have != "" && (want == "" || strings.EqualFold(have, want))
	})
}

// StoredHeaders returns the content headers of a response, without those that the server may have added.
// provider is a MetaRules.Store, or "" for any web server.
func StoredHeaders(h http.Header, provider string) *store.Metadata {
	m := &store.Metadata{}
	for i, field := range contentFields(m) {
		*field = Field(h, contentHeaders[i])
	}
	for i := range addingVendors {
		vendor := &addingVendors[i]
		for _, added := range vendor.adds {
			field := ContentField(m, added.name)
			if *field == "" || !vendor.sent(h, provider) || added.matches != nil && !added.matches(*field, h) {
				continue
			}
			if m.Unknown == nil && added.kind != unstored {
				m.Unknown = map[string]string{}
			}
			switch added.kind {
			case defaulted:
				m.Unknown[added.name] = *field
			case forced:
				m.Unknown[added.name] = ""
			}
			*field = ""
		}
	}
	return m
}

// ContentField returns the field of m for a header's canonical name, or nil if there is none.
func ContentField(m *store.Metadata, name string) *string {
	if i := slices.Index(contentHeaders[:], name); i >= 0 {
		return contentFields(m)[i]
	}
	return nil
}
