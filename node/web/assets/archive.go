package assets

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"embed"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"strings"
	"sync"
)

// maxArchiveSize limits an archive after decompression, in bytes. A release's files take about 1 MB.
const maxArchiveSize = 8 << 20

// archiveFiles are made by deploy/archive-pages.sh.
//
//go:embed archive/*.tar.gz
var archiveFiles embed.FS

// archived returns the archived releases by version. They only take memory once a request needs one.
var archived = sync.OnceValue(func() map[string]release {
	releases := make(map[string]release)
	names, _ := fs.Glob(archiveFiles, "archive/*") // the pattern is valid
	for _, name := range names {
		packed, _ := archiveFiles.ReadFile(name) // embedded, so it cannot fail
		files, err := unpack(packed)
		if err != nil {
			panic(err) // cannot happen: the archives are embedded, and tested
		}
		releases[strings.TrimSuffix(path.Base(name), ".tar.gz")] = files
	}
	return releases
})

// unpack reads a compressed tar archive. Nodes of different releases also exchange their bundles in this format.
func unpack(packed []byte) (release, error) {
	z, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil, err
	}
	errTooLarge := fmt.Errorf("the archive exceeds %d bytes", maxArchiveSize)
	limited := &io.LimitedReader{R: z, N: maxArchiveSize}
	archive, files, size := tar.NewReader(limited), make(release), int64(0)
	for {
		header, err := archive.Next()
		switch {
		case limited.N == 0:
			return nil, errTooLarge
		case errors.Is(err, io.EOF):
			return files, nil
		case err != nil:
			return nil, err
		case header.Typeflag != tar.TypeReg:
			continue
		case header.Size > maxArchiveSize-size: // a sparse file is larger than its part of the archive
			return nil, errTooLarge
		}
		body, err := io.ReadAll(archive)
		if err != nil {
			return nil, err
		}
		files[header.Name] = newFile(path.Base(header.Name), body)
		size += header.Size
	}
}

// pack is the inverse of unpack.
func pack(files release) []byte {
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	archive := tar.NewWriter(z)
	for name, f := range files {
		// A Buffer cannot fail, and the headers are valid.
		_ = archive.WriteHeader(&tar.Header{Name: name, Size: int64(len(f.body))})
		_, _ = archive.Write(f.body)
	}
	_ = archive.Close()
	_ = z.Close()
	return packed.Bytes()
}
