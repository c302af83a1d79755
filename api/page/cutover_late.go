package page

import (
	"encoding/json"
	"slices"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

const maxLateKeys = 20 // keys that the cutover's page names

// checkFindings is the data for what the check of a cutover has found.
type checkFindings struct {
	Job     string
	Keys    []client.KeyError // the first missing and different objects
	Omitted int64             // further differences, including the objects that only the destination has
}

// readCheckFindings returns the differences that block a cutover, or nil. A write that the last pass
// missed is among them. The page states their number without this, so errors are ignored.
func readCheckFindings(x *exchange, j *client.Job) *checkFindings {
	hasCheck := j.Final != nil && j.Final.Check != ""
	if !hasCheck || j.Verdict.Find(fsm.DoubtDifferences) == nil {
		return nil
	}
	var check client.Job
	if x.get(jobPath(j.Final.Check), &check) != nil {
		return nil
	}
	found := check.FailedBy["missing"] + check.FailedBy["differs"] + check.Objects.Extra
	if found == 0 { // Another verify job has found the differences.
		return nil
	}
	keys := slices.DeleteFunc(check.Errors, func(e client.KeyError) bool { return !isDifference(e.Class) })
	keys = keys[:min(len(keys), maxLateKeys)]
	return &checkFindings{Job: check.ID, Keys: keys, Omitted: max(0, found-int64(len(keys)))}
}

// readLateCopies returns keys that a pass has copied after it was safe to switch. To keep the page quick,
// it reads only the first records, and the page links to all of them.
func readLateCopies(x *exchange, j *client.Job) (keys []string) {
	var page client.RecordList
	if j.Objects.Copied == 0 || x.get(jobPath(j.ID)+"/records?limit="+recordsPerPage, &page) != nil {
		return nil
	}
	for _, text := range page.Records {
		var line struct{ Key, Outcome string }
		if json.Unmarshal(text, &line) == nil && line.Outcome == "copied" {
			keys = append(keys, line.Key)
		}
	}
	return keys[:min(len(keys), maxLateKeys)]
}
