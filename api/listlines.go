package api

import "github.com/bucketbrigade/brigade/fsm"

// ListLines accounts for the lines of a job's list of keys or URLs that the pass has read.
type ListLines struct {
	Lines    int64 `json:"lines"`    // Lines is the sum of the other fields.
	Keys     int64 `json:"keys"`     // Keys counts the lines that name an object.
	Comments int64 `json:"comments"` // Comments counts the lines that start with "#".
	Blanks   int64 `json:"blanks"`   // Blanks counts empty lines and empty rows.
	Headers  int64 `json:"headers"`  // Headers counts the lines that name a table's columns or separator.
	// Continued counts the further lines of table rows that have a line break in a quoted cell.
	Continued int64 `json:"continued,omitempty"`
}

// NewListLines returns the line counts in c. It returns nil if the job has no list, or if part of the
// list was read at a state level that does not store these counts.
func NewListLines(c fsm.Counts) *ListLines {
	if c.Lines == 0 || c.Lines != c.Listed+c.Comments+c.Blanks+c.Headers+c.Continued {
		return nil
	}
	return &ListLines{
		Lines: c.Lines, Keys: c.Listed, Comments: c.Comments, Blanks: c.Blanks, Headers: c.Headers,
		Continued: c.Continued,
	}
}
