package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"maille/docs"
)

// file is one file of a package.
type file struct {
	path string // path in the package, without a leading slash
	from string // source path, absolute or relative to the repository; unused if text is set
	text string
	mode int64
}

// modTime is the modification time of all files. Tar requires one, and a fixed value makes packages reproducible.
var modTime = time.Unix(0, 0)

// archive returns a gzipped tar of files and their parent directories, all owned by root.
func archive(root string, files []file) ([]byte, error) {
	var out bytes.Buffer
	z := gzip.NewWriter(&out)
	t := tar.NewWriter(z)
	dirs := make(map[string]bool)
	for _, f := range files {
		for i := range f.path {
			if f.path[i] != '/' || dirs[f.path[:i]] {
				continue
			}
			dirs[f.path[:i]] = true
			if err := t.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: f.path[:i] + "/", Mode: 0o755, ModTime: modTime}); err != nil {
				return nil, err
			}
		}
		b := []byte(f.text)
		if f.from != "" {
			if !filepath.IsAbs(f.from) {
				f.from = filepath.Join(root, f.from)
			}
			var err error
			if b, err = os.ReadFile(f.from); err != nil {
				return nil, err
			}
		}
		if err := t.WriteHeader(&tar.Header{Typeflag: tar.TypeReg, Name: f.path, Mode: f.mode, Size: int64(len(b)), ModTime: modTime}); err != nil {
			return nil, err
		}
		if _, err := t.Write(b); err != nil {
			return nil, err
		}
	}
	err := errors.Join(t.Close(), z.Close())
	return out.Bytes(), err
}

// manual returns the manual pages and the deployment files that they link to, placed under dir.
func manual(dir string) []file {
	var out []file
	for _, name := range docs.Names() {
		out = append(out, file{path: path.Join(dir, name+".md"), mode: 0o644, text: docs.Page(name, func(text, to string) string {
			shipped, ok := strings.CutPrefix(to, "../deploy/")
			switch {
			case ok:
				return "[" + text + "](" + shipped + ")"
			case strings.HasPrefix(to, "../"):
				return text
			}
			return ""
		})})
	}
	for _, from := range []string{
		"deploy/maille.yaml", "deploy/alerts.yaml", "deploy/grafana/maille.json", "deploy/compose/one-server.yaml",
		"deploy/proxy/Caddyfile", "deploy/proxy/nginx.conf", "deploy/proxy/haproxy.cfg", "deploy/proxy/haproxy-turn.cfg", "deploy/proxy/traefik.yaml",
	} {
		out = append(out, file{path: path.Join(dir, strings.TrimPrefix(from, "deploy/")), from: from, mode: 0o644})
	}
	return out
}

// completions returns the shell completion scripts for maille. The scripts query the program at run time, so only the
// program's name is needed to generate them.
func completions(bash, zsh, fish string) ([]file, error) {
	maille := &cobra.Command{Use: "maille"}
	var out []file
	for _, shell := range []struct {
		path  string
		write func(io.Writer) error
	}{
		{bash, func(w io.Writer) error { return maille.GenBashCompletionV2(w, true) }},
		{zsh, maille.GenZshCompletion},
		{fish, func(w io.Writer) error { return maille.GenFishCompletion(w, true) }},
	} {
		var text strings.Builder
		if err := shell.write(&text); err != nil {
			return nil, err
		}
		out = append(out, file{path: shell.path, text: text.String(), mode: 0o644})
	}
	return out, nil
}

// tarball returns an archive with the binary and everything an operator needs on any Linux distribution, in one
// directory.
func tarball(root, binary, arch, version string) ([]byte, error) {
	top := fmt.Sprintf("maille-%s-linux-%s", version, arch)
	files := []file{
		{path: top + "/maille", from: binary, mode: 0o755},
		{path: top + "/LICENSE", from: "LICENSE", mode: 0o644},
		{path: top + "/maille.service", from: "deploy/maille.service", mode: 0o644},
		{path: top + "/sysctl.conf", from: "deploy/sysctl.conf", mode: 0o644},
	}
	scripts, err := completions(top+"/completion/maille.bash", top+"/completion/_maille", top+"/completion/maille.fish")
	if err != nil {
		return nil, err
	}
	return archive(root, slices.Concat(files, scripts, manual(top)))
}
