package setting

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Access is the access that a policy gives to copies of objects under other keys.
type Access int

// The kinds of access, from the least to the most.
const (
	// AccessPrivate means that at most named principals can read the copies, as they can the originals.
	AccessPrivate Access = iota
	// AccessPublic means that anyone can read the copies, as they can the originals.
	AccessPublic
	// AccessWider means that someone may be able to read a copy, but not its original.
	AccessWider
)

// AccessToCopies returns the access to copies of the objects under the prefix from, whose keys start
// with the prefix to and end like the originals'. Both prefixes start with the bucket's name and a
// slash. It assumes that the conditions of any statement can be met, and can fail.
func AccessToCopies(policy Value, from, to string) Access {
	_, statements, _ := decodePolicy(policy.Document) // Parse has accepted the document.
	var allowed, public, uneven bool
	for _, s := range statements {
		if !concerns(s, getObject) {
			continue
		}
		r := resourcesOf(s)
		switch {
		case s["Effect"] == "Allow" && r.mayMatch(to):
			allowed, public = true, public || namesAnyone(s)
			allowsOnlyCopies := !r.matchAll(from) && !r.matchByEnding(to)
			uneven = uneven || allowsOnlyCopies
		case s["Effect"] == "Allow":
		case r.matchAll(to) && appliesToEveryone(s):
			return AccessPrivate
		default:
			deniesOnlyOriginals := r.mayMatch(from) && !r.matchAll(to) && !r.matchByEnding(to)
			uneven = uneven || deniesOnlyOriginals
		}
	}
	switch {
	case allowed && uneven:
		return AccessWider
	case public:
		return AccessPublic
	}
	return AccessPrivate
}

// ExtendsPublicReads reports whether replacing the policy old with next may let anyone read objects or
// versions under prefix that old keeps private. prefix starts with the bucket's name and a slash.
func ExtendsPublicReads(old, next Value, prefix string) bool {
	_, before, _ := decodePolicy(old.Document) // An unset policy has no statements.
	_, after, _ := decodePolicy(next.Document)
	has := func(statements []map[string]any, s map[string]any) bool {
		return slices.ContainsFunc(statements, func(other map[string]any) bool { return canonicalJSON(other) == canonicalJSON(s) })
	}
	lifted := func(s map[string]any) bool { return deniesReads(s) && !has(after, s) }
	if slices.ContainsFunc(before, lifted) {
		before = nil // The missing statement may have limited any of the others.
	}
	for _, action := range []string{getObject, getObjectVersion} {
		public := func(s map[string]any) bool { return s["Effect"] == "Allow" && namesAnyone(s) && concerns(s, action) }
		publishesAll := func(s map[string]any) bool {
			return public(s) && appliesToEveryone(s) && resourcesOf(s).matchAll(prefix)
		}
		adds := func(s map[string]any) bool { return public(s) && resourcesOf(s).mayMatch(prefix) && !has(before, s) }
		if slices.ContainsFunc(after, adds) && !slices.ContainsFunc(before, publishesAll) {
			return true
		}
	}
	return false
}

// The actions that read objects, in lower case. MinIO also serves older versions under the first.
const getObject, getObjectVersion = "s3:getobject", "s3:getobjectversion"

// concerns reports whether a statement allows or denies an action.
func concerns(s map[string]any, action string) bool {
	names := func(key string) bool {
		return slices.ContainsFunc(asList(s[key]), func(pattern any) bool {
			return globMatches(strings.ToLower(fmt.Sprint(pattern)), action)
		})
	}
	return names("Action") || s["NotAction"] != nil && !names("NotAction")
}

func namesAnyone(s map[string]any) bool {
	return s["NotPrincipal"] != nil || strings.Contains(canonicalJSON(s["Principal"]), `"*"`)
}

// appliesToEveryone reports whether a statement has no exception for any principal or circumstance.
func appliesToEveryone(s map[string]any) bool {
	return s["Condition"] == nil && s["NotPrincipal"] == nil && namesAnyone(s)
}

// deniesReads reports whether a statement denies reading some objects or versions.
func deniesReads(s map[string]any) bool {
	return s["Effect"] != "Allow" && (concerns(s, getObject) || concerns(s, getObjectVersion))
}

// resources is the Resource or NotResource of a statement, as patterns for BUCKET/KEY.
type resources struct {
	patterns []string
	negated  bool
}

func resourcesOf(s map[string]any) resources {
	r := resources{negated: s["NotResource"] != nil}
	for _, arn := range slices.Concat(asList(s["Resource"]), asList(s["NotResource"])) {
		pattern := fmt.Sprint(arn)
		if _, path, ok := strings.Cut(pattern, ":::"); ok {
			pattern = path
		}
		r.patterns = append(r.patterns, pattern)
	}
	return r
}

// mayMatch reports whether the statement can apply to some key under prefix.
func (r resources) mayMatch(prefix string) bool {
	if r.negated {
		return !resources{patterns: r.patterns}.matchAll(prefix)
	}
	return slices.ContainsFunc(r.patterns, func(pattern string) bool {
		for i := range len(prefix) {
			switch {
			case i == len(pattern):
				return false
			case pattern[i] == '*', pattern[i] == '?', strings.HasPrefix(pattern[i:], "${"):
				return true
			case pattern[i] != prefix[i]:
				return false
			}
		}
		return len(pattern) > len(prefix)
	})
}

// matchAll reports whether the statement applies to every key under prefix.
func (r resources) matchAll(prefix string) bool {
	if r.negated {
		return !resources{patterns: r.patterns}.mayMatch(prefix)
	}
	return slices.ContainsFunc(r.patterns, func(pattern string) bool {
		return strings.HasSuffix(pattern, "*") && globMatches(pattern, prefix)
	})
}

// matchByEnding reports whether each pattern selects keys only by the end of their last element, as
// BUCKET/*.jpg does. It then treats an original and its copy under prefix alike.
func (r resources) matchByEnding(prefix string) bool {
	bucket, _, _ := strings.Cut(prefix, "/")
	return !slices.ContainsFunc(r.patterns, func(pattern string) bool {
		ending, ok := strings.CutPrefix(pattern, bucket+"/*")
		return pattern != bucket && (!ok || strings.ContainsAny(ending, "*?/$"))
	})
}

// globMatches reports whether text matches a pattern of a policy, in which * and ? match slashes too.
func globMatches(pattern, text string) bool {
	expr := strings.NewReplacer(`\*`, ".*", `\?`, ".").Replace(regexp.QuoteMeta(pattern))
	ok, _ := regexp.MatchString("(?s)^"+expr+"$", text) // An expression that is too large matches nothing.
	return ok
}
