package localrun

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
)

// acceptedOnceFile exists in a job's state directory if a command has set filter.keys_required to false.
// That holds only for such commands, whereas a job from before dead links failed a pass keeps accepting
// them. The specs of both are equal.
const acceptedOnceFile = "dead-links-accepted"

// keepAcceptingDeadLinks lets a job that an earlier release has stored keep its result.
func (rn *Runner) keepAcceptingDeadLinks(stored *fsm.Spec) error {
	if !conf.IsURLList(rn.want.Source.URL) {
		return nil
	}
	name := filepath.Join(rn.paths.dir, acceptedOnceFile)
	if !rn.job.RequiresKeys() && rn.job.Written(conf.KeysRequiredKey) {
		return fsutil.WriteStream(name, func(io.Writer) error { return nil })
	}
	_, err := os.Stat(name)
	switch {
	case err == nil, rn.opts.Restart:
		return nil
	case !errors.Is(err, os.ErrNotExist):
		return fmt.Errorf("read the job's state: %w", err)
	}
	rn.job.KeepAcceptingDeadLinks(stored.Source.URL, stored.Filter.KeysRequired)
	rn.want.Filter.KeysRequired = rn.job.RequiresKeys()
	return nil
}
