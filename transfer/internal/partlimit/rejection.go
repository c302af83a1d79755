// Package partlimit learns a server's limits on the parts of multipart uploads. [Parse] reads what an
// error says about them, and [Learned] holds a job's conclusions.
package partlimit

import (
	"errors"
	"net/http"
	"strconv"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Kind is the reason why a server has rejected parts.
type Kind int

// The kinds of rejection.
const (
	None      Kind = iota // the error is not about the size or number of parts
	TooMany               // the upload has too many parts
	TooLarge              // a part is too large
	TooSmall              // a part other than the last is too small
	WrongSize             // the server requires another size, and does not say whether a larger one
	Unequal               // the parts differ in size
)

// Rejection is the information about parts in an error.
type Rejection struct {
	Kind     Kind
	MaxParts int   // the number of parts that the error allows; 0 if it names none
	Size     int64 // the part size in bytes that the error asks for; 0 if it names none
}

// The patterns match a server's message in lower case.
var (
	// Swift has copied Amazon's message, with its own limit: max_upload_part_num in
	// swift/common/middleware/s3api of https://github.com/openstack/swift. So has Scaleway
	// (https://github.com/rclone/rclone/issues/4159).
	statedCount = lazyre.New(`part ?number\D{0,40}between 1 and (\d{1,3}(?:,\d{3})+|\d{1,9})\b`)
	// R2's message; see https://github.com/cloudflare/cloudflare-docs/pull/9549.
	aboutEquality = lazyre.New(`parts must have the same (?:length|size)`)

	// The remaining patterns are not those of a known server. UCloud documents the fixed part size of
	// US3, but not its error.
	aboutCount = lazyre.New(`invalid ?part ?number|part ?number (?:must|exceeds|is too|is out)|too ?many ?parts`)
	aboutSize  = lazyre.New(`(?:part|chunk|block)[ _-]?size|size of (?:the|a|each) part`)
	statedSize = lazyre.New(`(?:must be|should be|at least|exactly|expected)[a-z :]{0,20}(\d{1,10}) ?(mi?b?\b)?`)
)

// Parse returns what an error from a destination says about parts. err may be nil.
func Parse(err error) Rejection {
	e, ok := errors.AsType[*store.Error](err)
	if !ok || e.Class != store.Permanent || !concernsParts(e.Op) {
		return Rejection{}
	}
	text := strings.ToLower(e.Code)
	if e.Err != nil {
		text += ": " + strings.ToLower(e.Err.Error())
	}
	if m := statedCount.FindStringSubmatch(text); m != nil {
		n, _ := strconv.Atoi(strings.ReplaceAll(m[1], ",", "")) // An absurd number is no limit.
		return Rejection{Kind: TooMany, MaxParts: n}
	}
	switch {
	case e.Status == http.StatusRequestEntityTooLarge, e.Code == "EntityTooLarge":
		if e.Op == opComplete { // The whole object is too large.
			return Rejection{}
		}
		return Rejection{Kind: TooLarge}
	case e.Code == "": // No server has sent the text.
		return Rejection{}
	case aboutEquality.MatchString(text):
		return Rejection{Kind: Unequal}
	case e.Code == "EntityTooSmall":
		return Rejection{Kind: TooSmall, Size: sizeIn(text)}
	case aboutSize.MatchString(text):
		return Rejection{Kind: WrongSize, Size: sizeIn(text)}
	case aboutCount.MatchString(text):
		return Rejection{Kind: TooMany}
	}
	return Rejection{}
}

const opComplete = "complete upload"

func concernsParts(op string) bool {
	return op == "upload part" || op == "copy part" || op == opComplete
}

// sizeIn returns the size in bytes that a message asks for, or 0. Vendors write MB for MiB.
func sizeIn(text string) int64 {
	m := statedSize.FindStringSubmatch(text)
	if m == nil {
		return 0
	}
	n, _ := strconv.ParseInt(m[1], 10, 64) // Ten digits always fit.
	switch {
	case m[2] != "":
		return n << 20
	case n < 1<<20: // The number has another unit, or is not a size.
		return 0
	}
	return n
}
