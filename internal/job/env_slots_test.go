package job

import "testing"

func TestSlotsGrowWithTheCores(t *testing.T) {
	for cores, want := range map[int]int{1: 8, 8: 8, 24: 24, 128: 32} {
		if got := slotsFor(cores); got != want {
			t.Errorf("slotsFor(%d) = %d, want %d", cores, got, want)
		}
	}
}
