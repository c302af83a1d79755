package record

import "strings"

// A record stores its reason as a sentence. Signed reports and the state of running jobs contain
// these sentences, so no text in this file may change. Code that acts on a reason uses its Code.

// These reasons and parts of reasons are also searched for in the JSON of records.
const (
	// ReasonToDelete is for a destination-only object that is marked for deletion.
	ReasonToDelete = missingAtSource + toDeleteSuffix
	// ReasonExcludedToDelete replaces ReasonToDelete for a destination object that is marked for
	// deletion because the job's filters exclude it.
	ReasonExcludedToDelete = "excluded by the job's filters" + toDeleteSuffix
	// ReasonConflict is for a filtered object that a pass did not copy, because a different object
	// was written at the destination since the cutover.
	ReasonConflict = "conflict: possibly written at the destination since the cutover, and kept"
	// ReasonSuperseded is for a filtered object whose copy an application has replaced or deleted.
	ReasonSuperseded = "migrated, and then changed or deleted at the destination after the switch"
	// ReasonAlreadyMoved is for a filtered object that the source lacks, because the job has moved it.
	ReasonAlreadyMoved = "already moved"
	// ReasonKeptNewer is for a filtered object that a job with update did not overwrite.
	ReasonKeptNewer = "newer at the destination, and different: kept"
	// ReasonListed is for every object of a list job.
	ReasonListed = "listed"

	// DeniedMark begins the reason of an object that was checked less thoroughly than usual, because
	// the destination denied a request.
	DeniedMark = "the destination denied "
	// ReasonListedTime is for an object that was compared only by its size and upload time.
	ReasonListedTime = DeniedMark + "reading: compared by listed size and upload time"
	// ReasonListedChecksum is for an object whose content was compared with the checksum in the
	// destination's listing. Its metadata was not seen.
	ReasonListedChecksum = DeniedMark + "reading: compared by listed size and checksum"
	// ReasonUnlisted is for a copy that only the response to its upload confirms.
	ReasonUnlisted = DeniedMark + "listing: confirmed only by the response to the upload"

	// ETagMismatchMark appears in the reason of an object that was copied although its data does not
	// match the source's multipart ETag.
	ETagMismatchMark = "the data does not match the source's multipart ETag"
	// SavedMark precedes the backup directory in a reason.
	SavedMark = "the old object is saved in "

	missingAtSource = "not at the source"
	toDeleteSuffix  = ": to be deleted"
)

// Code identifies a reason or a part of one. Codes are not stored, so their values may change.
type Code int

// The codes.
const (
	CodeToDelete         Code = iota // see ReasonToDelete
	CodeExcludedToDelete             // see ReasonExcludedToDelete
	CodeNotSelected                  // a destination-only object is not marked for deletion; the cause follows
	CodeKeptChanged                  // a deletion was skipped because the object had changed
	CodeKeptAtSource                 // a deletion was skipped because the source has the key
	CodeKeptUnmounted                // a deletion was skipped because a source disk may be missing
	CodeConflict                     // see ReasonConflict
	CodeKeptNewer                    // see ReasonKeptNewer
	CodeKeptExisting                 // a job with compare: missing did not overwrite a different object
	CodeListed                       // see ReasonListed
	CodeListedTime                   // see ReasonListedTime
	CodeListedChecksum               // see ReasonListedChecksum
	CodeUnlisted                     // see ReasonUnlisted
	CodeSourceError                  // the source caused the failure; the error follows
	CodeETagMismatch                 // see ETagMismatchMark
	CodeSaved                        // see SavedMark; the directory follows
	CodeDamagedRemoved               // the copy was corrupt, and was deleted
	CodeDamagedKept                  // the copy may be corrupt, and was not deleted
	CodeSuperseded                   // see ReasonSuperseded
	codeDenied                       // see DeniedMark
)

// position is where the text of a code appears in a reason.
type position int

const (
	whole position = iota
	atStart
	anywhere
)

// reasons holds the stored text of each code.
var reasons = [...]struct {
	at   position
	text string
}{
	CodeToDelete:         {whole, ReasonToDelete},
	CodeExcludedToDelete: {whole, ReasonExcludedToDelete},
	CodeNotSelected:      {atStart, "kept: "},
	CodeKeptChanged:      {whole, "it changed after it was listed"},
	CodeKeptAtSource:     {whole, "it exists at the source"},
	CodeKeptUnmounted: {
		whole, "its source directory is empty and has not changed since the object was copied; a disk may not be mounted there",
	},
	CodeConflict:       {whole, ReasonConflict},
	CodeKeptNewer:      {whole, ReasonKeptNewer},
	CodeKeptExisting:   {whole, "exists at the destination, and different: kept"},
	CodeListed:         {whole, ReasonListed},
	CodeListedTime:     {atStart, ReasonListedTime},
	CodeListedChecksum: {atStart, ReasonListedChecksum},
	CodeUnlisted:       {atStart, ReasonUnlisted},
	CodeSourceError:    {atStart, "source: "},
	CodeETagMismatch:   {anywhere, ETagMismatchMark},
	CodeSaved:          {anywhere, SavedMark},
	CodeDamagedRemoved: {anywhere, "what arrived was wrong, and was removed"},
	CodeDamagedKept:    {anywhere, "the copy failed its check and may be damaged, but was kept"},
	CodeSuperseded:     {whole, ReasonSuperseded},
	codeDenied:         {atStart, DeniedMark},
}

// Text returns the text that a record stores for c.
func (c Code) Text() string { return reasons[c].text }

// Cut reports whether reason has the code c. If so, rest is the text that follows it. Otherwise rest
// is "".
func (c Code) Cut(reason string) (rest string, found bool) {
	switch entry := reasons[c]; {
	case entry.at == whole:
		found = reason == entry.text
	case entry.at == anywhere:
		_, rest, found = strings.Cut(reason, entry.text)
	case strings.HasPrefix(reason, entry.text):
		rest, found = reason[len(entry.text):], true
	}
	return rest, found
}

// In reports whether reason has the code c.
func (c Code) In(reason string) bool {
	_, found := c.Cut(reason)
	return found
}

// Has reports whether the reason of r has the code c.
func (r *Record) Has(c Code) bool { return c.In(r.Reason) }

// IsConflict reports whether r has ReasonConflict.
func (r *Record) IsConflict() bool { return r.Has(CodeConflict) }

// IsKeptDifferent reports whether update or compare: missing kept a destination object that differs
// from the source.
func (r *Record) IsKeptDifferent() bool { return r.Has(CodeKeptNewer) || r.Has(CodeKeptExisting) }

// ToDelete reports whether r describes a destination object that is marked for deletion.
func (r *Record) ToDelete() bool {
	return r.Outcome == Extra && (r.Has(CodeToDelete) || r.Has(CodeExcludedToDelete))
}

// DeletionCause returns why an object was marked for deletion. ToDelete must be true.
func (r *Record) DeletionCause() string { return strings.TrimSuffix(r.Reason, toDeleteSuffix) }

// WasMissingAtSource reports whether r describes an object that was deleted because the source
// lacked its key.
func (r *Record) WasMissingAtSource() bool {
	return r.Outcome == Deleted && strings.HasPrefix(r.Reason, missingAtSource)
}

// HasETagMismatch reports whether this pass or, according to r.Evidence, an earlier one copied the
// object although its data did not match the source's multipart ETag.
func (r *Record) HasETagMismatch() bool {
	if r.Evidence != nil {
		return r.Evidence.ETagMismatch
	}
	return r.Outcome == Copied && r.Has(CodeETagMismatch)
}

// WholeGET returns the reason from wholeget.go that r has, or "".
func (r *Record) WholeGET() string {
	if r.Outcome != Copied {
		return ""
	}
	for _, reason := range [...]string{ReasonWholeChecksum, ReasonWholeLength, ReasonWholeEnd} {
		if strings.Contains(r.Reason, reason) {
			return reason
		}
	}
	return ""
}

// SavedIn returns the destination directory that holds the deleted or overwritten object under its
// original key, or "" if there is none.
func (r *Record) SavedIn() string {
	folder, _ := CodeSaved.Cut(r.Reason)
	if rest, ok := OriginalKey(folder); !ok || rest != "" {
		return ""
	}
	return folder
}

// ETagMismatchReason returns the reason to record for an object with an ETag mismatch.
func ETagMismatchReason(readTwice bool) string {
	if readTwice {
		return ETagMismatchMark + ", but two reads agree"
	}
	return ETagMismatchMark + ", and was read only once"
}

// IsVerified reports whether a checksum has confirmed the copy in r, and none has contradicted it.
func (r *Record) IsVerified() bool {
	return (r.Source != "" || r.Sent != "") && !CodeETagMismatch.In(r.Reason)
}

// WithSaved appends the directory in which the old object was saved to reason, unless folder is "".
func WithSaved(reason, folder string) string {
	if folder == "" {
		return reason
	}
	return JoinReasons(reason, SavedMark+folder)
}

// JoinReasons combines two reasons, either of which may be empty.
func JoinReasons(first, second string) string {
	if first == "" || second == "" {
		return first + second
	}
	return first + "; " + second
}

// Check is the way in which a destination object was compared with its source. Record.Sent stores
// its text.
type Check int

// The checks. The text of the last three begins with the name of a checksum.
const (
	CheckNone       Check = iota
	CheckSize             // only the sizes were compared
	CheckHeaders          // the sizes, times, headers and user metadata were compared
	CheckLinkTarget       // the targets of two symbolic links were compared
	CheckContent          // an existing object was found equal, by a checksum or by reading it
	CheckReadBack         // the destination object was read and hashed
	CheckReadBoth         // both objects were read
	CheckStoredSum        // the destination reported a matching checksum
)

// checks holds the stored text of each check.
var checks = [...]string{
	CheckNone:       "",
	CheckSize:       "size",
	CheckHeaders:    "headers",
	CheckLinkTarget: "link target",
	CheckContent:    "content",
	CheckReadBack:   " of the destination's content",
	CheckReadBoth:   " of both sides' content",
	CheckStoredSum:  "",
}

// Text returns the stored text of a check that uses no checksum.
func (c Check) Text() string { return checks[c] }

// With returns the stored text of a check that used the checksum with the given name.
func (c Check) With(sum string) string { return sum + checks[c] }

// ParseCheck returns the check with the given stored text, and the name of its checksum, if any.
func ParseCheck(text string) (c Check, sum string) {
	for c = CheckNone; c < CheckReadBack; c++ {
		if text == checks[c] {
			return c, ""
		}
	}
	for ; c < CheckStoredSum; c++ {
		if sum, found := strings.CutSuffix(text, checks[c]); found {
			return c, sum
		}
	}
	return CheckStoredSum, text
}
