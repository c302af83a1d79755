package checksum

import (
	"hash"
	"slices"
	"strconv"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/md5lanes"
)

// ETagMatcher checks content against a multipart ETag. The ETag gives the number of parts but not
// their size, so the matcher tries, in one pass, the common sizes that lead to that number. Content
// that does not match may still be equal if its parts had another size.
type ETagMatcher struct {
	etag       string
	candidates []*etagCandidate
	whole      hash.Hash   // the MD5 of all the content; nil without WithMD5
	hashes     []hash.Hash // whole and the hashes of the candidates
}

// etagCandidate computes the multipart ETag for one candidate part size.
type etagCandidate struct {
	part int64 // the part size in bytes
	left int64 // bytes remaining in the current part
	sum  hash.Hash
	all  []byte // the concatenated MD5s of the completed parts

	later []int64 // the sizes in bytes of the parts after the current one; nil if all have the size part
}

// maxCandidates limits the part sizes that are tried, because each one costs an MD5 of the whole
// content.
const maxCandidates = 4

// NewETagMatcher returns a matcher for an object's ETag. It computes nothing unless the ETag is a
// multipart one.
func NewETagMatcher(size int64, reported string) *ETagMatcher {
	return NewETagMatcherOf(size, reported, partSizes(size, reported))
}

// NewETagMatcherOf returns a matcher that tries only the given part sizes; see WithPartSize.
func NewETagMatcherOf(size int64, reported string, parts []int64) *ETagMatcher {
	p := &ETagMatcher{etag: reported}
	for _, part := range parts {
		p.WithPartSize(size, part)
	}
	return p
}

// IsEmpty reports whether p has no part size to try.
func (p *ETagMatcher) IsEmpty() bool { return len(p.candidates) == 0 }

// WithPartSize makes p also try the given part size, unless that is 0 or does not give the ETag's
// number of parts for an object of the given size. It must be called before Add, and returns p.
func (p *ETagMatcher) WithPartSize(size, part int64) *ETagMatcher {
	if !givesPartCount(size, part, p.etag) {
		return p
	}
	part = min(part, size) // All larger sizes give the same single part.
	if !slices.ContainsFunc(p.candidates, func(c *etagCandidate) bool { return c.part == part }) {
		c := &etagCandidate{part: part, left: part, sum: md5lanes.New()}
		p.candidates, p.hashes = append(p.candidates, c), append(p.hashes, c.sum)
	}
	return p
}

// WithParts makes p also try parts of exactly the given sizes in bytes, if there are any. It must be
// called before Add, and returns p.
func (p *ETagMatcher) WithParts(sizes []int64) *ETagMatcher {
	if len(sizes) > 0 {
		c := &etagCandidate{part: sizes[0], left: sizes[0], later: sizes[1:], sum: md5lanes.New()}
		p.candidates, p.hashes = append(p.candidates, c), append(p.hashes, c.sum)
	}
	return p
}

// WithMD5 makes p compute the MD5 of the whole content too, which costs little beside the others. It must
// be called before Add, and returns p.
func (p *ETagMatcher) WithMD5() *ETagMatcher {
	p.whole = md5lanes.New()
	p.hashes = append(p.hashes, p.whole)
	return p
}

// MD5 returns the raw MD5 of the content. WithMD5 must have been called.
func (p *ETagMatcher) MD5() string { return string(p.whole.Sum(nil)) }

// givesPartCount reports whether parts of the given size divide an object into as many as its ETag has.
func givesPartCount(size, part int64, etag string) bool {
	return part > 0 && strings.HasSuffix(etag, "-"+strconv.FormatInt(ceilDiv(size, part), 10))
}

// LikelyPartSizes returns the part sizes in bytes that could have produced etag for an object of the given
// size, most likely first. It prefers the expected sizes to the common ones, and ignores those that are 0.
func LikelyPartSizes(size int64, etag string, expected ...int64) (sizes []int64) {
	for _, part := range slices.Concat(expected, partSizes(size, etag)) {
		if givesPartCount(size, part, etag) && !slices.Contains(sizes, part) {
			sizes = append(sizes, part)
		}
	}
	return sizes
}

// partSizes returns the part sizes that could have produced etag for an object of the given size,
// most likely first.
func partSizes(size int64, etag string) (sizes []int64) {
	_, digits, _ := strings.Cut(etag, "-")
	n, err := strconv.ParseInt(digits, 10, 32)
	if err != nil || n < 1 || size < 1 {
		return nil
	}
	const mib, mb = 1 << 20, 1_000_000
	even := ceilDiv(size, n)
	var all []int64
	for _, units := range CommonPartSizes {
		all = append(all, units*mib)
	}
	all = append(all, ceilDiv(even, mib)*mib)
	for _, units := range []int64{10, 15, 20, 25, 30, 40, 48, 256, 512, 1024} {
		all = append(all, units*mib)
	}
	for _, units := range []int64{5, 8, 10, 16, 50, 64, 100} {
		all = append(all, units*mb)
	}
	// Also try equal-sized parts, and the smallest size that fits in the maximum of 10,000 parts.
	all = append(all, even, size/10_000+1)
	for _, part := range all {
		if ceilDiv(size, part) == n && !slices.Contains(sizes, part) && len(sizes) < maxCandidates {
			sizes = append(sizes, part)
		}
	}
	return sizes
}

// Add hashes the next bytes.
func (p *ETagMatcher) Add(content []byte) {
	for len(content) > 0 {
		n := int64(len(content)) // up to the next end of any candidate's part
		for _, t := range p.candidates {
			if t.left == 0 {
				t.end()
			}
			n = min(n, t.left)
		}
		md5lanes.WriteAll(p.hashes, content[:n])
		for _, t := range p.candidates {
			t.left -= n
		}
		content = content[n:]
	}
}

// Write implements io.Writer with Add.
func (p *ETagMatcher) Write(content []byte) (int, error) {
	p.Add(content)
	return len(content), nil
}

// end finishes the current part.
func (t *etagCandidate) end() {
	t.all = t.sum.Sum(t.all)
	t.sum.Reset()
	t.left = t.part
	if len(t.later) > 0 {
		t.left, t.later = t.later[0], t.later[1:]
	}
}

// Match returns the ETag if the content matches it, and otherwise "".
func (p *ETagMatcher) Match() string {
	if p.MatchingPart() == 0 {
		return ""
	}
	return p.etag
}

// MatchingPart returns the part size in bytes with which the content matches the ETag, or 0 if there is
// none.
func (p *ETagMatcher) MatchingPart() int64 {
	for _, t := range p.candidates {
		if multipartETag(t.sum.Sum(slices.Clip(t.all))) == p.etag {
			return t.part
		}
	}
	return 0
}

// CommonPartSizes lists the part sizes that popular upload tools use, in MiB, most common first.
var CommonPartSizes = [...]int64{8, 16, 5, 64, 50, 32, 100, 128}

func ceilDiv(a, b int64) int64 { return (a + b - 1) / b }
