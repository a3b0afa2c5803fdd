package installer

import (
	"fmt"
	"io"
	"runtime"
	"strings"
	"time"

	"golang.org/x/sys/cpu"

	"maille/node/telemetry/machine"
)

type cpuFeature struct {
	name    string
	present bool
}

// cpuFeatures returns what the runtimes need beyond the architecture's baseline. NumPy is compiled for x86-64-v2 since
// its version 2.4, and MKL needs SSE4.2. They and ONNX Runtime select newer instructions at run time.
func cpuFeatures() []cpuFeature {
	if runtime.GOARCH != "amd64" {
		return nil
	}
	x := cpu.X86
	return []cpuFeature{
		{"SSE3", x.HasSSE3},
		{"SSSE3", x.HasSSSE3},
		{"SSE4.1", x.HasSSE41},
		{"SSE4.2", x.HasSSE42},
		{"POPCNT", x.HasPOPCNT},
		{"CMPXCHG16B", x.HasCX16},
	}
}

// CheckCPU returns an error if this machine cannot run the product.
func (p Product) CheckCPU() error { return p.checkCPU(cpuFeatures()) }

func (p Product) checkCPU(features []cpuFeature) error {
	var missing []string
	for _, f := range features {
		if !f.present {
			missing = append(missing, f.name)
		}
	}
	if missing == nil {
		return nil
	}
	return fmt.Errorf("%s needs an x86-64-v2 CPU, and this one lacks %s; give a virtual machine the CPU type "+
		"\"host\" instead of qemu64 or kvm64, or %s", p.Title, strings.Join(missing, ", "), p.Alternative)
}

// Warn prints the warnings, and another if the machine or this process's cgroup has little memory.
func (p Product) Warn(out io.Writer, warnings []string) {
	limit := machine.NewMeter(0).Sample(time.Now()).MemoryLimit
	for _, warning := range append(warnings, p.memoryWarnings(limit)...) {
		fmt.Fprintf(out, "Warning: %s.\n", warning)
	}
}

// memoryWarnings refuses nothing, because the machine may have swap, and the node another limit than this process.
// A limit of 0 is unknown.
func (p Product) memoryWarnings(limit uint64) []string {
	if limit == 0 || limit >= uint64(p.Memory) {
		return nil
	}
	return []string{fmt.Sprintf("this machine or container has %.0f MB of memory, so %s may be killed or slow; give "+
		"it at least %.0f MB", float64(limit)/megabyte, p.Title, float64(p.Memory)/megabyte)}
}
