package fsm

import "testing"

// TestReplaceViewAcceptsALowerIndex covers a cluster that was recovered from a node whose log was
// shorter than the one that the last view came from.
func TestReplaceViewAcceptsALowerIndex(t *testing.T) {
	lost := []byte(`{"index":9,"settings":{"log_level":"debug"}}`)
	recovered := []byte(`{"index":7,"settings":{"log_level":"warn"}}`)
	m := NewMachine()
	for _, step := range []struct {
		name string
		take func([]byte) error
		view []byte
		want string
	}{{"Adopt", m.Adopt, lost, "debug"}, {"Adopt", m.Adopt, recovered, "debug"}, {"ReplaceView", m.ReplaceView, recovered, "warn"}} {
		if err := step.take(step.view); err != nil {
			t.Fatal(err)
		}
		m.Read(func(s *State) {
			if got := s.Setting("log_level"); got != step.want {
				t.Errorf("after %s(%s): log_level = %q, want %q", step.name, step.view, got, step.want)
			}
		})
	}
}
