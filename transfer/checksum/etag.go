package checksum

import (
	"crypto/md5"
	"hash"
	"slices"
	"strconv"
	"strings"
)

// ETagMatcher checks content against a multipart ETag. The ETag gives the number of parts but not
// their size, so the matcher tries, in one pass, the common sizes that lead to that number. Content
// that does not match may still be equal if its parts had another size.
type ETagMatcher struct {
	etag       string
	candidates []*etagCandidate
}

// etagCandidate computes the multipart ETag for one candidate part size.
type etagCandidate struct {
	part int64 // the part size in bytes
	left int64 // bytes remaining in the current part
	sum  hash.Hash
	all  []byte // the concatenated MD5s of the completed parts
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
	if part <= 0 || !strings.HasSuffix(p.etag, "-"+strconv.FormatInt(ceilDiv(size, part), 10)) {
		return p
	}
	part = min(part, size) // All larger sizes give the same single part.
	if !slices.ContainsFunc(p.candidates, func(c *etagCandidate) bool { return c.part == part }) {
		p.candidates = append(p.candidates, &etagCandidate{part: part, left: part, sum: md5.New()})
	}
	return p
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
	all := []int64{ceilDiv(even, mib) * mib}
	for _, units := range CommonPartSizes {
		all = append(all, units*mib)
	}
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
	for _, t := range p.candidates {
		t.add(content)
	}
}

// Write implements io.Writer with Add.
func (p *ETagMatcher) Write(content []byte) (int, error) {
	p.Add(content)
	return len(content), nil
}

func (t *etagCandidate) add(content []byte) {
	for len(content) > 0 {
		if t.left == 0 {
			t.end()
		}
		n := min(t.left, int64(len(content)))
		t.sum.Write(content[:n])
		t.left -= n
		content = content[n:]
	}
}

// end finishes the current part.
func (t *etagCandidate) end() {
	t.all = t.sum.Sum(t.all)
	t.sum.Reset()
	t.left = t.part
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
