package ctl

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/transfer/record"
)

const errorsPageSize = 1000

// recordsPageSize is the number of records to request per page.
const recordsPageSize = 5000

// eachLine calls visit with the JSON record of each object in a job, fetching them page by page. If
// onStale is not nil, it is called first, with the freshness of the first page.
func eachLine(
	ctx context.Context, c job.Queries, id string, onStale func(client.Freshness), visit func(line []byte) error,
) (missing missingRecords, err error) {
	for from := ""; ; {
		page, err := c.Records(ctx, id, from, recordsPageSize)
		if err != nil {
			return missing, err
		}
		if onStale != nil && from == "" {
			onStale(page.Freshness)
		}
		for _, line := range page.Records {
			if err := visit(line); err != nil {
				return missing, err
			}
		}
		missing.Add(page.Missing)
		from = page.Continue
		if from == "" {
			return missing, nil
		}
	}
}

// eachRecord is like eachLine, but decodes the records.
func eachRecord(ctx context.Context, c job.Queries, id string, visit func(*record.Record) error) (client.Missing, error) {
	missing, err := eachLine(ctx, c, id, nil, audit.Decoding(visit))
	return missing.Missing, err
}

// eachError calls visit for each failed key of a job, fetching them page by page.
func eachError(ctx context.Context, c job.Queries, id string, visit func(*client.KeyError) error) (missing missingRecords, err error) {
	for from := ""; ; {
		page, err := c.Errors(ctx, id, from, errorsPageSize)
		if err != nil {
			return missing, err
		}
		for i := range page.Errors {
			if err := visit(&page.Errors[i]); err != nil {
				return missing, err
			}
		}
		missing.Add(page.Missing)
		if from = page.Continue; from == "" {
			return missing, nil
		}
	}
}

// missingRecords accumulates the records that the node could not read.
type missingRecords struct{ client.Missing }

// String returns the number of missing records and the nodes that may have them, such as "12
// records missing (node storage-3)".
func (l *missingRecords) String() string {
	who := "no node has them"
	if len(l.Nodes) > 0 {
		ids := make([]string, len(l.Nodes))
		for i, id := range l.Nodes {
			ids[i] = display.Printable(cmp.Or(l.Names[id], display.ShortID(id)))
		}
		if who = "node "; len(ids) > 1 {
			who = "nodes "
		}
		who += strings.Join(ids, ", ")
	}
	return fmt.Sprintf("%s missing (%s)", display.Plural(l.Records, "record", "records"), who)
}

// err returns an error if any records are missing, and nil otherwise.
func (l *missingRecords) err() error {
	if l.Records == 0 {
		return nil
	}
	hint := audit.MissingRemedy
	if len(l.Nodes) > 0 {
		hint = "try again when the unavailable nodes are back or, " + hint
	}
	return exitcode.FatalError(fmt.Errorf("the output is incomplete: %s%s; %s", l, audit.MissingKeysText(l.Ranges), hint))
}
