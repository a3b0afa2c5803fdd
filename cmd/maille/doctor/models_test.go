package doctor

import (
	"os"
	"strings"
	"testing"

	"maille/mesh"
	"maille/node/models/installer"
)

func TestModelDirectoryWithoutAWorkingModel(t *testing.T) {
	dir := t.TempDir()
	examine := func(want string) {
		t.Helper()
		var e examination
		e.Net, e.cfg.Transcribe.Minutes.ModelDir = mesh.OS, dir
		e.minutes(t.Context())
		got := e.findings[0]
		if !strings.Contains(got.Text, want) || got.Fix != "maille minutes install --dir "+dir {
			t.Errorf("got %+v, want %q", got, want)
		}
	}
	examine("contains no model")
	if err := os.Mkdir(installer.Current(dir), 0o755); err != nil {
		t.Fatal(err)
	}
	examine("the minutes model cannot write minutes")
}
