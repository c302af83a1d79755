package store

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/width"

	"github.com/bucketbrigade/brigade/internal/leaf/clip"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// quoteChars lists the quotation marks that keyboards and word processors produce.
const quoteChars = "\"'`“”„‟‘’‚«»＂＇"

// wideStops lists Chinese and Japanese punctuation that is often included by accident when a
// location is copied from a sentence.
const wideStops = "，。；、"

// storeSchemes lists the words that indicate a store, rather than a host name, when followed by a
// colon.
var storeSchemes = []string{"s3", "oss", "cos", "kodo", "bos", "azblob", "gs", "uss", "obs", "ks3", "jss", "http", "https"}

var (
	// beforeColon matches the start of a path that resembles a URL or a remote path, such as
	// "s3:/b", "nas:/volume1" or "C:\x".
	beforeColon = lazyre.New(`^([A-Za-z][A-Za-z0-9+.@_-]*)\s*(?:[:：]|%3[Aa])`)
	// noColon matches a URL whose colon is missing or mistyped, such as "s3//b" or "oss;//b".
	noColon = lazyre.New(`^([A-Za-z][A-Za-z0-9]*)[^A-Za-z0-9/]{0,2}//`)
	// ipHost matches a remote path that starts with an IP address, such as "10.0.0.5:/export".
	ipHost = lazyre.New(`^(?:[\w.-]+@)?[0-9]+(?:\.[0-9]+){3}\s*[:：]`)
	// storeHost matches an object store's host name without a scheme, as vendor consoles display
	// it.
	storeHost = lazyre.New(`(?i)^[a-z0-9.-]+\.(?:amazonaws\.(?:com|com\.cn|eu)|aliyuncs\.com|myqcloud\.com|bcebos\.com|myhuaweicloud\.com|qiniucs\.com|googleapis\.com|windows\.net)(?:[:/]|$)`)
	// variable matches a variable or command substitution that no shell expanded. Without braces,
	// only a name in capitals counts, because $web and $RECYCLE.BIN are real names.
	variable = lazyre.New(`\$[{(]|(?:^|/)%[A-Za-z_]{3,}%|^%[A-Za-z_]+%|^[$＄][A-Z_][A-Z0-9_]*(?:[-/\\]|$)|[-_./]\$[A-Z][A-Z_]+(?:/|$)|\x60[a-z][^\x60]*\x60`)
	// variableOrName matches the other forms that may be a variable.
	variableOrName = lazyre.New(`^[$＄]|/\$[A-Za-z][A-Za-z_]+(?:/|$)`)
	// halfQuoted matches text with an unpaired quote at either end. A quote after a digit is
	// allowed, because it denotes inches.
	halfQuoted = lazyre.New(`^["“][^"”]*$|^[^"“]*[^"“0-9]["”]$`)
	// tenantsBucket matches TENANT:BUCKET with a valid S3 bucket name, which we believe is the form
	// that Ceph allows.
	tenantsBucket = lazyre.New(`^\w*:[a-z0-9][a-z0-9.-]{2,62}$`)
	// wildcard matches the patterns other than "*" that shells and other tools expand.
	wildcard = lazyre.New(`＊|\{[^{}]*(?:,|\.\.)[^{}]*\}|\[[^\[\]]+\]`)
	// placeholder matches a path element such as <NAME> that was copied from a manual or template.
	placeholder = lazyre.New(`(?:^|/)<[^/<>]+>(?:/|$)`)
	// pathOption matches a URL option appended to a plain path, which does not support options.
	pathOption = lazyre.New(`[?？](?:endpoint|region|account|links|empty_dirs|names|reflink|one_file_system)=`)
	// strayOption matches an option that is missing its question mark. Such a URL is rejected
	// without contacting the store, because the request would go to the wrong endpoint or leak a
	// secret.
	strayOption = lazyre.New(`？[a-z_]+=|[&＆\s]endpoint=|[&＆](?:secret_key|session_token)=`)
	// optionOrName matches text that is either a misplaced option or a directory name such as
	// "year=2024&region=eu".
	optionOrName = lazyre.New(`[&＆](?:region|account|profile)=`)
	keyInside    = lazyre.New(`[，,;；]\s*(access_key|secret_key|session_token|region|endpoint)\s*[:：=]`)
	// userInfo matches KEY:SECRET@ even if a slash or question mark in the secret hides it from
	// Parse. Ceph has buckets such as tenant:photos, and keys may contain an @, so it matches only
	// the formats of generated credentials: an access key of capitals and digits, or a secret with
	// the length that AWS or Azure uses.
	userInfo = lazyre.New(`^\w+://(?:[A-Z0-9]{16,}:[^@]*|[^/:@?]*:(?:[A-Za-z0-9+/]{40}|[A-Za-z0-9+/]{86}==|[^/@?]*\?[^=@]*|[^/@?]*%2[Ff][^/@?]*))@`)
	// badSeparator matches a wrong separator between options, as in a URL that was copied from HTML
	// or written like a connection string.
	badSeparator = lazyre.New(`^[a-z0-9]+://[^?]*\?.*(?:&amp;|;(?:region|endpoint)=)`)
	// secretInside matches a credential key after white space, without a comma. YAML produces this
	// when it joins an over-indented line to the previous one.
	secretInside = lazyre.New(`[\s\p{Zs}、](access_key|secret_key|session_token)\s*[:：=]`)
)

// ValidateLocation returns an error for a location that looks like a typo: a mistyped URL, an
// unexpanded variable or "~", or a new directory with an unusual name. In the last case IsWarning
// reports true, and the location can be used. Errors never repeat text that may be a secret.
// "./NAME" always names a directory, unless it ends in an invisible character, as the lines of a
// script with CRLF do.
func ValidateLocation(raw string) error {
	if userInfo.MatchString(raw) {
		return errors.New(userInURL)
	}
	if badSeparator.MatchString(raw) {
		return errors.New(`separate URL options with a plain "&", not with ";" or "&amp;"`)
	}
	if key := jobKeyIn(raw); key != "" {
		return fmt.Errorf("%s appears inside the path or URL; write it as a separate job key (within braces, "+
			"separate keys with an ASCII comma)", key)
	}
	place, options, _ := strings.Cut(raw, "?")
	if strings.Contains(place, "://") {
		return nil
	}
	// "s3:/b/?endpoint=http://h" is not a URL, although its endpoint is
	if strings.Contains(options, "://") {
		raw = place
	}
	last, _ := utf8.DecodeLastRuneInString(raw)
	if _, ok := fileURL(raw); ok || raw == "" || strings.HasPrefix(raw, ListScheme+":") {
		return nil
	}
	return validatePath(raw, last)
}

// validatePath is ValidateLocation for a plain path, whose last character is last.
func validatePath(raw string, last rune) error {
	path := filepath.ToSlash(raw)
	if strings.HasPrefix(path, "./") && !isInvisible(last) {
		return nil
	}
	// On Windows, a drive or share is never the name of a remote or of another machine.
	volume := filepath.VolumeName(raw)
	path = path[len(volume):]
	missing := missingPart(filepath.ToSlash(raw))
	missing = missing[max(0, len(missing)-len(path)):]
	if reason := cmp.Or(firstReason(pathErrors, newLocalPath(path, missing)), remoteError(path, missing == path)); reason != "" {
		forced := "./" + raw
		if at, err := Parse(raw); err == nil && (volume != "" || path[0] == '/' || isInvisible(last)) {
			forced = at.String()
		}
		return fmt.Errorf("%s is neither a URL nor a typical path: %s; to use a directory with this name, write %s", quoteLocation(raw), reason, quoteLocation(forced))
	}
	if m := beforeColon.FindString(path); missing == path && m != "" && mayBeRemote(m, path[len(m):]) {
		return &OddNameError{Warning: true, reason: fmt.Sprintf("%s is treated as a local directory, not as an rclone remote "+
			"or another machine; write %s for a local directory, or use a URL such as s3://BUCKET/PREFIX/",
			quoteLocation(raw), quoteLocation("./"+raw))}
	}
	if reason := firstReason(pathWarnings, newLocalPath(missing, missing)); reason != "" {
		return &OddNameError{Warning: true, reason: fmt.Sprintf("%s is treated as a directory name, although %s", quoteLocation(raw), reason)}
	}
	return nil
}

// jobKeyIn returns a job file key that was accidentally included in a location, or "". A directory
// name such as "year=2024,region=eu" is valid, so the keys region and endpoint are reported only in
// a store's URL, and only outside such a name.
func jobKeyIn(raw string) string {
	if m := secretInside.FindStringSubmatch(raw); m != nil {
		return m[1]
	}
	place, _, _ := strings.Cut(raw, "?")
	isStore := strings.Contains(place, "://") && !strings.HasPrefix(place, "file:")
	for _, m := range keyInside.FindAllStringSubmatchIndex(raw, -1) {
		before, key := raw[:m[0]], raw[m[2]:m[3]]
		inPartition := m[0] < len(place) && strings.Contains(before[strings.LastIndexByte(before, '/')+1:], "=")
		if key != "region" && key != "endpoint" || isStore && !inPartition {
			return key
		}
	}
	return ""
}

// localPath is a location without a scheme, prepared for the rules below.
type localPath struct {
	raw         string
	top         string // the first element of raw
	missing     string // the trailing part of raw that does not exist
	first, last rune   // the first and last characters of the part that does not exist
	isNew       bool   // true if not even the first element exists
}

func newLocalPath(raw, missing string) localPath {
	p := localPath{raw: raw, missing: missing, isNew: missing == raw}
	p.top, _, _ = strings.Cut(raw, "/")
	p.first, _ = utf8.DecodeRuneInString(missing)
	p.last, _ = utf8.DecodeLastRuneInString(missing)
	return p
}

// pathRule describes one kind of typing mistake in a path.
type pathRule struct {
	reason  string
	applies func(p localPath) bool
}

// pathErrors lists the reasons why a path cannot have been intended as a local directory.
var pathErrors = []pathRule{
	{"it includes literal quotes", func(p localPath) bool {
		return p.isNew && p.top != p.raw && strings.ContainsRune(quoteChars, p.first) && hasQuotes(p.raw)
	}},
	{"it starts or ends with white space or an invisible character", func(p localPath) bool {
		return isInvisible(p.first) && (p.first != ' ' || strings.TrimSpace(p.top) == "") || isInvisible(p.last) && p.last != ' '
	}},
	{"options require a URL, such as s3://BUCKET/PREFIX/?region=NAME or file:///data/?links=keep", missingMatches(pathOption)},
	{"standard input and output are not supported", func(p localPath) bool { return p.raw == "-" }},
	{"write a bucket as s3://BUCKET/PREFIX/, not as an ARN", func(p localPath) bool { return strings.HasPrefix(p.raw, "arn:") }},
	{"~ is expanded only by a shell, so use the full path, such as /home/NAME/photos", func(p localPath) bool {
		return p.top == "~" || p.top == "～" || strings.HasPrefix(p.raw, `~\`)
	}},
	{"variables are expanded only by a shell", missingMatches(variable)},
	{"use the directory where the network share is mounted", func(p localPath) bool { return strings.HasPrefix(p.raw, `\\`) }},
	{"it looks like a placeholder", func(p localPath) bool { return isTemplate(p.missing) }},
	{"it looks like the host name of an object store, which must be written as s3://BUCKET/PREFIX/ or with the provider's scheme",
		func(p localPath) bool { return p.isNew && storeHost.MatchString(p.raw) }},
}

// pathWarnings lists the reasons why the nonexistent part of a path may be a typo. These rules
// examine only that part.
var pathWarnings = []pathRule{
	{"its quotes are part of the name", func(p localPath) bool { return hasQuotes(p.missing) }},
	{"it starts or ends with a space", func(p localPath) bool { return p.first == ' ' || p.last == ' ' }},
	{"it ends with full-width punctuation", func(p localPath) bool { return strings.ContainsRune(wideStops, p.last) }},
	{"a shell would expand ~NAME to a home directory", func(p localPath) bool { return p.first == '~' || p.first == '～' }},
	{"it may contain an unexpanded variable", missingMatches(variableOrName)},
	{"it starts with a typographic dash (flags start with --)", func(p localPath) bool { return strings.ContainsRune("–—−", p.first) }},
	{"it looks like a placeholder", missingMatches(placeholder)},
	{"it looks like HOST:PORT", func(p localPath) bool {
		host, port, _ := strings.Cut(p.top, ":")
		return host != "" && len(port) >= 4 && strings.Trim(port, "0123456789") == ""
	}},
	{"the path separator on this machine is /", func(p localPath) bool {
		return strings.Contains(p.top, `\`) || strings.ContainsAny(p.missing, "／＼")
	}},
}

func missingMatches(re *lazyre.Regexp) func(localPath) bool {
	return func(p localPath) bool { return re.MatchString(p.missing) }
}

// firstReason returns the reason of the first rule that applies to p, or "".
func firstReason(rules []pathRule, p localPath) string {
	for _, r := range rules {
		if r.applies(p) {
			return r.reason
		}
	}
	return ""
}

// remoteError returns why a path looks like a mistyped URL or another machine's directory, or "".
func remoteError(raw string, isNew bool) string {
	const remote = "a directory on another machine must first be mounted on this one"
	m := noColon.FindStringSubmatch(raw)
	if m == nil || !slices.Contains(storeSchemes, strings.ToLower(m[1])) && !strings.EqualFold(m[1], "file") {
		m = beforeColon.FindStringSubmatch(raw)
	}
	if m == nil {
		if isNew && ipHost.MatchString(raw) {
			return remote
		}
		return ""
	}
	switch word := strings.ToLower(m[1]); {
	case word == "file":
		return "a file URL needs three slashes, as in file:///data/photos/"
	case word == "http" || word == "https":
		return webAddressHint
	case slices.Contains(storeSchemes, word):
		return fmt.Sprintf("a store URL has the form %s://BUCKET/PREFIX/", word)
	case !isNew || !isRemotePath(m[0], raw[len(m[0]):]):
		return ""
	case len(word) == 1:
		return "it looks like a Windows path, but this machine does not run Windows"
	}
	return remote
}

// isRemotePath reports whether host, which includes its colon, and rest are far more likely to name
// another machine than a new directory. The recognized forms are USER@HOST:PATH, HOST:/PATH,
// HOST:~, HOST:PORT/BUCKET, HOST: alone, and rclone's REMOTE:BUCKET.
func isRemotePath(host, rest string) bool {
	if !mayBeRemote(host, rest) {
		return false
	}
	bucket, _, _ := strings.Cut(rest, "/")
	isBucket := len(bucket) >= 3 && strings.Trim(bucket, "abcdefghijklmnopqrstuvwxyz0123456789.-") == ""
	return rest == "" || isBucket || strings.Contains(host, "@") || strings.ContainsAny(rest[:1], `/\~0123456789`)
}

// mayBeRemote reports whether host, which includes its colon, and rest have the form HOST:PATH or
// HOST:PORT/BUCKET. It returns false if the colon is part of a time of day or is followed by a
// space.
func mayBeRemote(host, rest string) bool {
	if strings.HasSuffix(host, "：") { // the full-width colon is common in Chinese file names
		return strings.HasPrefix(rest, "/")
	}
	afterPort := strings.TrimLeft(rest, "0123456789")
	if afterPort == rest {
		return !strings.HasPrefix(rest, " ")
	}
	return len(rest)-len(afterPort) >= 4 && len(afterPort) > 1 && afterPort[0] == '/'
}

// hasQuotes reports whether a path is enclosed in quotes, or has one quote of a pair at either end.
func hasQuotes(path string) bool {
	first, _ := utf8.DecodeRuneInString(path)
	last, _ := utf8.DecodeLastRuneInString(path)
	return strings.ContainsRune(quoteChars, first) && strings.ContainsRune(quoteChars, last) || halfQuoted.MatchString(path)
}

// isTemplate reports whether a path contains an unexpanded {{variable}}.
func isTemplate(path string) bool {
	_, rest, _ := strings.Cut(path, "{{")
	return strings.Contains(rest, "}}")
}

// missingPart returns the suffix of path that starts at its first nonexistent element, including
// the preceding slash. It returns "" if the whole path exists, or if its mount hangs.
func missingPart(path string) string {
	missing, _ := fsutil.WithTimeout(path, 2*time.Second, func() string {
		for end := len(path); end > 0; end = strings.LastIndexByte(path[:end], '/') {
			if _, err := os.Lstat(path[:end]); err == nil {
				return path[end:]
			}
		}
		return path
	})
	return missing
}

// OddNameError describes a name in a path or prefix that looks like a typo. The name is valid if
// the store has objects there.
type OddNameError struct {
	// Warning is set if the name is plausible for a new directory too. Callers should print the
	// error as a warning and use the location.
	Warning bool

	URL string // the URL up to and including that name, with its options
	// Secret is set if the rest of the prefix may be a secret, which no other error may repeat. URL
	// then ends with the bucket.
	Secret bool
	reason string
}

// Error describes the suspected typo, and how to escape the name if it is intended.
func (e *OddNameError) Error() string { return e.reason }

// IsWarning reports whether err is an OddNameError that does not prevent the use of the location.
func IsWarning(err error) bool {
	odd, ok := errors.AsType[*OddNameError](err)
	return ok && odd.Warning
}

// CheckPrefix rejects a store URL whose prefix contains a misplaced option, an unexpanded variable
// or stray pasted characters. Use it only on user input or on the result of Location.Literal,
// because the canonical form may drop the escapes that the errors recommend.
func CheckPrefix(raw string) error { return checkNames(raw, suspiciousName) }

// CheckSourcePrefix is like CheckPrefix, but also rejects names that look like wildcard patterns.
func CheckSourcePrefix(raw string) error {
	isPattern := false
	err := checkNames(raw, func(name string, isBucket, isLast bool) (string, bool) {
		reason, warning := suspiciousName(name, isBucket, isLast)
		switch {
		case reason != "" && !warning:
		case strings.Contains(name, "*"):
			if err := CheckPattern(raw); err != nil {
				isPattern = true
				return err.Error(), false
			}
		case wildcard.MatchString(name):
			isPattern = true
			return fmt.Sprintf("%q looks like a pattern, but "+NoWildcards+" in a URL: name the directory and use filters "+
				"(write a literal [ as %%5B and a literal { as %%7B)", shorten(name)), false
		}
		return reason, warning
	})
	if isPattern {
		return wildcardError{err}
	}
	return err
}

// CheckNoCredentials rejects an object URL that has KEY:SECRET@ before the bucket. It is meant for
// URLs that do not go through the other checks in this file.
func CheckNoCredentials(raw string) error {
	scheme, rest, _ := strings.Cut(raw, "://")
	// in HTTP URLs, a colon introduces a port
	if scheme = strings.ToLower(scheme); !slices.Contains(storeSchemes, scheme) || strings.HasPrefix(scheme, "http") {
		return nil
	}
	place, _, _ := strings.Cut(rest, "?")
	bucket, _, _ := strings.Cut(place, "/")
	if userInfo.MatchString(raw) || strings.Contains(bucket, ":") && strings.Contains(place, "@") && !tenantsBucket.MatchString(bucket) {
		return errors.New(userInURL)
	}
	return nil
}

func checkNames(raw string, odd func(name string, isBucket, isLast bool) (reason string, warning bool)) error {
	place, _, _ := strings.Cut(raw, "?")
	scheme, rest, isURL := strings.Cut(place, "://")
	if !isURL || strings.EqualFold(scheme, "file") || strings.HasPrefix(raw, ListScheme+":") {
		return nil
	}
	if strayOption.MatchString(rest) { // the option's value may be a secret
		return errors.New(optionInPrefix)
	}
	names := strings.Split(rest, "/")
	// This is either a secret that contains a slash (KEY:SEC/RET@), or a Ceph tenant's bucket.
	if bucket := names[0]; strings.Contains(bucket, ":") && !strings.Contains(bucket, "@") && strings.Contains(rest, "@") {
		const reason = userInURL + " (write a literal @ as %40)"
		if !tenantsBucket.MatchString(bucket) {
			return errors.New(reason) // a request would leak part of the secret into the store's log
		}
		return &OddNameError{URL: scheme + "://" + bucket + raw[len(place):], Secret: true, reason: reason}
	}
	var warned error // an error in an earlier name takes precedence
	for i, name := range slices.Backward(names) {
		reason, warning := odd(name, i == 0, i == len(names)-1)
		if reason == "" {
			continue
		}
		if i == 0 {
			return errors.New(reason)
		}
		err := &OddNameError{URL: scheme + "://" + strings.Join(names[:i+1], "/") + raw[len(place):], Warning: warning, reason: reason}
		if !warning {
			return err
		}
		if warned == nil {
			warned = err
		}
	}
	return warned
}

const (
	optionInPrefix = `the prefix contains a URL option: put a plain "?" before the first option, as in s3://BUCKET/PREFIX/?endpoint=URL&region=NAME`
	userInURL      = "do not put credentials in the URL; use access_key and secret_key, or environment variables"
)

// Literal is like String, but also escapes the path characters that the checks in this file treat
// as typos. Use it for a location that has already passed those checks.
func (l Location) Literal() string {
	path := (&url.URL{Path: l.Path}).EscapedPath()
	place, _, _ := strings.Cut(l.String(), "?")
	return strings.TrimSuffix(place, path) + literalEscaper.Replace(path) + l.String()[len(place):]
}

var literalEscaper = strings.NewReplacer("$", "%24", "&", "%26", ",", "%2C", ";", "%3B", "@", "%40")

// suspiciousName returns why one element of a URL's path looks like a typo, or "". warning is true
// if the name is also plausible for a new prefix.
func suspiciousName(name string, isBucket, isLast bool) (reason string, warning bool) {
	const (
		hasVariable    = "the prefix contains a variable, but variables are expanded only by a shell (write a literal $ as %24)"
		hasPlaceholder = "the URL contains a placeholder instead of a name (write a literal < as %3C and a literal { as %7B)"
	)
	last, _ := utf8.DecodeLastRuneInString(name)
	endsWith := fmt.Sprintf("the prefix ends with %q (if this is part of the name, write it as %s)", string(last), url.PathEscape(string(last)))
	switch option := optionOrName.FindStringIndex(name); {
	case !isBucket && variable.MatchString("/"+name):
		// Bucket names are exempt, because Azure has a container named $web.
		return hasVariable, false
	case isTemplate(name):
		return hasPlaceholder, false
	case isLast && isInvisible(last) && last != ' ':
		return endsWith, false
	case option != nil:
		// Only warn about a partition name such as year=2024&region=eu.
		return optionInPrefix, strings.Contains(name[:option[0]], "=")
	case !isBucket && variableOrName.MatchString("/"+name):
		return "the prefix may contain an unexpanded variable (write a literal $ as %24)", true
	case placeholder.MatchString(name):
		return hasPlaceholder, true
	case !isBucket && strings.ContainsAny(name, `\／＼`):
		sign, _ := utf8.DecodeRuneInString(name[strings.IndexAny(name, `\／＼`):])
		return fmt.Sprintf("the prefix contains %c, but the path separator is / (if this is part of the name, write it as %s)", sign, url.PathEscape(string(sign))), true
	case isLast && strings.ContainsRune(wideStops+` "”`, last):
		return endsWith, true
	}
	return "", false
}

// isInvisible reports whether r is white space or an invisible formatting character.
func isInvisible(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) }

// quoteLocation quotes a location for a message, without doubling backslashes.
func quoteLocation(raw string) string {
	return strings.ReplaceAll(strconv.Quote(shorten(raw)), `\\`, `\`)
}

// fileURL parses file:/PATH, which some programs write instead of file:///PATH.
func fileURL(raw string) (path string, ok bool) {
	path, ok = strings.CutPrefix(raw, "file:")
	return path, ok && strings.HasPrefix(path, "/") && !strings.HasPrefix(path, "//")
}

// NoWildcards is part of every error about a wildcard in a location. Such an error names no flags,
// because their meaning depends on the dialect of the command line.
const NoWildcards = "wildcards are not supported"

// ErrWildcard matches every error about a wildcard in a location.
var ErrWildcard = errors.New(NoWildcards)

// wildcardError makes an error match ErrWildcard without changing its message.
type wildcardError struct{ error }

func (e wildcardError) Unwrap() []error { return []error{e.error, ErrWildcard} }

// CheckPattern rejects a source URL that contains a "*", because objects are selected with filters
// instead. The asterisks in a redacted list URL do not count.
func CheckPattern(raw string) error {
	if strings.HasPrefix(raw, ListScheme+":") && isRedacted(raw) {
		return nil
	}
	scheme, rest, isURL := strings.Cut(raw, "://")
	rest, _, _ = strings.Cut(rest, "?")
	if !isURL || scheme == "file" || !strings.Contains(rest, "*") {
		return nil
	}
	return fmt.Errorf("%w in a URL: name the directory and use filters (write a literal * as %%2A)", ErrWildcard)
}

// CheckTarget returns an error for a new destination that contains a "*", which a shell leaves in
// place when nothing matches. The error is only a warning (see IsWarning) unless HasGlob reports
// true for the path.
func CheckTarget(raw string) error {
	scheme, rest, isURL := strings.Cut(raw, "://")
	if isURL {
		rest, _, _ = strings.Cut(rest, "?")
	} else {
		scheme, rest = "file", filepath.ToSlash(raw)
	}
	if scheme == "file" {
		rest = missingPart(rest)
	}
	if !strings.Contains(rest, "*") || strings.HasPrefix(filepath.ToSlash(raw), "./") {
		return nil
	}
	const escape = " (in a URL, write a literal * as %2A)"
	if HasGlob(rest) {
		return fmt.Errorf("%w in a destination: objects keep their source names%s", ErrWildcard, escape)
	}
	return &OddNameError{Warning: true, reason: "the * is treated as part of the name, not as a wildcard" + escape}
}

// HasGlob reports whether an element of path is "*", "**" or "*.EXT". Unlike "5* hotels", such an
// element is never meant as a name.
func HasGlob(path string) bool {
	return slices.ContainsFunc(strings.Split(path, "/"), func(name string) bool {
		return name == "*" || name == "**" || strings.HasPrefix(name, "*.")
	})
}

// webAddressHint explains what to use instead of an http:// or https:// location.
const webAddressHint = "write a bucket as s3://BUCKET/PREFIX/?endpoint=https://HOST, or list the URLs to download in " +
	"a file and use urllist:FILE"

// schemeHints maps the scheme names of other tools to the equivalent in Brigade.
var schemeHints = map[string]string{
	"gcs": "gs://BUCKET/PREFIX/", "google": "gs://BUCKET/PREFIX/",
	"az": "azblob://CONTAINER/PREFIX/", "azure": "azblob://CONTAINER/PREFIX/", "wasb": "azblob://CONTAINER/PREFIX/", "wasbs": "azblob://CONTAINER/PREFIX/",
	"abfs": "azblob://CONTAINER/PREFIX/", "abfss": "azblob://CONTAINER/PREFIX/",
	"aws": "s3://BUCKET/PREFIX/", "s3a": "s3://BUCKET/PREFIX/", "s3n": "s3://BUCKET/PREFIX/",
	"minio": s3EndpointHint, "r2": s3EndpointHint, "b2": s3EndpointHint, "wasabi": s3EndpointHint, "ceph": s3EndpointHint, "tos": s3EndpointHint,
	"qiniu": "kodo://BUCKET/PREFIX/", "upyun": "uss://BUCKET/PREFIX/", "tencent": "cos://BUCKET/PREFIX/", "cosn": "cos://BUCKET/PREFIX/", "aliyun": "oss://BUCKET/PREFIX/",
	"http": webAddressHint, "https": webAddressHint,
	"ftp": mountHint, "sftp": mountHint, "ssh": mountHint, "smb": mountHint, "nfs": mountHint, "webdav": mountHint, "dav": mountHint, "hdfs": mountHint,
}

const (
	s3EndpointHint = "s3://BUCKET/PREFIX/?endpoint=https://HOST"
	mountHint      = "mount it on this machine and use the local path"
)

// suggestScheme returns a suggestion for an unknown scheme, or "" if it has none.
func suggestScheme(scheme string, known []string) string {
	plain := strings.ToLower(width.Narrow.String(strings.TrimFunc(scheme, func(r rune) bool {
		return isInvisible(r) || strings.ContainsRune(quoteChars, r)
	})))
	if slices.Contains(known, plain) {
		return plain + ":// without quotes, spaces or full-width characters"
	}
	return schemeHints[plain]
}

// shorten truncates user input for use in a message.
func shorten(text string) string { return clip.Bytes(text, 100, "...") }
