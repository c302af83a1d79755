// Package checksum computes the checksums that stores report. A [Set] selects algorithms, a
// [Hasher] computes them in one pass over the content, and [CombineParts] derives an object's
// checksums from those of its parts. A [Digest] summarizes a listing.
//
// This package is not a supported API; only api/client is.
package checksum

import (
	"cmp"
	"crypto/sha1"
	"crypto/sha256"
	"encoding/binary"
	"hash"
	"hash/crc32"
	"hash/crc64"

	"github.com/bucketbrigade/brigade/transfer/md5lanes"
	"github.com/bucketbrigade/brigade/transfer/store"
)

var (
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
	ecma       = crc64.MakeTable(crc64.ECMA)
)

// Hasher computes a Set of checksums in one pass over the content.
type Hasher struct {
	set    Set
	size   int64
	md5    hash.Hash
	sha256 hash.Hash
	sha1   hash.Hash
	crc64  uint64
	crc32c uint32
	crc32  uint32
	ecma   uint64
	qetag  *qetagHasher
	Tee    *Hasher // if not nil, also receives all bytes
}

// NewHasher returns a hasher that computes the checksums in w.
func NewHasher(w Set) *Hasher {
	h := &Hasher{set: w}
	if w.MD5 {
		h.md5 = md5lanes.New()
	}
	if w.SHA256 {
		h.sha256 = sha256.New()
	}
	if w.SHA1 {
		h.sha1 = sha1.New()
	}
	if w.QETag {
		h.qetag = newQETagHasher()
	}
	return h
}

// NewChainHasher is like NewHasher, but takes its MD5 from md5lanes.NewChain. It suits a checksum that
// is fed the parts of an object in order.
func NewChainHasher(w Set) *Hasher {
	h := NewHasher(w)
	if h.md5 != nil {
		h.md5 = md5lanes.NewChain()
	}
	return h
}

// Size returns the number of bytes added so far.
func (h *Hasher) Size() int64 { return h.size }

// Hash returns the first of the MD5, SHA-256 and SHA-1 hashes that the hasher computes, or nil if
// it computes none of them.
func (h *Hasher) Hash() hash.Hash { return cmp.Or(h.md5, h.sha256, h.sha1) }

// Add hashes the next bytes.
func (h *Hasher) Add(p []byte) {
	h.size += int64(len(p))
	if h.Tee != nil {
		h.Tee.Add(p)
	}
	if h.md5 != nil {
		h.md5.Write(p)
	}
	if h.sha256 != nil {
		h.sha256.Write(p)
	}
	if h.sha1 != nil {
		h.sha1.Write(p)
	}
	if h.set.CRC64NVME {
		h.crc64 = updateCRC64(h.crc64, p)
	}
	if h.set.CRC32C {
		h.crc32c = crc32.Update(h.crc32c, castagnoli, p)
	}
	if h.set.CRC32 {
		h.crc32 = crc32.Update(h.crc32, crc32.IEEETable, p)
	}
	if h.set.CRC64ECMA {
		h.ecma = crc64.Update(h.ecma, ecma, p)
	}
	if h.qetag != nil {
		h.qetag.add(p)
	}
}

// Clone returns an independent copy of the hasher. The state of a QETag is not copied.
func (h *Hasher) Clone() *Hasher {
	c := *h
	for _, of := range []*hash.Hash{&c.md5, &c.sha256, &c.sha1} {
		if *of != nil {
			*of = cloneHash(*of)
		}
	}
	return &c
}

// cloneHash returns a copy of h, which must implement hash.Cloner. The hashes in the standard
// library and in md5lanes do.
func cloneHash(h hash.Hash) hash.Hash {
	c, err := h.(hash.Cloner).Clone()
	if err != nil {
		panic(err) // Clone fails only for hashes that wrap other hashes
	}
	return c
}

// Sums returns the checksums of all bytes added so far.
func (h *Hasher) Sums() store.Checksums {
	var s store.Checksums
	if h.md5 != nil {
		s.MD5 = string(h.md5.Sum(nil))
	}
	if h.sha256 != nil {
		s.SHA256 = string(h.sha256.Sum(nil))
	}
	if h.sha1 != nil {
		s.SHA1 = string(h.sha1.Sum(nil))
	}
	if h.set.CRC64NVME {
		s.CRC64NVME = crc64Text(h.crc64)
	}
	if h.set.CRC32C {
		s.CRC32C = crc32Text(h.crc32c)
	}
	if h.set.CRC32 {
		s.CRC32 = crc32Text(h.crc32)
	}
	if h.set.CRC64ECMA {
		s.CRC64ECMA = crc64Text(h.ecma)
	}
	if h.qetag != nil {
		s = s.Merge(h.qetag.sums())
	}
	return s
}

// Sum computes the checksums in w for content that is in memory.
func Sum(w Set, p []byte) store.Checksums {
	var s store.Checksums
	if w.MD5 {
		sum := md5lanes.Sum(p)
		s.MD5 = string(sum[:])
	}
	if w.SHA256 {
		sum := sha256.Sum256(p)
		s.SHA256 = string(sum[:])
	}
	if w.SHA1 {
		sum := sha1.Sum(p)
		s.SHA1 = string(sum[:])
	}
	if w.CRC64NVME {
		s.CRC64NVME = crc64Text(updateCRC64(0, p))
	}
	if w.CRC32C {
		s.CRC32C = crc32Text(crc32.Checksum(p, castagnoli))
	}
	if w.CRC32 {
		s.CRC32 = crc32Text(crc32.ChecksumIEEE(p))
	}
	if w.CRC64ECMA {
		s.CRC64ECMA = crc64Text(crc64.Checksum(p, ecma))
	}
	if w.QETag {
		q := newQETagHasher()
		q.add(p)
		s = s.Merge(q.sums())
	}
	return s
}

func crc64Text(v uint64) string { return string(binary.BigEndian.AppendUint64(nil, v)) }

func crc32Text(v uint32) string { return string(binary.BigEndian.AppendUint32(nil, v)) }

// Set selects the checksum algorithms to compute.
type Set struct{ MD5, CRC64NVME, CRC32C, CRC32, SHA256, SHA1, CRC64ECMA, QETag bool }

// IsEmpty reports whether the set selects no algorithm.
func (w Set) IsEmpty() bool { return w == Set{} }

// Union returns the algorithms that are in either set.
func (w Set) Union(v Set) Set {
	return Set{
		w.MD5 || v.MD5, w.CRC64NVME || v.CRC64NVME, w.CRC32C || v.CRC32C, w.CRC32 || v.CRC32, w.SHA256 || v.SHA256, w.SHA1 || v.SHA1, w.CRC64ECMA || v.CRC64ECMA, w.QETag || v.QETag,
	}
}

// SetOf selects one algorithm among the checksums that a store reported, preferring the cheapest.
func SetOf(reported store.Checksums) Set {
	switch {
	case reported.CRC64NVME != "":
		return Set{CRC64NVME: true}
	case reported.CRC32C != "":
		return Set{CRC32C: true}
	case reported.CRC64ECMA != "":
		return Set{CRC64ECMA: true}
	case reported.MD5 != "":
		return Set{MD5: true}
	case reported.QETag != "":
		return Set{QETag: true}
	case reported.CRC32 != "":
		return Set{CRC32: true}
	case reported.SHA256 != "":
		return Set{SHA256: true}
	}
	return Set{SHA1: reported.SHA1 != ""}
}

// StrongestOf selects the reported checksum that store.Checksums.Match would compare, or MD5 if
// none covers the whole content.
func StrongestOf(reported store.Checksums) Set {
	switch {
	case reported.SHA256 != "":
		return Set{SHA256: true}
	case reported.MD5 != "" || SetOf(reported).IsEmpty():
		return Set{MD5: true}
	}
	return SetOf(reported)
}
