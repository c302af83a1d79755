package urlformat

import (
	"crypto/md5"
	"crypto/sha1" //nolint:gosec // only its size is used
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"strconv"
	"strings"
)

func isNumber(text string) bool {
	for i := range len(text) {
		if !isDigit(text[i]) {
			return false
		}
	}
	return text != ""
}

// isMissing reports whether a cell is empty, or has the word that R, pandas or a database writes instead.
func isMissing(cell string) bool {
	switch cell {
	case "", "NA", "N/A", "NaN", "nan", "NULL", "null", "None", "-", `\N`:
		return true
	}
	return false
}

// parseSize returns the size in a cell, or -1 if it has none.
func parseSize(cell string) (int64, error) {
	cell = strings.TrimSpace(cell)
	if isMissing(cell) {
		return -1, nil
	}
	// pandas adds ".0" to a column of integers that has an empty cell.
	size, err := strconv.ParseInt(strings.TrimSuffix(cell, ".0"), 10, 64)
	if err != nil || size < 0 {
		return -1, errors.New("the size is not a number of bytes; correct it, or add the option size_column=none")
	}
	return size, nil
}

// IsDigestSize reports whether n is the size in bytes of a digest that a list may give. The size
// identifies the algorithm.
func IsDigestSize(n int) bool { return n == md5.Size || n == sha1.Size || n == sha256.Size }

// parseDigest returns the raw bytes of a digest in hexadecimal or base64, or "" if it has none.
func parseDigest(cell string) (string, error) {
	cell = strings.TrimSpace(cell)
	if isMissing(cell) {
		return "", nil
	}
	raw, err := hex.DecodeString(cell)
	if err != nil {
		raw, err = base64.StdEncoding.DecodeString(cell)
	}
	if err != nil || !IsDigestSize(len(raw)) {
		return "", errors.New("the checksum is not an MD5, SHA-1 or SHA-256 in hexadecimal or base64; " +
			"correct it, or add the option md5_column=none")
	}
	return string(raw), nil
}

func isSize(cell string) bool {
	_, err := parseSize(cell)
	return err == nil
}

func isDigest(cell string) bool {
	_, err := parseDigest(cell)
	return err == nil
}

// isFileName reports whether a cell looks like a file's name or path.
func isFileName(cell string) bool { return extensionOf(strings.TrimSpace(cell)) != "" && !isURL(cell) }

// namesFile reports whether the path of a URL ends in a file name with an extension.
func namesFile(cell string) bool {
	_, _, path, _ := splitURL(withoutQuery(bare(cell)))
	return extensionOf(path) != ""
}

// trimKey removes the blanks around a key, unless the URL's own name has them, and a leading "./".
func trimKey(key, address string) string {
	trimmed := strings.TrimSpace(key)
	if trimmed != key && trimmed != "" {
		own := PathKey(address)
		first, _, _ := strings.Cut(key, "/")
		last := key[strings.LastIndexByte(key, '/')+1:]
		keepsStart := strings.HasPrefix(key, trimmed) || strings.Contains(own, first)
		keepsEnd := strings.HasSuffix(key, trimmed) || strings.Contains(own, last)
		if keepsStart && keepsEnd {
			return key
		}
	}
	return strings.TrimPrefix(trimmed, "./")
}

// mostly reports whether more than half of the values satisfy like.
func mostly[T any](values []T, like func(T) bool) bool { return 2*count(values, like) > len(values) }

func count[T any](values []T, like func(T) bool) (n int) {
	for _, v := range values {
		if like(v) {
			n++
		}
	}
	return n
}
