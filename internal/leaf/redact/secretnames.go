package redact

import (
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// match specifies where in a name a word from secretWords must appear.
type match uint8

const (
	never match = iota
	exact
	suffix
	anywhere
)

// secretWord is a word that marks a parameter, header or element as holding a credential or a key
// ID. It has a separate rule for each context, because a false match is more harmful in some
// contexts than in others.
type secretWord struct {
	word string
	// text is the rule for names in a server's response, after hyphens and underscores are removed.
	text match
	// request is the rule for the names of a request's parameters and headers.
	request match
	// url is the rule for names before "=" in a URL or object key that is displayed.
	url match
}

var secretWords = []secretWord{
	{"sig", exact, suffix, suffix},
	{"sign", exact, exact, suffix},
	{"signature", suffix, anywhere, suffix},
	{"signatureprovided", exact, never, never},
	{"hmac", never, never, suffix},
	{"token", exact, anywhere, suffix},
	{"securitytoken", suffix, never, never},
	{"sessiontoken", suffix, never, never},
	{"accesstoken", suffix, never, never},
	{"authtoken", suffix, never, never},
	{"credential", suffix, anywhere, suffix},
	{"password", never, anywhere, suffix},
	{"secret", never, anywhere, suffix},
	{"accesskeyid", exact, anywhere, never},
	{"ossaccesskeyid", exact, never, never},
	{"awsaccesskeyid", exact, never, never},
	{"qak", exact, never, never},
	{"q-ak", never, exact, never},
	{"policy", never, never, suffix},
	{"sessionid", never, never, suffix},
	{"auth", never, never, suffix},
}

var separatorRemover = strings.NewReplacer("-", "", "_", "")

var (
	requestName  = compileSecretWords(func(w secretWord) match { return w.request }, "$")
	urlParameter = compileSecretWords(func(w secretWord) match { return w.url }, "=")
	// A parameter called "key" names an object, but a header with that name holds a secret key.
	secretHeader = lazyre.New(`(?i)(^|-)key$|authorization$|^cookie$`)
)

// compileSecretWords returns a regular expression for one column of secretWords. end is the pattern
// that follows a name.
func compileSecretWords(column func(secretWord) match, end string) *lazyre.Regexp {
	var forms []string
	for _, w := range secretWords {
		if m := column(w); m != never {
			forms = append(forms, [...]string{exact: "^" + w.word + end, suffix: w.word + end, anywhere: w.word}[m])
		}
	}
	return lazyre.New("(?i)" + strings.Join(forms, "|"))
}

// isSecretName reports whether a lower-case name in a server's response labels a secret.
func isSecretName(name string) bool {
	name = separatorRemover.Replace(name)
	return name != "" && slices.ContainsFunc(secretWords, func(w secretWord) bool {
		return w.text == exact && name == w.word || w.text == suffix && strings.HasSuffix(name, w.word)
	})
}

// IsSecretParameter reports whether a query parameter with the given name holds a secret.
func IsSecretParameter(name string) bool { return requestName.MatchString(name) }

// IsSecretHeader reports whether a request header with the given name holds a secret.
func IsSecretHeader(name string) bool {
	return requestName.MatchString(name) || secretHeader.MatchString(name)
}

// HasSecretParameter reports whether a part of a URL has a parameter such as "~hmac=" or "token=".
func HasSecretParameter(text string) bool { return urlParameter.MatchString(text) }
