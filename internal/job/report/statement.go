package report

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/buildinfo"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
)

// Format identifies the statement format. It is part of the signed data, so that a signature cannot
// be reused for another purpose.
const Format = "brigade-report-1"

// Format2 replaces Format in reports that have records of buckets or versions. A program that knows
// only Format would mistake those for objects, and overlook failed buckets, so it must reject them.
const Format2 = "brigade-report-2"

// Statement is the signed part of a report. It identifies the job, and contains the totals of its
// outcomes and the Merkle root of its records. Messages call it the signed summary.
type Statement struct {
	Format  string `json:"format"`
	Program string `json:"program"` // the Brigade version that created the statement

	Job         string       `json:"job"`
	Pass        uint64       `json:"pass"`
	Type        string       `json:"type"`
	State       fsm.JobState `json:"state"`
	Source      string       `json:"source"`
	Destination string       `json:"destination,omitempty"`
	Verify      string       `json:"verify,omitempty"` // the job's verify mode
	Started     time.Time    `json:"started,omitzero"`
	Finished    time.Time    `json:"finished,omitzero"`
	// Unproven says why the pass does not prove that the destination equals the source, although it
	// succeeded.
	Unproven string `json:"unproven,omitempty"`
	// WorkedBy holds the names of the nodes that were assigned tasks.
	WorkedBy []string `json:"worked_by,omitempty"`

	Settled int64 `json:"settled"`  // number of objects processed, according to the job's counters
	GivenUp int64 `json:"given_up"` // number of abandoned key ranges, whose objects have no records
	Unread  int64 `json:"unread"`   // number of records omitted because they could not be read
	// unreachable nodes that may have the unread records
	NodesAway []string `json:"nodes_away,omitempty"`
	// checksums were computed before writing, not read back
	HashedBefore bool `json:"hashed_before,omitempty"`

	// UnreadKeys holds the key ranges of the unread records, if they are known.
	UnreadKeys []client.MissingRange `json:"unread_keys,omitempty"`

	// Segments is the SHA-256 of the names of the segments that hold the records, which are their own
	// SHA-256. It is the same in all statements about the same records.
	Segments string `json:"segments,omitempty"`

	Records int64  `json:"records"`
	Root    string `json:"root"` // "" in the summary of a large pass, which also lacks Blocks and Sums.Over
	Blocks  Blocks `json:"blocks"`
	Sums    Sums   `json:"sums"`

	// Unchanged, Compared and Denied are totals of the records, like Sums. They are separate because
	// older reports lack them, and older versions require Sums to have no other fields.
	Unchanged client.Unchanged `json:"unchanged,omitzero"`
	Compared  client.Compared  `json:"compared,omitzero"`
	Denied    client.Denied    `json:"denied,omitzero"`
	WholeGET  client.WholeGET  `json:"whole_get,omitzero"`
	// ETagMismatches counts the objects that were copied although their data does not match the source's
	// multipart ETag.
	ETagMismatches int64 `json:"etag_mismatches,omitempty"`

	// Proof is a total of the records, like Sums. It is set only for a copy job.
	Proof Proof `json:"proof,omitzero"`
	// FirstUnproven holds the first keys of the objects that Proof counts as arrived but not as proven.
	FirstUnproven []string `json:"first_unproven,omitempty"`
	// firstSpecial holds the key and the type of the first symbolic links and special files that were left
	// out. It is stored only as the detail of a Concern.
	firstSpecial []string
	// Migration is set for a copy job. All other fields describe one pass.
	Migration *Migration `json:"migration,omitempty"`

	// Cutover is set once the job's cutover has begun.
	Cutover *Cutover `json:"cutover,omitempty"`
	// Conflicts is a total of the records, like Sums.
	Conflicts Conflicts `json:"conflicts,omitzero"`

	// URLs is a total of the records, like Sums.
	URLs URLs `json:"urls,omitzero"`

	// Buckets is set for a job with buckets.all, whose keys have the form BUCKET/KEY.
	Buckets *Buckets `json:"buckets,omitempty"`
	// Bucket is set for a single-bucket job that creates its bucket or handles its settings.
	Bucket *client.Bucket `json:"bucket,omitempty"`
	// Versions is "all" if the job handled the history of each key.
	Versions string `json:"versions,omitempty"`
	// At is the time as of which the job read the source. It is zero for the current objects.
	At time.Time `json:"at,omitzero"`

	// Pages holds the SHA-256 of the HTML report after its seal, in hex, by language. Sign sets it.
	Pages map[string]string `json:"pages,omitempty"`
	// Layout selects the page that releases up to 0.7.0 render. Layout 1 shows "not applicable" for a
	// check that applied to no object. For layout 2, see migrationLayout.
	Layout int `json:"layout,omitempty"`
}

// CheckText formats the number of copied objects that passed one kind of check. An object that
// fails a check is not counted as copied, so 0 means that the check did not apply.
func (s *Statement) CheckText(n int64) string {
	if n == 0 && s.Layout > 0 {
		return "not applicable"
	}
	return humanize.Comma(n)
}

// UnchangedRows describes the objects with and without evidence from earlier passes.
func (s *Statement) UnchangedRows() []audit.MatchRow { return audit.UnchangedRows(s.Unchanged) }

// ComparedRows describes what a verify job compared.
func (s *Statement) ComparedRows() []audit.MatchRow { return audit.ComparedRows(s.Compared) }

// DeniedRows describes the objects that were checked less thoroughly for lack of a permission.
func (s *Statement) DeniedRows() []audit.MatchRow { return audit.DeniedRows(s.Denied) }

// WholeGETRows describes what was checked of the URLs that needed one whole GET.
func (s *Statement) WholeGETRows() []audit.MatchRow { return audit.WholeGETRows(s.WholeGET) }

// hasMatchesOf reports whether the statement's optional totals, such as Unchanged and URLs, agree with
// those of the records.
func (s *Statement) hasMatchesOf(sums *aggregator) bool {
	switch {
	case contradicts(s.Unchanged, sums.unchanged):
		return false
	case contradicts(s.ETagMismatches, sums.etagMismatches):
		return false
	case contradicts(s.Proof, sums.proof):
		return false
	case s.URLs.Dead.contradicts(sums.urls.Dead), s.URLs.Failed.contradicts(sums.urls.Failed):
		return false
	case contradicts(s.Denied, sums.denied), contradicts(s.WholeGET, sums.wholeGET):
		return false
	case contradicts(s.Compared, audit.ComparedIn(s.Verify, sums.compared)):
		return false
	}
	return s.FirstUnproven == nil || slices.Equal(s.FirstUnproven, sums.firstUnproven)
}

// contradicts reports whether a signed total differs from that of the records. A zero total never
// does, because the statements of older releases lack some totals.
func contradicts[T comparable](signed, counted T) bool {
	var absent T
	return signed != absent && signed != counted
}

// About returns a statement with the job's details filled in. Collector.State adds the totals and
// hashes.
func About(j *fsm.Job, spec fsm.Spec) Statement {
	s := Statement{
		Format: Format, Program: buildinfo.Version(), Job: j.ID, Pass: j.Pass, Type: j.Type, State: j.State, Verify: spec.Verify,
		Source: job.PlainURL(job.RedactedURL(spec.Source.URL)), Settled: j.Counts.Found(), GivenUp: j.TasksLost, Layout: 1,
	}
	if spec.Destination != nil {
		s.Destination = job.PlainURL(job.RedactedURL(spec.Destination.URL))
		s.HashedBefore = strings.HasPrefix(spec.Destination.URL, "file:")
	}
	s.Bucket, s.Versions, s.Cutover = audit.WithoutCodes(jobstatus.NewBucket(j)), spec.Versions, cutoverOf(j)
	if j.State == fsm.Succeeded || j.State == fsm.Waiting {
		s.Unproven = jobstatus.Verdict(j).Caveat()
	}
	if j.IsParent() {
		s.Buckets = &Buckets{}
	}
	if s.Buckets != nil || s.Versions != "" {
		s.Format = Format2
	}
	if spec.At != 0 {
		s.At = time.Unix(0, spec.At).UTC()
	}
	if j.Started != 0 {
		s.Started = time.Unix(0, j.Started).UTC()
	}
	if j.Finished != 0 {
		s.Finished = time.Unix(0, j.Finished).UTC()
	}
	return s
}

// AddMissing adds records that could not be read to the statement. m may be nil.
func (s *Statement) AddMissing(m *client.Missing) {
	sum := client.Missing{Records: s.Unread, Nodes: s.NodesAway, Ranges: s.UnreadKeys}
	sum.Add(m)
	s.Unread, s.NodesAway, s.UnreadKeys = sum.Records, sum.Nodes, sum.Ranges
}

// Lacks returns a message for each way in which the report is incomplete. If there are none, the
// report has a record for every object that the job found.
func (s *Statement) Lacks() (lacks []string) {
	if s.Unread > 0 {
		text := display.Plural(s.Unread, "record", "records") + " could not be read and " + map[bool]string{true: "is", false: "are"}[s.Unread == 1] + " missing"
		if len(s.NodesAway) > 0 {
			text += fmt.Sprintf(" (unavailable nodes: %s)", strings.Join(s.NodesAway, ", "))
		}
		lacks = append(lacks, text+audit.MissingKeysText(s.UnreadKeys)+"; "+audit.MissingRemedy)
	}
	if n := s.Settled - s.Sums.found() - s.Unread; n > 0 {
		lacks = append(lacks, display.Plural(n, "object", "objects")+" counted by the job but not recorded")
	}
	if s.GivenUp > 0 {
		lacks = append(lacks, display.Plural(s.GivenUp, "key range was", "key ranges were")+" abandoned, so the affected objects have no records")
	}
	if s.State != fsm.Succeeded && s.State != fsm.Failed && s.State != fsm.Waiting {
		lacks = append(lacks, fmt.Sprintf("the job is %s, so objects that were not processed have no records", s.State))
	}
	return append(lacks, s.bucketsLack()...)
}
