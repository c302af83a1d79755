package s3

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// partRules holds a server's rules for parts, as far as they are known in advance. Package partlimit
// learns others from errors.
type partRules struct {
	size     int64 // the preferred part size in bytes; 0 if there is none
	maxParts int   // the maximum number of parts per upload; 0 means Amazon's limit
	equal    bool  // all parts of an upload except the last must have the same size
}

// parsePartRules reads the options part_size and max_parts.
func parsePartRules(l store.Location) (rules partRules, err error) {
	if text := l.Options.Get("part_size"); text != "" {
		rules.size = parseSize(text)
		if rules.size < minPartSize || rules.size > maxPartSize {
			return rules, fmt.Errorf("invalid part_size %q: expected a size from 5MiB to 5GiB", text)
		}
	}
	if text := l.Options.Get("max_parts"); text != "" {
		rules.maxParts, err = strconv.Atoi(text)
		if err != nil || rules.maxParts < 1 || rules.maxParts > maxParts {
			return rules, fmt.Errorf("invalid max_parts %q: expected a number from 1 to 10000", text)
		}
	}
	return rules, nil
}

// parseSize parses a whole number of bytes, KiB, MiB or GiB, or returns 0. It does not accept "8M",
// which is binary in rclone but decimal in a job file.
func parseSize(text string) int64 {
	number := strings.TrimRight(text, "KMGiB")
	units := map[string]int64{"": 1, "KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30}
	n, err := strconv.ParseUint(number, 10, 33) // The product cannot overflow.
	if err != nil {
		return 0
	}
	return int64(n) * units[text[len(number):]]
}

// withDefaults returns r, completed by a vendor's rules.
func (r partRules) withDefaults(vendor partRules) partRules {
	return partRules{size: cmp.Or(r.size, vendor.size), maxParts: cmp.Or(r.maxParts, vendor.maxParts), equal: vendor.equal}
}

// PartLimits implements store.MultipartUploader.
func (s *Store) PartLimits() (smallest, largest int64, limit int) {
	return minPartSize, maxPartSize, cmp.Or(s.parts.maxParts, maxParts)
}

// NeedsEqualParts reports whether the vendor requires parts of one size; see store.NeedsEqualParts.
func (s *Store) NeedsEqualParts() bool { return s.parts.equal }

// PreferredPartSize returns the part_size option or the vendor's size; see store.PreferredPartSize.
func (s *Store) PreferredPartSize() int64 { return s.parts.size }

// NoteWorkaround reports a limit that an upload has learned; see store.NoteWorkaround.
func (s *Store) NoteWorkaround(text string) bool {
	s.workAround(text)
	return true
}
