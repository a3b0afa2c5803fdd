package installer

import (
	"bytes"
	"strings"
)

// LastBytes keeps the end of a process's output.
type LastBytes []byte

func (b *LastBytes) Write(p []byte) (int, error) {
	const size = 1000
	all := append(*b, p...)
	*b = bytes.Clone(all[max(len(all)-size, 0):])
	return len(p), nil
}

// FinalLine returns the last line of a process's output, which usually has the cause of its failure.
func FinalLine(text string) string {
	text = strings.TrimSpace(text)
	return text[strings.LastIndexByte(text, '\n')+1:]
}
