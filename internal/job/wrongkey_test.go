package job

import (
	"errors"
	"fmt"
	"testing"

	"github.com/bucketbrigade/brigade/scheduler"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

func TestWrongKeysAreRecognizedInAnyWording(t *testing.T) {
	sides := Sides{Source: &Side{Role: store.RoleSource}, Destination: &Side{Role: store.RoleDestination}}
	for name, c := range map[string]struct {
		err     store.Error
		wrong   bool
		problem string
	}{
		"secret":        {store.Error{Hint: wire.HintSecret}, true, "wrong secret key"},
		"secret at OSS": {store.Error{Hint: wire.HintKeys, Code: "SignatureDoesNotMatch"}, true, "wrong secret key"},
		"access key":    {store.Error{Hint: wire.HintKeys, Code: "InvalidAccessKeyId"}, true, "unknown access key"},
		"quoted text":   {store.Error{Hint: wire.HintKeys, Err: errors.New(`bad "token"`)}, true, "wrong access key or secret key"},
		"Google's key":  {store.Error{Hint: wire.HintGoogleKey}, true, ""},
		"one object":    {store.Error{Hint: wire.HintSecret, Key: "a"}, false, ""},
		"a permission":  {store.Error{Hint: wire.HintRights}, false, ""},
	} {
		direct := sides.Destination.WrapError(&c.err)
		d := protocol.FailedPreflight(protocol.JobKey{}, 0, fmt.Errorf("open: %w", direct)).Diagnosis
		routes := map[string]error{"direct": direct, "preflight": sides.MarkWrongKey(&scheduler.PreflightError{Diagnosis: d})}
		if d != nil {
			routes["API"] = sides.ReportedWrongKey("reworded", d.Codes, d.Side)
		}
		for route, err := range routes {
			got, wrong := errors.AsType[*WrongKeyError](err)
			if wrong != c.wrong {
				t.Errorf("%s, %s: the error is a WrongKeyError: %t, want %t", name, route, wrong, c.wrong)
			} else if wrong && (got.Side != sides.Destination || KeyProblem(got.Codes) != c.problem) {
				t.Errorf("%s, %s: got %q for the %s, want %q for the destination", name, route, KeyProblem(got.Codes), got.Side.Role, c.problem)
			}
		}
	}
	if err := sides.ReportedWrongKey("source s3://b/: bad token; "+wire.HintKeys, "", ""); err == nil {
		t.Error("ReportedWrongKey() = nil for the text of an older node, want an error")
	}
}
