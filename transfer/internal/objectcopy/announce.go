package objectcopy

import (
	"context"
	"errors"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// A response shows that an upload was corrupt only after it has replaced the previous copy. An
// upload that may replace an object therefore announces a checksum, with which the server rejects
// corrupt content. This file obtains that checksum before the content is sent.

// protectsPrevious reports whether the server must check the next write before it commits it.
func (c *copier) protectsPrevious() bool {
	switch {
	case !c.replaces(), c.Options.Verify != "checksum":
		return false
	case c.Options.Destination.Abilities().HashedBeforeWrite: // No network lies between the hash and the write.
		return false
	}
	return true
}

// announcesPut reports whether a write of the whole object needs a checksum in advance.
func (c *copier) announcesPut() bool {
	return c.protectsPrevious() && !c.Options.sumKinds().SumFollowsPut
}

// sumKinds returns the checksums that the destination wants, or the zero value if it has no
// preference.
func (o *Options) sumKinds() store.SumKinds {
	if to, ok := o.Destination.(store.SumChooser); ok {
		return to.WantSums()
	}
	return store.SumKinds{}
}

// checkedSum selects a checksum that the destination checks in a request. Most stores only report
// their CRCs, and an S3 server may ignore one, but nearly all check an MD5.
func (o *Options) checkedSum() checksum.Set {
	switch kinds := o.sumKinds(); {
	case kinds.CRC32C:
		return checksum.Set{CRC32C: true}
	case kinds.RejectsMD5:
		return checksum.Set{CRC64NVME: true}
	}
	return checksum.Set{MD5: true}
}

// checkedOf returns one checksum of sums that the destination checks, or the zero value. A streamed
// body gets no second one, because a server's rejection of that would consume the body.
func (o *Options) checkedOf(sums store.Checksums) store.Checksums {
	switch checked := o.checkedSum(); {
	case checked.CRC64NVME:
		return store.Checksums{CRC64NVME: sums.CRC64NVME}
	case checked.CRC32C && sums.CRC32C != "":
		return store.Checksums{CRC32C: sums.CRC32C}
	}
	return store.Checksums{MD5: sums.MD5}
}

// withCheckedSum returns the checksums of content with one that the destination checks. The result
// is only for the request, so that the source is held to the same checksums as in a first copy.
func (o *Options) withCheckedSum(sums store.Checksums, content []byte) store.Checksums {
	if len(content) == 0 || !o.checkedOf(sums).IsZero() {
		return sums
	}
	return sums.Merge(checksum.Sum(o.checkedSum(), content))
}

// mayAnnounceSourceSum reports whether the checksum that the source reports may be the one to
// announce, which saves a read.
func (c *copier) mayAnnounceSourceSum() bool {
	return !c.source.sumIsUnusable && !c.Options.checkedOf(c.src.Sums).IsZero()
}

// sourceSumToAnnounce returns the source's own checksum after the response to a read has been
// merged. It is zero if that response has not confirmed a listed MD5.
func (c *copier) sourceSumToAnnounce() store.Checksums {
	sums := c.src.Sums
	if sums.Provisional {
		sums.MD5 = ""
	}
	return c.Options.checkedOf(sums)
}

// prefersMemory reports whether an object that would be streamed is better held in memory, because
// it would otherwise be downloaded twice.
func (c *copier) prefersMemory() bool {
	switch {
	case !c.announcesPut(), c.mayAnnounceSourceSum():
		return false
	case c.Options.Source.Abilities().HasCheapReads():
		return false
	}
	return c.src.Size <= c.Requests.MaxBurst()
}

// errNoBuffer means that the memory for parts has no room for an object.
var errNoBuffer = errors.New("no buffer is free")

// putFromPartBuffer is like putBufferedOnce for a larger object, or returns errNoBuffer.
func (c *copier) putFromPartBuffer(ctx context.Context) error {
	content := c.Requests.Memory().TryPart(ctx, c.src.Size, c.Node.Now, c.Node.Tuning)
	if content == nil {
		return errNoBuffer
	}
	defer c.Requests.Memory().PutPart(content)
	sums, opts, err := c.readForPut(ctx, content)
	if err != nil {
		return err
	}
	return c.putBytes(ctx, content, sums, opts)
}

// hashInAdvance reads a range of the source for the checksums in want. Only a download counts
// against the bandwidth limit.
func (s sourceReader) hashInAdvance(
	ctx context.Context, off, length int64, want checksum.Set,
) (store.Checksums, error) {
	if !s.Options.Source.Abilities().HasCheapReads() {
		return s.rehash(ctx, off, length, want)
	}
	return s.hashUnpooled(ctx, off, length, want, func(most int64) (int64, error) { return most, s.Lease.Check() })
}

// putAnnouncement is the checksum that one attempt to stream an object sends in advance.
type putAnnouncement struct {
	sums       store.Checksums
	want       checksum.Set // the checksums to compute while streaming, for a comparison with sums
	fromSource bool         // the source's response is to supply sums
}

// prepareAnnouncement reads the object for its checksum if the next streamed write needs that.
func (c *copier) prepareAnnouncement(ctx context.Context) (a putAnnouncement, err error) {
	switch {
	case !c.announcesPut():
	case c.mayAnnounceSourceSum():
		a.fromSource = true
	case c.source.prehashed != nil: // sourceReader.confirm checks that the file still has this content.
		a.sums = c.source.prehashed.sums
	case c.source.streamsDownload():
		err = errMustHold
	default:
		a.want = checksum.Set{CRC64NVME: true}
		a.sums, err = c.source.hashInAdvance(ctx, 0, c.src.Size, a.want.Union(c.Options.checkedSum()))
	}
	return a, err
}

// check returns an error of class Mismatch if the streamed content differs from that which was read
// in advance. The destination would reject it too, but would then get the blame.
func (a *putAnnouncement) check(key string, streamed store.Checksums) error {
	if a.want.IsEmpty() || a.sums.CRC64NVME == streamed.CRC64NVME {
		return nil
	}
	return sourceErr(proof.MismatchError(key, "crc64nvme", "the data read", a.sums, "a second read", streamed))
}

// isRejectedSum reports whether the destination has found that the content differs from its
// checksum.
func isRejectedSum(err error) bool { return store.ClassOf(err) == store.Mismatch && !isSourceErr(err) }

// comparesParts reports whether the destination is known to return the checksum of a streamed part,
// and to accept the part again. A corrupt part is then replaced before the upload is completed.
func (c *copier) comparesParts() bool {
	if c.Learned.uncheckedParts.Load() {
		return false
	}
	returned := &c.Learned.partsReturned
	return returned.CRC() || returned.MD5() && c.Options.sumKinds().ReplacesParts
}

// withProtection returns the checksums of a part in memory, with one that the destination checks if
// the upload replaces an object.
func (s partSender) withProtection(sums store.Checksums, content []byte) store.Checksums {
	if !s.protectsPrevious() {
		return sums
	}
	return s.Options.withCheckedSum(sums, content)
}

// announcesStreamed reports whether a streamed part is first read for its checksum. A part of a
// replacement is not downloaded twice if the response protects the previous copy just as well.
func (s partSender) announcesStreamed() bool {
	switch {
	case s.needsSumFirst():
		return true
	case !s.protectsPrevious():
		return false
	}
	return s.Options.Source.Abilities().HasCheapReads() || !s.comparesParts()
}

// errPartUnchecked means that neither the request nor the response for a part of a replacement had
// a checksum.
var errPartUnchecked = &store.Error{Op: "put", Class: store.Permanent, Err: errNeedsSum.Err}

// learnWhetherReplacing sets the condition of a range of parts, whose request does not say whether
// the upload replaces an object. It sends no request if the responses for the parts will be enough.
func (m *partRange) learnWhetherReplacing(ctx context.Context) error {
	if m.Options.Verify != "checksum" || m.comparesParts() {
		return nil
	}
	_, err := m.lookUp(ctx, m.key)
	if request.IsAborted(err) {
		return err
	}
	if store.ClassOf(err) != store.NotFound {
		m.cond = store.Condition{}
	}
	return nil
}
