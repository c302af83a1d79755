package client

// Leftover is one entry in the list of everything that a job leaves behind at the source, or that
// differs at the destination for another reason than a failed object.
type Leftover struct {
	// Code identifies the property. It starts with "object." (such as object.tags), "bucket." (such as
	// bucket.policy) or "server." (such as server.users). Later releases may add codes.
	Code string `json:"code"`
	// Cause identifies the reason, such as not_requested, unsupported, bucket_existed or unknown.
	// Later releases may add causes.
	Cause string `json:"cause"`
	// Bucket is the bucket's name at the source. It is absent if the entry concerns the whole server
	// or several buckets, or if the source is not a bucket.
	Bucket string `json:"bucket,omitempty"`
	// MoreBuckets is set in a shortened list. The entry then stands for that many further buckets with
	// the same code and cause.
	MoreBuckets int64 `json:"more_buckets,omitempty"`
	Count       int64 `json:"count,omitempty"` // Number of objects affected; absent if it is not known.
	// Blocks is set if a migration does not finish until the cause is removed or accepted.
	Blocks bool `json:"blocks,omitempty"`

	What   string `json:"what"`   // The property, in English.
	Reason string `json:"reason"` // The cause, in English.
	Remedy string `json:"remedy"` // What the user can do, in English.
	// Report is the command that shows the job's records, which Remedy may quote. A plan has none.
	Report string `json:"report,omitempty"`
	Detail string `json:"detail,omitempty"` // Further text that is not translated, such as a server's error.
}
