package main

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"slices"
	"time"
)

// archive returns a zip file for Windows and a tarball for other systems, with all files in one directory.
func (r release) archive(p platform, c contents) (file, error) {
	top := fmt.Sprintf("maille-%s-%s-%s", r.Version, p.os, p.arch)
	extension, pack := ".tar.gz", tarball
	if p.os == "windows" {
		extension, pack = ".zip", zipFile
	}
	data, err := pack(under(top, slices.Concat([]file{c.binary, c.licence}, c.thirdParty, c.system, c.manual)...), r.time)
	return file{path: top + extension, data: data}, err
}

// tarball returns a gzipped tar of files and their parent directories, all owned by root.
func tarball(files []file, modified time.Time) ([]byte, error) {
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
			if err := t.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: f.path[:i] + "/", Mode: 0o755, ModTime: modified}); err != nil {
				return nil, err
			}
		}
		header := &tar.Header{Typeflag: tar.TypeReg, Name: f.path, Mode: int64(f.mode()), Size: int64(len(f.data)), ModTime: modified}
		if err := t.WriteHeader(header); err != nil {
			return nil, err
		}
		if _, err := t.Write(f.data); err != nil {
			return nil, err
		}
	}
	err := errors.Join(t.Close(), z.Close())
	return out.Bytes(), err
}

func zipFile(files []file, modified time.Time) ([]byte, error) {
	var out bytes.Buffer
	z := zip.NewWriter(&out)
	for _, f := range files {
		header := &zip.FileHeader{Name: f.path, Method: zip.Deflate, Modified: modified}
		header.SetMode(f.mode())
		w, err := z.CreateHeader(header)
		if err != nil {
			return nil, err
		}
		if _, err := w.Write(f.data); err != nil {
			return nil, err
		}
	}
	err := z.Close()
	return out.Bytes(), err
}
