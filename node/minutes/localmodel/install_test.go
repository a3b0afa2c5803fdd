package localmodel

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/klauspost/compress/zstd"
)

func TestPinsHaveWhatTheBuildReads(t *testing.T) {
	for pattern, want := range map[string]int{
		"*.conda": 7, "*.safetensors": 2, "config.json": 1, "tokenizer.json": 1, "chat_template.jinja": 1, "*": 12,
	} {
		if got := pinsNamed(pattern); len(got) != want {
			t.Errorf("%s: %v", pattern, got)
		}
	}
}

func TestThreadCount(t *testing.T) {
	for _, c := range []struct {
		allowed       float64
		machine, want int
	}{{2, 2, 2}, {64, 64, maxThreads}, {4, 64, 2}, {0.5, 8, 1}} {
		if got := threadCount(c.allowed, c.machine); got != c.want {
			t.Errorf("%+v: %d", c, got)
		}
	}
}

// writePackage returns the path of a conda package with one archive of empty files and links.
func writePackage(t *testing.T, name string, entries ...tar.Header) string {
	var content, file bytes.Buffer
	files, archive := tar.NewWriter(&content), zip.NewWriter(&file)
	encoder, err := zstd.NewWriter(nil)
	for _, entry := range entries {
		err = errors.Join(err, files.WriteHeader(&entry))
	}
	member, createErr := archive.Create(name)
	err = errors.Join(err, createErr, files.Close())
	_, writeErr := member.Write(encoder.EncodeAll(content.Bytes(), nil))
	err = errors.Join(err, writeErr, archive.Close())
	path := filepath.Join(t.TempDir(), "a.conda")
	if err := errors.Join(err, os.WriteFile(path, file.Bytes(), 0o644)); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestUnpackTakesOnlyTheRuntime(t *testing.T) {
	root, err := os.OpenRoot(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	err = unpack(writePackage(t, "pkg-a-1.tar.zst",
		tar.Header{Name: "bin/llama-server", Mode: 0o755},
		tar.Header{Name: "bin/llama-bench", Mode: 0o755},
		tar.Header{Name: "lib/libllama.so.0", Typeflag: tar.TypeSymlink, Linkname: "libllama.so.0.1"},
		tar.Header{Name: "lib/libllama.so.0.1", Mode: 0o644},
	), runtimeFiles, root)
	got, _ := fs.Glob(root.FS(), "*/*")
	if want := []string{"bin/llama-server", "lib/libllama.so.0", "lib/libllama.so.0.1"}; !slices.Equal(got, want) {
		t.Fatalf("unpacked %q: %v", got, err)
	}
	if target, err := root.Readlink(got[1]); target != "libllama.so.0.1" {
		t.Errorf("the link leads to %q: %v", target, err)
	}
	if info, err := root.Stat(got[0]); err != nil || info.Mode()&0o100 == 0 {
		t.Errorf("the program is %v: %v", info, err)
	}
	if unpack(writePackage(t, "info-a-1.tar.zst"), runtimeFiles, root) == nil {
		t.Error("accepted a package without files")
	}
}
