package main

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// packageVersion converts a semantic version for dpkg and rpm. Both mark a pre-release with a tilde, and would take a
// hyphen for the start of the package's revision.
func packageVersion(version string) string {
	return strings.ReplaceAll(strings.TrimPrefix(version, "v"), "-", "~")
}

// packages returns the deb and the rpm that nfpm.yaml describes. nfpm is pinned in a module file of its own, so that it
// cannot change the versions of maille's dependencies.
func (r release) packages(p platform, c contents) ([]file, error) {
	nfpm, err := output(exec.Command("go", "tool", "-modfile=deploy/release/nfpm.mod", "-n", "nfpm"), "GOFLAGS=-mod=readonly", "GOWORK=off")
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "maille-package-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	if err := r.stage(dir, c); err != nil {
		return nil, err
	}
	var names []string
	for _, format := range []string{"deb", "rpm"} {
		cmd := exec.Command(strings.TrimSpace(string(nfpm)), "package", "--packager", format)
		cmd.Dir = dir
		_, err := output(cmd, "PACKAGE_VERSION="+packageVersion(r.Version), "PACKAGE_ARCH="+p.arch, fmt.Sprint("SOURCE_DATE_EPOCH=", r.time.Unix()))
		if err != nil {
			return nil, err
		}
		written, _ := fs.Glob(os.DirFS(dir), "*."+format) // fails only for a malformed pattern
		names = append(names, written...)
	}
	return readFiles(dir, names...)
}

// stage writes nfpm's input to dir.
func (r release) stage(dir string, c contents) error {
	recipe, err := readFiles("deploy/release", "nfpm.yaml", "scripts/postinst", "scripts/prerm", "scripts/postrm")
	if err != nil {
		return err
	}
	files := slices.Concat(recipe, []file{c.binary, c.licence}, c.system, under("doc", c.thirdParty...), under("doc", c.manual...))
	if err := writeTree(dir, files); err != nil {
		return err
	}
	return filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return os.Chtimes(path, r.time, r.time)
	})
}
