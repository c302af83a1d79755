package report

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/leaf/clip"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// Limits on the list of buckets in a statement, in bytes. They keep the statement within one row of
// a CSV report (maxRowSize), where it is escaped twice. The buckets' records are never shortened.
const (
	maxGroupsSize = 256 << 10 // the groups, without the names of their buckets
	maxNamesSize  = 1 << 20
)

// Buckets is the part of a statement that describes the buckets of a job with buckets.all.
type Buckets struct {
	Total     int64            `json:"total"`
	States    map[string]int64 `json:"states"` // number of buckets by state
	Created   int64            `json:"created"`
	NotCopied int64            `json:"settings_not_copied"` // buckets with a setting that was not copied
	// Unrecorded is the number of buckets that have fewer records than their jobs counted objects.
	Unrecorded int64 `json:"unrecorded,omitempty"`
	// Groups lists the buckets by outcome, starting with those that did not succeed.
	Groups []BucketGroup `json:"groups"`
	// Omitted is the number of buckets that did not fit in Groups.
	Omitted int64 `json:"omitted,omitempty"`
	// Rows holds up to maxRows buckets with the totals of their objects.
	Rows []BucketRow `json:"rows,omitempty"`
}

// maxRows is the maximum length of Buckets.Rows, which has to fit on a printed page.
const maxRows = 20

// BucketRow describes one bucket or, if More is set, all that have no row of their own.
type BucketRow struct {
	Name    string `json:"name,omitempty"`
	Renamed string `json:"renamed,omitempty"` // the name at the destination, if it differs
	More    int64  `json:"more,omitempty"`    // the number of buckets in the row
	// State is "" if the row has several buckets, and some did not succeed.
	State fsm.BucketState `json:"state,omitempty"`
	Proof Proof           `json:"proof,omitzero"`
}

// BucketGroup lists the buckets that have the same outcome.
type BucketGroup struct {
	State    fsm.BucketState        `json:"state"`
	Reason   string                 `json:"reason,omitempty"`
	Created  bool                   `json:"created,omitempty"`
	Settings []client.BucketSetting `json:"settings,omitempty"`
	// Names holds each bucket's name or, if it was renamed, "SOURCE/DESTINATION".
	Names []string `json:"names"`
}

// DisplayNames returns the group's buckets as they are shown in an HTML report.
func (g BucketGroup) DisplayNames() string {
	return strings.ReplaceAll(strings.Join(g.Names, ", "), "/", " → ")
}

// Summary returns the counts in b, without examples.
func (b *Buckets) Summary() *client.BucketSummary {
	return &client.BucketSummary{Total: b.Total, States: b.States, Created: b.Created, NotCopied: b.NotCopied}
}

// bucketsLack returns a message for each way in which the statement's buckets are incomplete.
func (s *Statement) bucketsLack() (lacks []string) {
	b := s.Buckets
	if b == nil {
		return nil
	}
	done := b.States[string(fsm.BucketSucceeded)]
	failed := b.States[string(fsm.BucketFailed)]
	of := func(n int64) string { return humanize.Comma(n) + " of " + display.Plural(b.Total, "bucket", "buckets") }
	if failed > 0 {
		lacks = append(lacks, of(failed)+" failed")
	}
	if n := b.Total - done - failed; n > 0 {
		lacks = append(lacks, of(n)+" did not finish in this pass")
	}
	if b.Unrecorded > 0 {
		lacks = append(lacks, "records are missing for "+of(b.Unrecorded))
	}
	if len(lacks) == 0 && s.State == fsm.Failed {
		lacks = append(lacks, "the job failed, so buckets may be missing")
	}
	return lacks
}

// bucketTally collects the buckets of a job from its records.
type bucketTally struct {
	buckets []*client.Bucket
	objects map[string]*bucketObjects // by the bucket's name
}

// bucketObjects holds the totals of the records of one bucket's source objects.
type bucketObjects struct {
	found int64
	proof Proof
}

func (t *bucketTally) objectsOf(bucket string) *bucketObjects {
	if t.objects[bucket] == nil {
		t.objects[strings.Clone(bucket)] = &bucketObjects{}
	}
	return t.objects[bucket]
}

func (t *bucketTally) add(r *record.Record, text []byte) error {
	if r.Outcome == audit.OutcomeBucket {
		b, err := audit.DecodeBucket(text)
		if err == nil {
			t.buckets = append(t.buckets, b)
		}
		return err
	}
	name, _, _ := strings.Cut(r.Key, "/")
	t.addObjects(name, record.GroupOf(r))
	return nil
}

func (t *bucketTally) addObjects(bucket string, g record.Group) {
	if slices.Contains(foundOutcomes, g.Outcome) {
		objects := t.objectsOf(bucket)
		objects.found += g.Count
		objects.proof.add(g)
	}
}

// sum returns the buckets' part of a statement.
func (t *bucketTally) sum() (*Buckets, error) {
	summary := client.BucketSummary{States: map[string]int64{}}
	sum := &Buckets{Groups: []BucketGroup{}}
	slices.SortFunc(t.buckets, func(a, b *client.Bucket) int {
		return cmp.Or(cmp.Compare(urgency(a), urgency(b)), strings.Compare(a.Name, b.Name))
	})
	g := grouper{to: sum, index: map[string]int{}}
	for _, b := range t.buckets {
		summary.Add(b)
		if t.objectsOf(b.Name).found < b.Found {
			sum.Unrecorded++
		}
		if err := g.add(b); err != nil {
			return nil, fmt.Errorf("summarize bucket %q: %w", b.Name, err)
		}
	}
	sum.Total, sum.States, sum.Created, sum.NotCopied = summary.Total, summary.States, summary.Created, summary.NotCopied
	sum.Rows = t.rows()
	return sum, nil
}

// rows returns the table of buckets: those that did not succeed, and then the largest.
func (t *bucketTally) rows() (rows []BucketRow) {
	for _, b := range t.buckets {
		row := BucketRow{Name: b.Name, State: b.State, Proof: t.objectsOf(b.Name).proof}
		if b.Destination != b.Name {
			row.Renamed = b.Destination
		}
		rows = append(rows, row)
	}
	rank := func(r BucketRow) int {
		if r.State == fsm.BucketSucceeded && r.Proof.Missing == 0 {
			return 1
		}
		return 0
	}
	slices.SortFunc(rows, func(a, b BucketRow) int {
		return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(b.Proof.Bytes, a.Proof.Bytes), strings.Compare(a.Name, b.Name))
	})
	if len(rows) <= maxRows {
		return rows
	}
	rest := BucketRow{State: fsm.BucketSucceeded}
	for _, row := range rows[maxRows-1:] {
		rest.More++
		rest.Proof.merge(row.Proof)
		if row.State != fsm.BucketSucceeded {
			rest.State = ""
		}
	}
	return append(rows[:maxRows-1], rest)
}

// urgency orders the buckets so that those that need attention come first.
func urgency(b *client.Bucket) int {
	switch {
	case b.State == fsm.BucketFailed:
		return 0
	case b.State != fsm.BucketSucceeded:
		return 1
	case len(b.NotCopied()) > 0:
		return 2
	}
	return 3
}

// grouper adds buckets to Buckets.Groups within the size limits.
type grouper struct {
	to                    *Buckets
	index                 map[string]int // position of each group, by its JSON without names
	groupsSize, namesSize int
}

// add adds a bucket to the group with its outcome. Reasons often differ for each bucket, so new
// groups omit them once half of the space is used.
func (g *grouper) add(b *client.Bucket) error {
	name := b.Name
	if b.Destination != b.Name {
		name += "/" + b.Destination
	}
	text, err := json.Marshal(name)
	if err != nil {
		return err
	}
	nameSize := escapedSize(text) + 1
	for _, limit := range []struct{ reason, size int }{{maxText, maxGroupsSize / 2}, {0, maxGroupsSize}} {
		group := groupOf(b, limit.reason)
		if text, err = json.Marshal(group); err != nil {
			return err
		}
		i, known := g.index[string(text)]
		if g.namesSize+nameSize > maxNamesSize || !known && g.groupsSize+escapedSize(text) > limit.size {
			continue
		}
		if !known {
			i = len(g.to.Groups)
			g.index[string(text)], g.to.Groups = i, append(g.to.Groups, group)
			g.groupsSize += escapedSize(text)
		}
		g.to.Groups[i].Names = append(g.to.Groups[i].Names, name)
		g.namesSize += nameSize
		return nil
	}
	g.to.Omitted++
	return nil
}

// escapedSize returns an upper bound on the size of a statement's JSON text in a CSV report.
func escapedSize(text []byte) int {
	size := len(text)
	for _, c := range text {
		switch c {
		case '"':
			size += 2
		case '\\':
			size++
		case ';':
			size += len(escapedSemicolon)
		}
	}
	return size
}

// groupOf returns an empty group for a bucket's outcome, with reasons of at most limit characters.
func groupOf(b *client.Bucket, limit int) BucketGroup {
	shorten := func(reason string) string {
		if limit == 0 && reason != "" {
			return "see the bucket's record for the reason"
		}
		return clip.Runes(reason, max(limit, 1))
	}
	g := BucketGroup{State: b.State, Reason: shorten(b.Reason), Created: b.Created, Settings: slices.Clone(b.Settings)}
	for i := range g.Settings {
		g.Settings[i].Reason = shorten(g.Settings[i].Reason)
	}
	return g
}
