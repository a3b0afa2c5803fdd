package installer

import (
	"fmt"
	"path"
	"strings"
)

// Pin is a file to download.
type Pin struct {
	Size        int64 // in bytes
	SHA256, URL string
}

// Name is that of the downloaded file. It starts with the model's, because the files of all models on
// Hugging Face have the same names.
func (p Pin) Name() string {
	if model, _, found := strings.Cut(p.URL, "/resolve/"); found {
		return path.Base(model) + "-" + path.Base(p.URL)
	}
	return path.Base(p.URL)
}

const partialSuffix = ".partial"

// partialName is the name during the download. It contains the hash, because releases pin different files under one
// name, and a download must not continue another release's file.
func (p Pin) partialName() string {
	return fmt.Sprintf("%s.%.16s%s", p.Name(), p.SHA256, partialSuffix)
}
