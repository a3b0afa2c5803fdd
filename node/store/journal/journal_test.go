package journal

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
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
		j, err := open("2", "1")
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

func TestDeletedRecordLeavesTheFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path, name := filepath.Join(t.TempDir(), "test.db"), strings.Repeat("Irene ", 10_000)
		j, err := Open(path, []string{"1"}, nil)
		if err != nil {
			t.Fatal(err)
		}
		defer j.Close()
		j.Put("deleted", []byte(name))
		j.Put("kept", []byte("Odile"))
		synctest.Wait()
		j.Delete("deleted")
		time.Sleep(scrubInterval + time.Second)
		j.Put("later", []byte("Paul"))
		synctest.Wait()
		content, err := os.ReadFile(path)
		for text, want := range map[string]bool{"Irene": false, "Odile": true, "Paul": true} {
			if err != nil || strings.Contains(string(content), text) != want {
				t.Errorf("%s: want in the file: %t; %v", text, want, err)
			}
		}
	})
}
