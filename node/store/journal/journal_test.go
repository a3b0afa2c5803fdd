package journal

import (
	"maps"
	"path/filepath"
	"strings"
	"testing"
)

func TestRecordsAndFormatSurviveClose(t *testing.T) {
	path, got := filepath.Join(t.TempDir(), "test.db"), make(map[string]string)
	open := func(formats ...string) (*Journal, error) {
		clear(got)
		return Open(path, formats, func(key string, value []byte) error {
			got[key] = string(value)
			return nil
		})
	}
	session := func(change func(*Journal)) {
		t.Helper()
		j, err := open("1", "2")
		if err != nil {
			t.Fatal(err)
		}
		change(j)
		if err := j.Close(); err != nil {
			t.Fatal(err)
		}
	}
	session(func(j *Journal) {
		j.Put("a", []byte("old"))
		j.Put("b", []byte("deleted later"))
	})
	session(func(j *Journal) {
		j.Put("a", []byte("new"))
		j.Delete("b")
		j.SetFormat("2")
	})
	session(func(j *Journal) {
		if !maps.Equal(got, map[string]string{"a": "new"}) || j.Format() != "2" {
			t.Errorf("format %s with %v", j.Format(), got)
		}
	})
	if _, err := open("1"); err == nil || !strings.Contains(err.Error(), "needs a newer release") {
		t.Errorf("opening a newer format: %v", err)
	}
}
