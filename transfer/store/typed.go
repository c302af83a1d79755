package store

import (
	"errors"
	"fmt"
	"net/url"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/width"
)

// typedQuotes are what keyboards and word processors put around text.
const typedQuotes = "\"'`“”„‟‘’‚«»＂＇"

// wideStops end a clause in Chinese and Japanese. They come along with a location that is copied out of a sentence.
const wideStops = "，。；、"

// stores are words before a colon that mean a store and no machine.
var stores = []string{"s3", "oss", "cos", "kodo", "bos", "azblob", "gs", "uss", "obs", "ks3", "jss", "http", "https"}

var (
	// beforeColon is what makes people think of a URL or of another machine: "s3:/b", "nas:/volume1", "C:\x".
	beforeColon = regexp.MustCompile(`^([A-Za-z][A-Za-z0-9+.@_-]*)\s*(?:[:：]|%3[Aa])`)
	// noColon is a URL whose colon became another sign, or is lost: "s3//b", "oss;//b".
	noColon = regexp.MustCompile(`^([A-Za-z][A-Za-z0-9]*)[^A-Za-z0-9/]{0,2}//`)
	// address is another machine by its number: "10.0.0.5:/export".
	address = regexp.MustCompile(`^(?:[\w.-]+@)?[0-9]+(?:\.[0-9]+){3}\s*[:：]`)
	// storeHost is the address of a store without a scheme before it, as consoles show it.
	storeHost = regexp.MustCompile(`(?i)^[a-z0-9.-]+\.(?:amazonaws\.com(?:\.cn)?|aliyuncs\.com|myqcloud\.com|bcebos\.com|myhuaweicloud\.com|qiniucs\.com|googleapis\.com|windows\.net)(?:[:/]|$)`)
	// variable is what a shell would have replaced: a variable, or a command whose output was meant.
	variable = regexp.MustCompile(`^[$＄]|\$[{(]|(?:^|/)%[A-Za-z_]{3,}%|^%[A-Za-z_]+%|(?:/\$[A-Za-z][A-Za-z_]+|[-_.]\$[A-Z][A-Z_]+)(?:/|$)|\x60[a-z][^\x60]*\x60`)
	// halfQuoted has one of a pair of quotes left. Behind a digit it stands for inches.
	halfQuoted = regexp.MustCompile(`^["“][^"”]*$|^[^"“]*[^"“0-9]["”]$`)
	// tenantsBucket is what we believe that Ceph allows for TENANT:BUCKET, with a bucket named as S3 wants it.
	tenantsBucket = regexp.MustCompile(`^\w*:[a-z0-9][a-z0-9.-]{2,62}$`)
	// wildcard is what shells and other tools expand, besides the star.
	wildcard = regexp.MustCompile(`＊|\{[^{}]*(?:,|\.\.)[^{}]*\}|\[[^\[\]]+\]`)
	// placeholder is what a manual or a template has where a name belongs.
	placeholder = regexp.MustCompile(`(?:^|/)<[^/<>]+>(?:/|$)|\{\{[^/]+\}\}`)
	// pathOption is an option of URLs behind a path, which has none.
	pathOption = regexp.MustCompile(`[?？](?:endpoint|region|account|links|empty_dirs)=`)
	// strayOption is an option without its question mark. No store is asked about it: it would be the wrong one, or be sent a secret.
	strayOption = regexp.MustCompile(`？[a-z_]+=|[&＆\s]endpoint=|[&＆](?:secret_key|session_token)=`)
	// optionOrName is such an option, or a folder such as "year=2024&region=eu".
	optionOrName = regexp.MustCompile(`[&＆](?:region|account|profile)=`)
	keyInside    = regexp.MustCompile(`[，,;；]\s*(access_key|secret_key|session_token|region|endpoint)\s*[:：=]`)
	// userInfo is KEY:SECRET@ where a slash or question mark in the secret hides it from Parse. Ceph has buckets such as tenant:photos, and names may
	// have an @, so only the forms of generated keys count: an access key of capitals and digits, or a secret of AWS's or Azure's length.
	userInfo = regexp.MustCompile(`^\w+://(?:[A-Z0-9]{16,}:[^@]*|[^/:@?]*:(?:[A-Za-z0-9+/]{40}|[A-Za-z0-9+/]{86}==|[^/@?]*\?[^=@]*|[^/@?]*%2[Ff][^/@?]*))@`)
	// badSeparator stands between the options of a URL that was copied from a web page, or written like a connection string.
	badSeparator = regexp.MustCompile(`^[a-z0-9]+://[^?]*\?.*(?:&amp;|;(?:region|endpoint)=)`)
	// secretInside needs no comma: YAML joins a line that is indented too far to the one above, with a blank.
	secretInside = regexp.MustCompile(`[\s\p{Zs}、](access_key|secret_key|session_token)\s*[:：=]`)
)

// CheckTyped refuses a location that is taken for a folder of that odd name only because it is no URL, or that holds what was meant to stand
// beside it. What was given is not repeated where a secret may be in it. "./NAME" is a folder of that name, unless it ends with something that
// nobody sees, as the lines of a script from Windows do. Odd signs in names that exist are no slip.
func CheckTyped(raw string) error {
	if userInfo.MatchString(raw) {
		return errors.New(userInURL)
	}
	if badSeparator.MatchString(raw) {
		return errors.New(`options are separated by a plain "&", not by ";" or "&amp;"`)
	}
	for _, inside := range []*regexp.Regexp{keyInside, secretInside} {
		if m := inside.FindStringSubmatch(raw); m != nil {
			return fmt.Errorf("%s stands in the location; it is a key of its own, separated by a plain comma", m[1])
		}
	}
	place, options, _ := strings.Cut(raw, "?")
	if strings.Contains(place, "://") {
		return nil
	}
	if strings.Contains(options, "://") { // "s3:/b/?endpoint=http://h" is no URL, though its endpoint is one
		raw = place
	}
	missing := missingPart(raw)
	first, _ := utf8.DecodeRuneInString(missing)
	last, _ := utf8.DecodeLastRuneInString(missing)
	odd := func(format string, args ...any) error {
		forced := "./" + raw
		if at, err := Parse(raw); err == nil && (raw[0] == '/' || unseen(last)) {
			forced = at.String()
		}
		return fmt.Errorf("%s is no URL and no usual path: %s; %s would be a folder of that name", asTyped(raw), fmt.Sprintf(format, args...), asTyped(forced))
	}
	if _, ok := fileURL(raw); ok {
		return nil
	}
	switch {
	case raw == "" || strings.HasPrefix(raw, ListScheme+":") || strings.HasPrefix(raw, "./") && !unseen(last):
		return nil
	case strings.ContainsRune(typedQuotes, first) && strings.ContainsRune(typedQuotes, last), missing != "" && halfQuoted.MatchString(raw):
		return odd("its quotes are part of it")
	case unseen(first) || unseen(last):
		return odd("it begins or ends with a blank, or a sign that nobody sees")
	case strings.ContainsRune(wideStops, last):
		return odd("it ends with a full-width sign")
	case pathOption.MatchString(missing):
		return odd("options go with URLs, such as s3://BUCKET/PREFIX/?region=NAME or file:///data/?links=keep")
	case raw == "-":
		return odd("standard input and output are no places")
	case strings.HasPrefix(raw, "arn:"):
		return odd("a bucket is written s3://BUCKET/PREFIX/")
	case raw[0] == '~' || first == '～':
		return odd("~ is only known to shells; write the folder in full, such as /home/NAME/photos")
	case variable.MatchString(missing):
		return odd("variables are only known to shells")
	case strings.ContainsRune("–—−", first):
		return odd("it begins with a dash that a word processor made; options begin with --")
	case strings.HasPrefix(raw, `\\`):
		return odd("give the folder where that share is mounted")
	case placeholder.MatchString(missing):
		return odd("it looks like a placeholder")
	case storeHost.MatchString(raw):
		return odd("it looks like the address of a store, which is written s3://BUCKET/PREFIX/ or with the scheme of its vendor")
	}
	m := noColon.FindStringSubmatch(raw)
	if m == nil || !slices.Contains(stores, strings.ToLower(m[1])) && !strings.EqualFold(m[1], "file") {
		m = beforeColon.FindStringSubmatch(raw)
	}
	folder, _, backslash := strings.Cut(missing, `\`)
	switch {
	case address.MatchString(raw):
		return odd("another machine's folder has to be mounted here")
	case m == nil && runtime.GOOS != "windows" && backslash && !strings.Contains(folder, "/"):
		return odd("folders are separated by / on this machine")
	case m == nil && strings.ContainsAny(missing, "／＼"):
		return odd("it has a full-width slash")
	case m == nil:
		return nil
	case len(m[1]) == 1 && runtime.GOOS == "windows":
		return nil
	case len(m[1]) == 1:
		return odd("it looks like a folder of Windows; this machine has none")
	case strings.EqualFold(m[1], "file"):
		return odd("a file URL has three slashes, as file:///data/photos/")
	}
	if strings.HasPrefix(strings.ToLower(m[1]), "http") {
		return odd("%s", webAddress)
	}
	if slices.Contains(stores, strings.ToLower(m[1])) {
		return odd("a store is written %s://BUCKET/PREFIX/", strings.ToLower(m[1]))
	}
	return odd("another machine's folder has to be mounted here")
}

// missingPart returns a path from its first name that does not exist, with the slash before that name; "" where all of it exists.
func missingPart(path string) string {
	for end := len(path); end > 0; end = strings.LastIndexByte(path[:end], '/') {
		if _, err := os.Lstat(path[:end]); err == nil {
			return path[end:]
		}
	}
	return path
}

// OddNameError is a name in a prefix that looks like a slip. It is none if the store has objects there.
type OddNameError struct {
	URL    string // ends with that name, and has the options
	Secret bool   // the rest of the prefix may be a secret, which no other error must repeat; URL ends with the bucket
	reason string
}

// Error says what the name looks like, and how it is written if it is meant.
func (e *OddNameError) Error() string { return e.reason }

// CheckPrefix refuses the URL of a store whose prefix holds what was meant as an option or a variable, or what came along when it was pasted.
// It is for what people type, and for Location.Literal: in canonical form, a URL may have lost the escapes that the errors offer.
func CheckPrefix(raw string) error { return checkNames(raw, oddName) }

// CheckSourcePrefix is CheckPrefix for a source, where a name may also have been meant as a pattern.
func CheckSourcePrefix(raw string) error {
	return checkNames(raw, func(name string, isBucket, isLast bool) string {
		if reason := oddName(name, isBucket, isLast); reason != "" || !wildcard.MatchString(name) {
			return reason
		}
		return fmt.Sprintf("%q looks like a pattern, and a location has no wildcards: give the folder above it, and the pattern by --include "+
			"(a [ that is part of a name is written %%5B, a { %%7B)", clip(name))
	})
}

// CheckNoCredentials refuses the URL of an object in a store where it has KEY:SECRET@ before the bucket, for URLs that no other check here sees.
func CheckNoCredentials(raw string) error {
	scheme, rest, _ := strings.Cut(raw, "://")
	if scheme = strings.ToLower(scheme); !slices.Contains(stores, scheme) || strings.HasPrefix(scheme, "http") { // there a colon comes before a port
		return nil
	}
	place, _, _ := strings.Cut(rest, "?")
	bucket, _, _ := strings.Cut(place, "/")
	if userInfo.MatchString(raw) || strings.Contains(bucket, ":") && strings.Contains(place, "@") && !tenantsBucket.MatchString(bucket) {
		return errors.New(userInURL)
	}
	return nil
}

func checkNames(raw string, odd func(name string, isBucket, isLast bool) string) error {
	place, _, _ := strings.Cut(raw, "?")
	scheme, rest, isURL := strings.Cut(place, "://")
	if !isURL || strings.EqualFold(scheme, "file") || strings.HasPrefix(raw, ListScheme+":") {
		return nil
	}
	if strayOption.MatchString(rest) { // its value may be a secret
		return errors.New(optionInPrefix)
	}
	names := strings.Split(rest, "/")
	if bucket := names[0]; strings.Contains(bucket, ":") && !strings.Contains(bucket, "@") && strings.Contains(rest, "@") { // KEY:SEC/RET@, or a tenant's bucket
		const reason = userInURL + " (an @ that is part of a name is written %40)"
		if !tenantsBucket.MatchString(bucket) {
			return errors.New(reason) // asking the store would put a piece of the secret into its log
		}
		return &OddNameError{URL: scheme + "://" + bucket + raw[len(place):], Secret: true, reason: reason}
	}
	for i, name := range slices.Backward(names) {
		switch reason := odd(name, i == 0, i == len(names)-1); {
		case reason != "" && i == 0:
			return errors.New(reason)
		case reason != "":
			return &OddNameError{URL: scheme + "://" + strings.Join(names[:i+1], "/") + raw[len(place):], reason: reason}
		}
	}
	return nil
}

const (
	optionInPrefix = `an option stands in the prefix: the first one follows a plain "?", as in s3://BUCKET/PREFIX/?endpoint=URL&region=NAME`
	userInURL      = "credentials do not go into URLs: give them as access_key and secret_key, or in variables"
)

// Literal is String with those signs of the path escaped too by which the checks here know a slip. It is for a folder or bucket that has
// passed them.
func (l Location) Literal() string {
	path := (&url.URL{Path: l.Path}).EscapedPath()
	place, _, _ := strings.Cut(l.String(), "?")
	return strings.TrimSuffix(place, path) + slipSigns.Replace(path) + l.String()[len(place):]
}

var slipSigns = strings.NewReplacer("$", "%24", "&", "%26", ",", "%2C", ";", "%3B", "@", "%40")

// oddName says why one of the names between the slashes of a URL looks like a slip; "" if it does not.
func oddName(name string, isBucket, isLast bool) string {
	last, _ := utf8.DecodeLastRuneInString(name)
	switch {
	case optionOrName.MatchString(name):
		return optionInPrefix
	case !isBucket && variable.MatchString("/"+name): // Azure has the container $web
		return "the prefix has a variable, and variables are only known to shells (a $ that is part of a name is written %24)"
	case placeholder.MatchString(name):
		return "the URL has a placeholder where a name belongs (a < that is part of a name is written %3C, a { %7B)"
	case !isBucket && strings.ContainsAny(name, `\／＼`):
		sign, _ := utf8.DecodeRuneInString(name[strings.IndexAny(name, `\／＼`):])
		return fmt.Sprintf("the prefix has a %c, and folders are separated by / (where that is part of a name, it is written %s)", sign, url.PathEscape(string(sign)))
	case isLast && (unseen(last) || strings.ContainsRune(wideStops+`"”`, last)):
		return fmt.Sprintf("the prefix ends with %q (where that is part of a name, it is written %s)", string(last), url.PathEscape(string(last)))
	}
	return ""
}

// unseen reports whether a sign shows as a blank, or not at all.
func unseen(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) }

// asTyped quotes a location, and leaves its backslashes single.
func asTyped(raw string) string { return strings.ReplaceAll(strconv.Quote(clip(raw)), `\\`, `\`) }

// fileURL reads file:/PATH, which some programs write for file:///PATH.
func fileURL(raw string) (path string, ok bool) {
	path, ok = strings.CutPrefix(raw, "file:")
	return path, ok && strings.HasPrefix(path, "/") && !strings.HasPrefix(path, "//")
}

// CheckPattern refuses a source that has a wildcard: a location names a place, filters choose what is in it. What is hidden of the URL of a
// list is none.
func CheckPattern(raw string) error {
	if strings.HasPrefix(raw, ListScheme+":") && hides(raw) {
		return nil
	}
	scheme, rest, isURL := strings.Cut(raw, "://")
	rest, _, _ = strings.Cut(rest, "?")
	if !isURL || scheme == "file" || !strings.Contains(rest, "*") {
		return nil
	}
	folder := rest[:strings.LastIndexByte(rest[:strings.IndexByte(rest, '*')], '/')+1]
	pattern := strings.TrimPrefix(rest, folder)
	return fmt.Errorf("a location has no wildcards: give %s://%s and --include %q (a * that is part of a name is written %%2A)", scheme, clip(folder), clip(pattern))
}

// CheckTarget refuses a destination with a wildcard, which a shell leaves as it is where nothing matches. A folder that has such a name is one.
func CheckTarget(raw string) error {
	scheme, rest, isURL := strings.Cut(raw, "://")
	if !isURL {
		scheme, rest = "file", raw
	}
	rest, _, _ = strings.Cut(rest, "?")
	if !strings.Contains(rest, "*") || strings.HasPrefix(raw, "./") {
		return nil
	}
	if _, err := os.Lstat(rest); scheme == "file" && err == nil {
		return nil
	}
	return errors.New("a destination has no wildcards: objects keep their names below it (a * that is part of a name is written %2A in a URL)")
}

// webAddress says where addresses of the web belong.
const webAddress = "a bucket is written s3://BUCKET/PREFIX/?endpoint=https://HOST, and URLs to download stand in a file, urllist:FILE"

// meant is what people write who have another program's names of stores in mind.
var meant = map[string]string{
	"gcs": "gs://BUCKET/PREFIX/", "google": "gs://BUCKET/PREFIX/",
	"az": "azblob://CONTAINER/PREFIX/", "azure": "azblob://CONTAINER/PREFIX/", "wasb": "azblob://CONTAINER/PREFIX/", "wasbs": "azblob://CONTAINER/PREFIX/",
	"abfs": "azblob://CONTAINER/PREFIX/", "abfss": "azblob://CONTAINER/PREFIX/",
	"aws": "s3://BUCKET/PREFIX/", "s3a": "s3://BUCKET/PREFIX/", "s3n": "s3://BUCKET/PREFIX/",
	"minio": s3Endpoint, "r2": s3Endpoint, "b2": s3Endpoint, "wasabi": s3Endpoint, "ceph": s3Endpoint, "tos": s3Endpoint,
	"qiniu": "kodo://BUCKET/PREFIX/", "upyun": "uss://BUCKET/PREFIX/", "tencent": "cos://BUCKET/PREFIX/", "cosn": "cos://BUCKET/PREFIX/", "aliyun": "oss://BUCKET/PREFIX/",
	"http": webAddress, "https": webAddress,
	"ftp": mounted, "sftp": mounted, "ssh": mounted, "smb": mounted, "nfs": mounted, "webdav": mounted, "dav": mounted, "hdfs": mounted,
}

const (
	s3Endpoint = "s3://BUCKET/PREFIX/?endpoint=https://HOST"
	mounted    = "a folder where it is mounted here"
)

// meantScheme guesses what stands for a scheme that nobody knows; "" without an idea.
func meantScheme(scheme string, known []string) string {
	plain := strings.ToLower(width.Narrow.String(strings.TrimFunc(scheme, func(r rune) bool {
		return unseen(r) || strings.ContainsRune(typedQuotes, r)
	})))
	if slices.Contains(known, plain) {
		return plain + "://, without quotes, blanks and full-width signs"
	}
	return meant[plain]
}

func clip(text string) string {
	const most = 100
	if len(text) <= most {
		return text
	}
	cut := most
	for !utf8.RuneStart(text[cut]) {
		cut--
	}
	return text[:cut] + "..."
}
