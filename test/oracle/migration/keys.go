package migration

import (
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/test/account"
)

// lossWords has, for each field that may differ, the word that a loss in the report must contain.
var lossWords = map[string]string{
	account.FieldContentType: "header", account.FieldMetadata: "metadata", account.FieldTags: "tag", account.FieldLock: "lock",
}

// judgeKeys checks the keys of a bucket that has succeeded.
func (b *bucketJudge) judgeKeys() {
	if b.copiesHistories() {
		for key, history := range b.source.Keys {
			b.judgeHistory(key, history, b.after.Keys[key])
		}
		return
	}
	current, selected := b.after.At(time.Time{}), b.source.At(b.Job.At)
	for key, want := range selected.Keys {
		if got := current.Keys[key]; !slices.EqualFunc(got, want, sameContent) {
			b.breach(Completes, key, "the current version is %v, want %v", got, want)
		}
		b.keyClaim(key)
	}
	for key, got := range b.after.Keys {
		if selected.Keys[key] == nil && b.before.Keys[key] == nil {
			b.breach(AddsOnce, key, "the pass wrote %v, but the key is absent at the source", got)
		}
	}
}

// keyClaim returns the report's claim about a key that must have succeeded.
func (b *bucketJudge) keyClaim(key string) *KeyClaim {
	claim := b.claim.Keys[key]
	if claim == nil {
		claim = &KeyClaim{}
	}
	if b.Report != nil && claim.Outcome != "copied" && claim.Outcome != "skipped" {
		b.breach(Reports, key, "the bucket succeeded, but the key's outcome is %q", claim.Outcome)
	}
	return claim
}

func (b *bucketJudge) judgeHistory(key string, source, destination []account.Version) {
	claim := b.keyClaim(key)
	if !slices.EqualFunc(current(source), current(destination), sameContent) {
		b.breach(Completes, key, "the history is %v, want it to end like %v", destination, source)
	}
	intact := len(b.Past[[2]string{b.name, key}]) == len(source)
	if b.Report != nil {
		var ok bool
		source, destination, ok = b.pairEntries(key, claim.Entries, source, destination)
		if !ok {
			return
		}
	}
	// A replaced null version keeps its ID at the destination, so its successor needs another.
	options := account.Options{IDs: b.KeepsIDs && intact, Tags: b.Job.Tags, Locks: b.Job.Locks}
	for _, d := range account.DiffHistory(b.name, key, source, destination, options) {
		word := lossWords[d.Field]
		if word == "" || !slices.ContainsFunc(claim.Lost, func(loss string) bool { return strings.Contains(loss, word) }) {
			b.breach(Completes, key, "%v; the report has the losses %q", d, claim.Lost)
		}
	}
}

// pairEntries checks that a key's entries in the report list both histories exactly. It returns the
// histories without the entries that the report rightly names as existing on one side only.
func (b *bucketJudge) pairEntries(key string, entries []Entry, source, destination []account.Version) (from, to []account.Version, ok bool) {
	restFrom, restTo := source, destination
	expired := len(b.Past[[2]string{b.name, key}]) - len(source)
	for _, e := range entries {
		hidesVersion := len(from) > 0 && !from[len(from)-1].Marker
		var valid bool
		switch e.State {
		case "surplus":
			expired--
			valid = (expired >= 0 || b.LateWrites) && take(&restTo, nil, e.DestinationID, e.DestinationTime, e.Marker)
		case "omitted":
			valid = (e.Marker && !hidesVersion || strings.HasSuffix(key, "/")) && take(&restFrom, nil, e.SourceID, e.SourceTime, e.Marker)
		default:
			valid = take(&restFrom, &from, e.SourceID, e.SourceTime, e.Marker) &&
				take(&restTo, &to, e.DestinationID, e.DestinationTime, e.Marker)
		}
		if !valid {
			b.breach(Reports, key, "the entry %+v is false: the source has %v and the destination %v", e, source, destination)
			return nil, nil, false
		}
	}
	if len(restFrom)+len(restTo) > 0 {
		b.breach(Reports, key, "the report has %d entries, but the source has %v and the destination %v",
			len(entries), source, destination)
		return nil, nil, false
	}
	return from, to, true
}

// take removes the first entry of a history, appends it to kept unless that is nil, and reports
// whether it is as described. Servers report times with different precision in different responses,
// and a zero time is no claim.
func take(history, kept *[]account.Version, id string, at time.Time, marker bool) bool {
	if len(*history) == 0 {
		return false
	}
	v := (*history)[0]
	*history = (*history)[1:]
	if kept != nil {
		*kept = append(*kept, v)
	}
	return v.ID == id && v.Marker == marker && (at.IsZero() || min(v.Modified.Sub(at).Abs(), v.Written().Sub(at).Abs()) < time.Second)
}
