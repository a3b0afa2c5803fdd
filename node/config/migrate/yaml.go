package migrate

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"sort"

	"go.yaml.in/yaml/v3"
)

// This file reads YAML with LiveKit's library, so that a value means here what it means there. A node's own files need
// goccy/go-yaml, because this library refuses values such as [::1] and [turn:host?transport=tcp].

const (
	// textLimit is in bytes, and equals the limit of config.ReadFile.
	textLimit = 1 << 20
	// expansionLimit is in nodes, with aliases expanded. Only aliases that multiply or contain each other reach it.
	expansionLimit = 1 << 20
)

// errorDetails matches the library's prefix, and the end of a message that quotes the input, which may be secret.
var errorDetails = regexp.MustCompile(`^yaml: (line \d+: )?|(?s: ['"].* referenced)`)

// readYAML returns the documents that are not empty. Its errors quote no value.
func readYAML(text []byte) ([]*yaml.Node, error) {
	if len(text) > textLimit {
		return nil, fmt.Errorf("the text is larger than %d bytes", textLimit)
	}
	documents, err := parseDocuments(text)
	if err != nil {
		return nil, fmt.Errorf("line %d: %s", lineOf(err, text), errorDetails.ReplaceAllString(err.Error(), ""))
	}
	sizes := make(map[*yaml.Node]int)
	for _, d := range documents {
		if expandedSize(d, sizes) == expansionLimit {
			return nil, fmt.Errorf("line %d: the document has too many aliases or repeated keys", d.Line)
		}
		keepText(d)
	}
	return slices.DeleteFunc(documents, func(d *yaml.Node) bool { return isNull(d.Content[0]) }), nil
}

func parseDocuments(text []byte) (documents []*yaml.Node, _ error) {
	for decoder := yaml.NewDecoder(bytes.NewReader(text)); ; {
		d := new(yaml.Node)
		if err := decoder.Decode(d); errors.Is(err, io.EOF) {
			return documents, nil
		} else if err != nil {
			return nil, err
		}
		documents = append(documents, d)
	}
}

// lineOf returns how many lines of text it takes to cause err. The library names no line for some errors, and the start
// of the enclosing block for others.
func lineOf(err error, text []byte) int {
	lines := slices.Collect(bytes.Lines(text))
	return 1 + sort.Search(len(lines)-1, func(i int) bool {
		_, partial := parseDocuments(slices.Concat(lines[:i+1]...))
		return partial != nil && partial.Error() == err.Error()
	})
}

// expandedSize counts what decoding n can allocate, up to expansionLimit: each node, and an error for each pair of equal
// keys. sizes holds the results for anchors.
func expandedSize(n *yaml.Node, sizes map[*yaml.Node]int) (size int) {
	if n.Kind == yaml.AliasNode {
		if size, complete := sizes[n.Alias]; complete {
			return size
		}
		return expansionLimit // the anchor contains its own alias
	}
	size, keys := 1, make(map[string]int)
	for i, child := range n.Content {
		if n.Kind == yaml.MappingNode && i%2 == 0 {
			size += keys[child.Value]
			keys[child.Value]++
		}
		size = min(size+expandedSize(child, sizes), expansionLimit)
	}
	if n.Anchor != "" {
		sizes[n] = size
	}
	return size
}

// keepText makes keys and dates decode as they were written, as they do into the string fields of LiveKit's types. Room
// presets are decoded without such types.
func keepText(n *yaml.Node) {
	for i, child := range n.Content {
		tag, isKey := child.ShortTag(), n.Kind == yaml.MappingNode && i%2 == 0
		if tag == "!!timestamp" || isKey && slices.Contains([]string{"!!int", "!!float", "!!bool"}, tag) {
			child.Tag = "!!str"
		}
		keepText(child)
	}
}

// plain returns text as an unquoted scalar, whose type depends on its spelling.
func plain(text string) *yaml.Node { return &yaml.Node{Kind: yaml.ScalarNode, Value: text} }

func isNull(n *yaml.Node) bool { return n.ShortTag() == "!!null" }

// entriesOf returns the values of a mapping by key, with those that it merges (<<). An alias becomes a copy of its anchor
// with its own line. It fails if n is not a mapping or repeats a key.
func entriesOf(n *yaml.Node) (entries map[string]*yaml.Node, ok bool) {
	var written map[string]yaml.Node
	if n.Decode(&written) != nil {
		return nil, false
	}
	entries = make(map[string]*yaml.Node)
	for key, entry := range written {
		if line := entry.Line; entry.Kind == yaml.AliasNode {
			entry = *entry.Alias
			entry.Line = line
		}
		entries[key] = &entry
	}
	return entries, true
}

// decodeText reads the first YAML document in text, if there is one.
func decodeText(text []byte, out any) (ok bool) {
	all, err := readYAML(text)
	return err == nil && (len(all) == 0 || all[0].Decode(out) == nil)
}
