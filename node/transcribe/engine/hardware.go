package engine

import (
	"fmt"
	"runtime"
	"strings"
	"time"

	"golang.org/x/sys/cpu"

	"maille/node/telemetry/machine"
)

// comfortableMemory is in bytes. The worker holds all the weights, and needs a little more for its work. The rest
// is for the node.
const comfortableMemory = 1.5 * installedSize

type cpuFeature struct {
	name    string
	present bool
}

// cpuFeatures returns what the wheels need beyond the architecture's baseline. NumPy is compiled for x86-64-v2 since
// its version 2.4, and both it and ONNX Runtime select newer instructions at run time.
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

func checkCPU(features []cpuFeature) error {
	var missing []string
	for _, f := range features {
		if !f.present {
			missing = append(missing, f.name)
		}
	}
	if missing == nil {
		return nil
	}
	return fmt.Errorf("the speech engine needs an x86-64-v2 CPU, and this one lacks %s; give a virtual machine the "+
		"CPU type \"host\" instead of qemu64 or kvm64, or set transcribe.url to a speech server",
		strings.Join(missing, ", "))
}

// memoryLimit returns the bytes of the machine or of this process's cgroup, or 0 if they are unknown.
func memoryLimit() uint64 { return machine.NewMeter(0).Sample(time.Now()).MemoryLimit }

// memoryWarnings refuses nothing, because the machine may have swap, and the node another limit than this process.
func memoryWarnings(limit uint64) []string {
	if limit == 0 || limit >= comfortableMemory {
		return nil
	}
	return []string{fmt.Sprintf("this machine or container has %.0f MB of memory, so the speech engine may be "+
		"killed or slow; give it at least %.0f MB", float64(limit)/megabyte, comfortableMemory/megabyte)}
}
