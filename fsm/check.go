package fsm

import (
	"bytes"
	"fmt"
	"strings"
)

// Limits on the data that a command may add to the state.
const (
	maxKey        = 4 << 10 // key length in bytes; object stores allow 1,024 and paths 4,096
	maxName       = 256     // length of a node name or an error class, in bytes
	maxUploadID   = 1 << 10 // in bytes
	maxReason     = 1000    // in bytes; longer reasons are truncated
	maxClasses    = 64      // error classes that a job counts separately
	maxUploads    = 10000   // multipart uploads per task
	maxCount      = 1 << 56 // largest change to a counter in one command
	maxSettings   = 256     // number of cluster settings
	maxSetting    = 64      // length of a setting's name, in bytes
	maxValue      = 4 << 10 // length of a setting's value, in bytes
	maxPlace      = 1 << 15 // size of an encoded directory identity, in bytes
	maxNodes      = 1024    // number of draining nodes
	clusterIDSize = 16
	nonceSize     = 16
	nameSize      = 32 // length of a segment name or any other SHA-256
	sumSize       = 8  // length of a CRC64, the longest checksum of parts
	maxParts      = 1 << 20
	maxShares     = 256 // delegated part ranges per upload
	otherClasses  = "other"
	listingClass  = "listing" // error class of ranges abandoned because their listings disagree
	failuresClass = "failures"
)

func invalid(format string, args ...any) error {
	return fmt.Errorf("%w: "+format, append([]any{ErrInvalid}, args...)...)
}

// validJobID reports whether id consists of 1 to 128 ASCII letters, digits, dots, underscores and
// hyphens.
func validJobID(id string) bool {
	return id != "" && len(id) <= 128 && strings.Trim(id, idCharacters) == ""
}

const idCharacters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

func validType(t string) bool { return t == TypeCopy || t == TypeVerify || t == TypeList }

func checkSegment(s *Segment) error {
	if len(s.Name) != nameSize || s.Lines <= 0 {
		return invalid("segment has an invalid name length (%d) or line count (%d)", len(s.Name), s.Lines)
	}
	if max(len(s.From), len(s.To)) > maxKey+1 || max(len(s.First), len(s.Last)) > maxName || checkDigest(s.Keys) != nil {
		return invalid("segment has an invalid key range")
	}
	return nil
}

func checkKey(key []byte) error {
	if len(key) == 0 || len(key) > maxKey {
		return invalid("key is empty or too long (%d bytes)", len(key))
	}
	return nil
}

func checkDigest(d []byte) error {
	if len(d) != 0 && len(d) != digestSize {
		return invalid("digest has the wrong length (%d)", len(d))
	}
	return nil
}

// truncate shortens s to at most maxReason bytes and removes invalid UTF-8, including a character
// that was cut in half.
func truncate(s string) string {
	if len(s) > maxReason {
		s = s[:maxReason]
	}
	return strings.ToValidUTF8(s, "")
}

// belowBound reports whether a is below the upper bound end. An empty end means unbounded.
func belowBound(a, end []byte) bool { return len(end) == 0 || bytes.Compare(a, end) < 0 }

// isHexID reports whether id is size bytes in lowercase hexadecimal.
func isHexID(id string, size int) bool {
	return len(id) == 2*size && strings.Trim(id, "0123456789abcdef") == ""
}
