package report

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/clip"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Migration is the part of a statement that covers the whole life of a copy job. It holds conclusions
// as well as facts, so that their rules can change without changing the page of an older report.
type Migration struct {
	Source      Place     `json:"source"`
	Destination Place     `json:"destination"`
	Began       time.Time `json:"began"`
	Ended       time.Time `json:"ended"` // the job's latest activity

	Totals fsm.Totals `json:"totals"`
	// Compared is the start of the last full comparison that succeeded. It is zero if there was none.
	Compared time.Time `json:"compared,omitzero"`
	// WritesStopped is when an operator declared that writes to the source had stopped. It is zero
	// unless the job has since caught up.
	WritesStopped time.Time `json:"writes_stopped,omitzero"`
	Check         *Check    `json:"check,omitempty"`
	// Gated is set if WritesStopped is the time at which a gate held the writes.
	Gated bool `json:"gated,omitempty"`
	// AllChecked is set if Check has proven the content of all objects, whatever their records show.
	AllChecked bool `json:"all_checked,omitempty"`
	// VerifiedKeys is the number of access keys that were verified on both servers.
	VerifiedKeys int64 `json:"verified_keys,omitempty"`

	// Answer states whether the source could be switched off at the time AsOf.
	Answer    Answer     `json:"answer"`
	AsOf      time.Time  `json:"as_of"`
	Concerns  []Concern  `json:"concerns,omitempty"`
	Leftovers []Leftover `json:"leftovers,omitempty"`
	// LocalFlags holds the flags with which ctl finds a local job. It is nil for a cluster's job.
	LocalFlags []string `json:"local_flags,omitempty"`
}

// Behind returns the leftovers that are known to exist.
func (m *Migration) Behind() []Leftover {
	return slices.DeleteFunc(slices.Clone(m.Leftovers), func(l Leftover) bool { return l.Cause == leftbehind.CauseUnknown })
}

// Unchecked returns the names of the leftovers that may or may not exist, in a language.
func (m *Migration) Unchecked(lang string) (names []string) {
	for _, l := range m.Leftovers {
		if l.Cause == leftbehind.CauseUnknown {
			names = append(names, l.Text[lang].What)
		}
	}
	return names
}

// RecordsCommand returns the command that prints the job's report where the job ran.
func (s *Statement) RecordsCommand() cmdline.Command {
	command := cmdline.New("ctl report", s.Job)
	if s.Migration != nil {
		return command.With(s.Migration.LocalFlags...)
	}
	return command
}

// Answer states whether a job's source can be switched off.
type Answer string

// The answers, from worst to best.
const (
	AnswerNo          Answer = "no"          // the verdict is negative, or the report is incomplete
	AnswerNotYet      Answer = "not_yet"     // writes to the source are not known to have stopped
	AnswerConditional Answer = "conditional" // there are concerns, or something is known to stay behind
	AnswerYes         Answer = "yes"
)

// Place names a source or destination for a reader who does not know the job.
type Place struct {
	// Server is the endpoint's host, or else the vendor's service. It is "" for a directory or a list.
	Server string `json:"server,omitempty"`
	Remote string `json:"remote,omitempty"`
	Path   string `json:"path,omitempty"` // "" for all buckets
}

// Leftover is a leftbehind.Group with its wording, which later releases may change, by language.
type Leftover struct {
	Code        string             `json:"code"`
	Cause       string             `json:"cause"`
	Count       int64              `json:"count,omitempty"`
	Buckets     []string           `json:"buckets,omitempty"`
	MoreBuckets int64              `json:"more_buckets,omitempty"`
	Details     []string           `json:"details,omitempty"`
	Text        map[string]Wording `json:"text"`
}

// Wording describes a Leftover in one language.
type Wording struct {
	What   string `json:"what"`
	Reason string `json:"reason"`
	Remedy string `json:"remedy"`
}

// AddMigration adds the totals of all passes, the leftovers and the job's current verdict to a
// statement that Collector.State has completed. It does nothing unless j is a copy job. check may
// be nil. localFlags becomes Migration.LocalFlags.
func (s *Statement) AddMigration(j *fsm.Job, spec fsm.Spec, buckets []jobstatus.BucketJob, check *Check, localFlags ...string) {
	if j.Type != fsm.TypeCopy || spec.Destination == nil {
		return
	}
	// A later pass outdates a check that passed, but may not notice what a failed one has found.
	if check != nil && check.Passed && check.At.Before(s.Started) {
		check = nil
	}
	verdict, cutover := jobstatus.Verdict(j), j.Cutover()
	m := &Migration{
		Source: placeOf(&spec.Source), Destination: placeOf(spec.Destination), Totals: totalsOf(j),
		Check: check, AllChecked: check.provesContent(s.Proof.Arrived()),
		VerifiedKeys: int64(j.VerifiedKeys()), LocalFlags: localFlags,
	}
	records := cmdline.New("ctl report", j.Root()).With(localFlags...)
	// The list includes the entries that are also obstacles, because only it gives their remedies.
	m.Leftovers = leftoversOf(leftbehind.WithReport(jobstatus.Leftovers(j, buckets), records.String()))
	m.Began, m.Ended = periodOf(j, &m.Totals)
	if check != nil && check.At.After(m.Ended) {
		m.Ended = check.At
	}
	if verdict.ComparedAt != nil {
		m.Compared = *verdict.ComparedAt
	}
	if cutover.Ready != 0 {
		m.WritesStopped, m.Gated = timeOf(cutover.Stopped), cutover.Gated()
	}
	if j.Rests() && j.State != fsm.Failed {
		s.Unproven = verdict.Caveat()
	}
	s.Migration, s.Layout = m, migrationLayout

	c := concerns{statement: s}
	c.addReasons(verdict)
	c.addObstacles(verdict, jobstatus.Obstacles(j, buckets))
	c.addRisks(j, buckets)
	c.addNotes(j, &spec)
	m.Concerns = c.list
	m.AsOf = m.Compared
	if ready := timeOf(cutover.Ready); ready.After(m.AsOf) {
		m.AsOf = ready
	}
	switch {
	case !verdict.Proven || c.blocked || len(s.Lacks()) > 0:
		m.Answer, m.AsOf = AnswerNo, m.Ended
	case m.WritesStopped.IsZero():
		m.Answer = AnswerNotYet
	case len(m.Concerns)+len(m.Behind()) > 0:
		m.Answer = AnswerConditional
	default:
		m.Answer = AnswerYes
	}
}

// totalsOf returns a job's totals. Below level 3, only the last pass and the changes are known.
func totalsOf(j *fsm.Job) fsm.Totals {
	if j.Totals != nil {
		return *j.Totals
	}
	t := fsm.Totals{Began: j.Started, Partial: j.Pass > 1, Passes: 1, ByPasses: fsm.WorkOf(j.Counts)}
	if j.Watch != nil {
		t.ByChanges = fsm.WorkOf(j.Watch.Counts)
	}
	return t
}

// periodOf returns the times of a job's first and latest activity.
func periodOf(j *fsm.Job, t *fsm.Totals) (began, ended time.Time) {
	first := t.Began
	if t.Partial || first == 0 {
		first = j.Submitted
	}
	c := j.Cutover()
	last := max(first, j.Started, j.Finished, j.IdleSince, c.Stopped, c.Ready, c.Done, t.Began+int64(len(t.Timeline)-1)*t.Step)
	if j.Watch != nil {
		last = max(last, j.Watch.LastChange)
	}
	return timeOf(first), timeOf(last)
}

// timeOf converts a time of the replicated state, which is 0 if it is unset.
func timeOf(nanos int64) time.Time {
	if nanos == 0 {
		return time.Time{}
	}
	return time.Unix(0, nanos).UTC()
}

// services holds the name of the service that each scheme reaches if a URL has no endpoint.
var services = map[string]string{
	"s3": "Amazon S3", "oss": "Alibaba Cloud OSS", "cos": "Tencent Cloud COS", "kodo": "Qiniu Kodo",
	"bos": "Baidu AI Cloud BOS", "azblob": "Azure Blob Storage", "gs": "Google Cloud Storage", "uss": "UPYUN USS",
	"obs": "Huawei Cloud OBS", "ks3": "Kingsoft Cloud KS3", "jss": "JD Cloud OSS",
}

func placeOf(side *fsm.Side) Place {
	p := Place{Remote: side.Remote}
	at, err := store.Parse(side.URL)
	if err != nil || at.Scheme == store.ListScheme {
		p.Path = job.PlainURL(job.RedactedURL(side.URL))
		return p
	}
	p.Path = at.Path
	if at.Scheme != "file" {
		p.Path = strings.Trim(at.Bucket+"/"+at.Path, "/")
		p.Server = strings.TrimSpace(cmp.Or(services[at.Scheme], at.Scheme) + " " +
			cmp.Or(at.Options.Get("account"), at.Options.Get("region")))
	}
	if at.Options.Get("endpoint") != "" {
		p.Server = strings.TrimPrefix(at.Endpoint(), at.Scheme+"://")
	}
	if side.SingleKey != nil {
		p.Path = strings.TrimSuffix(p.Path, "/") + "/" + *side.SingleKey
	}
	return p
}

// maxDetails is the number of buckets whose details a Leftover keeps.
const maxDetails = 3

func leftoversOf(list []client.Leftover) (all []Leftover) {
	list = leftbehind.Shorten(list)
	for _, g := range leftbehind.Groups(list) {
		l := Leftover{Code: g.Code, Cause: g.Cause, Count: g.Count, Buckets: g.Buckets, MoreBuckets: g.MoreBuckets}
		for _, detail := range g.Details[:min(len(g.Details), maxDetails)] {
			if g.Code != leftbehind.CodeUsers { // Its lists of names have their own limit.
				detail = clip.Runes(detail, maxText)
			}
			l.Details = append(l.Details, detail)
		}
		l.Text = map[string]Wording{}
		all = append(all, l)
	}
	for _, lang := range Languages() {
		for i, g := range leftbehind.Groups(leftbehind.Translate(list, lang)) {
			all[i].Text[lang] = Wording{g.What, g.Reason, g.Remedy}
		}
	}
	return all
}
