package engine

import (
	_ "embed"
	"fmt"
	"path"
	"slices"
	"strings"

	"maille/node/models/installer"
)

//go:embed pins.txt
var pinned string

const licences = `  speech    Canary 1B v2 by NVIDIA, for 25 European languages         CC BY 4.0
            Parakeet TDT 0.6B v3 by NVIDIA, for transcripts           CC BY 4.0
  speakers  segmentation 3.0 by pyannote (CNRS)                       MIT
            Resemblyzer's speaker encoder by Resemble AI              Apache 2.0
            jadia's speaker encoder by Sergey Skrebnev                MIT
  runtime   ONNX Runtime, with NumPy, ONNX and their dependencies     MIT, BSD, Apache 2.0, PSF`

// wheels returns the Python libraries among pins. The speaker encoders' packages only supply weights.
func wheels(pins []installer.Pin) []installer.Pin {
	return slices.DeleteFunc(slices.Clone(pins), func(p installer.Pin) bool {
		project, _, _ := strings.Cut(p.Name(), "-")
		return path.Ext(p.Name()) != ".whl" || project == "Resemblyzer" || project == "jadia"
	})
}

// pinsFor returns the files for a platform such as linux/amd64, and a Python version. "" stands for all versions.
func pinsFor(platform, python string) (pins []installer.Pin, err error) {
	supported := false
	for line := range strings.Lines(pinned) {
		var p installer.Pin
		var system, versions string
		if _, err := fmt.Sscan(line, &system, &versions, &p.Size, &p.SHA256, &p.URL); err != nil {
			continue // a comment
		}
		suitsPython := python == "" || slices.Contains(strings.Split(versions, ","), python)
		if system == "any" || system == platform && suitsPython {
			pins, supported = append(pins, p), supported || system == platform
		}
	}
	if !supported {
		return nil, fmt.Errorf("%s is not available for %s; %s", Product.Title, platform, Product.Alternative)
	}
	return pins, nil
}
