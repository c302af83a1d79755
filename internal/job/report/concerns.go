package report

import (
	"cmp"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/doubt"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/catalog"
	"github.com/bucketbrigade/brigade/internal/leaf/clip"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/message"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// Concern is something that needs attention before the source is switched off.
type Concern struct {
	Code   string `json:"code"` // an fsm.Doubt, or one of the codes below
	Count  int64  `json:"count,omitempty"`
	Detail string `json:"detail,omitempty"` // is not translated
	// Text holds the doubt's sentence and its remedy, by language. Statements of earlier releases lack it.
	Text map[string]string `json:"text,omitempty"`
}

// The codes of concerns that stand for several doubts. Their Detail is the doubt's sentence.
const (
	obstacleCode = "obstacle"
	otherCode    = "doubt"
)

// worded returns c with the given sentences, each in every language.
func (c Concern) worded(sentences ...*message.Message) Concern {
	c.Text = map[string]string{}
	for _, m := range sentences {
		c.Text[English] = strings.TrimSpace(c.Text[English] + " " + display.Capitalize(clip.Runes(m.Text, maxText)) + ".")
		c.Text[Chinese] += clip.Runes(catalog.Translate(Chinese, m.Text, m), maxText) + "。"
	}
	return c
}

// Describe returns the text of a concern, without its detail.
func (s *Statement) Describe(c Concern, lang string) string {
	if text := c.Text[lang]; text != "" {
		return display.EscapeControls(text)
	}
	return storedConcernTexts[c.Code].in(lang, c.Count, s.RecordsCommand().With("--lost").String())
}

// ExtraDetail returns the concern's detail, unless its text contains it.
func (c Concern) ExtraDetail() string {
	if c.Detail == "" || strings.HasPrefix(c.Text[English], display.Capitalize(c.Detail)) {
		return ""
	}
	return c.Detail
}

// LateCopiesText returns the warning about writes that the destination lacked at the switch, or "".
func (s *Statement) LateCopiesText() string {
	for _, c := range cmp.Or(s.Migration, &Migration{}).Concerns {
		if c.Code == string(fsm.DoubtLateCopies) {
			return s.Describe(c, English)
		}
	}
	return ""
}

// ConcernLine returns the English text of a concern for a terminal. It names what was left out.
func (s *Statement) ConcernLine(c Concern) string {
	text := s.Describe(c, English)
	if c.Code == string(doubt.LeftOut) && c.Detail != "" {
		sentence, _, _ := strings.Cut(text, ".")
		return sentence + ": " + c.Detail
	}
	return text
}

// LeftOutText returns the ConcernLine that names the symbolic links and special files that were left
// out, or "" if there are none.
func (s *Statement) LeftOutText() string {
	for _, c := range cmp.Or(s.Migration, &Migration{}).Concerns {
		if c.Code == string(doubt.LeftOut) && c.Detail != "" {
			return s.ConcernLine(c)
		}
	}
	return ""
}

// concerns collects the doubts that apply to a statement.
type concerns struct {
	statement *Statement
	list      []Concern
	blocked   bool // one of them rules out switching off the source
}

// add adds a doubt under the code that signed reports have for it.
func (c *concerns) add(d client.Doubt, count int64, detail string) {
	next := Concern{Code: string(d.Code), Count: count, Detail: detail}
	_, hasOwnCode := storedConcernTexts[next.Code]
	switch d.Code {
	case doubt.EmptySource:
		next.Code = string(fsm.DoubtNoObjects)
	case fsm.DoubtNoObjects, fsm.DoubtUsers:
		next.Code, next.Detail = obstacleCode, d.Text
	case fsm.DoubtFailed, fsm.DoubtGap, fsm.DoubtStuck:
		next.Detail = d.Text
	default:
		if !hasOwnCode {
			next.Code, next.Detail = otherCode, d.Text
		}
	}
	next.Detail = clip.Runes(next.Detail, maxText)
	c.append(d.Code, next.worded(d.Message, d.RemedyMessage))
}

func (c *concerns) append(code fsm.Doubt, next Concern) {
	c.list = append(c.list, next)
	c.blocked = c.blocked || doubt.Of(code).Effect != doubt.Note
}

// count adds a doubt about n objects or buckets, if there are any. detail names some of them.
func (c *concerns) count(code fsm.Doubt, n int64, detail ...string) {
	if n > 0 {
		facts := doubt.Facts{Count: n, Detail: c.statement.RecordsCommand().With("--lost").String()}
		c.add(doubt.Describe(code, facts), n, strings.Join(detail, ", "))
	}
}

func (c *concerns) flag(code fsm.Doubt, applies bool) {
	if applies {
		c.add(doubt.Describe(code, doubt.Facts{}), 0, "")
	}
}

// addReasons adds the reasons for a negative verdict, and the gaps in the records.
func (c *concerns) addReasons(verdict *client.Verdict) {
	s := c.statement
	failed := s.Sums.Outcomes[string(record.Failed)].Objects
	checkFailed := s.Migration.Check != nil && !s.Migration.Check.Passed
	check := Concern{Code: string(fsm.DoubtCheckFailed)}
	c.count(doubt.FailedObjects, failed)
	for _, d := range verdict.Reasons {
		switch {
		case d.Code == fsm.DoubtFailed && failed > 0:
		case doubt.Of(d.Code).Subject == doubt.Check && checkFailed:
			check = check.worded(d.Message, d.RemedyMessage)
		default:
			c.add(d, 0, "")
		}
	}
	if checkFailed {
		c.append(fsm.DoubtCheckFailed, check)
	}
	if b := s.Buckets; b != nil {
		c.count(doubt.BucketsIncomplete, b.Total-b.States[string(fsm.BucketSucceeded)])
		c.count(doubt.BucketsUnrecorded, b.Unrecorded)
	}
	c.count(doubt.Unrecorded, max(s.Unread, s.Settled-s.Sums.found()))
	c.count(doubt.GivenUp, s.GivenUp)
}

// addObstacles adds the obstacles of a migration that its verdict does not state.
func (c *concerns) addObstacles(verdict *client.Verdict, obstacles []client.Obstacle) {
	for _, o := range obstacles {
		if verdict.Find(o.Code) == nil || o.Code == fsm.DoubtUndecided { // That doubt names no bucket.
			c.append(o.Code, Concern{Code: obstacleCode, Detail: clip.Runes(o.Text, maxText)}.worded(o.Message))
		}
	}
}

// addRisks adds each leftbehind.Risk, with the first of its buckets as the detail.
func (c *concerns) addRisks(j *fsm.Job, buckets []jobstatus.BucketJob) {
	const maxNamed = 4
	for _, risk := range jobstatus.Risks(j, buckets) {
		n := int64(len(risk.Buckets))
		c.count(fsm.Doubt(risk.Kind), n, examples(risk.Buckets[:min(n, maxNamed)], n)...)
	}
}

// addNotes adds the limits of a result that holds. It prefers the records to fsm.Job.Notes, because
// they cover the passes of every release.
func (c *concerns) addNotes(j *fsm.Job, spec *fsm.Spec) {
	s := c.statement
	m, p := s.Migration, s.proofWithDeadLinks()
	c.count(fsm.DoubtDeadLinks, s.URLs.Dead.Count)
	c.count(fsm.DoubtLateCopies, j.LateCopies())
	// Only links and special files are named, because the user has chosen to leave out most other objects.
	c.count(doubt.LeftOut, p.LeftOut, examples(s.firstSpecial, p.LeftOut)...)
	c.flag(fsm.DoubtSelection, spec.SelectsPart())
	if len(j.ExcludedCopies) > 0 {
		c.add(doubt.Describe(fsm.DoubtExcludedCopies, doubt.Facts{Job: j}), 0, "")
	}
	c.flag(fsm.DoubtPointInTime, spec.At != 0)
	c.flag(doubt.EmptySource, p.Arrived()+p.Missing+p.LeftOut+p.Superseded == 0)
	c.flag(fsm.DoubtEmptyDirs, j.Counts.EmptyDirs > 0)
	if !m.AllChecked {
		code := doubt.Unproven
		if m.LocalFlags != nil { // A cluster and a local command start a check in different ways.
			code = doubt.UnprovenLocal
		}
		c.count(code, p.unproven(), examples(s.FirstUnproven, p.unproven())...)
	}
	c.count(fsm.DoubtETagMismatches, s.ETagMismatches)
	c.count(fsm.DoubtDeniedRead, s.Denied.ListedTime+s.Denied.ListedChecksum)
	c.count(fsm.DoubtDeniedList, s.Denied.Unlisted)
	countsLosses := func(l Leftover) bool { return l.Count > 0 && l.Cause != leftbehind.CauseRetained }
	if !slices.ContainsFunc(m.Leftovers, countsLosses) {
		c.count(fsm.DoubtLossy, p.Lossy+s.Sums.Outcomes[string(record.Incomplete)].Objects)
	}
	c.count(fsm.DoubtExtra, j.RemainingExtras())
}

// examples returns the first names of a total, followed by an ellipsis if there are more.
func examples(first []string, total int64) []string {
	if len(first) > 0 && total > int64(len(first)) {
		return append(slices.Clip(first), "…")
	}
	return first
}
