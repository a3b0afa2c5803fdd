package gguf

import (
	"encoding/binary"
	"io"
	"math"
	"slices"
)

// The layout follows https://github.com/ggml-org/ggml/blob/master/docs/gguf.md.
const (
	version   = 3
	alignment = 32 // bytes

	// The types of metadata values.
	uint32Value, int32Value, float32Value, boolValue, stringValue, arrayValue = 4, 5, 6, 7, 8, 9
	// The types of tensors, and the bytes of an element.
	float32Tensor, bfloat16Tensor = 0, 30
	float32Size, bfloat16Size     = 4, 2
)

// field is an entry of the metadata. Its value is a uint32, float32, bool, string, []string or []int32.
type field struct {
	key   string
	value any
}

// tensor is an entry of the file. write must write exactly size bytes.
type tensor struct {
	name  string
	shape []int64 // in row-major order
	kind  uint32
	size  int64
	write func(io.Writer) error
}

type header []byte

func (h *header) uint32(v uint32) { *h = binary.LittleEndian.AppendUint32(*h, v) }
func (h *header) size(v int64)    { *h = binary.LittleEndian.AppendUint64(*h, uint64(v)) }

func (h *header) text(s string) {
	h.size(int64(len(s)))
	*h = append(*h, s...)
}

func (h *header) array(kind uint32, length int) {
	h.uint32(arrayValue)
	h.uint32(kind)
	h.size(int64(length))
}

func (h *header) value(value any) {
	switch v := value.(type) {
	case uint32:
		h.uint32(uint32Value)
		h.uint32(v)
	case float32:
		h.uint32(float32Value)
		h.uint32(math.Float32bits(v))
	case bool:
		h.uint32(boolValue)
		*h, _ = binary.Append(*h, binary.LittleEndian, v) // a bool has a fixed size
	case string:
		h.uint32(stringValue)
		h.text(v)
	case []string:
		h.array(stringValue, len(v))
		for _, s := range v {
			h.text(s)
		}
	case []int32:
		h.array(int32Value, len(v))
		for _, n := range v {
			h.uint32(uint32(n))
		}
	}
}

func padding(size int64) []byte { return make([]byte, -size&(alignment-1)) }

func writeFile(w io.Writer, fields []field, tensors []tensor) error {
	h := header("GGUF")
	h.uint32(version)
	h.size(int64(len(tensors)))
	h.size(int64(len(fields)))
	for _, f := range fields {
		h.text(f.key)
		h.value(f.value)
	}
	var offset int64
	for _, t := range tensors {
		h.text(t.name)
		h.uint32(uint32(len(t.shape)))
		for _, size := range slices.Backward(t.shape) {
			h.size(size)
		}
		h.uint32(t.kind)
		h.size(offset)
		offset += t.size + int64(len(padding(t.size)))
	}
	if _, err := w.Write(append(h, padding(int64(len(h)))...)); err != nil {
		return err
	}
	for _, t := range tensors {
		if err := t.write(w); err != nil {
			return err
		}
		if _, err := w.Write(padding(t.size)); err != nil {
			return err
		}
	}
	return nil
}
