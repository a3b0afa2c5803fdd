// Package effects pins the third-party libraries for background blur and the noise filter. They are not in the repository:
// deploy/release downloads them into Dir, and a build embeds what it finds there.
package effects

import (
	"embed"
	"io/fs"
	"path"
)

// Dir is relative to the repository root.
const Dir = "node/web/effects/libraries"

// Library is an npm package.
type Library struct {
	Name, Version string
	SHA256        string // of the tarball
	// Files are the paths in the package that the page loads. Their base names are unique.
	Files []string
}

// Libraries has only the builds for WebAssembly SIMD, which every supported browser has.
var Libraries = []Library{
	{
		// Its successor, tasks-vision, has no model in the package and sends metrics to Google.
		Name: "@mediapipe/selfie_segmentation", Version: "0.1.1675465747",
		SHA256: "7767b33eaa68990ee06c28bbb89f39a13a47ebb07ff0f1fd4947d9e817bb9bf9",
		Files: []string{
			"selfie_segmentation.js", "selfie_segmentation.binarypb", "selfie_segmentation_landscape.tflite",
			"selfie_segmentation_solution_simd_wasm_bin.js", "selfie_segmentation_solution_simd_wasm_bin.wasm",
		},
	},
	{
		Name: "@sapphi-red/web-noise-suppressor", Version: "0.4.1",
		SHA256: "fb2f23208991c9472c8323d58ede1c9c3232bdef61f6df9f92e56fe5b52342a9",
		Files:  []string{"dist/index.js", "dist/rnnoise/workletProcessor.js", "dist/rnnoise_simd.wasm"},
	},
}

// StoredName returns the name in Dir of one of l.Files. A build therefore ignores the files of another version.
func (l Library) StoredName(file string) string { return l.SHA256[:8] + "-" + path.Base(file) + ".gz" }

//go:embed libraries
var embedded embed.FS

// Open returns the gzipped file with a base name. The file is an io.ReadSeeker, and its own name changes with its content.
func Open(name string) (fs.File, error) {
	for _, l := range Libraries {
		for _, file := range l.Files {
			if path.Base(file) == name {
				return embedded.Open("libraries/" + l.StoredName(file))
			}
		}
	}
	return nil, fs.ErrNotExist
}

// Included reports whether this build contains all libraries.
func Included() bool {
	for _, l := range Libraries {
		for _, file := range l.Files {
			if _, err := fs.Stat(embedded, "libraries/"+l.StoredName(file)); err != nil {
				return false
			}
		}
	}
	return true
}
