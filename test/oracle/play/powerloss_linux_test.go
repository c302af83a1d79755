//go:build integration

package play_test

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/bucketbrigade/brigade/test/loopdisk"
	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/test/oracle/play"
)

// TestMoveSequencesWithPowerLoss moves objects to disks that lose power after each run. The source
// and the job's state survive.
func TestMoveSequencesWithPowerLoss(t *testing.T) {
	needs.Root(t, "the destination is a file system on a loop device")
	dir := loopdisk.MemoryDir(t)
	var programs []play.Program
	for i := range atOnce / 2 {
		disk := loopdisk.New(t, loopdisk.Ext4, filepath.Join(dir, fmt.Sprint("disk", i)))
		p := program
		p.Disk, p.LosePower = disk.Dir, func() { disk.LosePower(t) }
		programs = append(programs, p)
	}
	playSeedsWith(t, play.DrawMoveToDisk, 20, programs)
}
