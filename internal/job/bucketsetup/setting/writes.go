package setting

import (
	"encoding/json"
	"slices"
)

// The actions that applications need in order to change objects, in lower case.
const putObject, deleteObject = "s3:putobject", "s3:deleteobject"

// RestrictsWrites reports whether replacing the policy old with next may take write access away from
// someone: next denies more, or lacks a permission.
func RestrictsWrites(old, next Value) bool {
	exceeds := func(a, b map[writeRule]bool) bool {
		for rule := range a {
			if !b[rule] {
				return true
			}
		}
		return false
	}
	return exceeds(writeRules(next, "Deny"), writeRules(old, "Deny")) || exceeds(writeRules(old, "Allow"), writeRules(next, "Allow"))
}

// writeRule is the part of a statement that concerns one action, principal and resource.
type writeRule struct{ action, principal, resource, rest string }

func writeRules(policy Value, effect string) map[writeRule]bool {
	rules := map[writeRule]bool{}
	_, statements, _ := decodePolicy(policy.Document) // An unset policy has no statements.
	for _, s := range statements {
		rest := canonicalJSON(map[string]any{"c": s["Condition"], "p": s["NotPrincipal"], "r": s["NotResource"]})
		for _, action := range []string{putObject, deleteObject} {
			if s["Effect"] != effect || !concerns(s, action) {
				continue
			}
			for _, principal := range valuesOf(s["Principal"]) {
				for _, resource := range valuesOf(s["Resource"]) {
					rules[writeRule{action, principal, resource, rest}] = true
				}
			}
		}
	}
	return rules
}

// valuesOf returns the scalars in a part of a statement, or one empty string if the part is absent.
func valuesOf(part any) (values []string) {
	switch part := part.(type) {
	case map[string]any:
		for _, v := range part {
			values = append(values, valuesOf(v)...)
		}
	case []any:
		for _, v := range part {
			values = append(values, valuesOf(v)...)
		}
	default:
		return []string{canonicalJSON(part)}
	}
	return values
}

// DeniesWrites reports whether a policy denies some principal all writes under prefix, without a
// condition. prefix starts with the bucket's name and a slash.
func DeniesWrites(policy Value, prefix string) bool {
	_, statements, _ := decodePolicy(policy.Document)
	return slices.ContainsFunc(statements, func(s map[string]any) bool {
		alwaysDenies := s["Effect"] == "Deny" && s["Condition"] == nil
		return alwaysDenies && concerns(s, putObject) && resourcesOf(s).matchAll(prefix)
	})
}

// WithPlainAnyone returns a policy with the principal "*" in place of {"AWS": ["*"]}, and reports whether
// it had any. MinIO stores only the second form, and SeaweedFS 4.18 accepts only the first.
func WithPlainAnyone(v Value) (plain Value, differs bool) {
	policy, statements, _ := decodePolicy(v.Document)
	for _, s := range statements {
		if canonicalJSON(s["Principal"]) == `"AWS":"*"` {
			s["Principal"], differs = "*", true
		}
	}
	v.Document, _ = json.Marshal(policy) // It was decoded from JSON.
	return v, differs
}
