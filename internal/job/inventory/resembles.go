package inventory

import (
	"bytes"
	"strings"
)

// IsCertain reports whether the start of a list shows that it has one of this package's formats.
func IsCertain(text []byte) bool {
	head := text[:min(len(text), headSize)]
	return isManifest(head) || bytes.HasPrefix(head, []byte(parquetStart)) || bytes.HasPrefix(head, []byte("# format:"))
}

// Resembles reports whether the first lines of a list could be the rows of an inventory. Read makes the
// decision, for which it may have to ask the source.
func Resembles(text []byte) bool {
	head := text[:min(len(text), headSize)]
	lines := strings.Split(strings.ReplaceAll(string(head), "\r", ""), "\n")
	if len(lines) > 1 {
		lines = lines[:len(lines)-1] // The last line is empty or cut off.
	}
	if isQshell(lines[0]) {
		return true
	}
	cells := strings.Split(strings.ReplaceAll(lines[0], `"`, ""), ",")
	if named := layoutOf(cells...); named.has(colBucket) && named.has(colKey) {
		return true
	}
	for _, line := range lines {
		bucket, rest, _ := strings.Cut(line, ",")
		isKey := strings.Trim(rest, "0123456789") != "" && rest[0] != ' '
		if line != "" && (!isKey || !bucketName.MatchString(strings.Trim(bucket, `"`))) {
			return false
		}
	}
	return len(cells) > 1
}
