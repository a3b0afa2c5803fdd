package telemetry

import (
	"os"
	"path/filepath"
	"testing"
)

func TestInterfaceSpeed(t *testing.T) {
	sys := t.TempDir()
	for name, speed := range map[string]string{"eth0": "1000\n", "eth1": "10000\n", "eth2": "-1\n"} {
		if err := os.MkdirAll(filepath.Join(sys, name, "device"), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(sys, name, "speed"), []byte(speed), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Mkdir(filepath.Join(sys, "veth0"), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(sys, "veth0", "speed"), []byte("40000\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	if got := interfaceSpeed(sys); got != 1e10 {
		t.Errorf("%g bit/s, want the speed of the fastest card", got)
	}
	if got := interfaceSpeed(t.TempDir()); got != 0 {
		t.Errorf("%g bit/s without a card", got)
	}
}
