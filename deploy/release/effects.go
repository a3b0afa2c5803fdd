package main

import (
	"archive/tar"
	"bytes"
	"cmp"
	"compress/gzip"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"maille/node/web/effects"
)

const (
	// tarballLimit is more than twice the largest library, in bytes.
	tarballLimit    = 32 << 20
	downloadTimeout = 5 * time.Minute
)

// effectLicences includes those of the code that is compiled into each library.
var effectLicences = map[string]struct {
	ids   []string
	texts []string // files of this repository, for the texts that the library's package lacks
}{
	"@litertjs/core":                 {[]string{"Apache-2.0"}, []string{"LICENSE"}},
	"@litertjs/wasm-utils":           {[]string{"Apache-2.0"}, []string{"LICENSE"}},
	"@mediapipe/selfie_segmentation": {[]string{"Apache-2.0"}, []string{"LICENSE"}},
	"@noble/post-quantum":            {ids: []string{"MIT"}},
	"@noble/hashes":                  {ids: []string{"MIT"}},
	// rnnoise-wasm, RNNoise and its own
	"@sapphi-red/web-noise-suppressor": {[]string{"Apache-2.0", "BSD-3-Clause", "MIT"}, []string{"deploy/release/RNNoise-LICENSE"}},
}

// installEffects replaces the libraries in dir with verified ones, and describes them.
func installEffects(dir string, libraries []effects.Library) (out []component, err error) {
	var files []file
	for _, l := range libraries {
		tarball, err := download(l)
		if err != nil {
			return nil, fmt.Errorf("%s: %w; to use a mirror, set NPM_CONFIG_REGISTRY", l.Name, err)
		}
		served, texts, err := unpack(l, tarball)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", l.Name, err)
		}
		licences := effectLicences[l.Name]
		more, err := readFiles(".", licences.texts...)
		if err != nil {
			return nil, err
		}
		files, out = append(files, served...), append(out, component{
			kind: "library", name: l.Name, version: l.Version, sha256: l.SHA256, licences: licences.ids, texts: append(texts, more...),
			purl: "pkg:npm/" + strings.ReplaceAll(l.Name, "@", "%40") + "@" + l.Version, source: "https://www.npmjs.com/package/" + l.Name,
		})
	}
	old, err := filepath.Glob(filepath.Join(dir, "*.gz"))
	for _, name := range old {
		err = errors.Join(err, os.Remove(name))
	}
	return out, errors.Join(err, writeTree(dir, files))
}

func download(l effects.Library) ([]byte, error) {
	registry := strings.TrimSuffix(cmp.Or(os.Getenv("NPM_CONFIG_REGISTRY"), "https://registry.npmjs.org"), "/")
	response, err := (&http.Client{Timeout: downloadTimeout}).Get(fmt.Sprintf("%s/%s/-/%s-%s.tgz", registry, l.Name, path.Base(l.Name), l.Version))
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the registry answered %s", response.Status)
	}
	tarball, err := io.ReadAll(io.LimitReader(response.Body, tarballLimit))
	if sum := fmt.Sprintf("%x", sha256.Sum256(tarball)); err == nil && sum != l.SHA256 {
		err = fmt.Errorf("the download has the checksum %s instead of %s", sum, l.SHA256)
	}
	return tarball, err
}

// unpack returns the files that the page loads, gzipped, and the licence texts.
func unpack(l effects.Library, tarball []byte) (served, texts []file, err error) {
	z, err := gzip.NewReader(bytes.NewReader(tarball))
	if err != nil {
		return nil, nil, err
	}
	for t := tar.NewReader(z); ; {
		header, err := t.Next()
		if err == io.EOF && len(served) == len(l.Files) {
			return served, texts, nil
		} else if err != nil {
			return nil, nil, fmt.Errorf("found %d of %d files: %w", len(served), len(l.Files), err)
		}
		var b bytes.Buffer
		switch name := strings.TrimPrefix(header.Name, "package/"); {
		case licenceName.MatchString(name):
			_, err = b.ReadFrom(t)
			texts = append(texts, file{path: name, data: b.Bytes()})
		case slices.Contains(l.Files, name):
			err = pack(&b, t, l.Imports)
			served = append(served, file{path: l.StoredName(name), data: b.Bytes()})
		}
		if err != nil {
			return nil, nil, err
		}
	}
}

// pack gzips a file, in which it replaces the imports of other packages.
func pack(w io.Writer, r io.Reader, imports map[string]string) error {
	data, err := io.ReadAll(r)
	for name, served := range imports {
		for _, quote := range []string{`"`, `'`} {
			data = bytes.ReplaceAll(data, []byte("from "+quote+name+quote), []byte(`from "./`+served+`"`))
		}
	}
	packed := gzip.NewWriter(w)
	_, _ = packed.Write(data) // Close returns its error
	return errors.Join(err, packed.Close())
}
