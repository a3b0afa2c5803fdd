package localmodel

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

const licences = `  model     SmolLM3 3B by Hugging Face                                Apache 2.0
  runtime   llama.cpp, built by conda-forge                           MIT
            oneMKL by Intel, which is not open source                 Intel Simplified Software License
            OpenSSL, Vulkan loader                                    Apache 2.0
            LLVM OpenMP                                               Apache 2.0 with LLVM exception
            libstdc++, libgcc                                         GPL 3.0 with GCC runtime exception`

// platform is the only one that has pins.
const platform = "linux/amd64"

// runtimeFiles are the patterns of what llama-server and llama-quantize load from the packages. They are linked to
// OpenSSL and Vulkan, but use neither. MKL selects its kernels by the CPU, which can change after an installation.
var runtimeFiles = []string{
	"bin/" + serverProgram, "bin/" + quantiserProgram,
	"lib/libllama*.so.*", "lib/libggml*.so.*", "lib/libmtmd.so.*",
	"lib/libstdc++.so.*", "lib/libgcc_s.so.1", "lib/libssl.so.3", "lib/libcrypto.so.3", "lib/libvulkan.so.*",
	"lib/libomp.so",
	"lib/libmkl_rt.so.*", "lib/libmkl_core.so.*", "lib/libmkl_intel_lp64.so.*", "lib/libmkl_gnu_thread.so.*",
	"lib/libmkl_def.so.*", "lib/libmkl_mc3.so.*", "lib/libmkl_avx*.so.*", "lib/libmkl_vml_*.so.*",
}

func pins() (all []installer.Pin) {
	for line := range strings.Lines(pinned) {
		var p installer.Pin
		if _, err := fmt.Sscan(line, &p.Size, &p.SHA256, &p.URL); err == nil { // otherwise a comment
			all = append(all, p)
		}
	}
	return all
}

// pinsNamed returns the pins whose file in the hub matches a pattern.
func pinsNamed(pattern string) []installer.Pin {
	return slices.DeleteFunc(pins(), func(p installer.Pin) bool { return !matches(pattern, path.Base(p.URL)) })
}

func matches(pattern, name string) bool {
	matched, _ := path.Match(pattern, name) // the patterns are constants
	return matched
}
