package machinesize

import "testing"

func TestScale(t *testing.T) {
	for cores, want := range map[int]int{1: 160, 8: 160, 12: 240, 64: 1280, 512: 2560} {
		if got := scale(160, cores); got != want {
			t.Errorf("%d cores: %d, want %d", cores, got, want)
		}
	}
}
