package store

import (
	"cmp"
	"encoding/hex"
	"strings"
)

// Checksums holds the known checksums of an object's content. An empty string means unknown. Values
// are raw bytes, and CRCs are big-endian.
type Checksums struct {
	MD5       string // 16 bytes
	CRC32C    string // 4 bytes
	CRC32     string // 4 bytes; the IEEE CRC-32, which Amazon's SDKs store by default
	CRC64NVME string // 8 bytes
	CRC64ECMA string // 8 bytes; CRC-64/XZ, which OSS, COS and BOS report
	SHA256    string // 32 bytes
	SHA1      string // 20 bytes
	// QETag is Kodo's hash, a 21-byte SHA-1 tree over 4 MiB blocks
	// (https://github.com/qiniu/qetag).
	QETag string
	// QBlocks holds the concatenated 20-byte SHA-1s of the blocks that make up a QETag. It is never
	// compared; it is used to compute an object's QETag from its parts.
	QBlocks string
	// PartsQETag is the 21-byte hash that Kodo reports instead of a QETag if the part size was not
	// 4 MiB. Equal values imply equal content, but different values may only mean different part
	// sizes.
	PartsQETag string
	// PartsMD5 is a multipart ETag of the form "hex-N". Equal values imply equal content, but
	// different values may only mean different part sizes.
	PartsMD5 string
	// Provisional is set if MD5 was derived from an ETag in a listing. Listings do not show whether
	// an object is encrypted, in which case its ETag is not an MD5. A match therefore proves equal
	// content, but a mismatch proves nothing.
	Provisional bool
}

// SumKinds is a set of checksum algorithms, along with how a store handles them.
type SumKinds struct {
	MD5, CRC64NVME, CRC64ECMA, CRC32C, QETag bool
	// Announced is set if the store rejects content without a checksum, so one must be computed
	// before sending.
	Announced bool
	// ListsAnnounced is set if ListParts returns only the checksums that were sent with each part.
	ListsAnnounced bool
	// PartsByMD5 is set once the store is known to check no CRC for parts. If its responses have no
	// MD5 to compare, it is set until the store has checked a CRC.
	PartsByMD5 bool
	// ReplacesParts is set if a part can be sent again, so that it is enough to compare its MD5 after
	// the part has been stored.
	ReplacesParts bool
	// RejectsMD5 is set once the store is known to accept no MD5 in a request, as in FIPS mode.
	RejectsMD5 bool
	// SumFollowsPut is set if Put itself sends a checksum after the content, which the server checks.
	SumFollowsPut bool
}

// IsZero reports whether c holds no checksums.
func (c Checksums) IsZero() bool { return c == Checksums{} }

// Match compares c and d using the first algorithm that is conclusive, and returns its name in by.
// known is false if there is no such algorithm.
func (c Checksums) Match(d Checksums) (equal, known bool, by string) {
	for _, s := range []struct{ name, a, b string }{
		{"sha256", c.SHA256, d.SHA256},
		{"md5", c.MD5, d.MD5},
		{"crc64nvme", c.CRC64NVME, d.CRC64NVME},
		{"crc64ecma", c.CRC64ECMA, d.CRC64ECMA},
		{"qetag", c.QETag, d.QETag},
		{"crc32c", c.CRC32C, d.CRC32C},
		{"sha1", c.SHA1, d.SHA1},
		{"crc32", c.CRC32, d.CRC32},
	} {
		if s.a == "" || s.b == "" {
			continue
		}
		if s.a != s.b && s.name == "md5" && (c.Provisional || d.Provisional) {
			continue
		}
		return s.a == s.b, true, s.name
	}
	if c.PartsMD5 != "" && c.PartsMD5 == d.PartsMD5 {
		return true, true, "etag"
	}
	if c.PartsQETag != "" && c.PartsQETag == d.PartsQETag {
		return true, true, "qetag"
	}
	return false, false, ""
}

// Merge returns c with its missing checksums filled in from d. If d is neither provisional nor
// empty, a provisional MD5 in c is discarded.
func (c Checksums) Merge(d Checksums) Checksums {
	if c.Provisional && !d.Provisional && !d.IsZero() {
		c.MD5, c.Provisional = "", false
	}
	c.Provisional = c.Provisional || c.MD5 == "" && d.Provisional
	c.MD5 = cmp.Or(c.MD5, d.MD5)
	c.CRC32C = cmp.Or(c.CRC32C, d.CRC32C)
	c.CRC32 = cmp.Or(c.CRC32, d.CRC32)
	c.CRC64NVME = cmp.Or(c.CRC64NVME, d.CRC64NVME)
	c.CRC64ECMA = cmp.Or(c.CRC64ECMA, d.CRC64ECMA)
	c.SHA256 = cmp.Or(c.SHA256, d.SHA256)
	c.SHA1 = cmp.Or(c.SHA1, d.SHA1)
	c.QETag = cmp.Or(c.QETag, d.QETag)
	c.QBlocks = cmp.Or(c.QBlocks, d.QBlocks)
	c.PartsQETag = cmp.Or(c.PartsQETag, d.PartsQETag)
	c.PartsMD5 = cmp.Or(c.PartsMD5, d.PartsMD5)
	return c
}

// Hex returns the known checksums in hexadecimal, keyed by algorithm name, for records and reports.
func (c Checksums) Hex() map[string]string {
	m := map[string]string{}
	for _, s := range [...]struct{ name, sum string }{
		{"md5", c.MD5}, {"crc32c", c.CRC32C}, {"crc64nvme", c.CRC64NVME}, {"crc64ecma", c.CRC64ECMA}, {"sha256", c.SHA256},
		{"sha1", c.SHA1}, {"crc32", c.CRC32}, {"qetag", c.QETag}, {"parts-qetag", c.PartsQETag},
	} {
		if s.sum != "" {
			m[s.name] = hex.EncodeToString([]byte(s.sum))
		}
	}
	if c.PartsMD5 != "" {
		m["etag"] = c.PartsMD5
	}
	return m
}

// SumsOfHex is the inverse of Hex. It ignores values that are not hexadecimal.
func SumsOfHex(m map[string]string) Checksums {
	raw := func(name string) string {
		sum, err := hex.DecodeString(m[name])
		if err != nil {
			return ""
		}
		return string(sum)
	}
	return Checksums{
		MD5: raw("md5"), CRC32C: raw("crc32c"), CRC64NVME: raw("crc64nvme"), CRC64ECMA: raw("crc64ecma"), SHA256: raw("sha256"),
		SHA1: raw("sha1"), CRC32: raw("crc32"), QETag: raw("qetag"), PartsQETag: raw("parts-qetag"), PartsMD5: m["etag"],
	}
}

// SumsOfETag interprets an unquoted S3 ETag as either the MD5 of the content or a multipart ETag
// (https://docs.aws.amazon.com/AmazonS3/latest/API/API_Object.html). Callers must not use it if the
// store has indicated, for example through encryption headers, that its ETags are not MD5s.
func SumsOfETag(etag string) Checksums {
	head, parts, multi := strings.Cut(etag, "-")
	if len(head) != 32 {
		return Checksums{}
	}
	var raw [16]byte
	if _, err := hex.Decode(raw[:], []byte(head)); err != nil {
		return Checksums{}
	}
	if !multi {
		return Checksums{MD5: string(raw[:])}
	}
	if parts == "" || strings.Trim(parts, "0123456789") != "" {
		return Checksums{}
	}
	return Checksums{PartsMD5: strings.ToLower(etag)}
}
