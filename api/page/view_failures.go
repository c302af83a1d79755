package page

import (
	"cmp"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/failure"
	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
)

const (
	keysPerGroup     = 5    // examples of each class, without a search
	urlsPerGroup     = 20   // replaces keysPerGroup for a URL list
	causesPerGroup   = 5    // distinct errors of each class that are sure to have an example
	matchesPerGroup  = 100  // results shown for each class
	maxFailureSearch = 1024 // length of the search text, in bytes
	// One search reads at most maxFailurePages pages of 1,000 failures, and starts no further request
	// after failureSearchTime. The user can continue from there.
	maxFailurePages   = 10
	failureSearchTime = 5 * time.Second
)

// failureList is the data for the failed objects on a job's page.
type failureList struct {
	Groups      []failureGroup
	Text, Class string // the search; both are empty if there is none
	Searched    int    // number of failures that the search has read
	Continue    string // where the search can continue; empty if it reached the end
	Incomplete  bool   // some records could not be read
	Problem     string // why the search failed
	ExportsURLs bool   // the job has failed URLs, and the visitor may download them
}

// Searching reports whether Groups holds search results instead of examples.
func (f *failureList) Searching() bool { return f.Text != "" || f.Class != "" }

// readFailures returns the failures that the request's query selects, or examples of each class.
func readFailures(p *Page, r *http.Request, who *visitor, j *client.Job) *failureList {
	query := r.URL.Query()
	text := strings.TrimSpace(query.Get("failure"))
	f := &failureList{Text: strings.ToValidUTF8(text[:min(len(text), maxFailureSearch)], ""), Class: query.Get("class")}
	hasURLs := slices.ContainsFunc(j.Errors, func(e client.KeyError) bool { return e.URL != "" })
	f.ExportsURLs = hasURLs && who.Rules()
	if !f.Searching() {
		counts, sum := j.FailedBy, int64(0)
		for _, n := range counts {
			sum += n
		}
		if j.State == fsm.Running && sum != j.Objects.Failed { // The counts by class lag behind the total.
			counts = nil
		}
		examples := keysPerGroup
		if hasURLs {
			examples = urlsPerGroup
		}
		f.Groups = groupFailures(withDeadLinks(counts, j), failedKeys(j), examples)
		return f
	}
	f.Continue = query.Get("continue")
	f.search(func(from string) (*client.ErrorList, error) {
		page := &client.ErrorList{}
		return page, p.get(r, who, jobPath(j.ID)+"/errors?limit=1000&continue="+url.QueryEscape(from), page)
	})
	return f
}

// withDeadLinks returns counts by class, together with the number of the job's dead links.
func withDeadLinks(counts map[string]int64, j *client.Job) map[string]int64 {
	all := map[string]int64{fsm.DeadLinkClass: j.Objects.DeadLinks}
	maps.Copy(all, counts)
	return all
}

// failedKeys returns a job's errors without those that repeat the reason of a failed bucket, which
// problemsOf reports.
func failedKeys(j *client.Job) []client.KeyError {
	return slices.DeleteFunc(slices.Clone(j.Errors), func(e client.KeyError) bool {
		return slices.ContainsFunc(failedBuckets(j), func(b client.Bucket) bool {
			return b.Failed == 0 && e.GivenUp && e.Key == b.Name+"/" && e.Reason == b.Reason
		})
	})
}

// search reads pages of failures, starting at f.Continue, and groups those that match.
func (f *failureList) search(read func(from string) (*client.ErrorList, error)) {
	var matches []client.KeyError
	counts, text, began := map[string]int64{}, strings.ToLower(f.Text), time.Now()
	for range maxFailurePages {
		page, err := read(f.Continue)
		if err != nil {
			f.Problem = err.Error()
			break
		}
		for _, e := range page.Errors {
			if (f.Class == "" || f.Class == e.Class) && containsLower(text, e.Key, e.URL, e.Reason, e.Class) {
				counts[e.Class]++
				matches = append(matches, e)
			}
		}
		f.Searched += len(page.Errors)
		f.Continue, f.Incomplete = page.Continue, f.Incomplete || page.Missing != nil
		if f.Continue == "" || time.Since(began) > failureSearchTime {
			break
		}
	}
	f.Groups = groupFailures(counts, matches, matchesPerGroup)
}

// containsLower reports whether any of the fields, converted to lower case, contains text.
func containsLower(text string, fields ...string) bool {
	return slices.ContainsFunc(fields, func(field string) bool { return strings.Contains(strings.ToLower(field), text) })
}

// failureGroup holds the failed keys of one class.
type failureGroup struct {
	Class string
	Count int64
	Keys  []client.KeyError // the first few keys, as examples
}

// Omitted returns the number of the group's keys that are not shown.
func (f failureGroup) Omitted() int64 { return max(0, f.Count-int64(len(f.Keys))) }

// allHave reports whether the group has examples, and all of their errors have the given code.
func (f failureGroup) allHave(code reasoncode.Code) bool {
	lacks := func(e client.KeyError) bool { return !reasoncode.OfObject(e.Reason).Has(code) }
	return len(f.Keys) > 0 && !slices.ContainsFunc(f.Keys, lacks)
}

// Fix returns the usual remedy for the group's errors.
func (f failureGroup) Fix() phrase {
	switch {
	case f.allHave(reasoncode.NewerEntry):
		return say("Stop other programs from writing to the destination. If the source is correct, set the job key migration.hide_newer, which deletes no data. Then retry.")
	case f.allHave(reasoncode.HistoryDiffers):
		return remedyFor("") // The advice for mismatches does not apply.
	}
	return remedyFor(f.Class)
}

// IsDifference reports whether the group holds the objects that a repair copies.
func (f failureGroup) IsDifference() bool { return isDifference(f.Class) }

func isDifference(class string) bool { return class == "missing" || class == "differs" }

// Name returns the heading of the group.
func (f failureGroup) Name() phrase {
	if f.allHave(reasoncode.HistoryDiffers) {
		return say("Version history differs at the destination")
	}
	return phraseOf(failure.Name(f.Class))
}

// groupFailures groups failed keys by error class, largest group first. counts has the size of each
// class, and each group keeps limit of its keys. Beyond those, it keeps one key for each further error, up
// to causesPerGroup errors, so that a frequent error does not hide a rare one.
func groupFailures(counts map[string]int64, keys []client.KeyError, limit int) (all []failureGroup) {
	byClass := map[string]*failureGroup{}
	at := func(class string) *failureGroup {
		if byClass[class] == nil {
			byClass[class] = &failureGroup{Class: class}
		}
		return byClass[class]
	}
	for class, n := range counts {
		if n > 0 {
			at(class).Count = n
		}
	}
	causes := map[string][]string{} // of the kept keys, by class
	for _, e := range keys {
		g, cause := at(e.Class), generalError(&e, keyPlaceholder)
		isNew := len(causes[e.Class]) < causesPerGroup && !slices.Contains(causes[e.Class], cause)
		if isNew {
			causes[e.Class] = append(causes[e.Class], cause)
		}
		if isNew || len(g.Keys) < limit {
			g.Keys = append(g.Keys, e)
		}
	}
	for _, class := range slices.Sorted(maps.Keys(byClass)) {
		all = append(all, *byClass[class])
	}
	slices.SortStableFunc(all, func(a, b failureGroup) int { return cmp.Compare(b.Count, a.Count) })
	return all
}
