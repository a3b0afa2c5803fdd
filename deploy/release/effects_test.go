package main

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"maille/node/web/effects"
)

func TestEffectsAreVerified(t *testing.T) {
	packed, err := tarball(under("package", file{path: "LICENSE"}, file{path: "dist/a.js"}, file{path: "unused.js"}), time.Unix(0, 0))
	if err != nil {
		t.Fatal(err)
	}
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(packed) }))
	defer registry.Close()
	t.Setenv("NPM_CONFIG_REGISTRY", registry.URL)
	sum := fmt.Sprintf("%x", sha256.Sum256(packed))
	for _, c := range []struct {
		sum, file, problem string
		written            int
	}{{sum, "dist/a.js", "<nil>", 1}, {strings.Repeat("0", 64), "dist/a.js", "checksum", 0}, {sum, "dist/b.js", "0 of 1", 0}} {
		dir := t.TempDir()
		components, err := installEffects(dir, []effects.Library{{Name: "@a/b", Version: "1", SHA256: c.sum, Files: []string{c.file}}})
		if written, _ := os.ReadDir(dir); !strings.Contains(fmt.Sprint(err), c.problem) || len(written) != c.written {
			t.Errorf("wrote %d files with the error %v, want %+v", len(written), err, c)
		}
		if err == nil && (len(components[0].texts) != 1 || !strings.Contains(fmt.Sprint(components[0].cycloneDX()), sum)) {
			t.Errorf("the licence or the checksum is missing from %+v", components)
		}
	}
}
