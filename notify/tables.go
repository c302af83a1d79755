package notify

import (
	"fmt"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/bucketbrigade/brigade/internal/leaf/catalog"
	"github.com/bucketbrigade/brigade/internal/leaf/failure"
	"github.com/bucketbrigade/brigade/internal/leaf/tally"
)

// row is one row of a table.
type row struct {
	Name, Value string
	Detail      string // a line below the row; "" if there is none
	Strong, Bad bool
}

// facts returns the table rows that describe a job.
func (r *Renderer) facts(j *Job) []row {
	rows := []row{
		{Name: r.word("job"), Value: fmt.Sprintf("%s (%s, %s %d)", j.ID, r.word(j.Type), r.word("pass"), j.Pass)},
		{Name: r.word("source"), Value: catalog.Location(r.lang, j.Source)},
	}
	if j.Destination != "" {
		rows = append(rows, row{Name: r.word("destination"), Value: catalog.Location(r.lang, j.Destination)})
	}
	if j.Status != "" {
		rows = append(rows, row{Name: r.word("phase"), Value: r.word(j.Status)})
	}
	if j.Health != "" {
		rows = append(rows, row{Name: r.word("health"), Value: r.word(j.Health), Bad: true})
	}
	if j.TotalCopied > j.Counts.Copied {
		total := r.wordWith("n copied", count(j.TotalCopied)) + " (" + humanize.Bytes(nonNegative(j.TotalBytes)) + ")"
		rows = append(rows, row{Name: r.word("whole job"), Value: total})
	}
	if j.VerifiedKeys > 0 {
		rows = append(rows, row{Name: r.word("access keys"), Value: r.wordWith("n verified", count(j.VerifiedKeys))})
	}
	if !j.Started.IsZero() {
		rows = append(rows, row{Name: r.word("started"), Value: formatTime(j.Started)})
	}
	if !j.Ended.IsZero() {
		rows = append(rows, row{Name: r.word("ended"), Value: formatTime(j.Ended)}, row{Name: r.word("took"), Value: j.Ended.Sub(j.Started).Round(time.Second).String()})
	}
	if !j.Next.IsZero() {
		rows = append(rows, row{Name: r.word("next pass"), Value: formatTime(j.Next)})
	}
	if !j.Succeeded.IsZero() {
		rows = append(rows, row{Name: r.word("last success"), Value: formatTime(j.Succeeded)})
	}
	if j.MissingRecords > 0 {
		rows = append(rows, row{Name: r.word("report"), Value: r.wordWith("incomplete", count(j.MissingRecords)), Bad: true})
	}
	for i := range rows {
		rows[i].Value = oneLine(rows[i].Value, maxText)
	}
	return rows
}

// hashes returns the table rows that identify a job's report.
func (r *Renderer) hashes(j *Job) []row {
	if j.Root == "" {
		return nil
	}
	return []row{{Name: r.word("root"), Value: j.Root}, {Name: r.word("signed by"), Value: j.SignedBy}}
}

// outcomesOf returns the outcomes that objects had at the time of the notification.
func outcomesOf(j *Job) tally.Outcomes {
	classes := map[string]int64{}
	for _, f := range j.Failures {
		classes[f.Class] = f.Count
	}
	return tally.OutcomesOf(j.Type, &j.Counts, classes).NonZero()
}

// outcomes summarizes what a successful pass did with its objects, such as "1 copied, 9 vanished".
func (r *Renderer) outcomes(j *Job) string {
	c := &j.Counts
	if j.Type == "list" {
		return r.wordWith("n listed", count(c.Found()-c.Filtered))
	}
	var parts []string
	add := func(word string, n int64) {
		if n > 0 {
			parts = append(parts, r.wordWith("n "+word, count(n)))
		}
	}
	for _, o := range outcomesOf(j) {
		if !o.Kind.IsFailure() {
			add(string(o.Kind), o.Objects)
		}
	}
	add("deleted", c.Deleted)
	add("moved", c.Moved)
	if len(parts) == 0 {
		return r.word("no objects")
	}
	if r.lang == "zh" {
		return strings.Join(parts, "，")
	}
	return strings.Join(parts, ", ")
}

// totals returns the table rows for a job's counts, omitting outcomes with a count of zero. A job
// that has not begun a pass has none.
func (r *Renderer) totals(j *Job) []row {
	c := &j.Counts
	if j.Pass == 0 && *c == (tally.Counts{}) {
		return nil
	}
	heading, objects, size := "found", c.Found(), c.BytesFound
	if j.Ended.IsZero() { // Only the objects that have been processed count as found.
		heading, objects, size = "listed so far", c.Listed, max(c.BytesListed, c.BytesFound)
	}
	rows := []row{{Name: r.word(heading), Value: count(objects), Strong: true}}
	add := func(word string, n int64, bad bool) {
		if n > 0 {
			rows = append(rows, row{Name: r.word(word), Value: count(n), Bad: bad})
		}
	}
	for _, o := range outcomesOf(j) {
		add(string(o.Kind), o.Objects, o.Kind.IsFailure())
	}
	add("verified", c.Verified, false)
	add("deleted", c.Deleted, false)
	add("not deleted", c.ToDelete-c.Deleted, c.Undeleted > 0)
	add("moved", c.Moved, false)
	add("unmoved", c.Unmoved, true)
	if size > 0 { // Zero may mean that no size is known yet.
		rows = append(rows, row{Name: r.word("bytes"), Value: humanize.Bytes(nonNegative(size)), Strong: true})
	}
	if c.BytesCopied > 0 {
		rows = append(rows, row{Name: r.word("bytes copied"), Value: humanize.Bytes(nonNegative(c.BytesCopied))})
	}
	return rows
}

// buckets returns the table rows that count a job's buckets.
func (r *Renderer) buckets(b *Buckets) []row {
	rows := []row{{Name: r.word("total"), Value: count(b.Total)}, {Name: r.word("succeeded"), Value: count(b.Succeeded)}}
	if b.Failed > 0 {
		rows = append(rows, row{Name: r.word("failed"), Value: count(b.Failed), Bad: true})
	}
	if b.NotCopied > 0 {
		rows = append(rows, row{Name: r.word("settings not copied"), Value: count(b.NotCopied), Bad: true})
	}
	return rows
}

// failedBuckets returns a row with the reason of each failed bucket.
func (r *Renderer) failedBuckets(b *Buckets) (rows []row) {
	for _, p := range b.Problems {
		if p.Setting == "" { // Settings are among the leftovers.
			rows = append(rows, row{Name: oneLine(p.Bucket, maxText), Value: oneLine(r.translate(p.Reason), maxText)})
		}
	}
	return rows
}

// failures returns a row for each class of failed objects, with an example.
func (r *Renderer) failures(j *Job) (rows []row) {
	for _, f := range j.Failures {
		name, example := failure.Name(f.Class), r.translate(f.Cause)
		if f.Key != "" {
			example = f.Key + ": " + example
		}
		rows = append(rows, row{
			Name: oneLine(r.translate(name.Text, name), maxText), Value: count(f.Count),
			Detail: oneLine(example, maxText), Bad: true,
		})
	}
	return rows
}

// urlSection lists the first URLs of one kind that did not arrive.
type urlSection struct {
	Heading string
	Lines   []string
}

// urlSections returns the sections for a job's dead links and its other failed URLs, if it has any.
func (r *Renderer) urlSections(j *Job) (sections []urlSection) {
	if n := j.Counts.DeadLinks; n > 0 {
		lines := r.urlLines(j.DeadLinks)
		if more := n - int64(len(lines)); more > 0 {
			lines = append(lines, r.wordWith("n more", count(more)))
		}
		sections = append(sections, urlSection{r.wordWith("dead links", count(n)), lines})
	}
	if len(j.FailedURLs) > 0 {
		sections = append(sections, urlSection{r.word("failed urls"), r.urlLines(j.FailedURLs)})
	}
	return sections
}

// urlLines returns a line for each URL, with its error.
func (r *Renderer) urlLines(urls []FailedURL) (lines []string) {
	for _, u := range urls {
		line := r.translate(u.Reason)
		if !strings.Contains(line, u.URL) {
			line = oneLine(u.URL, maxText) + ": " + line
		}
		lines = append(lines, oneLine(line, 2*maxText))
	}
	return lines
}

// oneLineEach returns texts, such as the obstacles of a migration, on one line each.
func oneLineEach(texts []string) (lines []string) {
	for _, text := range texts {
		lines = append(lines, oneLine(text, maxText))
	}
	return lines
}

// leftovers returns the table rows for the list of what a job leaves behind.
func (r *Renderer) leftovers(j *Job) (rows []row) {
	for _, l := range j.Leftovers[r.lang] {
		name, where := l.What, strings.Join(l.Buckets, ", ")
		if l.Objects > 0 {
			name += " (" + count(l.Objects) + ")"
		}
		if l.MoreBuckets > 0 {
			where += " (+" + count(l.MoreBuckets) + ")"
		}
		text := strings.TrimPrefix(where+": "+l.Reason+"; "+l.Remedy, ": ")
		rows = append(rows, row{Name: oneLine(name, maxText), Value: oneLine(text, maxText)})
	}
	return rows
}

func nonNegative(n int64) uint64 { return uint64(max(n, 0)) }
