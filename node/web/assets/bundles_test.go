package assets

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestBundlesAreCurrent(t *testing.T) {
	list, err := os.ReadFile("bundles/sources.sha256")
	if err != nil || len(list) == 0 {
		t.Fatalf("the list of sources is missing or empty (%v): run make bundles", err)
	}
	for line := range strings.Lines(string(list)) {
		sum, name, _ := strings.Cut(strings.TrimSpace(line), "  ")
		source, err := os.ReadFile(filepath.Join("../../..", name))
		if err != nil || fmt.Sprintf("%x", sha256.Sum256(source)) != sum {
			t.Errorf("%s has changed since the bundles were built: run make bundles, and commit the result", name)
		}
	}
}
