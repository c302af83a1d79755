// Package selection applies the job keys buckets.include, buckets.exclude and buckets.rename to a
// list of buckets, and rejects a result that would mix up or overwrite buckets.
package selection
