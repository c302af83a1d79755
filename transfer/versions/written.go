package versions

import (
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// The format of a ULID, whose first digits are a time in Unix milliseconds.
const (
	ulidAlphabet   = "0123456789ABCDEFGHJKMNPQRSTVWXYZ"
	ulidLength     = 26
	ulidTimeDigits = 10
	ulidFirstYear  = 2016 // the format did not exist before
)

// Written returns the time at which an entry was written. That is its listed time, unless its ID is
// a ULID with a plausible time. versitygw assigns such IDs, and its listed times are wrong: a
// noncurrent entry has the time at which it was superseded, and a current delete marker has the time
// of the version that it hides.
func Written(v *store.Version) time.Time {
	if len(v.ID) != ulidLength || strings.Trim(v.ID, ulidAlphabet) != "" {
		return v.ModTime
	}
	var millis int64
	for _, digit := range v.ID[:ulidTimeDigits] {
		millis = millis<<5 | int64(strings.IndexRune(ulidAlphabet, digit))
	}
	written := time.UnixMilli(millis).UTC()
	if written.Year() < ulidFirstYear || time.Until(written) > 24*time.Hour {
		return v.ModTime
	}
	return written
}
