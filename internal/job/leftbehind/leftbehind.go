// Package leftbehind builds the list of everything that a job does not carry to the destination.
//
// The plan, the cutover, the summary, the email, the web UI and the signed report all show this list.
// An entry is identified by a code and a cause, from which its text follows in each language. The
// package does no I/O: Of reads the replicated state, and a plan passes its own findings to List.
package leftbehind

import (
	"cmp"
	"encoding/json"
	"net/url"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
)

// Facts is what is known about one pair of buckets or directories.
type Facts struct {
	Bucket string // the bucket's name at the source; "" if the source has none
	// Features names the store.Features of the source bucket that the job does not copy.
	Features []string
	// Lost maps each kind of loss (see record.LossKind) to the number of objects that have it.
	Lost     map[string]int64
	Settings []fsm.BucketSetting // the outcomes of the bucket's settings
	Created  bool                // the job has created the destination bucket, or would
	Survey   *fsm.Survey         // nil if there is none
	Retained Retained
	Omitted  int64 // entries without data that the destination does not store
	Vanished bool  // the source no longer has the bucket, which an earlier pass copied
	Ruled    bool  // see fsm.Buckets.Ruled
	// Conditions holds the findings of the probe of the destination's server.
	Conditions fsm.Conditions
	// Users is set only in a last entry, which describes the server instead of a bucket.
	Users *fsm.Users
}

// Of returns the complete list of a job. children holds the jobs of its buckets if it is a parent.
func Of(job *fsm.Job, children []*fsm.Job) []client.Leftover {
	spec, buckets := gather(job, children)
	list := List(spec, append(buckets, Facts{Users: job.Users})...)
	if !job.AwaitsSwitch() {
		for i := range list {
			list[i].Blocks = false
		}
	}
	return WithReport(list, cmdline.New("ctl report", job.Root()).String())
}

// WithReport returns a copy of list whose remedies quote the given command for the job's records.
func WithReport(list []client.Leftover, command string) []client.Leftover {
	list = slices.Clone(list)
	for i := range list {
		if _, ok := listings[list[i].Cause]; ok && strings.HasPrefix(list[i].Code, "object.") {
			list[i].Report = command
		}
	}
	return Translate(list, "en")
}

// gather returns the spec of a job, and the facts of its buckets.
func gather(job *fsm.Job, children []*fsm.Job) (spec *fsm.Spec, buckets []Facts) {
	spec = &fsm.Spec{}
	if job.Type == fsm.TypeList || json.Unmarshal(job.Spec, spec) != nil {
		return &fsm.Spec{}, nil
	}
	if !job.IsParent() {
		return spec, []Facts{factsOf(job, spec, BucketOf(spec.Source.URL))}
	}
	vanished := slices.Clone(job.Buckets.Gone)
	for _, child := range children {
		if name := child.Child.Bucket.Source; child.Child.State == fsm.BucketVanished {
			vanished = append(vanished, name)
		} else {
			buckets = append(buckets, factsOf(child, spec, name))
		}
	}
	slices.Sort(vanished)
	for _, name := range vanished {
		buckets = append(buckets, Facts{Bucket: name, Vanished: job.Type == fsm.TypeCopy})
	}
	for _, name := range job.Buckets.Ruled {
		buckets = append(buckets, Facts{Bucket: name, Ruled: true})
	}
	return spec, buckets
}

func factsOf(job *fsm.Job, spec *fsm.Spec, bucket string) Facts {
	f := Facts{Bucket: bucket, Features: job.LeftBehind, Lost: job.Lost, Survey: job.Survey}
	f.Omitted = job.Counts.Omitted
	if job.Type != fsm.TypeCopy { // The settings and keys that a verify job compares are its result.
		return f
	}
	if job.Bucket != nil {
		f.Settings, f.Created, f.Conditions = job.Bucket.Settings, job.Bucket.Created, job.Bucket.Conditions
	}
	// Other objects are normal at the destination of a plain copy.
	if job.Rests() && (spec.Buckets.Create || spec.Versions == fsm.VersionsAll) {
		f.Retained = RetainedBy(job, spec)
	}
	return f
}

// BucketOf returns the bucket in a stored URL, or "" if it has none.
func BucketOf(location string) string {
	u, err := url.Parse(location)
	if err != nil {
		return ""
	}
	return u.Host
}

// List returns the entries for the buckets of a job. Entries with the same code and cause are
// adjacent, and keep the order of the buckets.
func List(spec *fsm.Spec, buckets ...Facts) (list []client.Leftover) {
	for i := range buckets {
		list = append(list, build(spec, &buckets[i]).entries...)
	}
	list = append(list, conditionEntries(buckets)...)
	if spec.Buckets.All && spec.Type == fsm.TypeCopy {
		list = slices.Concat(list, usersEntries(spec, buckets), serverEntries(buckets))
	}
	slices.SortStableFunc(list, func(a, b client.Leftover) int {
		return cmp.Or(cmp.Compare(rank(a.Code), rank(b.Code)), cmp.Compare(a.Code, b.Code), cmp.Compare(a.Cause, b.Cause))
	})
	return Translate(list, "en")
}

// rank orders the codes: objects, then buckets, then the server.
func rank(code string) int {
	scope, _, _ := strings.Cut(code, ".")
	return slices.Index([]string{"object", "bucket", "server"}, scope)
}

// builder collects the entries of one bucket.
type builder struct {
	*Facts
	spec    *fsm.Spec
	entries []client.Leftover
}

func build(spec *fsm.Spec, f *Facts) *builder {
	b := &builder{spec: spec, Facts: f}
	b.addLosses()
	b.addFeatures()
	b.addSettings()
	b.addSurvey()
	b.addRetained()
	return b
}

// add adds an entry, unless the bucket has one with the same code. The most specific source of
// facts must therefore come first.
func (b *builder) add(e client.Leftover) {
	if !slices.ContainsFunc(b.entries, func(other client.Leftover) bool { return other.Code == e.Code }) {
		e.Bucket = b.Bucket
		b.entries = append(b.entries, e)
	}
}

func (b *builder) addLosses() {
	if b.Omitted > 0 {
		b.add(client.Leftover{Code: codeMarkers, Cause: CauseUnsupported})
	}
	for kind, n := range b.Lost {
		switch code := objectCode(kind); {
		case n <= 0:
		case code == codeAccessTime: // Only the first copy that lacks it reports it.
			b.add(client.Leftover{Code: code, Cause: b.objectCause(code)})
		case code == codeFileACLs && b.spec.Migration.AllowLostACLs: // The entry for extended attributes includes them.
		case code == codeFileACLs:
			b.add(client.Leftover{Code: code, Cause: CauseNotStored, Count: n, Blocks: true})
		default:
			b.add(client.Leftover{Code: code, Cause: b.objectCause(code), Count: n})
		}
	}
}

func (b *builder) addFeatures() {
	for _, name := range b.Features {
		code := objectCode(name)
		b.add(client.Leftover{Code: code, Cause: b.objectCause(code)})
		if code == codeUploadTime && b.Survey.PassMode() == fsm.ModeHistories { // A server keeps both or neither.
			b.add(client.Leftover{Code: codeVersionID, Cause: CauseUnsupported})
		}
	}
}

// objectCode returns the code for a kind of loss or the name of a feature.
func objectCode(kind string) string {
	switch kind {
	case "older versions":
		return CodeVersions
	case "tag":
		return CodeTags
	case "website redirect":
		return CodeRedirects
	}
	return "object." + strings.ReplaceAll(kind, " ", "_")
}

// objectCause returns the cause for a property of objects that does not arrive.
func (b *builder) objectCause(code string) string {
	p := b.spec.Preserve
	requested, optional := map[string]bool{
		CodeVersions: b.spec.Versions == fsm.VersionsAll, CodeTags: p.Tags, CodeEncryption: p.Encryption,
		CodeRetention: p.ObjectLock, CodeLegalHold: p.ObjectLock, CodeRedirects: p.Redirects,
		"object.hard_link": p.HardLinks, "object.xattrs": p.Xattrs, "object.owner": p.Owner,
	}[code]
	lock := code == CodeRetention || code == CodeLegalHold
	needsHistories := lock || code == CodeVersions
	switch {
	case code == codeStricterLock:
		return CauseStricter
	case code == codeSMBACL, code == codeUnsampledAnnotations, code == codeUnreadableAnnotations:
		return CauseUnknown
	case code == codeEventHold, code == codeAnnotations:
		return CauseManual
	case code == codeAccessTime:
		return CauseUnsupported
	case code == codeUploadTime && b.Lost["upload time"] == 0: // Otherwise the copies are older than the job.
		return CauseUnsupported
	case (code == CodeEncryption || code == CodeRedirects) && b.Survey.PassMode() == fsm.ModeHistories:
		return CauseFixedInVersions
	case b.spec.Move.Enabled && (needsHistories || code == "object.hard_link"):
		return CauseNotStored // A move rejects the keys that would preserve these.
	case code == "object.hard_link" && !mayHoldLinks(b.spec.Destination):
		return CauseUnsupported
	case needsHistories && !requested && !mayHoldHistories(b.spec.Destination):
		return CauseUnsupported
	case needsHistories && !requested && excludesHistories(b.spec):
		return CauseNotStored
	case optional && !requested:
		return CauseNotRequested
	case b.Survey != nil && (code == CodeVersions && b.Survey.NoHistories || lock && b.Survey.NoLocks):
		return CauseUnsupported
	}
	if b.spec.Unsupported == fsm.UnsupportedSkip && slices.Contains([]string{CodeVersions, CodeRetention, CodeLegalHold}, code) {
		return CauseUnsupported
	}
	return CauseNotStored
}

// mayHoldLinks reports whether a destination, which is nil if it is unknown, can have hard links.
func mayHoldLinks(destination *fsm.Side) bool {
	return destination == nil || strings.HasPrefix(destination.URL, "file:")
}

func (b *builder) addSettings() {
	if b.Ruled {
		b.add(client.Leftover{Code: codeRules, Cause: CauseLeftInForce})
	}
	for _, s := range b.Settings {
		e := client.Leftover{Code: "bucket." + s.Name}
		e.Blocks = OpenQuestion(b.spec.Buckets, []fsm.BucketSetting{s}) != nil
		if CodesOf(s).Has(reasoncode.DeniesWrites) {
			b.add(client.Leftover{Code: e.Code, Cause: CauseDeniesWrites})
		}
		switch s.Outcome {
		case fsm.OutcomeNotCopied:
			e.Cause, e.Detail = causeOf(s)
		case fsm.OutcomePending:
			e.Cause = CausePending
		case fsm.OutcomeAdapted:
			e.Cause, e.Detail = CauseAdapted, s.Reason
		case fsm.OutcomeOnlyDestination:
			e.Cause = CauseOnlyDestination
		case fsm.OutcomeNotCompared:
			e.Cause, e.Detail = CauseUnknown, s.Reason
		default:
			continue
		}
		b.add(e)
	}
}

// Blocking splits a list into the entries that keep a migration from finishing, and the others.
func Blocking(list []client.Leftover) (blocking, others []client.Leftover) {
	for _, e := range list {
		if e.Blocks {
			blocking = append(blocking, e)
		} else {
			others = append(others, e)
		}
	}
	return blocking, others
}

// HasPending reports whether a setting in the list waits for the last pass.
func HasPending(list []client.Leftover) bool { return HasCause(list, CausePending) }

// HasCause reports whether an entry in the list has the given cause.
func HasCause(list []client.Leftover, cause string) bool {
	return slices.ContainsFunc(list, func(e client.Leftover) bool { return e.Cause == cause })
}

// maxNamed is the number of buckets that a shortened list names for each code and cause.
const maxNamed = 10

// Shorten returns a list whose length does not depend on the number of buckets. Of the entries with
// the same code and cause, it keeps the first ten and merges the rest into one with MoreBuckets.
func Shorten(list []client.Leftover) (short []client.Leftover) {
	for _, g := range groups(list) {
		short = append(short, g[:min(len(g), maxNamed)]...)
		if len(g) <= maxNamed {
			continue
		}
		rest := g[0]
		rest.Bucket, rest.Detail, rest.Count = "", "", 0
		for _, e := range g[maxNamed:] {
			rest.MoreBuckets += max(1, e.MoreBuckets)
			rest.Count += e.Count
		}
		short = append(short, rest)
	}
	return short
}

// groups splits a list into its runs of entries with the same code and cause.
func groups(list []client.Leftover) (runs [][]client.Leftover) {
	for len(list) > 0 {
		n := 1
		for n < len(list) && list[n].Code == list[0].Code && list[n].Cause == list[0].Cause {
			n++
		}
		runs, list = append(runs, list[:n]), list[n:]
	}
	return runs
}

// Group is the entries with one code and cause, as a page or a terminal shows them.
type Group struct {
	Code, Cause          string
	What, Reason, Remedy string
	Count                int64    // the number of objects in all buckets; 0 if unknown
	Buckets              []string // the names of the first ten buckets
	MoreBuckets          int64    // the number of buckets that are not named
	Details              []string // the details of the named buckets, each after the bucket's name
}

// CountsDirectories reports whether g.Count is a number of directories instead of objects.
func (g Group) CountsDirectories() bool { return strings.HasPrefix(g.Code, "object.directory_") }

// Unchecked splits a list into the names of what was not checked, and the other entries.
func Unchecked(list []client.Leftover) (names []string, known []client.Leftover) {
	for _, e := range list {
		switch {
		case e.Cause != CauseUnknown:
			known = append(known, e)
		case !slices.Contains(names, e.What):
			names = append(names, e.What)
		}
	}
	return names, known
}

// Rows is like Groups for a page or a message in the given language. One last group holds everything
// that was not checked.
func Rows(list []client.Leftover, lang string) []Group {
	names, known := Unchecked(Translate(list, lang))
	rows := Groups(known)
	if c := causes[CauseUnknown]; len(names) > 0 {
		what := strings.Join(names, separator.in(lang))
		rows = append(rows, Group{Cause: CauseUnknown, What: what, Reason: c.reason.in(lang), Remedy: c.remedy.in(lang)})
	}
	return rows
}

// Groups merges the entries of a complete or shortened list by code and cause.
func Groups(list []client.Leftover) (all []Group) {
	for _, run := range groups(Shorten(list)) {
		first := run[0]
		g := Group{Code: first.Code, Cause: first.Cause, What: first.What, Reason: first.Reason, Remedy: first.Remedy}
		for _, e := range run {
			g.Count += e.Count
			g.MoreBuckets += e.MoreBuckets
			if e.Bucket != "" {
				g.Buckets = append(g.Buckets, e.Bucket)
			}
			if e.Detail != "" {
				g.Details = append(g.Details, strings.TrimPrefix(e.Bucket+": "+e.Detail, ": "))
			}
		}
		all = append(all, g)
	}
	return all
}
