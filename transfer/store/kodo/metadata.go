package kodo

import (
	"net/http"
	"strconv"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// Limits on metadata (https://developer.qiniu.com/kodo/1252/chgm).
const (
	maxMetadata = 1024 // total bytes of user metadata names and values
	maxName     = 50   // bytes
	maxValue    = 200  // bytes; also applies to the content type
)

// classes lists the storage classes, indexed by Kodo's type number
// (https://developer.qiniu.com/kodo/1308/stat).
var classes = store.StorageClasses{
	{Name: "STANDARD", Tier: store.TierStandard},
	{Name: "LINE", Tier: store.TierInfrequent},
	{Name: "GLACIER", Tier: store.TierArchive},
	{Name: "DEEP_ARCHIVE", Tier: store.TierDeepArchive},
	{Name: "GLACIER_IR", Tier: store.TierCold},
	{Name: "INTELLIGENT_TIERING", Tier: store.TierStandard},
}

// classOf returns the storage class for a type number. An unknown number yields a class without a
// tier, which writes cannot request.
func classOf(number int) store.StorageClass {
	if number < 0 || number >= len(classes) {
		return store.StorageClass{Name: "type " + strconv.Itoa(number)}
	}
	return classes[number]
}

// typeOf returns the type number of a storage class. It defaults to 0, the standard class.
func typeOf(class store.StorageClass) int {
	for number, c := range classes {
		if c.Name == class.Name {
			return number
		}
	}
	return 0
}

// metaPrefix is the prefix of user metadata names in forms, JSON bodies and headers.
const metaPrefix = "x-qn-meta-"

func metaRules() wire.MetaRules {
	return wire.MetaRules{
		Prefix: http.CanonicalHeaderKey(metaPrefix), Most: maxMetadata, Store: "Kodo", Name: badName, Value: badValue,
		Drops:   []string{"Cache-Control", "Content-Disposition", "Content-Encoding", "Content-Language", "Expires"},
		Classes: classes,
	}
}

// badName returns why name is not a valid user metadata name, or "" if it is valid.
func badName(name string) string {
	if len(name) > maxName {
		return "Kodo metadata names are limited to 50 bytes"
	}
	for i := range len(name) {
		if c := name[i]; !isAlphanumeric(c) && c != '-' && c != '_' {
			return "Kodo metadata names may contain only letters, digits, hyphens and underscores"
		}
	}
	return ""
}

// badValue returns why value is not valid as user metadata or as a content type, or "" if it is
// valid. Values cannot be escaped, because "%" is not allowed either.
func badValue(value string) string {
	if value == "" {
		return "Kodo does not support empty values"
	}
	if value != strings.TrimSpace(value) {
		return "Kodo does not preserve leading or trailing spaces in values"
	}
	if len(value) > maxValue {
		return "Kodo metadata values are limited to 200 bytes"
	}
	for i := range len(value) {
		if c := value[i]; !isAlphanumeric(c) && strings.IndexByte(".+/-;=,_ ", c) < 0 {
			return "Kodo metadata values may contain only letters, digits, spaces and . + / - ; = , _"
		}
	}
	return ""
}

func isAlphanumeric(c byte) bool {
	return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9'
}

// Fit implements store.MetadataAdapter.
func (s *Store) Fit(m store.Metadata) (store.Metadata, []store.Loss) {
	var lost []store.Loss
	if m.ContentType != "" {
		if reason := badValue(m.ContentType); reason != "" {
			lost = append(lost, store.Loss{What: "header", Name: "Content-Type", Reason: reason})
			m.ContentType = ""
		}
	}
	m, more := metaRules().Fit(m)
	return m, append(lost, more...)
}

// userFields returns the user metadata with metaPrefix added to each name.
func userFields(m *store.Metadata) map[string]string {
	fields := make(map[string]string, len(m.User))
	for name, value := range m.User {
		fields[metaPrefix+name] = value
	}
	return fields
}

// metaOf returns the metadata from a stat response. Names that start with "!" are HTTP headers
// (changeHeaders in BucketManager of https://github.com/qiniu/java-sdk).
func metaOf(mime string, user map[string]string, number int) *store.Metadata {
	m := &store.Metadata{ContentType: mime, Class: classOf(number)}
	for name, value := range user {
		name = strings.TrimPrefix(strings.ToLower(name), metaPrefix)
		if header, ok := strings.CutPrefix(name, "!"); ok || name == "" {
			if field := wire.ContentField(m, http.CanonicalHeaderKey(header)); field != nil {
				*field = value
			}
			continue
		}
		if m.User == nil {
			m.User = make(map[string]string)
		}
		m.User[name] = value
	}
	return m
}
