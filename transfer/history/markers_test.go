package history

import "testing"

func TestMarkersAroundALostVersion(t *testing.T) {
	copiedMarker := given(both("-", "-"), theDst.id("s0"))
	sceneRows{
		{"a marker after it", both("a--b", "a-x-b"), "ppspp"},
		{"only one of two is there", both("a---b", "a-x-b"), "ppspop"},
		{"that marker is current", both("a--b", "a-x-"), "ppspc"},
		{"a leading marker with its ID", given(copiedMarker, both("b", "x")), "psc"},
		{"the next pass", given(copiedMarker, both("b", "xb")), "psp"},
		{"an ID still beats content", given(copiedMarker, both("bc", "bb"), theDst.id("s1")), "pspc"},
		{"an ignored leading marker", both("-b", "x"), "soc"},
		{"the pass after that", both("-b", "xb"), "sop"},
		{"a marker that follows the copy", given(both("-b", "x"), theDst.at(hour(-1))), "scc"},
		{"only markers", both("--", "x"), "scc"},
		{"the current marker", both("-", "x"), "sc"},
	}.check(t, nil, func(s *scene) any { return s.states() })
}

func TestACurrentMarkerAfterASurplusVersionMayBeForeign(t *testing.T) {
	sceneRows{
		{"after a copy", both("a-b", "a-"), true},
		{"after a surplus version", both("a--b", "a-x-"), false},
	}.check(t, nil, func(s *scene) any {
		_, err := s.aligned()
		_, paired := s.Current()
		return valueOr(paired, err)
	})
}
