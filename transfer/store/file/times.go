package file

import (
	"errors"
	"math"
	"os"
	"syscall"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

var _ store.TimeKeeper = (*disk)(nil)

// timeUnits lists the timestamp precisions of file systems such as ext4, XFS, NTFS, HFS+, exFAT and
// FAT.
var timeUnits = []time.Duration{
	time.Nanosecond, 100 * time.Nanosecond, time.Microsecond, time.Millisecond, 10 * time.Millisecond, time.Second, 2 * time.Second,
}

// The range of times that os.Chtimes supports, which uses 64-bit nanoseconds.
var (
	firstTime = time.Unix(0, math.MinInt64).Add(time.Second)
	lastTime  = time.Unix(0, math.MaxInt64).Add(-time.Second)
)

func fitsNanoseconds(t time.Time) bool { return !t.Before(firstTime) && !t.After(lastTime) }

// refusesTimes reports whether err means that the file system does not let this user set times. On
// an SMB or exFAT mount that assigns all files to one owner, other users can write files but not
// set their times (https://github.com/rclone/rclone/issues/738). The file then keeps the time at
// which it was written, and the engine reports the source's time as lost.
func refusesTimes(err error) bool {
	return errors.Is(err, syscall.EPERM) || errors.Is(err, errors.ErrUnsupported)
}

// KeptTime returns mtime as this file system would store it. The first call detects the precision
// with a short-lived temporary file.
func (d *disk) KeptTime(mtime time.Time) time.Time {
	d.times.Lock()
	defer d.times.Unlock()
	if d.timeUnit == 0 {
		odd := time.Date(2001, 2, 3, 4, 5, 7, 123456789, time.UTC)
		d.timeUnit = unitOfTimes(odd, d.tryTime(odd))
	}
	if d.timeUnit > 0 && store.UsualTime(mtime) {
		return mtime.Truncate(d.timeUnit)
	}
	return d.tryTime(mtime)
}

// unitOfTimes returns the precision that explains why a file system stored the time kept when it
// was given the time set. It returns -1 if no known precision does.
func unitOfTimes(set, kept time.Time) time.Duration {
	for _, unit := range timeUnits {
		if set.Truncate(unit).Equal(kept) {
			return unit
		}
	}
	return -1
}

// tryTime sets mtime on a temporary file and returns the time that was stored. If the test
// fails, it returns mtime.
func (d *disk) tryTime(mtime time.Time) time.Time {
	root, err := d.handle()
	if err != nil || d.role != store.RoleDestination {
		return mtime
	}
	name := d.tempName(0)
	f, err := root.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_EXCL, privateFile)
	if err != nil {
		return mtime
	}
	defer func() { _ = folder{Dir: root}.Remove(name) }() // a leftover is cleaned up like any temporary file
	// An rclone mount uploads an empty file only after it has been closed, and may then miss its removal.
	_, err = f.WriteString("\n")
	if errors.Join(err, f.Close()) != nil {
		return mtime
	}
	if err := setTimes(root, name, time.Time{}, mtime); err != nil {
		return mtime
	}
	info, err := root.Lstat(name)
	if err != nil {
		return mtime
	}
	return info.ModTime()
}
