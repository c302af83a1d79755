package jobstatus

import (
	"encoding/json"
	"strings"

	"github.com/bucketbrigade/brigade/fsm"
)

// SkippedEntries returns the number of entries in c that a copy from a file system has filtered without
// any rule of the user's. They are usually symbolic links or special files. The state does not count
// the reasons, so the result is 0 if a rule may account for some of the entries.
func SkippedEntries(j *fsm.Job, c *fsm.Counts) int64 {
	if j.Type != fsm.TypeCopy || c.Filtered == 0 {
		return 0
	}
	var spec fsm.Spec
	err := json.Unmarshal(j.Spec, &spec)
	if err != nil || !strings.HasPrefix(spec.Source.URL, "file:") {
		return 0
	}
	selects := spec.Filter.Selects() || strings.Contains(spec.Source.URL, "one_file_system=true")
	// Objects that are not overwritten, or that have already been moved, count as filtered too.
	spares := c.Kept+c.Conflicts > 0 || j.FollowsSwitch || spec.Move.Enabled
	if selects || spares {
		return 0
	}
	return c.Filtered
}
