package transfer

import (
	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// bufferedSums selects the checksums to compute for a part that is sent from memory. A part gets an
// MD5 if the destination checks no CRC, because an encrypted bucket returns nothing to compare
// afterward. Parts that reproduce a multipart ETag get one until the destination has returned a CRC.
func (s partSender) bufferedSums() checksum.Set {
	want := choosePartSums(s.job, s.src.Sums, &s.plan, summedBefore)
	if !want.IsEmpty() && (s.sumKinds().PartsByMD5 || s.plan.sameParts && !s.returned.CRC()) {
		want.MD5 = true
	}
	return s.source.addConfirmSum(want)
}

// sumsToAnnounce returns the checksums to send with a part. A store that has returned the MD5 of a
// part of this upload computes that MD5 in any case, so a CRC64NVME would cost it a second pass and
// prove nothing more. The CRC64NVME is still sent if the next owner of the upload could need it in
// the listing of the parts.
func (s partSender) sumsToAnnounce(sums store.Checksums) store.Checksums {
	c, ok := s.uploader.(store.SumChooser)
	if ok && sums.MD5 != "" && s.returned.MD5() && s.src.Sums.CRC64NVME == "" && !c.WantSums().ListsAnnounced {
		sums.CRC64NVME = ""
	}
	return sums
}

// learnSums records which of the checksums of a verified part the destination has returned. If the
// part is one of those in the source's multipart ETag and has no MD5 yet, the result includes the
// destination's. The MD5s show later whether the object was assembled from the verified parts.
func (s partSender) learnSums(sent, returned store.Checksums) store.Checksums {
	s.returned.Observe(sent, returned)
	s.job.learned.partsReturned.Observe(sent, returned)
	if s.plan.sameParts && sent.MD5 == "" {
		sent.MD5 = returned.MD5
	}
	return sent
}
