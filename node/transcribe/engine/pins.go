package engine

import (
	_ "embed"
	"fmt"
	"path"
	"slices"
	"strings"
)

//go:embed pins.txt
var pinned string

// Licences describes what is downloaded.
const Licences = `  speech    Canary 1B v2 by NVIDIA, for 25 European languages         CC BY 4.0
            Parakeet TDT 0.6B v3 by NVIDIA, for transcripts           CC BY 4.0
  speakers  segmentation 3.0 by pyannote (CNRS)                       MIT
            Resemblyzer's speaker encoder by Resemble AI              Apache 2.0
            jadia's speaker encoder by Sergey Skrebnev                MIT
  runtime   ONNX Runtime, with NumPy, ONNX and their dependencies     MIT, BSD, Apache 2.0, PSF`

// pin is a file to download.
type pin struct {
	size        int64
	sha256, url string
}

// name starts with the model's, because the files of all models on Hugging Face have the same names.
func (p pin) name() string {
	if model, _, found := strings.Cut(p.url, "/resolve/"); found {
		return path.Base(model) + "-" + path.Base(p.url)
	}
	return path.Base(p.url)
}

const partialSuffix = ".partial"

// partialName is the name during the download. It contains the hash, because releases pin different files under one
// name, and a download must not continue another release's file.
func (p pin) partialName() string {
	return fmt.Sprintf("%s.%.16s%s", p.name(), p.sha256, partialSuffix)
}

// wheels returns the Python libraries among pins. The speaker encoders' packages only supply weights.
func wheels(pins []pin) []pin {
	return slices.DeleteFunc(slices.Clone(pins), func(p pin) bool {
		project, _, _ := strings.Cut(p.name(), "-")
		return path.Ext(p.name()) != ".whl" || project == "Resemblyzer" || project == "jadia"
	})
}

// pinsFor returns the files for a platform such as linux/amd64, and a Python version. "" stands for all versions.
func pinsFor(platform, python string) (pins []pin, err error) {
	supported := false
	for line := range strings.Lines(pinned) {
		var p pin
		var system, versions string
		if _, err := fmt.Sscan(line, &system, &versions, &p.size, &p.sha256, &p.url); err != nil {
			continue // a comment
		}
		suitsPython := python == "" || slices.Contains(strings.Split(versions, ","), python)
		if system == "any" || system == platform && suitsPython {
			pins, supported = append(pins, p), supported || system == platform
		}
	}
	if !supported {
		return nil, fmt.Errorf("the speech engine is not available for %s; set transcribe.url to a speech server",
			platform)
	}
	return pins, nil
}
