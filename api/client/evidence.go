package client

// Unchanged counts the objects that a pass of a copy job left as they were, by whether their
// records carry the evidence from the earlier pass that copied them.
type Unchanged struct {
	// Skipped objects that this job copied, and that have not changed in either store since.
	WithEvidence int64 `json:"with_evidence"`
	// Skipped objects that this job did not copy, or that may have changed since it did.
	WithoutEvidence int64 `json:"without_evidence"`
	// Filtered objects that this job copied, and that have not changed in either store since.
	FilteredWithEvidence int64 `json:"filtered_with_evidence,omitempty"`
	// Skipped and filtered objects that this job copied without a checksum, and that have not changed
	// in either store since. The other counts do not include them.
	Unverified int64 `json:"unverified,omitempty"`
}

// Compared counts the objects that a verify job found to match, by what it compared.
type Compared struct {
	Content int64 `json:"content"` // Objects whose content was read from the destination.
	// Objects that were compared by the checksum that the destination has stored, without reading them there.
	Checksums int64 `json:"stored_checksums"`
	// Objects whose content an earlier run of the migration verified, and that have not changed in either store since.
	Earlier  int64 `json:"earlier_run,omitempty"`
	Size     int64 `json:"size_only"`               // Objects that were compared only by size.
	Headers  int64 `json:"headers,omitempty"`       // Objects that were compared by size, time and headers.
	Presence int64 `json:"presence_only,omitempty"` // Objects that were only checked to exist.
	Empty    int64 `json:"empty,omitempty"`         // Empty objects, directories and links, which have no content to read.
}

// WholeGET counts the URLs that were downloaded in one request because their servers have no reliable
// length, ranges or validators, by what was checked.
type WholeGET struct {
	Checksum int64 `json:"checksum,omitempty"` // The content matches a checksum from the list or the server.
	Length   int64 `json:"length,omitempty"`   // The content has the length from the list or the server.
	End      int64 `json:"end,omitempty"`      // The response ended properly.
}

// Denied counts the objects that a copy job checked less thoroughly than usual, because the
// destination denied a request.
type Denied struct {
	// Objects that could not be read, and were compared by the size and upload time in the listing.
	ListedTime int64 `json:"listed_time,omitempty"`
	// Objects that could not be read, and were compared by the size and checksum in the listing.
	ListedChecksum int64 `json:"listed_checksum,omitempty"`
	// Copied objects that only the response to the upload confirms, because listing was denied.
	Unlisted int64 `json:"unlisted,omitempty"`
}
