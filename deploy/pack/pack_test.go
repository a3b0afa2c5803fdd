package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"maille/bench/lint"
)

const (
	root    = "../.."
	version = "v1.2.3-rc.1"
)

// fakeBinary writes a stand-in for the maille binary and returns its path.
func fakeBinary(t *testing.T) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "maille")
	if err := os.WriteFile(path, []byte("#!/bin/sh\necho an odd number\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	return path
}

// completionStubDir returns a directory with a stub maille that completes one command.
func completionStubDir(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "maille"), []byte("#!/bin/sh\n[ \"$1 $2\" = '__complete st' ] && printf 'status\\n:4\\n'\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	return dir
}

// contents returns the names and modes of the files in a gzipped tar.
func contents(t *testing.T, b []byte) map[string]int64 {
	t.Helper()
	z, err := gzip.NewReader(bytes.NewReader(b))
	if err != nil {
		t.Fatal(err)
	}
	out := make(map[string]int64)
	for r := tar.NewReader(z); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return out
		}
		if err != nil {
			t.Fatal(err)
		}
		out[h.Name] = h.Mode
	}
}

// Both packages are reproducible, and the tarball contains the binary and the systemd unit.
func TestPack(t *testing.T) {
	binary := fakeBinary(t)
	var packages [][]byte
	for range 2 {
		out := t.TempDir()
		if err := pack(root, binary, "arm64", version, out); err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{"maille-v1.2.3-rc.1-linux-arm64.tar.gz", "maille_1.2.3~rc.1_arm64.deb"} {
			b, err := os.ReadFile(filepath.Join(out, name))
			if err != nil {
				t.Fatal(err)
			}
			packages = append(packages, b)
		}
	}
	if !bytes.Equal(packages[0], packages[2]) || !bytes.Equal(packages[1], packages[3]) {
		t.Error("the second build differs from the first")
	}
	const top = "maille-v1.2.3-rc.1-linux-arm64/"
	files := contents(t, packages[0])
	if files[top+"maille"] != 0o755 || files[top+"maille.service"] != 0o644 || files[top+"mesh.md"] != 0o644 {
		t.Errorf("the tarball has %v", files)
	}
}

// dpkg can read the package, and its files are at the paths that the systemd unit expects.
func TestDebianPackage(t *testing.T) {
	dpkg, err := exec.LookPath("dpkg-deb")
	if err != nil {
		t.Skip("dpkg-deb is not installed")
	}
	out := t.TempDir()
	if err := pack(root, fakeBinary(t), "amd64", version, out); err != nil {
		t.Fatal(err)
	}
	deb := filepath.Join(out, "maille_1.2.3~rc.1_amd64.deb")
	control, err := exec.Command(dpkg, "--field", deb).CombinedOutput()
	if err != nil || !strings.Contains(string(control), "Version: 1.2.3~rc.1\n") || !strings.Contains(string(control), "ffmpeg") {
		t.Errorf("%v\n%s", err, control)
	}
	if b, err := exec.Command(dpkg, "--raw-extract", deb, out).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, b)
	}
	unit, err := os.ReadFile(filepath.Join(out, "usr/lib/systemd/system/maille.service"))
	if err != nil {
		t.Fatal(err)
	}
	_, start, _ := strings.Cut(string(unit), "\nExecStart=")
	if info, err := os.Stat(filepath.Join(out, strings.Fields(start)[0])); err != nil || info.Mode() != 0o755 {
		t.Errorf("the service starts %s: %v", strings.Fields(start)[0], err)
	}
	// Links in the manual point to files in the package.
	manual := filepath.Join(out, "usr/share/doc/maille")
	pages, err := lint.Pages(manual)
	if err != nil || len(pages) < 5 {
		t.Errorf("%d pages: %v", len(pages), err)
	}
	for _, wrong := range lint.Links(pages, func(path string) bool {
		_, err := os.Stat(filepath.Join(manual, path))
		return err == nil
	}) {
		t.Error(wrong)
	}
	// The bash completion script queries the maille that is on PATH.
	bash := exec.Command("bash", "-c", `compopt() { :; }; _init_completion() { words=("${COMP_WORDS[@]}") cword=$COMP_CWORD cur=${words[cword]} prev=${words[cword-1]}; }
. usr/share/bash-completion/completions/maille; COMP_WORDS=(maille st) COMP_CWORD=1 COMP_LINE="maille st" COMP_POINT=9 COMP_TYPE=9
__start_maille; echo "${COMPREPLY[@]}"`)
	bash.Dir = out
	bash.Env = append(os.Environ(), "PATH="+completionStubDir(t)+":"+os.Getenv("PATH"))
	if b, err := bash.CombinedOutput(); err != nil || strings.TrimSpace(string(b)) != "status" {
		t.Errorf("bash completes maille st: %v, %s", err, b)
	}
	for _, script := range []string{"postinst", "prerm"} {
		if b, err := exec.Command("sh", "-n", filepath.Join(out, "DEBIAN", script)).CombinedOutput(); err != nil {
			t.Errorf("%s: %v\n%s", script, err, b)
		}
	}
	for path := range strings.FieldsSeq(postinst) {
		if packaged, ok := strings.CutPrefix(path, "/usr/"); ok && packaged != "sbin/nologin" {
			if _, err := os.Stat(filepath.Join(out, "usr", packaged)); err != nil {
				t.Errorf("postinst: %v", err)
			}
		}
	}
}

func TestPackNeedsVersion(t *testing.T) {
	err := pack(root, fakeBinary(t), "amd64", "(devel)", t.TempDir())
	if err == nil || !strings.Contains(err.Error(), "VERSION=") {
		t.Error(err)
	}
}
