package redact

import (
	"bytes"
	"slices"
	"strings"
)

// tokenLength is the minimum length at which a mix of letters and digits is assumed to be a
// signature or token.
const tokenLength = 16

// schemes lists the Authorization schemes of AWS Signature Version 2, OSS, OBS, Kodo, UPYUN, Azure
// and OAuth 2, which are followed by a key and signature, or by a token. Newer schemes label their
// fields, and are matched by name.
var schemes = []string{"aws", "oss", "obs", "qiniu", "qbox", "upyun", "sharedkey", "sharedkeylite", "basic", "bearer", "goog1"}

// jwtPrefix is the start of a JSON Web Token (RFC 7519). It is the base64 encoding of `{"`, so the
// payload after the first dot starts with it too.
const jwtPrefix = "eyJ"

// maxJWTHeader is the number of bytes that are searched for a JWT's first dot.
const maxJWTHeader = 600

// bosScheme is the start of a BOS Authorization header, whose last slash-separated field is the
// signature.
const bosScheme = "bce-auth-v"

// searchNames finds values that the text itself identifies as a signature or token. It recognizes
// name=value, "name": "value", <name>value, Authorization schemes and JSON Web Tokens.
func searchNames(text []byte, note func(from, to int)) {
	for i := 0; i < len(text); i++ {
		from := i + 1
		hidden := false
		switch text[i] {
		case '=':
			if from = valueFrom(text, i+1); from == i+1 {
				hidden = isSecretName(nameBefore(text, i)) && valueTo(text, from, minSecret) == from+minSecret
				break
			}
			hidden = isToken(text, from) && isSecretName(nameBefore(text, i))
		case ':', '>':
			from = valueFrom(text, i+1)
			hidden = isToken(text, from) && isSecretName(nameBefore(text, i))
		case ' ':
			hidden = isToken(text, from) && slices.Contains(schemes, nameBefore(text, i))
		case bosScheme[0], bosScheme[0] - 'a' + 'A':
			from = i
			hidden = len(text)-i > len(bosScheme) && strings.EqualFold(string(text[i:i+len(bosScheme)]), bosScheme)
		}
		if text[i] == jwtPrefix[0] && bytes.HasPrefix(text[i:], []byte(jwtPrefix)) {
			from = i
			hidden = bytes.Contains(text[i:valueTo(text, i, maxJWTHeader)], []byte("."+jwtPrefix))
		}
		if hidden {
			i = valueTo(text, from, maxValue)
			note(from, i)
			i--
		}
	}
}

const (
	maxName = 40 // maximum length of a name
	maxGap  = 3  // maximum number of spaces and quotes between a name and its value
)

// nameBefore returns, in lower case, the name that precedes the given offset.
func nameBefore(text []byte, at int) string {
	for lowest := max(0, at-maxGap); at > lowest && bytes.IndexByte([]byte(` "'`), text[at-1]) >= 0; at-- {
	}
	from := at
	for from > 0 && at-from < maxName && (isWord(text[from-1]) || text[from-1] == '-' || text[from-1] == '_') {
		from--
	}
	return strings.ToLower(string(text[from:at]))
}

// valueFrom skips spaces, quotes and brackets, and returns the offset at which a value starts.
func valueFrom(text []byte, at int) int {
	for limit := min(len(text), at+maxGap); at < limit && bytes.IndexByte([]byte(` "'[`), text[at]) >= 0; at++ {
	}
	return at
}

// valueTo returns the end offset of the value that starts at the given offset. It scans at most
// limit bytes.
func valueTo(text []byte, from, limit int) int {
	to := from
	for to < len(text) && to-from < limit && !endsValue(text[to]) {
		to++
	}
	return to
}

func endsValue(b byte) bool {
	switch b {
	case ' ', '\t', '\r', '\n', '"', '\'', '<', '>', '&', ';', ',', ')', ']', '}':
		return true
	}
	return false
}

// isToken reports whether the value at the given offset looks randomly generated. Ordinary words
// are shorter or contain no digits.
func isToken(text []byte, from int) bool {
	digits, letters := false, false
	for i := from; i < len(text) && i < from+2*tokenLength; i++ {
		switch b := text[i]; {
		case b >= '0' && b <= '9':
			digits = true
		case isWord(b):
			letters = true
		case endsValue(b):
			return digits && letters && i-from >= tokenLength
		}
	}
	return digits && letters && len(text)-from >= tokenLength
}
