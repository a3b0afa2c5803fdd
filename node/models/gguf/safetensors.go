package gguf

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
)

// maxHeaderSize is the format's own limit, in bytes.
const maxHeaderSize = 100e6

// weights is a tensor of a checkpoint, in row-major order and in bfloat16.
type weights struct {
	shape []int64
	data  *io.SectionReader
}

// readSafetensors returns the tensors of a file by their names. It reads only the header.
// See https://github.com/huggingface/safetensors#format.
func readSafetensors(file io.ReaderAt) (map[string]weights, error) {
	var prefix [8]byte
	if _, err := file.ReadAt(prefix[:], 0); err != nil {
		return nil, err
	}
	size := binary.LittleEndian.Uint64(prefix[:])
	if size > maxHeaderSize {
		return nil, fmt.Errorf("its header has %d bytes", size)
	}
	var header map[string]struct {
		Type    string   `json:"dtype"`
		Shape   []int64  `json:"shape"`
		Offsets [2]int64 `json:"data_offsets"`
	}
	if err := json.NewDecoder(io.NewSectionReader(file, int64(len(prefix)), int64(size))).Decode(&header); err != nil {
		return nil, err
	}
	delete(header, "__metadata__")
	tensors := make(map[string]weights)
	for name, t := range header {
		length := t.Offsets[1] - t.Offsets[0]
		if t.Type != "BF16" || length != bfloat16Size*elements(t.Shape) {
			return nil, fmt.Errorf("tensor %s is not in bfloat16", name)
		}
		tensors[name] = weights{t.Shape, io.NewSectionReader(file, int64(len(prefix))+int64(size)+t.Offsets[0], length)}
	}
	return tensors, nil
}

func elements(shape []int64) int64 {
	n := int64(1)
	for _, size := range shape {
		n *= size
	}
	return n
}
