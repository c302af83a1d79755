package setting

import (
	"bytes"
	"slices"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// isDefaultLifecycle reports whether a bucket has only the rule that Cloudflare R2 gives to each new one
// (https://developers.cloudflare.com/r2/buckets/object-lifecycles/). No user chose that rule, so it
// is neither copied nor an obstacle to the source's rules.
func isDefaultLifecycle(root *element) bool {
	const meaning = `LifecycleConfiguration{Rule{AbortIncompleteMultipartUpload{DaysAfterInitiation="7"} Status="Enabled"}}`
	return root.hasText("ID", "Default Multipart Abort Rule") && slices.Equal(root.canonical(), []string{meaning})
}

// normalizeMinSize resets the minimum size for transitions if no rule has a transition.
func normalizeMinSize(root *element) {
	if root.contains("Transition") || root.contains("NoncurrentVersionTransition") {
		return
	}
	for _, child := range root.children {
		if child.name == store.LifecycleMinSize {
			child.text = store.DefaultLifecycleMinSize
		}
	}
}

// Restrict returns want without the parts that the server which returned got does not have, and a
// description of the change, which is "" if the meaning is the same. The only such part is the
// minimum size for lifecycle transitions.
func Restrict(want, got Value) (restricted Value, change string) {
	tag := []byte("<" + store.LifecycleMinSize + ">")
	if !got.IsSet() || bytes.Contains(got.Document, tag) || !bytes.Contains(want.Document, tag) {
		return want, ""
	}
	root, err := parseXML(want.Document)
	if err != nil {
		return want, ""
	}
	root.removeNamed(store.LifecycleMinSize)
	if restricted = root.value(); restricted.Digest == want.Digest {
		return want, ""
	}
	return restricted, "omits the default minimum object size for transitions, which the destination does not have"
}
