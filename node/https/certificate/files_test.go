package certificate

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"maille/node/https/certificate/certtest"
)

// A renewed certificate is used without a restart, and an unreadable one is ignored.
func TestReload(t *testing.T) {
	path := certtest.File(t, time.Hour, "old")
	f, err := Load(path, path, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	for i, c := range []struct {
		content   []byte
		want, err string
	}{
		{certtest.PEM(t, time.Hour, "new"), "new", ""},
		{[]byte("half a certif"), "new", "PEM"},
		{[]byte("\xff\xfe-\x00"), "new", "UTF-16"},
		{make([]byte, maxFileSize+1), "new", "larger than"},
		{append([]byte("\ufeff"), bytes.ReplaceAll(certtest.PEM(t, time.Hour, "windows"), []byte("\n"), []byte("\r\n"))...), "windows", ""},
	} {
		if err := os.WriteFile(path, c.content, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(path, time.Time{}, time.Unix(int64(i+1), 0)); err != nil {
			t.Fatal(err)
		}
		if got, _ := f.Get(nil); got.Leaf.Subject.CommonName != c.want {
			t.Errorf("%d: serves the certificate of %q, want %q", i, got.Leaf.Subject.CommonName, c.want)
		}
		if _, err := f.Current(); (err == nil) != (c.err == "") || err != nil && !strings.Contains(err.Error(), c.err) {
			t.Errorf("%d: error %v, want %q", i, err, c.err)
		}
	}
	if _, err := Load(path, filepath.Join(t.TempDir(), "none"), nil); err == nil {
		t.Error("no error for a missing key file")
	}
}
