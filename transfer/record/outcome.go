package record

import (
	"fmt"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/clip"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Outcome is the final result for one object.
type Outcome string

// The outcomes of source objects. Each object has exactly one.
const (
	Copied   Outcome = "copied"
	Skipped  Outcome = "skipped"  // already at the destination
	Filtered Outcome = "filtered" // excluded by a filter or another rule
	Vanished Outcome = "vanished" // deleted from the source before it could be read
	Changed  Outcome = "changed"  // changed at the source during every attempt
	Failed   Outcome = "failed"
)

// The outcomes of objects that exist only at the destination.
const (
	Extra   Outcome = "extra"
	Deleted Outcome = "deleted" // a destination-only object that was deleted
	Kept    Outcome = "kept"    // a destination-only object that was marked for deletion but then kept
)

// The outcomes of the second record that a move adds for each copied or skipped object. An Unmoved
// record has a class if another attempt may succeed.
const (
	Moved   Outcome = "moved"   // proven to be at the destination, and deleted from the source
	Unmoved Outcome = "unmoved" // not moved, and usually still at the source
)

// IsMove reports whether o is Moved or Unmoved.
func (o Outcome) IsMove() bool { return o == Moved || o == Unmoved }

// needsNewCopy reports whether a later attempt must not trust the destination object of r.
func (r *Record) needsNewCopy() bool {
	return r.Outcome == Failed || r.Outcome == Unmoved && r.Class == string(store.Mismatch)
}

// IsFolder reports whether the key of r is that of a directory or its marker.
func (r *Record) IsFolder() bool { return r.Key == "" || strings.HasSuffix(r.Key, "/") }

// HowOnlyCopy is the Record.How of an Unmoved record if an interrupted attempt may have deleted the
// version that was copied, so that the destination has its only copy.
const HowOnlyCopy = "only copy"

// howLink is the Record.How of a symbolic link that was moved. Its Version is the link's target.
const howLink = "symlink"

// SetLinkTarget marks a Moved record as that of a symbolic link.
func (r *Record) SetLinkTarget(target string) { r.How, r.Version = howLink, target }

// MovedObject returns the source object that a Moved record describes.
func (r *Record) MovedObject() store.Object {
	o := store.Object{Key: r.RawKey(), Size: r.Size, ModTime: r.ModTime, ETag: r.Version, Sums: store.SumsOfHex(r.Sums)}
	switch {
	case r.How == howLink:
		o.Kind, o.Target, o.ETag, o.Sums = store.KindSymlink, r.Version, "", store.Checksums{}
	case r.Size == 0 && strings.HasSuffix(o.Key, "/"):
		o.Kind = store.KindDir
	}
	return o
}

// Incomplete is the outcome of an additional record, which lists the properties of a hard link or a
// directory that could not be set at the end of the pass.
const Incomplete Outcome = "incomplete"

var backupFolderName = lazyre.New(`(^|/)brigade-\d{8}T\d{6}Z-[0-9a-f]{8}(-\d+)?/`)

// OriginalKey returns the original key of an object in a trash or backup directory. ok is false if
// key is not in such a directory.
func OriginalKey(key string) (original string, ok bool) {
	if !strings.Contains(key, "brigade-") {
		return "", false
	}
	at := backupFolderName.FindStringIndex(key)
	if at == nil {
		return "", false
	}
	return key[at[1]:], true
}

// IsSaved reports whether a key or slash-separated path is in a trash or backup directory created
// by a pass.
func IsSaved(key string) bool {
	_, saved := OriginalKey(key)
	return saved
}

// MaxLosses is the maximum number of losses that one record lists.
const MaxLosses = 16

// maxLossText is the maximum length of the text of one loss, in bytes.
const maxLossText = 300

// LossLines formats losses for Record.Lost.
func LossLines(losses []store.Loss) (lines []string) {
	for i, l := range losses {
		if i == MaxLosses {
			return append(lines, fmt.Sprintf("and %d more", len(losses)-MaxLosses))
		}
		lines = append(lines, clip.Bytes(strings.ToValidUTF8(l.String(), "\uFFFD"), maxLossText, "…"))
	}
	return lines
}

// LossKinds returns the distinct kinds of the lines of Record.Lost.
func LossKinds(lines []string) (kinds []string) {
	for _, line := range lines {
		if kind := LossKind(line); !slices.Contains(kinds, kind) {
			kinds = append(kinds, kind)
		}
	}
	return kinds
}

// MergeLosses returns the lines of known and more without repetitions. Beyond MaxLosses, it adds only
// lines of a new kind. It does not modify known.
func MergeLosses(known, more []string) []string {
	known = slices.Clip(known)
	for _, line := range more {
		if len(known) < MaxLosses && !slices.Contains(known, line) || !slices.Contains(LossKinds(known), LossKind(line)) {
			known = append(known, line)
		}
	}
	return known
}

// LossKind returns the kind of property that a line of Record.Lost refers to, such as "tag" or
// "storage class".
func LossKind(line string) string {
	if i := strings.IndexAny(line, "\":"); i > 0 {
		return strings.TrimRight(line[:i], " ")
	}
	return "more"
}
