package proof

import (
	"io/fs"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// FilePair describes a source file and its copy.
type FilePair struct {
	Src, Dst store.FileStatus
	ReadAt   time.Time // by this node's clock, just before the two were read
}

// AccessDifference describes how the owners or modes of the two files differ, or returns "".
func (p *FilePair) AccessDifference(keepsOwner bool) string {
	modes := p.Src.Mode ^ p.Dst.Mode
	if !keepsOwner {
		modes &^= fs.ModeSetuid | fs.ModeSetgid
	}
	switch {
	case keepsOwner && p.Src.Owner != p.Dst.Owner:
		return "owner differs at the destination"
	case modes != 0:
		return "permissions differ at the destination"
	}
	return ""
}

// HasOneName reports whether neither file has another hard link.
func (p *FilePair) HasOneName() bool { return p.Src.Links == 1 && p.Dst.Links == 1 }

// HasSettledCtimes reports whether any later change gives either file another ctime. One within the
// same tick of the clock would not.
func (p *FilePair) HasSettledCtimes() bool {
	settled := p.ReadAt.Add(-CtimeStep)
	return p.Src.Fresh && p.Dst.Fresh && p.Src.Changed.Before(settled) && p.Dst.Changed.Before(settled)
}
