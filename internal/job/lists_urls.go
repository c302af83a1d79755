package job

import (
	"context"
	"fmt"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/keylist"
)

// A key list may name objects by their full URLs, as in s3://bucket/key. Such a line is also a valid
// key, and it remains one if the source has an object with that key.

// unlistedSample is the number of URLs that are looked up as keys in a source that cannot be listed.
const unlistedSample = 16

// urlResolver replaces the URLs of the source's objects in a key list by their keys.
type urlResolver struct {
	lookup *sourceLookup
	// lookups holds the number of further URLs to look up as keys, by scheme. It is negative for all of them.
	lookups map[string]int

	resolved, outside int64
	firstOutside      int64 // the number of the first line with a URL that is not below the source
	lookupErr         error // the first failure to reach the source, after which nothing is looked up
}

// resolveURLs converts the list if it has URLs below the source, and reports whether it did.
func (l *loadedList) resolveURLs(ctx context.Context, list *KeyList, lookup *sourceLookup) (bool, error) {
	r := &urlResolver{lookup: lookup, lookups: map[string]int{}}
	keys := &keylist.List{Text: l.text}
	text, err := keys.Rewrite(ctx, l.sum.Version, func(number int64, line string) (string, error) {
		return r.resolve(ctx, number, line), nil
	})
	if err != nil {
		return false, err
	}
	if r.resolved > 0 {
		l.replace(text)
	} else {
		_ = text.Close() // The temporary file is not needed.
	}
	// Every node must derive the same keys from a list at a URL.
	if r.lookupErr != nil && !list.Local() {
		return false, r.lookupErr
	}
	if r.lookupErr != nil {
		l.warnings = append(l.warnings, "the source could not be reached, so each URL below it is taken to name "+
			`that object; if the URLs are keys themselves, start the list with the line "# keys"`)
	}
	isKeyFile := list.Local() && list.keys == nil
	switch {
	case isKeyFile && r.outside == l.sum.Lines:
		return false, &keylist.Error{Problems: []string{fmt.Sprintf("line %d: the list has only URLs that are not "+
			"below the source; make their bucket the source, or write keys relative to the source", r.firstOutside)}}
	case r.outside > 0:
		l.warnings = append(l.warnings, fmt.Sprintf("lines with a URL that is not below the source are read as keys: "+
			"%d in all, first on line %d", r.outside, r.firstOutside))
	}
	return r.resolved > 0, nil
}

// resolve returns the line that replaces a line of the list.
func (r *urlResolver) resolve(ctx context.Context, number int64, line string) string {
	u, isURL := keylist.ParseObjectURL(line)
	if !isURL {
		return line
	}
	key, below := r.keyOf(u)
	if !below {
		if r.outside == 0 {
			r.firstOutside = number
		}
		r.outside++
		return line
	}
	written, _, _ := strings.Cut(line, "\t")
	if r.isKey(ctx, u.Scheme, written) {
		return line
	}
	r.resolved++
	if key == "" {
		return "# (the source itself)"
	}
	return keylist.EncodeKey(key) + line[len(written):]
}

// keyOf returns the key that a URL has in the source. Tools for S3 write s3:// for every vendor.
func (r *urlResolver) keyOf(u keylist.ObjectURL) (key string, below bool) {
	source := r.lookup.source.At
	sameStore := u.Scheme == source.Scheme || u.Scheme == "s3"
	if !sameStore || source.Bucket == "" || u.Bucket != source.Bucket {
		return "", false
	}
	return strings.CutPrefix(u.Key, sourcePrefix(source))
}

// isKey reports whether the source has an object whose key is the whole URL. One listing usually
// settles that for all URLs.
func (r *urlResolver) isKey(ctx context.Context, scheme, url string) bool {
	if r.lookupErr != nil {
		return false
	}
	left, known := r.lookups[scheme]
	if !known {
		left = r.lookupsFor(ctx, scheme)
	}
	found := false
	if left != 0 {
		found, r.lookupErr = r.lookup.has(ctx, url)
		left--
	}
	if found {
		left = -1
	}
	r.lookups[scheme] = left
	return found
}

// lookupsFor returns the initial value of r.lookups for a scheme.
func (r *urlResolver) lookupsFor(ctx context.Context, scheme string) int {
	found, err := r.lookup.hasPrefix(ctx, scheme+":")
	switch {
	case isRefusal(err):
		return unlistedSample
	case err != nil:
		r.lookupErr = err
	case found:
		return -1
	}
	return 0
}
