package fsm

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
)

// This file reads single values from an encoded Spec. Old log entries are replayed, so each accessor
// must keep its result for every input, even a malformed one. Decoding the whole Spec would not do:
// one value of the wrong type would hide all the others.

// valueAt returns the JSON text at a path of keys, or nil if there is none.
func valueAt(text json.RawMessage, path ...string) json.RawMessage {
	for _, key := range path {
		text = objectOf(text)[key]
	}
	return text
}

// hasKey reports whether a path exists, whatever its value. Spec omits most zero values.
func hasKey(spec []byte, path ...string) bool { return valueAt(spec, path...) != nil }

func isTrue(spec []byte, path ...string) bool { return string(valueAt(spec, path...)) == "true" }

func stringAt(spec []byte, path ...string) (text string) {
	_ = json.Unmarshal(valueAt(spec, path...), &text) // Any other value leaves text empty.
	return text
}

// NeedsCheck returns the job's MigrationSpec.Check.
func (j *Job) NeedsCheck() bool { return hasKey(j.Spec, "migration", "check") }

// KeepsSameObjects returns the job's MigrationSpec.SameObjects.
func (j *Job) KeepsSameObjects() bool { return hasKey(j.Spec, "migration", "same_objects") }

func (j *Job) hasMigration() bool        { return hasKey(j.Spec, "migration") }
func (j *Job) keepsNewer() bool          { return hasKey(j.Spec, "migration", "keep_newer") }
func (j *Job) migratesUsers() bool       { return hasKey(j.Spec, "migration", "users") }
func (j *Job) migratesEmptySource() bool { return hasKey(j.Spec, "migration", "allow_empty") }
func (j *Job) handsOff() bool            { return hasKey(j.Spec, "move", "handoff") }

func (j *Job) hasDeleteMode() bool   { return hasKey(j.Spec, "delete", "mode") }
func (j *Job) deletesExcluded() bool { return isTrue(j.Spec, "delete", "excluded") }
func (j *Job) trashDir() string      { return stringAt(j.Spec, "delete", "trash") }
func (j *Job) backupDir() string     { return stringAt(j.Spec, "backup_dir") }

func (j *Job) onlyUpdates() bool      { return isTrue(j.Spec, "update") }
func (j *Job) comparesOnlyKeys() bool { return string(valueAt(j.Spec, "compare")) == `"missing"` }
func (j *Job) verifyMode() string     { return strings.Trim(string(valueAt(j.Spec, "verify")), `"`) }

func copiesAllVersions(spec []byte) bool {
	return string(valueAt(spec, "versions")) == strconv.Quote(VersionsAll)
}

// The keys under filter that limit the age of objects.
const keyMinAge, keyMaxAge, keySince = "min_age", "max_age", "since"

func (j *Job) filtersBy(key string) bool { return hasKey(j.Spec, "filter", key) }

// HasRelativeMinAge reports whether the job always leaves out the newest objects.
func (j *Job) HasRelativeMinAge() bool { return hasKey(j.Spec, "filter", keyMinAge, "nanos") }

// hasExcludingPatterns reports whether the job has patterns that may exclude a key.
func (j *Job) hasExcludingPatterns() bool {
	filter := objectOf(valueAt(j.Spec, "filter"))
	keys := []string{"typed_rules", "exclude", "rules", "rclone_rules", "packed"}
	return slices.ContainsFunc(keys, func(key string) bool { return filter[key] != nil })
}

// laterProperties holds the fields of Preserve that a later pass can apply to existing copies.
type laterProperties struct{ tags, refresh, encryption, redirects, acl bool }

func (j *Job) preserved() laterProperties {
	p := valueAt(j.Spec, "preserve")
	return laterProperties{
		isTrue(p, "tags"), isTrue(p, "refresh"), isTrue(p, "encryption"), isTrue(p, "redirects"), isTrue(p, "acl"),
	}
}

// locationURL returns the URL of a spec's "source" or "destination" without its options, or "".
func locationURL(spec []byte, side string) string {
	url, _, _ := strings.Cut(stringAt(spec, side, "url"), "?")
	return url
}

// destinationBucket returns the bucket in the destination's URL, or "".
func (j *Job) destinationBucket() string {
	_, rest, _ := bytes.Cut(valueAt(j.Spec, "destination", "url"), []byte("://"))
	return string(rest[:max(bytes.IndexAny(rest, `/?"`), 0)])
}

func readsSubdirs(spec []byte) bool { return hasKey(spec, "source", "subdirs") }

// hasSubdirs reports whether a parent copies its buckets to or from the subdirectories of one directory.
func (j *Job) hasSubdirs() bool {
	return hasKey(j.Spec, "destination", "subdirs") || readsSubdirs(j.Spec)
}

// feedConfig returns the value of Feed.Config for the job's current spec.
func (j *Job) feedConfig() string {
	fields := objectOf(j.Spec)
	deletes := objectOf(fields["delete"])
	sum := sha256.Sum256(slices.Concat(
		fields["source"], fields["buckets"], fields["filter"], deletes["mode"], deletes["excluded"],
		[]byte(j.Limits.Watch.Source+" "+j.Limits.Watch.Queue),
	))
	return hex.EncodeToString(sum[:8])
}

// bucketsOf returns the buckets key of a spec. An unreadable spec has none.
func bucketsOf(spec []byte) BucketsSpec {
	var s struct {
		Buckets BucketsSpec `json:"buckets"`
	}
	if json.Unmarshal(spec, &s) != nil {
		return BucketsSpec{}
	}
	return s.Buckets
}

// LedgerKeepsMD5 reports whether the job's ledger also has the MD5s of objects that it did not
// copy. A move needs none, because its objects are gone in the next pass.
func (j *Job) LedgerKeepsMD5() bool {
	var spec struct {
		RecordMD5 bool     `json:"record_md5"`
		Move      MoveSpec `json:"move"`
	}
	return json.Unmarshal(j.Spec, &spec) == nil && spec.RecordMD5 && !spec.Move.Enabled
}

// needsFinishing reports whether a spec preserves properties that no single copy can set.
func needsFinishing(spec json.RawMessage) bool {
	var s struct {
		Preserve Preserve `json:"preserve"`
	}
	return json.Unmarshal(spec, &s) == nil && (s.Preserve.HardLinks || s.Preserve.DirTimes || s.Preserve.Xattrs)
}

// selectsByList reports whether a spec selects its objects by a list of keys or URLs.
func selectsByList(spec json.RawMessage) bool {
	var s struct {
		Source struct {
			URL string `json:"url"`
		} `json:"source"`
		Filter struct {
			KeysFrom string `json:"keys_from"`
		} `json:"filter"`
	}
	return json.Unmarshal(spec, &s) == nil && (s.Filter.KeysFrom != "" || strings.HasPrefix(s.Source.URL, listScheme))
}

// sameLocations reports whether two specs have the same source and destination URLs.
func sameLocations(a, b json.RawMessage) bool {
	type side struct {
		URL json.RawMessage `json:"url"`
	}
	var x, y struct {
		Source      side `json:"source"`
		Destination side `json:"destination"`
	}
	if json.Unmarshal(a, &x) != nil || json.Unmarshal(b, &y) != nil {
		return false
	}
	return bytes.Equal(x.Source.URL, y.Source.URL) && bytes.Equal(x.Destination.URL, y.Destination.URL)
}

func sameFilter(a, b []byte) bool { return sameKeys(a, b, "filter", "list") }

// sameComparison reports whether two specs select the same objects, and skip them for the same reasons.
func sameComparison(a, b []byte) bool {
	return sameKeys(a, b, "filter", "list", "compare", "archived", "update", "versions", "at", "record_md5")
}

// sameKeys reports whether two JSON specs have identical values for the given top-level keys.
func sameKeys(a, b []byte, keys ...string) bool {
	var x, y map[string]json.RawMessage
	if json.Unmarshal(a, &x) != nil || json.Unmarshal(b, &y) != nil {
		return false
	}
	return !slices.ContainsFunc(keys, func(key string) bool { return !bytes.Equal(x[key], y[key]) })
}
