package protocol

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"
	"unicode/utf8"
)

// TestErrorCodes: every sentinel survives the wire, and what has no code is an error all the same.
func TestErrorCodes(t *testing.T) {
	for _, c := range errorCodes {
		got := ResultOf(1, fmt.Errorf("more: %w", c.err)).Err()
		if !errors.Is(got, c.err) || !strings.Contains(got.Error(), "more") {
			t.Errorf("%v came back as %v", c.err, got)
		}
	}
	if err := ResultOf(5, nil).Err(); err != nil {
		t.Errorf("success came back as %v", err)
	}
	if err := ResultOf(5, errors.New("odd")).Err(); !errors.Is(err, ErrUnknown) || !strings.Contains(err.Error(), "odd") {
		t.Errorf("an error without a code came back as %v", err)
	}
	if err := (CommandResult{Code: "of a later version"}).Err(); !errors.Is(err, ErrUnknown) {
		t.Errorf("an unknown code is %v", err)
	}
}

func TestOneLine(t *testing.T) {
	if got := OneLine("a\n\tb \xff"); got != "a b ?" {
		t.Errorf("OneLine() = %q, want \"a b ?\"", got)
	}
	got := OneLine(strings.Repeat("é", 400))
	if len(got) > maxReason || !utf8.ValidString(got) || !strings.HasSuffix(got, "é…") {
		t.Errorf("%d bytes, ends in %q", len(got), got[len(got)-6:])
	}
}

func TestErrorLineKeepsTheCauseAfterALongKey(t *testing.T) {
	cause := strings.Repeat("the cause ", 50) + "ends"
	got := ErrorLine("open " + strings.Repeat("é", 500) + ": " + cause)
	if len(got) > maxError || !utf8.ValidString(got) {
		t.Errorf("ErrorLine() = %q, want at most %d bytes of valid UTF-8", got, maxError)
	}
	if !strings.HasPrefix(got, "open é") || !strings.HasSuffix(got, cause) {
		t.Errorf("ErrorLine() = %q, want the operation and the whole cause", got)
	}
}

func TestSystemClock(t *testing.T) {
	c := SystemClock{}
	before := c.Monotonic()
	if before <= 0 || c.Monotonic() < before {
		t.Errorf("monotonic clock at %v goes back", before)
	}
	if d := time.Since(c.Now()); d < -time.Second || d > time.Minute {
		t.Errorf("wall clock is off by %v", d)
	}
}
