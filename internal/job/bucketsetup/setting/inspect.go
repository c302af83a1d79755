package setting

import (
	"fmt"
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

// NegatesObjectTags reports whether a policy has a condition such as StringNotEquals on an object's
// tag. For an object without that tag, MinIO takes the condition to be true, and Ceph 16.2 false.
func NegatesObjectTags(policy Value) bool {
	_, statements, err := decodePolicy(policy.Document)
	return err == nil && slices.ContainsFunc(statements, func(s map[string]any) bool {
		conditions, _ := s["Condition"].(map[string]any)
		for operator, keys := range conditions {
			if strings.Contains(operator, "Not") && strings.Contains(strings.ToLower(fmt.Sprint(keys)), "existingobjecttag") {
				return true
			}
		}
		return false
	})
}

// IsPublic reports whether a policy allows any request from anyone. It ignores conditions and
// statements that deny access, so the access may be narrow.
func IsPublic(policy Value) bool {
	_, statements, err := decodePolicy(policy.Document)
	return err == nil && slices.ContainsFunc(statements, func(s map[string]any) bool {
		return namesAnyone(s) && s["Effect"] == "Allow"
	})
}

// ExpiresObjects reports whether an enabled lifecycle rule deletes current objects.
func ExpiresObjects(lifecycle Value) bool {
	return hasEnabledRule(lifecycle, func(rule *element) bool {
		days := rule.textAt("Expiration", "Days")
		return days != "" && days != "0" || rule.textAt("Expiration", "Date") != ""
	})
}

// ExpiresVersions reports whether an enabled lifecycle rule deletes versions for good, which only a
// lock prevents. The last three elements are MinIO's.
func ExpiresVersions(lifecycle Value) bool {
	return hasEnabledRule(lifecycle, func(rule *element) bool {
		return rule.contains("NoncurrentVersionExpiration") || rule.contains("DelMarkerExpiration") ||
			rule.contains("AllVersionsExpiration") || rule.textAt("Expiration", "ExpiredObjectAllVersions") == "true"
	})
}

func hasEnabledRule(lifecycle Value, match func(*element) bool) bool {
	root, err := parseXML(lifecycle.Document)
	return err == nil && slices.ContainsFunc(root.children, func(rule *element) bool {
		return rule.textAt("Status") != "Disabled" && match(rule)
	})
}

// IsSuspended reports whether a bucket's versioning is suspended.
func IsSuspended(versioning Value) bool {
	root, err := parseXML(versioning.Document)
	return err == nil && root.textAt("Status") == "Suspended"
}

func (e *element) hasTag() bool {
	return e.name == "Tag" && e.textAt("Key") != "" || slices.ContainsFunc(e.children, (*element).hasTag)
}
