package file

import (
	"errors"
	"os"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/transfer/store"
)

const (
	// roomElsewhere is how many more free bytes the root must have than a full directory, to show that the two
	// have separate limits.
	roomElsewhere = 16 << 20
	// quotaProbeSize is the size of the file that shows that a quota does not apply to the root.
	quotaProbeSize = 64 << 10
	// crowdingSize is the size above which a write that does not fit is worth one more call to find that out.
	crowdingSize = 1 << 20
	// crowdingTime is how long other writes may still report the lack of space after such a write has ended.
	crowdingTime = time.Second
)

// beginWrite notes a write that exceeds the free space, and may use it all up before it fails. It is still
// tried, because a file system may compress it. The caller must call end when the temporary file is gone.
func (d *disk) beginWrite(size int64) (isOversized bool, end func()) {
	if size <= crowdingSize || d.held() == nil {
		return false, func() {}
	}
	free, _, err := fsutil.DiskSpace(d.native(""))
	if err != nil || uint64(size) <= free || free < quotaProbeSize && d.oversized.Load() == 0 {
		return false, func() {}
	}
	d.oversized.Add(1)
	return true, func() { time.AfterFunc(crowdingTime, func() { d.oversized.Add(-1) }) }
}

// blameQuota returns the error of a write. Lack of space normally stops the job, but a quota that covers only
// the key's directory or owner fails only that key, and a write that an oversized one has crowded out is retried.
func (d *disk) blameQuota(key string, isOversized bool, err error) error {
	full, ok := errors.AsType[*store.Error](err)
	if !ok || full.Class != store.Full {
		return err
	}
	isLimited := false
	switch full.Code {
	case "ENOSPC": // XFS reports a project's quota as a smaller file system.
		isLimited = d.hasOwnLimit(parentOf(key))
	case "EDQUOT":
		isLimited = d.hasOwnLimit(parentOf(key)) || d.rootHasRoom()
	}
	blamed := *full
	switch {
	case isLimited:
		blamed.Class, blamed.Hint = store.Permanent, "raise the quota of its directory or its owner, then run the job again"
	case full.Code == "EROFS": // No space would help.
	case !isOversized && d.oversized.Load() > 0:
		blamed.Class = store.Transient
	}
	return &blamed
}

// hasOwnLimit reports whether the nearest existing directory at or above prefix has less space than the root.
func (d *disk) hasOwnLimit(prefix string) bool {
	if d.held() == nil {
		return false
	}
	rootFree, rootTotal, err := fsutil.DiskSpace(d.native(""))
	for ; err == nil && prefix != ""; prefix = parentOf(prefix) {
		if free, total, err := fsutil.DiskSpace(d.native(prefix)); err == nil {
			return total != rootTotal && free+roomElsewhere < rootFree
		}
	}
	return false
}

// rootHasRoom reports whether this process can write a temporary file to the root.
func (d *disk) rootHasRoom() bool {
	root, err := d.handle()
	if err != nil {
		return false
	}
	name := d.tempName(0)
	f, err := root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, privateFile)
	if err != nil {
		return false
	}
	defer func() { _ = folder{Dir: root}.Remove(name) }() // A leftover is cleaned up like any temporary file.
	_, err = f.Write(make([]byte, quotaProbeSize))
	return errors.Join(err, f.Sync(), f.Close()) == nil
}
