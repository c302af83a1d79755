package objectcopy

import (
	"math"

	"github.com/bucketbrigade/brigade/transfer/readahead"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Cost estimates the requests, traffic and memory that one key needs in a pass without failures.
type Cost struct {
	Reads int64 // requests to the source
	Looks int64 // read requests to the destination
	// Beside is the number of Looks that run concurrently with a source request, and so add no
	// time.
	Beside int64
	Lists  int64 // listings of the destination, beyond those of a pass without histories
	Writes int64 // all other requests to the destination
	Bytes  int64 // bytes that a node reads from the source
	Parts  int64 // parts that can be transferred concurrently; 0 if the object is sent whole
	Buffer int64 // bytes of memory that the object, or each part, holds while in flight
}

// Estimate returns the cost of Copy for a new object, as far as its listing entry allows.
func Estimate(env Env, src *store.Object) Cost { return newCopier(env, Request{Source: src}).cost() }

// EstimateBackUp returns the cost of BackUp. All of its requests go to the destination.
func EstimateBackUp(env Env, o *store.Object) Cost {
	const looks = 2 // Stat of the backup key before and after the copy
	saving := newBackupCopier(env, o, o.Key).cost()
	return Cost{Looks: looks + saving.Reads, Writes: saving.Writes}
}

// DetailRequests returns the number of requests that read the tags and the ACL of src if its copy begins
// with a read.
func (o *Options) DetailRequests(src *store.Object) int64 {
	return o.detailRequests(o.mayKnowTags(src))
}

func (c *copier) cost() Cost {
	if c.src.Kind != store.KindObject {
		return Cost{Writes: 1}
	}
	e := c.sendCost()
	e.Reads += c.Options.detailRequests(c.chooseMethod(byClone|byRename)&readsFirst != 0 && c.Options.mayKnowTags(&c.src))
	return e
}

// detailRequests returns the number of requests that read the tags and the ACL of a source object.
func (o *Options) detailRequests(knowsTags bool) (n int64) {
	if _, ok := o.Source.(store.TagACLReader); ok {
		for _, kept := range []bool{o.Keep.Tags && !knowsTags, o.Keep.Access} {
			if kept {
				n++
			}
		}
	}
	return n
}

func (c *copier) sendCost() Cost {
	size, tuning := c.src.Size, c.Node.Tuning
	e := Cost{Reads: 1, Writes: 1, Bytes: size}
	switch c.chooseMethod(byClone | byRename) { // only an attempt shows whether they are possible
	case byMarker:
		return Cost{Writes: 1}
	case byServerCopy:
		return serverCopier{c, c.Options.Destination.(store.Copier)}.serverSideCost()
	case byParts:
		return (&multipart{copier: c, uploader: c.Options.Destination.(store.MultipartUploader)}).partsCost()
	case byBuffer:
		e.Buffer = size
	case byRanges:
		switch {
		case !c.hashesInOrder():
			// cannot fail with these bounds
			plan, _ := planParts(&c.src, tuning, partBounds{minSize: 1, maxSize: math.MaxInt64, maxParts: math.MaxInt32}, tuning.PartSize)
			e.Parts, e.Reads = int64(plan.n), int64(plan.n)+1
			if c.source.asksPartSize() {
				e.Reads++
			}
		case c.readsAhead(): // an upper bound, because the object is streamed if no window is free
			e.Reads = ceilDiv(size, readahead.RangeSize(tuning)) + 1
		default:
			e.Reads++
		}
	}
	return e
}

func (c serverCopier) serverSideCost() Cost {
	if to := c.partUploader(); to != nil {
		return (&multipart{copier: c.copier, uploader: to, serverSideBy: c.by}).partsCost()
	}
	if c.statsBeforeCopy() {
		return Cost{Reads: 1, Writes: 1}
	}
	return Cost{Writes: 1}
}

func (m *multipart) partsCost() Cost {
	plan, err := m.planNew()
	if err != nil {
		return Cost{Reads: 1} // the copy fails after the Stat
	}
	const framing = 4 // read the clock, list open uploads, create the upload, complete it
	e := Cost{Reads: 1, Writes: int64(plan.n) + framing, Parts: int64(plan.n)}
	if _, hasTags := m.Options.Source.(store.TagACLReader); hasTags && m.serverSideBy != nil && !m.Options.Keep.Tags {
		e.Reads++ // see copyPartsWithTags
	}
	if m.serverSideBy == nil {
		e.Reads, e.Bytes, e.Buffer = 1+e.Parts, plan.size, min(plan.part, plan.size)
	}
	if m.source.asksPartSize() {
		e.Reads++
	}
	return e
}
