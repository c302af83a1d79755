//go:build integration

package ctl_test

import (
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

// TestReportsCountTheLinesOfAList covers an uploaded table and a list at a URL, for ctl and import.
func TestReportsCountTheLinesOfAList(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	for id, test := range map[string]struct {
		list, text string
		want       client.ListLines
	}{
		"table": {
			n.List("# export\nkey\towner\nd/1\t\"Lotus\" pond\n\nd/2\tme"),
			"5 lines: 2 keys, 1 comment, 1 blank, 1 header",
			client.ListLines{Lines: 5, Keys: 2, Comments: 1, Blanks: 1, Headers: 1},
		},
		"remote": {
			"file://" + n.List("# one\nd/3\n# two"),
			"3 lines: 1 key, 2 comments, 0 blanks, 0 headers",
			client.ListLines{Lines: 3, Keys: 1, Comments: 2},
		},
	} {
		n.Run(exitcode.OK, "ctl", "add", "--yes", n.JobFile(id, "filter: {keys_from: '"+test.list+"'}"))
		n.Reaches(id, fsm.Succeeded)
		local := []string{"import", n.Src, t.TempDir(), "--yes", "--set", "filter.keys_from=" + test.list}
		for _, args := range [][]string{{"ctl", "status", id}, {"ctl", "report", id}, local, append(local, "--dry-run")} {
			out, _ := n.Run(exitcode.OK, args...)
			output.Contains(t, strings.Join(args, " "), out, test.text)
		}
		for name, got := range map[string]*client.ListLines{"ctl status": n.Status(id).List, "import": n.Document(exitcode.OK, local...).List} {
			if got == nil || *got != test.want {
				t.Errorf("%s: %s --json has list = %+v, want %+v", id, name, got, test.want)
			}
		}
	}
}
