package setting

import (
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/fsm"
)

// UsesObjectTags reports whether the effect of a setting depends on the tags of stored objects.
func UsesObjectTags(name string, v Value) bool {
	switch name {
	case fsm.SettingLifecycle:
		root, err := parseXML(v.Document)
		return err == nil && root.hasTag()
	case fsm.SettingPolicy:
		// Condition keys ignore case, and may also appear as variables.
		policy, _, err := decodePolicy(v.Document)
		return err == nil && strings.Contains(strings.ToLower(canonicalJSON(policy)), "existingobjecttag")
	}
	return false
}

// IsPublic reports whether a policy allows any request from anyone. It ignores conditions and
// statements that deny access, so the access may be narrow.
func IsPublic(policy Value) bool {
	_, statements, err := decodePolicy(policy.Document)
	return err == nil && slices.ContainsFunc(statements, func(s map[string]any) bool {
		anyone := s["NotPrincipal"] != nil || strings.Contains(canonicalJSON(s["Principal"]), `"*"`)
		return anyone && s["Effect"] == "Allow"
	})
}

func (e *element) hasTag() bool {
	return e.name == "Tag" && e.textAt("Key") != "" || slices.ContainsFunc(e.children, (*element).hasTag)
}
