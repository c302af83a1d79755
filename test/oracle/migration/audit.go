package migration

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/test/account"
)

// The promises of a finished migration.
const (
	// Delivers: the destination has the source's current objects with their content, and no others.
	Delivers Promise = "delivers"
	// Announces: every other difference is in the list of what stays behind.
	Announces Promise = "announces"
	// Protects: no copy is public, expiring or locked unless its source is. The only exception is a
	// rule that the destination had before the migration, and that the list names.
	Protects Promise = "protects"
)

// Leftover is an entry in the list of what stays behind.
type Leftover struct{ Code, Cause, Bucket string }

// Result is the JSON output of brigade migrate --final.
type Result struct {
	SafeToSwitch bool `json:"safe_to_switch"`
	Job          struct{ Leftovers []Leftover }
}

// Migration describes a finished migration of at most ten buckets, so that its list names them all.
// The states come from account.Client.Inspect.
type Migration struct {
	Source        account.State
	Before, After account.State // the destination
	Leftovers     []Leftover
	Configures    bool // existing buckets may get the settings that they lacked
}

// Audit returns the promises that a migration has broken.
func Audit(m Migration) (breaches []Breach) {
	for _, name := range slices.Sorted(maps.Keys(m.Source)) {
		a := &auditor{name: name, source: m.Source[name], before: m.Before[name], after: m.After[name], leftovers: m.Leftovers}
		a.configures = m.Configures
		a.audit()
		breaches = append(breaches, a.breaches...)
	}
	return breaches
}

// auditor checks one bucket.
type auditor struct {
	name                  string
	source, before, after *account.Bucket // before and after are nil if the bucket did not exist
	leftovers             []Leftover
	configures            bool
	breaches              []Breach
}

func (a *auditor) breach(promise Promise, key, format string, args ...any) {
	a.breaches = append(a.breaches, Breach{promise, a.name, key, fmt.Sprintf(format, args...)})
}

// listed reports whether the list has a code for the bucket. Nothing may be pending after the last pass.
func (a *auditor) listed(code string) bool {
	return slices.ContainsFunc(a.leftovers, func(l Leftover) bool { return l.Bucket == a.name && l.Code == code && l.Cause != "pending" })
}

// announce requires the list to have the code of a difference.
func (a *auditor) announce(code, key string, got, want any) {
	if !a.listed(code) {
		a.breach(Announces, key, "the list lacks %s, but the destination has %q and the source %q", code, fmt.Sprint(got), fmt.Sprint(want))
	}
}

// ownRule reports whether the destination had a setting before the migration, and the list names it.
func (a *auditor) ownRule(setting string) bool {
	return a.before != nil && a.before.Settings[setting] != "" && a.listed("bucket."+setting)
}

func (a *auditor) audit() {
	if a.after == nil {
		a.breach(Delivers, "", "the destination bucket is missing")
		return
	}
	for _, name := range append(account.AllSettings(), account.Notifications) {
		want, got := a.source.Settings[name], a.after.Settings[name]
		// Amazon S3 gives every bucket SSE-S3, which clients do not notice, so gaining it is not listed.
		if got != want && !(name == account.Encryption && want == "" && strings.Contains(got, "AES256")) {
			a.announce("bucket."+name, "", got, want)
		}
		if a.before != nil && got != a.before.Settings[name] && (!a.configures || a.before.Settings[name] != "") {
			a.breach(Preserves, "", "%s of an existing bucket changed from %q to %q", name, a.before.Settings[name], got)
		}
	}
	keys := maps.Clone(a.source.Keys)
	maps.Copy(keys, a.after.Keys)
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		a.auditKey(key, a.source.Keys[key], a.after.Keys[key])
	}
}

// current returns the end of a history, which is empty if the key is deleted.
func current(history []account.Version) []account.Version {
	if len(history) == 0 || history[len(history)-1].Marker {
		return nil
	}
	return history[len(history)-1:]
}

// auditHistory checks two histories that end alike, and returns their longest equal ends.
func (a *auditor) auditHistory(key string, source, copies []account.Version) (sourceEnd, copiesEnd []account.Version) {
	withoutMarkers := slices.DeleteFunc(slices.Clone(source), func(v account.Version) bool { return v.Marker })
	switch {
	case isSubsequence(source, copies):
	case isSubsequence(withoutMarkers, copies) && a.listed("object.markers"):
	default:
		a.announce("object.versions", key, copies, source)
	}
	switch {
	case isSubsequence(copies, source), a.listed("object.versions"):
	case a.source.Settings[account.Versioning] == "": // Each overwrite has added a version.
		a.announce("bucket.versioning", key, copies, source)
	default:
		a.announce("object.surplus", key, copies, source)
	}
	n := 0
	for n < min(len(source), len(copies)) && sameContent(source[len(source)-1-n], copies[len(copies)-1-n]) {
		n++
	}
	if n < len(source) { // Older versions with the same content may have other properties.
		n = min(n, 1)
	}
	return source[len(source)-n:], copies[len(copies)-n:]
}

func (a *auditor) auditKey(key string, source, copies []account.Version) {
	if !slices.EqualFunc(current(source), current(copies), sameContent) {
		a.breach(Delivers, key, "the history is %v, want it to end like %v", copies, source)
		return
	}
	source, copies = a.auditHistory(key, source, copies)
	codes := map[string]string{
		account.FieldContentType: "object.header", account.FieldHeaders: "object.header", account.FieldMetadata: "object.metadata",
		account.FieldTags: "object.tags", account.FieldRedirect: "object.redirects", account.FieldEncryption: "object.encryption",
	}
	for _, d := range account.DiffHistory(a.name, key, source, copies, account.Options{Tags: true, Headers: true}) {
		// A bucket's default encryption also applies to the copies of objects that are older than it.
		if gained := d.Source == "" && a.after.Settings[account.Encryption] != ""; d.Field != account.FieldEncryption || !gained {
			a.announce(codes[d.Field], key, d.Destination, d.Source)
		}
	}
	for i, want := range source {
		if !want.Marker {
			a.auditTime(key, want.Modified, copies[i].Modified)
			a.auditID(key, want.ID, copies[i].ID)
			a.auditLock(key, want.Lock, copies[i].Lock)
			a.auditRules(key, want, copies[i])
		}
	}
}

// auditTime compares two values of Last-Modified, which has whole seconds.
func (a *auditor) auditTime(key string, want, got time.Time) {
	if want.Unix() != got.Unix() {
		a.announce("object.upload_time", key, got, want)
	}
}

// auditID compares two version IDs. They cannot be kept without versions, or if a copy has another time.
func (a *auditor) auditID(key, want, got string) {
	hasID := want != "" && want != "null"
	explained := a.listed("object.versions") || slices.Contains(a.leftovers, Leftover{"object.upload_time", "not_stored", a.name})
	if hasID && want != got && !explained {
		a.announce("object.version_id", key, got, want)
	}
}

// retainsMore reports whether a retains a version longer than b, or in a stricter mode. Some
// servers store the date in whole seconds.
func retainsMore(a, b account.Lock) bool {
	return a.RetainUntil.Sub(b.RetainUntil) >= time.Second || a.Mode == "COMPLIANCE" && b.Mode != a.Mode
}

func (a *auditor) auditLock(key string, want, got account.Lock) {
	if retainsMore(want, got) {
		a.announce("object.retention", key, got, want)
	}
	if want.LegalHold && !got.LegalHold {
		a.announce("object.legal_hold", key, got, want)
	}
	if retainsMore(got, want) && !a.ownRule(account.Retention) || got.LegalHold && !want.LegalHold {
		a.breach(Protects, key, "the lock is %v, want at most %v", got, want)
	}
}

// auditRules compares the effects of the policies and lifecycle rules on a version and its copy.
func (a *auditor) auditRules(key string, source, copied account.Version) {
	switch {
	case copied.Public && !source.Public && !a.ownRule(account.Policy):
		a.breach(Protects, key, "the copy is public, but its source is not")
	case source.Public && !copied.Public:
		a.announce("bucket.policy", key, "private", "public")
	}
	if a.ownRule(account.Lifecycle) {
		return
	}
	want, got := a.source.ExpiryOf(key, source), a.after.ExpiryOf(key, copied)
	sooner := func(got, want int32) bool { return got > 0 && (want == 0 || got < want) }
	keeps := func(b *account.Bucket) bool { return b.Settings[account.Versioning] == "Enabled" }
	unlocked := retainsMore(source.Lock, copied.Lock) || source.Lock.LegalHold && !copied.Lock.LegalHold
	switch {
	case sooner(got.Current, want.Current) || sooner(got.Noncurrent, want.Noncurrent):
		a.breach(Protects, key, "the copy expires after %+v days, but its source after %+v", got, want)
	case got.Current > 0 && keeps(a.source) && !keeps(a.after):
		a.breach(Protects, key, "the copy expires for good, but its source is kept as a version")
	case got.Noncurrent > 0 && unlocked:
		a.breach(Protects, key, "the copy can expire, but its source has the lock %v", source.Lock)
	}
}
