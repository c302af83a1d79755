package node

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
)

const (
	// temporaryFile exists in the data directory of a temporary worker.
	temporaryFile = "temporary"

	// temporaryDrain is how long the tasks of a stopping worker may take to settle their objects. It
	// leaves time to hand back the tasks that do not, within 20 seconds in all.
	temporaryDrain = 10 * time.Second
)

// checkRole returns an error if a start would turn a permanent node into a temporary worker, or the
// reverse. The first could drop a vote and the only copies of records. The second would give a vote
// to a machine that may vanish.
func (c *Config) checkRole(hasState bool) error {
	_, err := os.Lstat(filepath.Join(c.DataDir, temporaryFile))
	wasTemporary := err == nil
	switch {
	case c.Temporary && hasState:
		return fmt.Errorf("%s belongs to a permanent node; omit --worker, or use an empty data directory", c.DataDir)
	case !c.Temporary && wasTemporary:
		return fmt.Errorf("%s belongs to a temporary worker; add --worker, or use an empty data directory", c.DataDir)
	}
	return nil
}

// recordRole marks the data directory of a temporary worker for checkRole.
func (c *Config) recordRole() error {
	if !c.Temporary {
		return nil
	}
	return fsutil.WriteFile(filepath.Join(c.DataDir, temporaryFile), []byte("This node is a temporary worker.\n"))
}
