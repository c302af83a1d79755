package record

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// tagsPrefix begins the entry of Record.Refreshed that holds a TagDigest. It is not a kind of loss.
const tagsPrefix = "tags:"

// TagDigest identifies a set of tags, which may be empty. It is never "".
func TagDigest(tags map[string]string) string {
	if len(tags) == 0 {
		return "none"
	}
	sum := sha256.New()
	for _, name := range slices.Sorted(maps.Keys(tags)) {
		fmt.Fprintf(sum, "%q=%q\n", name, tags[name])
	}
	return fmt.Sprintf("%x", sum.Sum(nil)[:12])
}

// NoteTags records the tags that the source had when its copy got them, or was found to have them.
func (r *Record) NoteTags(tags map[string]string) {
	r.Refreshed = append(slices.Clip(r.Refreshed), tagsPrefix+TagDigest(tags))
}

// NotedTags returns the TagDigest of the argument of NoteTags, or "" if the record has none.
func (r *Record) NotedTags() string {
	for _, entry := range r.Refreshed {
		if digest, ok := strings.CutPrefix(entry, tagsPrefix); ok {
			return digest
		}
	}
	return ""
}
