// Package engine installs and runs the optional speech engine: speech and speaker models on ONNX Runtime, in a Python
// process (directory python). The process only runs the models; the Go code decides what their output means.
//
// An installation is a directory that works with any later release. Its only outside dependency is the machine's
// Python.
//
// The models are:
//
//   - NVIDIA's Canary (https://huggingface.co/nvidia/canary-1b-v2) for the text.
//   - NVIDIA's Parakeet (https://huggingface.co/nvidia/parakeet-tdt-0.6b-v3) for words that Canary omits, and word
//     times.
//   - pyannote's segmentation (https://huggingface.co/onnx-community/pyannote-segmentation-3.0), which tells speech
//     from noise and finds changes of speaker.
//   - Resemblyzer (https://github.com/resemble-ai/Resemblyzer) and JaNet (https://pypi.org/project/jadia/) for voice
//     prints.
package engine

import (
	"context"
	"fmt"
	"io"

	"maille/node/models/installer"
)

// InstallCommand is what an operator runs to get subtitles.
const InstallCommand = "maille speech install"

// The entries of an installation.
const pythonLink, libraryDir, modelDir = "python", "lib", "model"

// Product describes the engine. The worker holds all the weights, and needs a little more memory for its work. The
// rest is for the node.
var Product = installer.Product{
	Name: "speech", Title: "the speech engine", Alternative: "set transcribe.url to a speech server",
	Licences: licences, BuildSize: installedSize, Memory: 1.5 * installedSize,
}

// Install sets up the engine in dir. It downloads the files, unless from is a directory that Download has filled.
func Install(ctx context.Context, out io.Writer, from, dir string) error {
	if _, err := pinsFor(installer.Platform, ""); err != nil {
		return err
	}
	if err := Product.CheckCPU(); err != nil {
		return err
	}
	service := installer.FindService(ctx)
	python, err := choosePython(findPythons(ctx), checkPython(ctx, service.CheckCommand))
	if err != nil {
		return err
	}
	warnings, err := service.Judge(python.unreachable, service.CheckDir(ctx, Product, dir))
	if err != nil {
		return err
	}
	Product.Warn(out, warnings)
	pins, err := pinsFor(installer.Platform, python.version)
	if err != nil {
		return err
	}
	return installer.Installation{
		Product: Product, Out: out, From: from, Dir: dir, Pins: pins,
		Recipe: python.path + " " + python.version, Scripts: scripts,
		Runtime: wheels(pins), ProbeNotice: "Testing the engine's libraries with Python " + python.version,
		Probe: func(ctx context.Context, from, to string) error {
			return testLibraries(ctx, python.path, pins, from, to)
		},
		Build: func(ctx context.Context, from, to string) error {
			fmt.Fprintf(out, "Converting the model with Python %s; the result takes %.0f MB in %s\n", python.version,
				installedSize/1e6, dir)
			return build(ctx, python.path, pins, from, to)
		},
	}.Run(ctx)
}

// Download stores the files for a platform such as linux/amd64 in dir, from which Install can take them.
func Download(ctx context.Context, out io.Writer, platform, dir string) error {
	pins, err := pinsFor(platform, "")
	if err != nil {
		return err
	}
	return Product.Download(ctx, out, pins, dir)
}
