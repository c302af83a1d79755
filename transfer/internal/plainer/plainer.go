// Package plainer finds out by experiment which optional parts of a request a server rejects.
//
// An error code does not show that: servers respond to an unknown header with 400, 403, 404, 417 or
// 501, and use the same codes for other problems. A rejected request is therefore repeated in plainer
// forms, and only a form that succeeds leads to a conclusion. The caller decides what is optional.
package plainer

import (
	"net/http"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Parts is a set of up to six optional parts, which the caller defines. A part with a lower bit is
// cheaper to lose.
type Parts uint8

// If returns p if the condition holds, and no parts otherwise.
func (p Parts) If(condition bool) Parts {
	if condition {
		return p
	}
	return 0
}

// IsRejection reports whether err is a response that an optional part can have caused. That excludes
// throttling, outages, corruption, conflicts, failed conditions and invalid credentials.
func IsRejection(err error) bool { return IsInvalid(err) || IsAmbiguous(err) }

// IsInvalid reports whether the server has rejected a request as invalid or not implemented.
func IsInvalid(err error) bool {
	return store.ClassOf(err) == store.Permanent && store.IsRejected(err) && store.StatusOf(err) != http.StatusConflict
}

// IsAmbiguous reports whether err is a denial or a 404. These rejections usually concern the key or the
// bucket, whatever the form of the request.
func IsAmbiguous(err error) bool {
	return store.IsDenied(err) || store.StatusOf(err) == http.StatusNotFound
}

// Trial is the search for a form of one request that the server accepts. A write that succeeds is
// final, so the forms that lose the least come first. The zero value selects the full form.
type Trial struct {
	Omit     Parts // the parts that the current form leaves out
	Suspects Parts // the parts that may have caused any of the rejections
	Cause    error // the rejection of the full form; nil if there was none

	tried uint64 // has one bit for each rejected value of Omit
}

// Next selects the form to try after the current one has failed with err, or returns false if there is
// none. The argument suspects holds the parts of the current form that can have caused err, and likely
// holds the parts that err points to, which are left out first.
func (t *Trial) Next(err error, suspects, likely Parts) bool {
	if suspects == 0 {
		return false
	}
	if t.Cause == nil {
		t.Cause = err
	}
	t.Suspects |= suspects
	t.tried |= 1 << t.Omit
	// Another error suggests that the current form has passed the first obstacle.
	passed := store.StatusOf(err) != store.StatusOf(t.Cause) || store.CodeOf(err) != store.CodeOf(t.Cause)
	if t.choose(likely&suspects | t.Omit.If(passed)) {
		return true
	}
	for omit := range t.Suspects + 1 {
		if t.choose(omit & t.Suspects) {
			return true
		}
	}
	return false
}

// choose selects a form, unless it has been tried.
func (t *Trial) choose(omit Parts) bool {
	if t.tried&(1<<omit) != 0 {
		return false
	}
	t.Omit = omit
	return true
}
