package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Relative paths in a file are resolved against its directory, regardless of where the node is started. A path that
// only exists in the working directory is resolved there.
func TestRelativePaths(t *testing.T) {
	home, elsewhere := t.TempDir(), t.TempDir()
	t.Chdir(elsewhere)
	for _, dir := range []string{"certs", "both"} {
		if err := os.Mkdir(dir, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Mkdir(filepath.Join(home, "both"), 0o700); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(home, "node.yaml")
	text := `data_dir: data
certs_dir: certs
turn: {cert: ../turn.crt, key: /keys/turn.key}
audit: {dir: both}
`
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("MAILLE_RECORD_DIR", "recordings")
	c, err := Load(file)
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct{ key, got, want string }{
		{"data_dir", c.DataDir, filepath.Join(home, "data")},
		{"certs_dir", c.CertsDir, "certs"},
		{"turn.cert", c.TURN.Cert, filepath.Join(filepath.Dir(home), "turn.crt")},
		{"turn.key", c.TURN.Key, "/keys/turn.key"},
		{"audit.dir", c.Audit.Dir, filepath.Join(home, "both")},
		{"record.dir, a variable", c.Record.Dir, "recordings"},
	} {
		if tt.got != tt.want {
			t.Errorf("%s: %s, want %s", tt.key, tt.got, tt.want)
		}
	}
}

// Config.paths lists exactly the settings whose example is an absolute path.
func TestPathsAreComplete(t *testing.T) {
	var c Config
	known := make(map[any]bool)
	for _, p := range c.paths() {
		known[p] = true
	}
	for _, f := range Fields() {
		if strings.HasPrefix(f.Example, "/") != known[f.ptr(&c)] {
			t.Errorf("%s: its example is %s; paths lists it: %v", f.Key, f.Example, known[f.ptr(&c)])
		}
	}
}
