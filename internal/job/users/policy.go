package users

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// This file reads policies only to decide what to ask the operator. The servers decide about access.

// policy is a policy document in a form that does not depend on the order of its lists.
type policy string

// canonical returns the policy for a document, or "" for none. MinIO takes a document without a version
// and statements for none, but one with an empty list of statements denies everything.
func canonical(text []byte) policy {
	var doc map[string]any
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	err := decoder.Decode(&doc)
	switch unversioned := doc["Version"] == nil || doc["Version"] == ""; {
	case err != nil: // The server rejects anything but an object.
		return policy(text)
	case unversioned && doc["Statement"] == nil && doc["ID"] == nil:
		return ""
	}
	sortLists(doc)
	text, _ = json.Marshal(doc) // Decoded values always encode.
	return policy(text)
}

func sortLists(v any) {
	switch v := v.(type) {
	case map[string]any:
		for _, element := range v {
			sortLists(element)
		}
	case []any:
		for _, element := range v {
			sortLists(element)
		}
		slices.SortFunc(v, func(a, b any) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
	}
}

// statement is a statement as MinIO exports it, with a list even for a single action or resource.
type statement struct {
	Effect                      string
	Action, NotAction, Resource []string
	Condition                   json.RawMessage
}

func (p policy) statements() []statement {
	var doc struct{ Statement []statement }
	if p != "" && json.Unmarshal([]byte(p), &doc) != nil {
		return []statement{{Effect: "Allow", Action: []string{"*"}}} // Assume the most, which asks the operator.
	}
	return doc.Statement
}

var (
	variable = lazyre.New(`\$\{[^}]*\}`)
	// literal hides the characters that only path.Match treats specially.
	literal = strings.NewReplacer("/", "\x00", "[", "\x01", `\`, "\x02")
)

// matchesAny reports whether text matches a pattern with the wildcards * and ?.
func matchesAny(patterns []string, text string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		ok, _ := path.Match(literal.Replace(pattern), literal.Replace(text)) // literal leaves no malformed pattern.
		return ok
	})
}

// resources returns the statement's patterns for BUCKET/KEY. A statement without any covers everything.
func (s *statement) resources(user string) (patterns []string) {
	for _, r := range s.Resource {
		r = strings.ReplaceAll(strings.TrimPrefix(r, "arn:aws:s3:::"), "${aws:username}", user)
		patterns = append(patterns, variable.ReplaceAllString(r, "*"))
	}
	if patterns == nil {
		return []string{"*"}
	}
	return patterns
}

// rights describes what a key may do. Every layer must allow a request.
type rights struct {
	user           string
	layers         [][]statement // nil if the key or its owner is disabled
	disabledGroups []string      // MinIO denies their members everything
}

// rootRights returns the rights of an enabled key of root, whatever that user's name is.
func rootRights(inline policy) rights {
	r := rights{user: "*", layers: [][]statement{{{Effect: "Allow", Action: []string{"*"}}}}}
	if inline != "" {
		r.layers = append(r.layers, inline.statements())
	}
	return r
}

func (d *directory) rightsOf(name string) (r rights) {
	k, exists := d.Keys[name]
	switch {
	case k.OfRoot && k.Disabled:
		return r
	case k.OfRoot:
		return rootRights(k.Inline)
	}
	r.user = cmp.Or(k.Parent, name)
	owner := d.Keys[r.user]
	if !exists || k.Disabled || owner.Disabled {
		return r
	}
	names := owner.Policies
	for _, g := range d.groupsOf(r.user) {
		if d.Groups[g].Disabled {
			r.disabledGroups = append(r.disabledGroups, g)
		} else {
			names = slices.Concat(names, d.Groups[g].Policies)
		}
	}
	r.layers = make([][]statement, 1)
	for _, name := range names {
		r.layers[0] = append(r.layers[0], d.Policies[name].statements()...)
	}
	if k.Inline != "" {
		r.layers = append(r.layers, k.Inline.statements())
	}
	return r
}

// writes returns patterns for the layers, objects and conditions for which uploads are allowed and denied.
// Both are nil if the key can upload nothing.
func (r rights) writes() (allowed, denied []string) {
	for i, layer := range r.layers {
		before := len(allowed)
		for _, s := range layer {
			if !matchesAny(s.Action, "s3:PutObject") && (s.NotAction == nil || matchesAny(s.NotAction, "s3:PutObject")) {
				continue
			}
			for _, resource := range s.resources(r.user) {
				pattern := fmt.Sprintf("%d|%s|%s", i, resource, s.Condition)
				if s.Condition == nil {
					pattern += "*"
				}
				if s.Effect == "Allow" {
					allowed = append(allowed, pattern)
				} else {
					denied = append(denied, pattern)
				}
			}
		}
		if len(allowed) == before {
			return nil, nil
		}
	}
	if len(r.layers) == 1 {
		allowed = append(allowed, "1|*|*")
	}
	return allowed, append(denied, r.disabledGroups...)
}

// writesLess reports whether r may lack an upload that earlier allows.
func (r rights) writesLess(earlier rights) bool {
	allowed, denied := r.writes()
	wasAllowed, wasDenied := earlier.writes()
	return wasAllowed != nil && (slices.ContainsFunc(wasAllowed, func(s string) bool { return !matchesAny(allowed, s) }) ||
		slices.ContainsFunc(denied, func(s string) bool { return !slices.Contains(wasDenied, s) }))
}

// reach returns which of the key's resources concern a bucket, and whether the key may have access to it.
func (r rights) reach(bucket string) (matches []bool, reaches bool) {
	reaches = r.layers != nil
	for _, layer := range r.layers {
		allows := false
		for _, s := range layer {
			grants := s.Effect == "Allow" && (s.NotAction != nil || slices.ContainsFunc(s.Action, func(action string) bool {
				return action != "s3:ListAllMyBuckets" && action != "s3:GetBucketLocation"
			}))
			for _, resource := range s.resources(r.user) {
				resource, _, _ = strings.Cut(resource, "/")
				if start, _, wild := strings.Cut(resource, "*"); wild { // The wildcard may extend into the key.
					resource = start + "*"
				}
				match := matchesAny([]string{resource}, bucket)
				matches, allows = append(matches, match), allows || match && grants
			}
		}
		reaches = reaches && allows
	}
	return matches, reaches
}

// reachedAmong returns the names of the buckets to which the key may have access.
func (r rights) reachedAmong(buckets []store.Bucket) (names []string) {
	for _, b := range buckets {
		if _, reaches := r.reach(b.Name); reaches {
			names = append(names, b.Name)
		}
	}
	return names
}

// changesWithName reports whether the key's policies treat a bucket differently under its new name.
func (r rights) changesWithName(p fsm.BucketPair) bool {
	if p.Source == p.Destination {
		return false
	}
	before, had := r.reach(p.Source)
	after, has := r.reach(p.Destination)
	return (had || has) && !slices.Equal(before, after)
}
