package cli

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/conf"
)

// unlimited is the value of --max-delete that lifts both limits.
const unlimited = "unlimited"

func (f *JobFlags) registerMaxDelete(cmd *cobra.Command) {
	cmd.Flags().StringArrayVar(&f.maxDelete, "max-delete", nil, "delete nothing if more than `LIMIT` would be deleted: "+
		"a number of objects, a share such as 20%, or unlimited (default: 1000 objects and 1%)")
	term.CompleteFlag(cmd, "max-delete", term.OneOf(unlimited))
}

// ExpandMaxDelete replaces --max-delete with its assignments in f.Set. A number lifts the limit on the
// share, and a share lifts that on the number, unless the command line sets the other limit too.
func (f *JobFlags) ExpandMaxDelete() error {
	set, lifts := slices.Clone(f.Set), false
	for _, text := range f.maxDelete {
		n, countErr := strconv.ParseInt(text, 10, 64)
		_, shareErr := conf.ParseShare(text)
		switch {
		case text == unlimited:
		case shareErr == nil:
			set = append(set, "delete.max_share="+text)
		case countErr != nil || n < 0 || n > conf.MaxDeletions:
			return fmt.Errorf("flag --max-delete: invalid limit %.100q; allowed: a number of objects, "+
				"a share above 0%% and up to 100%%, or unlimited", text)
		case n == 0:
			set = append(set, "delete.mode="+conf.DeletePlan)
			continue
		default:
			set = append(set, fmt.Sprint("delete.max=", n))
		}
		lifts = true
	}
	if lifts && len(assignmentsOf("delete.max", set)) == 0 {
		set = append(set, fmt.Sprint("delete.max=", conf.MaxDeletions))
	}
	if lifts && len(assignmentsOf("delete.max_share", set)) == 0 {
		set = append(set, "delete.max_share=100%")
	}
	f.Set, f.maxDelete = set, nil
	return nil
}
