package objectcopy

import (
	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// chooseSums selects the checksums to compute for an object: those that the destination reports,
// plus one that the source reported. If neither reports any, it selects CRC64NVME for the audit
// record, because that is the cheapest.
func chooseSums(job *Options, src store.Checksums, sent sumTiming) checksum.Set {
	if job.Verify == "none" || job.Verify == "size" {
		return checksum.Set{}
	}
	w := chooseSentSums(job, src, sent)
	switch {
	case coversSource(w, &src):
	case src.CRC64NVME != "":
		w.CRC64NVME = true
	case src.CRC32C != "":
		w.CRC32C = true
	case src.CRC64ECMA != "":
		w.CRC64ECMA = true
	case src.MD5 != "":
		w.MD5 = true
	case src.QETag != "":
		w.QETag = true
	case src.CRC32 != "":
		w.CRC32 = true
	case src.SHA256 != "":
		w.SHA256 = true
	case src.SHA1 != "":
		w.SHA1 = true
	}
	if w.IsEmpty() {
		w.CRC64NVME = true
	}
	return w
}

// coversSource reports whether w has one of the checksums that the source reports.
func coversSource(w checksum.Set, src *store.Checksums) bool {
	switch {
	case w.MD5 && src.MD5 != "", w.QETag && src.QETag != "":
	case w.CRC64NVME && src.CRC64NVME != "", w.CRC64ECMA && src.CRC64ECMA != "":
	case w.CRC32C && src.CRC32C != "", w.CRC32 && src.CRC32 != "":
	default:
		return false
	}
	return true
}

// sumTiming says whether checksums are computed before or after the content is sent.
type sumTiming bool

// The values of sumTiming.
const (
	summedBefore sumTiming = true
	summedAfter  sumTiming = false
)

// chooseSentSums selects the checksums to compare with the destination's response.
//
// If the destination supports both MD5 and CRC64NVME, one of them is enough for content in memory,
// which can be hashed again. MD5 is used if the job records it or the source reports only that one;
// otherwise the cheaper CRC64NVME is used. Streamed content needs both, because the response may
// omit a CRC64NVME that was not sent in the request. Stores that use CRC64ECMA, CRC32C or QETag
// always report it, so no other checksum is needed.
func chooseSentSums(job *Options, src store.Checksums, sent sumTiming) checksum.Set {
	if job.Destination.Abilities().HashedBeforeWrite {
		return checksum.Set{}
	}
	c, ok := job.Destination.(store.SumChooser)
	if !ok {
		return checksum.Set{MD5: true}
	}
	told := c.WantSums()
	if told.CRC64ECMA {
		return checksum.Set{CRC64ECMA: true}
	}
	if told.CRC32C {
		return checksum.Set{CRC32C: true}
	}
	if told.QETag {
		return checksum.Set{QETag: true}
	}
	w := checksum.Set{MD5: told.MD5, CRC64NVME: told.CRC64NVME}
	if w.MD5 && w.CRC64NVME && sent == summedBefore {
		onlyMD5 := src.MD5 != "" && src.CRC64NVME == ""
		w.MD5 = job.Keep.MD5 || onlyMD5
		w.CRC64NVME = !w.MD5
	}
	return w
}

// choosePartSums selects the checksums to compute for each part of an object. Of the source's
// checksums, it considers only those that can be combined from parts. A CRC is preferred to the
// multipart ETag, because it is cheaper and a mismatch is conclusive.
func choosePartSums(job *Options, src store.Checksums, plan *partPlan, sent sumTiming) checksum.Set {
	combinable := store.Checksums{CRC64NVME: src.CRC64NVME, CRC32C: src.CRC32C, CRC32: src.CRC32, CRC64ECMA: src.CRC64ECMA}
	if plan.part%checksum.QETagBlock == 0 || plan.n == 1 {
		combinable.QETag = src.QETag
	}
	w := chooseSums(job, combinable, sent)
	if w.IsEmpty() {
		return w
	}
	if reportsQETags(job) {
		w.MD5 = true // the store returns an MD5 for each part and a QETag for the object
	}
	if plan.sameParts && combinable.IsZero() {
		w.MD5 = true
		if job.Destination.Abilities().HashedBeforeWrite {
			// CRC64NVME was selected only as a fallback, and is not needed here.
			w.CRC64NVME = false
		}
	}
	return w
}

// reportsQETags reports whether the job's destination returns QETags.
func reportsQETags(job *Options) bool {
	by, ok := job.Destination.(store.SumChooser)
	return ok && by.WantSums().QETag
}

// addRecordedSum adds the MD5 to the checksums of a whole object, if the job records it.
func (o *Options) addRecordedSum(w checksum.Set) checksum.Set {
	w.MD5 = w.MD5 || o.RecordMD5
	return w
}
