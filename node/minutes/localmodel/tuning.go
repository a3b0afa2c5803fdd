package localmodel

import "strconv"

const (
	// modelName appears in the minutes.
	modelName = "SmolLM3-3B"
	// quantisation is a type of llama-quantize. conda-forge builds llama.cpp without AVX, which makes the smaller
	// K-quants six times slower than this one.
	quantisation = "Q8_0"
	// contextTokens is the size of the model's context. Each token takes 147 kB of memory.
	contextTokens = 4096
	// maxThreads is where memory bandwidth, and not the CPU, limits a model on most machines.
	maxThreads = 8

	// These sizes are in bytes, rounded up. The unquantised model only exists during the installation.
	runtimeSize, unquantisedSize, quantisedSize = 660e6, 6160e6, 3280e6
	// comfortableMemory holds the model and its context beside the speech engine and the node, in bytes.
	comfortableMemory = 7500e6
)

// tuningFlags are the flags of llama-server that decide its speed, its memory and its answers.
var tuningFlags = []string{
	"--ctx-size", strconv.Itoa(contextTokens), "--parallel", "1", "--reasoning", "off", "--no-warmup",
	"--ubatch-size", "1024", // MKL reads the prompt, and converts the weights for each batch
	"--flash-attn", "off", "--cache-type-k", "f32", "--cache-type-v", "f32", // the build has no F16C instructions
	"--cache-ram", "0", // it would keep up to 8 GB of earlier prompts; the latest one is still reused
}

// threadCount takes the cores that the node may use, and those of the machine. A used-up CPU quota pauses the node
// too, whatever the priorities, so the model gets only half of one.
func threadCount(allowed float64, machine int) int {
	if allowed < float64(machine) {
		allowed /= 2
	}
	return min(max(int(allowed), 1), maxThreads)
}
