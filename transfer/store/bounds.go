package store

import "unicode/utf8"

// Highest is the highest Unicode character. Appended to a prefix, it sorts after the keys with that
// prefix.
const Highest = "\U0010FFFF"

// Next returns the successor of key in byte order, which is the smallest string greater than key.
func Next(key string) string { return key + "\x00" }

// After is the inverse of Next, for stores whose listings start after a given key. It returns false
// for the empty bound, which has no predecessor.
func After(bound string) (string, bool) {
	if bound == "" {
		return "", false
	}
	if n := len(bound) - 1; bound[n] == 0 {
		return bound[:n], true
	}
	return bound, true
}

// EndOf returns the bound just after the keys in a directory, whose name ends in a slash. The
// root, whose name is "", has no bound.
func EndOf(dir string) string {
	if dir == "" {
		return ""
	}
	return dir[:len(dir)-1] + "0" // "0" follows "/"
}

// Before returns a bound at or just below key from which to start a listing. It is the successor of
// key without its last character, so only keys with that prefix lie between the bound and key.
func Before(key string) string {
	_, size := utf8.DecodeLastRuneInString(key)
	if size >= len(key) {
		return ""
	}
	return Next(key[:len(key)-size])
}

// JustBefore returns a synthetic bound that is below key but above nearly all smaller keys. It is
// only suitable for starting a listing.
func JustBefore(key string) string {
	last, size := utf8.DecodeLastRuneInString(key)
	if size <= 1 && last == utf8.RuneError || last <= ' ' {
		return Before(key)
	}
	last--
	if !utf8.ValidRune(last) { // skip the surrogate range
		last = '\uD7FF'
	}
	return Next(key[:len(key)-size] + string(last) + Highest)
}
