package localmodel

import (
	"archive/tar"
	"archive/zip"
	"errors"
	"io"
	"os"
	"path"
	"slices"

	"github.com/klauspost/compress/zstd"
)

// unpack extracts the files and links of a conda package that match any pattern. A package is a ZIP file that contains
// a tar file (https://conda.org/learn/ceps/cep-0035).
func unpack(file string, patterns []string, to *os.Root) error {
	archive, err := zip.OpenReader(file)
	if err != nil {
		return err
	}
	defer archive.Close()
	at := slices.IndexFunc(archive.File, func(f *zip.File) bool { return matches("pkg-*.tar.zst", f.Name) })
	if at < 0 {
		return errors.New("it is not a conda package")
	}
	compressed, err := archive.File[at].Open()
	if err != nil {
		return err
	}
	defer compressed.Close()
	content, err := zstd.NewReader(compressed, zstd.WithDecoderConcurrency(1))
	if err != nil {
		return err
	}
	defer content.Close()
	for entries := tar.NewReader(content); ; {
		entry, err := entries.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil && slices.ContainsFunc(patterns, func(p string) bool { return matches(p, entry.Name) }) {
			err = extract(entry, entries, to)
		}
		if err != nil {
			return err
		}
	}
}

func extract(entry *tar.Header, content io.Reader, to *os.Root) error {
	if err := to.MkdirAll(path.Dir(entry.Name), 0o755); err != nil {
		return err
	}
	if entry.Typeflag == tar.TypeSymlink {
		return to.Symlink(entry.Linkname, entry.Name)
	}
	file, err := to.OpenFile(entry.Name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, entry.FileInfo().Mode().Perm())
	if err != nil {
		return err
	}
	_, err = io.Copy(file, content)
	return errors.Join(err, file.Close())
}
