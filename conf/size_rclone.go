package conf

import "github.com/bucketbrigade/brigade/internal/leaf/lazyre"

var (
	sizeWithoutUnit = lazyre.New(`^[0-9.]+$`)
	sizeWithLetter  = lazyre.New(`^[0-9.]+ ?[kKmMgGtTpPeE]$`)
)

// ParseRcloneSize is like ParseSize, but as in rclone, a bare number is in KiB, and a single letter
// is a binary unit.
func ParseRcloneSize(s string) (int64, error) {
	switch {
	case sizeWithoutUnit.MatchString(s):
		s += "KiB"
	case sizeWithLetter.MatchString(s):
		s += "iB"
	}
	return ParseSize(s)
}
