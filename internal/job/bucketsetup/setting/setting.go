// Package setting parses the settings of S3 buckets, adapts them to another bucket, and compares
// them by meaning. It does no I/O.
package setting

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// maxDocument is the maximum size of a document in bytes. The largest that S3 allows is a lifecycle
// configuration of 1,000 rules.
const maxDocument = 4 << 20

// formats holds the document that contains each setting, and the name of its root element.
var formats = map[string]struct {
	config store.BucketConfig
	root   string
}{
	fsm.SettingVersioning: {store.ConfigVersioning, "VersioningConfiguration"},
	fsm.SettingObjectLock: {store.ConfigObjectLock, "ObjectLockConfiguration"},
	fsm.SettingRetention:  {store.ConfigObjectLock, "ObjectLockConfiguration"},
	fsm.SettingEncryption: {store.ConfigEncryption, "ServerSideEncryptionConfiguration"},
	fsm.SettingCORS:       {store.ConfigCORS, "CORSConfiguration"},
	fsm.SettingTags:       {store.ConfigTags, "Tagging"},
	fsm.SettingLifecycle:  {store.ConfigLifecycle, "LifecycleConfiguration"},
	fsm.SettingWebsite:    {store.ConfigWebsite, "WebsiteConfiguration"},
	fsm.SettingPolicy:     {config: store.ConfigPolicy},

	fsm.SettingNotifications: {store.ConfigNotification, "NotificationConfiguration"},
	fsm.SettingReplication:   {store.ConfigReplication, "ReplicationConfiguration"},
}

// ConfigOf returns the document that contains the named setting.
func ConfigOf(name string) store.BucketConfig { return formats[name].config }

// Value is the value of a setting. The zero value is a setting that is not set.
type Value struct {
	Document []byte // the document that sets the value
	Digest   string // equal for values with the same meaning
	// Automatic is set for a value that the server gives to every bucket, whatever its owner wants.
	Automatic bool
	// BlocksSSEC is set for the encryption of a bucket that rejects customer-provided keys.
	BlocksSSEC bool
	// Unsupported is set if the setting is not set because the server does not implement it.
	Unsupported bool
}

// IsSet reports whether the bucket has the setting.
func (v Value) IsSet() bool { return v.Digest != "" }

func newValue(document []byte, canonical string) Value {
	if canonical == "" {
		return Value{}
	}
	sum := sha256.Sum256([]byte(canonical))
	return Value{Document: document, Digest: hex.EncodeToString(sum[:16])}
}

// Parse extracts the named setting from its document, which may be empty.
func Parse(name string, document []byte) (Value, error) {
	document = bytes.TrimSpace(document)
	switch {
	case len(document) == 0:
		return Value{}, nil
	case len(document) > maxDocument:
		return Value{}, fmt.Errorf("the document is larger than %d bytes", maxDocument)
	case name == fsm.SettingPolicy && document[0] != '<':
		return parsePolicy(document)
	}
	root, err := parseXML(document)
	if err != nil {
		return Value{}, err
	}
	if root.name == "ListBucketResult" { // The server ignored the subresource.
		return Value{Unsupported: true}, nil
	}
	if root.name != formats[name].root {
		return Value{}, fmt.Errorf("the server responded with a document of type %.50q", root.name)
	}
	return extract(name, root), nil
}

// extract returns the value of a setting, without the parts of the document that do not belong to it.
func extract(name string, root *element) Value {
	switch name {
	case fsm.SettingVersioning:
		if status := root.textAt("Status"); status != "Enabled" && status != "Suspended" {
			return Value{}
		}
	case fsm.SettingObjectLock:
		if root.textAt("ObjectLockEnabled") != "Enabled" {
			return Value{}
		}
		root.removeNamed("Rule")
	case fsm.SettingRetention:
		if root.textAt("Rule", "DefaultRetention", "Mode") == "" {
			return Value{}
		}
		root.remove(func(e *element) bool { return e.text == "0" }) // the unused one of Days and Years
	case fsm.SettingEncryption:
		return extractEncryption(root)
	case fsm.SettingLifecycle:
		root.removeNamed("ExpiryUpdatedAt") // MinIO's time of the last change
		normalizeMinSize(root)
		if isDefaultLifecycle(root) {
			return Value{}
		}
	}
	return root.value()
}

// extractEncryption returns the value of default encryption. Amazon S3 gives SSE-S3 to every bucket
// (https://docs.aws.amazon.com/AmazonS3/latest/API/API_GetBucketEncryption.html). We believe that it
// always reports BucketKeyEnabled, and that servers on which SSE-S3 is a choice omit it.
func extractEncryption(root *element) Value {
	fromAmazon := root.contains("BucketKeyEnabled")
	blocks := root.hasText("EncryptionType", "SSE-C")
	// Neither determines how an object is encrypted by default.
	root.removeNamed("BucketKeyEnabled", "BlockedEncryptionTypes")
	v := root.value()
	v.Automatic = fromAmazon && v.Digest == ManagedEncryption().Digest
	v.BlocksSSEC = blocks
	return v
}

// Removal returns the document that removes a setting, or nil if its document must be deleted. ok is
// false if the setting cannot be removed.
func Removal(name string) (document []byte, ok bool) {
	if name == fsm.SettingRetention {
		return nested("Enabled", formats[name].root, "ObjectLockEnabled").value().Document, true
	}
	return nil, name != fsm.SettingVersioning && name != fsm.SettingObjectLock
}

// ManagedEncryption returns default encryption with keys that the server manages (SSE-S3).
func ManagedEncryption() Value {
	return nested("AES256", formats[fsm.SettingEncryption].root, "Rule", "ApplyServerSideEncryptionByDefault", "SSEAlgorithm").value()
}

// Move describes the copy for which a setting is adapted.
type Move struct {
	From, To  string // bucket names
	Histories bool   // the job copies all versions
}

// Adapt returns the value that the destination should have, given the source's. change describes
// the difference, and is "" if there is none. An error means that no value would be safe.
func Adapt(name string, v Value, move Move) (adapted Value, change string, err error) {
	if !v.IsSet() {
		return v, "", nil
	}
	if name == fsm.SettingPolicy {
		return adaptPolicy(v, move)
	}
	root, err := parseXML(v.Document)
	if err != nil {
		return Value{}, "", err
	}
	switch name {
	case fsm.SettingVersioning:
		adapted, change = adaptVersioning(root, move)
	case fsm.SettingEncryption:
		adapted, change = ManagedEncryption(), "uses AES256 (SSE-S3), because the source's keys may not exist at the destination"
	case fsm.SettingTags:
		root.remove(func(e *element) bool { return strings.HasPrefix(e.textAt("Key"), "aws:") })
		adapted, change = root.value(), "omits the tags that start with aws:, which only Amazon can set"
	default:
		adapted = v
	}
	if adapted.Digest == v.Digest {
		change = ""
	}
	return adapted, change, nil
}

func adaptVersioning(root *element, move Move) (Value, string) {
	status := root.textAt("Status")
	if status == "Suspended" && move.Histories {
		return nested("Enabled", root.name, "Status").value(), "enabled instead of suspended, so that later passes can add versions"
	}
	return nested(status, root.name, "Status").value(), "omits MFA delete and excluded prefixes"
}
