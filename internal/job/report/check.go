package report

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
)

// Check is the result of a verify job that compared both sides of a migration.
type Check struct {
	At       time.Time       `json:"at"`     // when the job started
	Passed   bool            `json:"passed"` // the job finished, and found no differences
	Compared client.Compared `json:"compared,omitzero"`
	// Verify is the job key verify of a check that did not pass. It is empty for the default.
	Verify string `json:"verify,omitempty"`
}

// CheckOf returns the latest check of an attempt to finish a job's migration, or nil if there is none. No
// other verify job is included, because it can be outdated, weaker than an earlier one, or removed.
func CheckOf(j *fsm.Job) *Check {
	c := j.Check
	switch {
	case c == nil || c.Attempt == 0:
		return nil
	case c.Passed:
		return &Check{At: timeOf(c.At), Passed: true, Compared: client.Compared(c.Compared)}
	case j.Attempt != nil && j.Attempt.Done: // The check was turned off after it had failed.
		return nil
	}
	return &Check{At: timeOf(max(c.At, c.Attempt)), Verify: c.Verify}
}

// localCheck is CheckOf for a local job, whose check release 0.7.0 may have saved in a file.
func localCheck(state job.ImportState) (c *Check, err error) {
	data, err := os.ReadFile(filepath.Join(state.Dir, "check.json"))
	if state.Job.Check != nil || state.Job.Completed() || errors.Is(err, fs.ErrNotExist) {
		return CheckOf(state.Job), nil
	}
	if err == nil {
		err = json.Unmarshal(data, &c)
	}
	if err != nil {
		return nil, fmt.Errorf("read the result of the migration's check: %w", err)
	}
	return c, nil
}

// provesContent reports whether the check compared the content of at least n objects, and of all that
// it saw. c may be nil.
func (c *Check) provesContent(n int64) bool {
	if c == nil || !c.Passed {
		return false
	}
	by := c.Compared
	return by.Size+by.Headers+by.Presence == 0 && by.Content+by.Checksums+by.Earlier+by.Empty >= n
}
