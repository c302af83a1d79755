package display

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
)

// TestJSONDoesNothingToTerminals: names of objects may hold any character.
func TestJSONDoesNothingToTerminals(t *testing.T) {
	const name = "a\x1b[31m\u009b31m\x7f\u0085é中<&>"
	var out bytes.Buffer
	if err := NewJSONEncoder(&out).Encode(map[string]string{"key": name}); err != nil {
		t.Fatal(err)
	}
	if i := strings.IndexFunc(out.String(), func(r rune) bool { return r != '\n' && (r < ' ' || r >= 0x7f && r <= 0x9f) }); i >= 0 || !strings.Contains(out.String(), "é中<&>") {
		t.Errorf("printed is %q", out.String())
	}
	var back map[string]string
	if err := json.Unmarshal(out.Bytes(), &back); err != nil || back["key"] != name {
		t.Errorf("read back is %q, %v", back["key"], err)
	}
}
