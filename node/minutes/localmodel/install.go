// Package localmodel installs and runs the optional language model for minutes: SmolLM3 on llama.cpp's server.
//
// The server only runs while it has work (runtime.go). It gets only CPU time that nothing else wants, cannot open a
// network connection, and dies with the node (process.go).
//
//   - CPU: it runs under SCHED_IDLE, and does not count towards the node's load. A container's CPU limit ignores
//     priorities, so there it uses half of the limit, but at least one core, and counts as load.
//   - Memory: about 1 GB counts towards the load. The rest are the mapped weights, which Linux can reclaim.
//   - Isolation: it listens on a Unix socket in a private directory, and a seccomp filter denies it other connections.
//     It gets none of the node's environment, and its output is discarded once it has started.
//   - If it is killed, the node restarts it and repeats the current request, keeping the finished parts.
//
// The installation quantises https://huggingface.co/HuggingFaceTB/SmolLM3-3B to 8 bits, and ends with a test question.
// The runtime has no AVX2 code of its own, so a server built with AVX2 can be faster.
package localmodel

import (
	"context"
	"fmt"
	"io"

	"maille/node/models/installer"
)

// InstallCommand is what an operator runs to get minutes.
const InstallCommand = "maille minutes install"

// The entries of an installation, beside the directory lib.
const modelFile, serverProgram, quantiserProgram = "model.gguf", "llama-server", "llama-quantize"

// conversionFormat increases when package gguf or runtimeFiles change, so that installations are replaced.
const conversionFormat = 1

// Product describes the model and its runtime.
var Product = installer.Product{
	Name: "minutes", Title: "the minutes model", Licences: licences,
	Alternative: "install llama.cpp (https://github.com/ggml-org/llama.cpp), run `llama-server -hf " +
		"ggml-org/SmolLM3-3B-GGUF --reasoning off --port 8081`, and set transcribe.minutes.url to " +
		"http://127.0.0.1:8081/v1 and transcribe.minutes.guided to true",
	BuildSize: runtimeSize + unquantisedSize + quantisedSize, Memory: comfortableMemory,
}

// Install sets up the model in dir. It downloads the files, unless from is a directory that Download has filled.
func Install(ctx context.Context, out io.Writer, from, dir string) error {
	if installer.Platform != platform {
		return fmt.Errorf("%s is not available for %s; %s", Product.Title, installer.Platform, Product.Alternative)
	}
	if err := Product.CheckCPU(); err != nil {
		return err
	}
	service := installer.FindService(ctx)
	warnings, err := service.Judge(nil, service.CheckDir(ctx, Product, dir))
	if err != nil {
		return err
	}
	Product.Warn(out, warnings)
	return installer.Installation{
		Product: Product, Out: out, From: from, Dir: dir, Pins: pins(),
		Recipe:  fmt.Sprint(quantisation, " ", conversionFormat),
		Runtime: pinsNamed("*.conda"), Probe: probe, ProbeNotice: "Downloading and testing the runtime",
		Build: func(ctx context.Context, from, to string) error { return build(ctx, out, from, to) },
	}.Run(ctx)
}

// Download stores the files in dir, from which Install can take them. It works on any platform.
func Download(ctx context.Context, out io.Writer, dir string) error {
	return Product.Download(ctx, out, pins(), dir)
}
