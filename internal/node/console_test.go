package node

import (
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
)

func TestConsoleOmitsRepeatedWarnings(t *testing.T) {
	var out strings.Builder
	c, noon := newConsole(&out), time.Date(2026, 1, 1, 12, 0, 0, 0, time.Local)
	for _, after := range []time.Duration{0, time.Minute, repeatWarningAfter} {
		c.warn(client.MachineWarning{At: noon.Add(after), Message: "slow", Job: "j", Details: "key=k"})
	}
	const want = "12:00:00 warning: job j: slow (key=k)\n12:05:00 warning: job j: slow (key=k)\n"
	if got := out.String(); got != want {
		t.Errorf("the console shows %q, want %q", got, want)
	}
}
