// Package effects pins the third-party libraries for background blur, the noise filter and ML-KEM. They are not in the
// repository: deploy/release downloads them into Dir, and a build embeds what it finds there.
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
	// Files are the paths in the package that the page loads. Their ServedNames are unique.
	Files []string
	// Main, unless empty, is the name under which the package's index.js is served.
	Main string
	// Prefix starts the served names of the other files.
	Prefix string
	// Imports maps the modules that the files import to their served names. A browser cannot resolve a package's name.
	Imports map[string]string
}

// ServedName returns the name by which the page loads one of l.Files.
func (l Library) ServedName(file string) string {
	if l.Main != "" && path.Base(file) == "index.js" {
		return l.Main
	}
	return l.Prefix + path.Base(file)
}

// Libraries has only the builds for WebAssembly SIMD, which every supported browser has.
var Libraries = []Library{
	{
		Name: "@litertjs/core", Version: "2.5.3",
		SHA256: "a97660833e9e7e1063c95e12016718881240b14f7438728a2f62785e912d30fd",
		Files: []string{
			"dist/index.js", "wasm/litert_wasm_compat_internal.js", "wasm/litert_wasm_compat_internal.wasm",
		},
		Main: "litert.js", Imports: map[string]string{"@litertjs/wasm-utils": "litert-utils.js"},
	},
	{
		Name: "@litertjs/wasm-utils", Version: "2.5.3",
		SHA256: "ce2a1f8379c067be49e59752e5a7f40db6be09f6e497f0f11e59f17b515366a7",
		Files:  []string{"dist/index.js"}, Main: "litert-utils.js",
	},
	{
		// Only its model is used. Its successor, tasks-vision, contains no model and sends metrics to Google.
		Name: "@mediapipe/selfie_segmentation", Version: "0.1.1675465747",
		SHA256: "7767b33eaa68990ee06c28bbb89f39a13a47ebb07ff0f1fd4947d9e817bb9bf9",
		Files:  []string{"selfie_segmentation_landscape.tflite"},
	},
	{
		Name: "@sapphi-red/web-noise-suppressor", Version: "0.4.1",
		SHA256: "fb2f23208991c9472c8323d58ede1c9c3232bdef61f6df9f92e56fe5b52342a9",
		Files:  []string{"dist/index.js", "dist/rnnoise/workletProcessor.js", "dist/rnnoise_simd.wasm"},
	},
	{
		// For the browsers whose WebCrypto lacks ML-KEM.
		Name: "@noble/post-quantum", Version: "0.8.0",
		SHA256: "d2290d579042d9bfd565fedd1456cb36187d96f315238fb1084e43a56c51a5b3",
		Files:  []string{"ml-kem.js", "utils.js"}, Prefix: "pq-",
		Imports: map[string]string{
			"./utils.js": "pq-utils.js", "@noble/hashes/sha3.js": "hashes-sha3.js",
			"@noble/hashes/utils.js": "hashes-utils.js",
		},
	},
	{
		Name: "@noble/hashes", Version: "2.5.0",
		SHA256: "6987ee3db5425d0e057e0ece49c6df3412562097740e3780f1e0f22ca7dc455e",
		Files:  []string{"sha3.js", "utils.js"}, Prefix: "hashes-",
		Imports: map[string]string{"./utils.js": "hashes-utils.js"},
	},
}

// StoredName returns the name in Dir of one of l.Files. A build therefore ignores the files of another version.
func (l Library) StoredName(file string) string {
	return l.SHA256[:8] + "-" + l.ServedName(file) + ".gz"
}

//go:embed libraries
var embedded embed.FS

// Open returns the gzipped file with a ServedName. The file is an io.ReadSeeker, and its own name changes with its
// content.
func Open(name string) (fs.File, error) {
	for _, l := range Libraries {
		for _, file := range l.Files {
			if l.ServedName(file) == name {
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
