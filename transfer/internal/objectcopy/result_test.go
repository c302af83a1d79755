package objectcopy

import (
	"errors"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestStepAfterFailedAttempt(t *testing.T) {
	changed, precondition := errorOfClass(store.Changed), errorOfClass(store.Precondition)
	for _, row := range []struct {
		name                      string
		failure                   error
		try                       int
		oneVersion                bool
		nextVersion, again, renew bool
	}{
		{name: "success", try: 1},
		{name: "other failure", failure: errInScene, try: 1},
		{name: "source changed", failure: changed, try: maxRounds - 1, nextVersion: true},
		{name: "source changed too often", failure: changed, try: maxRounds},
		{name: "source changed, no backup", failure: changed, try: 1, oneVersion: true},
		{name: "corrupt", failure: errContentDiffers, try: maxRounds - 1, again: true},
		{name: "corrupt too often", failure: errContentDiffers, try: maxRounds},
		{name: "condition failed", failure: precondition, try: maxRounds - 1, renew: true},
		{name: "condition failed too often", failure: precondition, try: maxRounds},
	} {
		if got := mayCopyNextVersion(row.failure, row.try, row.oneVersion); got != row.nextVersion {
			t.Errorf("%s: mayCopyNextVersion() = %t, want %t", row.name, got, row.nextVersion)
		}
		if got := mayWriteAgain(row.failure, row.try); got != row.again {
			t.Errorf("%s: mayWriteAgain() = %t, want %t", row.name, got, row.again)
		}
		if got := mayRenewCondition(row.failure, row.try); got != row.renew {
			t.Errorf("%s: mayRenewCondition() = %t, want %t", row.name, got, row.renew)
		}
	}
}

// Errors that a Replacer might return.
var (
	errNewer    error = &Refusal{"newer"}
	errExists   error = &Refusal{"exists"}
	errConflict error = &Refusal{"conflict"}
)

func TestSetOutcome(t *testing.T) {
	for _, row := range []struct {
		name    string
		err     error
		outcome record.Outcome
		cause   any // see sceneRows
	}{
		{"success", nil, record.Copied, nil},
		{"stopped", errors.Join(handler.ErrVanished, limit.ErrStopped), record.Failed, store.Canceled},
		{"newer", errNewer, record.Filtered, errNewer},
		{"exists", errExists, record.Filtered, errExists},
		{"conflict", errConflict, record.Filtered, errConflict},
		{"newer and equal", ErrEqual, record.Skipped, nil},
		{"vanished", handler.ErrVanished, record.Vanished, nil},
		{"changed", errorOfClass(store.Changed), record.Changed, store.Changed},
		{"other failure", errInScene, record.Failed, errInScene},
	} {
		var r Result
		r.setOutcome(row.err)
		if r.Outcome != row.outcome || !isWanted(r.Err, row.cause) {
			t.Errorf("%s: setOutcome() sets %s and %v, want %s and %v",
				row.name, r.Outcome, r.Err, row.outcome, row.cause)
		}
	}
}

func TestDropLossesOfCopiedHeaders(t *testing.T) {
	const name = "Content-Language"
	header, copied := store.Loss{What: "header", Name: name}, &store.Metadata{ContentLanguage: "en"}
	for _, row := range []struct {
		name      string
		loss      store.Loss
		stored    *store.Metadata
		streamed  bool
		requested *properties.Requested
		remaining int
	}{
		{"copied", header, copied, false, nil, 0},
		{"not server-side", header, copied, true, nil, 1},
		{"no metadata in the response", header, nil, false, nil, 1},
		{"requested values", header, copied, false, &properties.Requested{}, 1},
		{"user metadata of that name", header, &store.Metadata{User: map[string]string{name: "en"}}, false, nil, 1},
		{"other header", store.Loss{What: "header", Name: "Expires"}, copied, false, nil, 1},
		{"tag of that name", store.Loss{What: "tag", Name: name}, copied, false, nil, 1},
		{"seen to be dropped", store.Loss{What: "header", Name: name, Reason: reasonDropped}, copied, false, nil, 1},
	} {
		r := Result{Lost: []store.Loss{row.loss}, Destination: store.Object{Meta: row.stored}}
		r.dropLossesOfCopiedHeaders(!row.streamed, row.requested)
		if len(r.Lost) != row.remaining {
			t.Errorf("%s: dropLossesOfCopiedHeaders() leaves %v, want %d losses", row.name, r.Lost, row.remaining)
		}
	}
}
