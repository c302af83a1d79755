package fsm

import "testing"

// Nodes of earlier releases would halt on the unknown field.
func TestLeftBehindNeedsLevel2(t *testing.T) {
	start := StartPass{Job: "j", Pass: 1, LeftBehind: []string{"older versions"}}
	for level, allowed := range []bool{false, false, true} {
		if _, err := EncodeAt(level, start); (err == nil) != allowed {
			t.Errorf("EncodeAt(%d, %+v) returned %v, want success: %v", level, start, err, allowed)
		}
	}
}
