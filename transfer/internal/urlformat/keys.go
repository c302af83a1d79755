package urlformat

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"path"
	"slices"
	"strings"
	"unicode"
)

// indexName is the name that wget and aria2 give to a URL that has none.
const indexName = "index.html"

// PathKey returns the decoded path of a URL without its leading slashes.
func PathKey(address string) string {
	_, _, escaped, _ := splitURL(address)
	return keyOfEnd(escaped)
}

// defaultKey returns the key of a URL for which the list has no name.
func defaultKey(address string, size int64) string {
	key := PathKey(address)
	isDirectory := strings.HasSuffix(key, "/")
	switch {
	case isDirectory && size == 0: // It is the directory marker of a bucket.
		return key
	case isDirectory, key == "":
		return key + indexName
	}
	return key
}

// listedName returns the key that the list gives to a URL, or "".
func (e *entry) listedName(address string) string {
	if e.dir == "" {
		return e.key
	}
	return relativeName(e.dir + "/" + cmp.Or(e.key, path.Base(defaultKey(address, -1))))
}

// relativeName removes the empty segments and "." from a path, so that an absolute one is below the
// destination too.
func relativeName(name string) string {
	segments := slices.DeleteFunc(strings.Split(name, "/"), func(s string) bool { return s == "" || s == "." })
	return strings.Join(segments, "/")
}

func isSlash(r rune) bool { return r == '/' || r == '\\' }

// leadsOutside reports whether a key has a ".." segment. A bucket could store it, but some servers
// and many clients would resolve it.
func leadsOutside(key string) bool {
	return strings.Contains(key, "..") && slices.Contains(strings.FieldsFunc(key, isSlash), "..")
}

// Limits in bytes that let a unique key fit a file system, and a bucket with room for a prefix.
const (
	maxSegment     = 128
	maxDirectories = 512
)

// uniqueKey returns a key that depends only on a URL and its listed name, which may be "". The host
// and path, or else the name, make it readable, and a hash before the extension makes it distinct
// from all other keys and their directories.
func uniqueKey(address, name string) string {
	hash := sha256.Sum256([]byte(address + "\t" + name))
	if name == "" {
		_, host, _, _ := splitURL(address)
		name = strings.ToLower(host) + "/" + defaultKey(address, -1)
	}
	dirs, file := path.Split(name)
	var key strings.Builder
	for dir := range strings.SplitSeq(dirs, "/") {
		dir = portable(dir)
		if dir != "" && key.Len()+len(dir) < maxDirectories {
			key.WriteString(dir + "/")
		}
	}
	extension := extensionOf(file)
	key.WriteString(portable(strings.TrimSuffix(file, extension)) + "-" + hex.EncodeToString(hash[:8]) + extension)
	return key.String()
}

// portable turns a segment into a name that common file systems accept, or "".
func portable(segment string) string {
	segment = strings.Map(func(r rune) rune {
		if unicode.IsControl(r) || strings.ContainsRune("\\:*?\"<>|\ufffd", r) {
			return '_'
		}
		return r
	}, segment)
	return strings.TrimRight(strings.ToValidUTF8(segment[:min(len(segment), maxSegment)], ""), ". ")
}

// extensionOf returns the extension of a file name, such as ".jpg" or ".7z", or "".
func extensionOf(name string) string {
	const maxExtension = len(".safetensors")
	extension := path.Ext(name)
	stem := strings.TrimSuffix(name, extension)
	if len(extension) > maxExtension || stem == "" || strings.HasSuffix(stem, " ") {
		return ""
	}
	hasLetter := false
	for i := 1; i < len(extension); i++ {
		if !isAlphanumeric(extension[i]) {
			return ""
		}
		hasLetter = hasLetter || isLetter(extension[i])
	}
	if !hasLetter {
		return ""
	}
	return extension
}
