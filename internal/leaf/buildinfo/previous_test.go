package buildinfo

import (
	"slices"
	"strings"
	"testing"
)

func TestIsTooOld(t *testing.T) {
	for version, want := range map[string]bool{
		"0.4.0": true, "0.9.0": true, "0.9.0+948c929937d7": true, "0.10.0": true,
		Previous: false, Previous + "+a7d9f83ed206": false, "1.0.0": false, "0.100.0": false,
		"": false, "devel": false,
	} {
		if got := IsTooOld(version); got != want {
			t.Errorf("IsTooOld(%q) = %v, want %v", version, got, want)
		}
	}
}

func TestCheckRollingUpgrade(t *testing.T) {
	if err := CheckRollingUpgrade(nil); err != nil {
		t.Errorf("CheckRollingUpgrade(nil) = %v, want nil", err)
	}
	for nodes, want := range map[int]string{1: "(a runs 0.9.0)", 5: "a runs 0.9.0);", 1000: "a runs 0.9.0, ...);"} {
		err := CheckRollingUpgrade(slices.Repeat([]OldNode{{"a", "0.9.0"}}, nodes))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Count(err.Error(), "runs") != min(nodes, 5) {
			t.Errorf("CheckRollingUpgrade(%d nodes) = %v, want an error with %q that names at most five", nodes, err, want)
		}
	}
}
