//go:build !linux

package groupsync

import (
	"errors"
	"io/fs"
)

// device always returns false, because only Linux can flush one file system and report the result.
func (host) device(fs.FileInfo) (id uint64, ok bool) { return 0, false }

func (host) examine(File) (supported, roomy bool) { return false, false }

func (host) unwritten() (int64, error) { return 0, errors.ErrUnsupported }

func (host) syncAll(File) error { return errors.ErrUnsupported }

func (host) writeError(File) error { return errors.ErrUnsupported }
