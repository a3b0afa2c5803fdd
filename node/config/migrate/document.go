package migrate

import (
	"bytes"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"maille/node/config"
)

// File is a configuration file and its content.
type File struct {
	Path string
	Text []byte
}

// A value is one setting and its source: "livekit.yaml:12", a variable or a flag.
type value struct {
	node   *yaml.Node
	origin string
}

// A document holds the settings of one program by their full key.
type document struct {
	table   *table
	values  map[string]value
	unknown map[string]value
	// written lists the known keys in the file, including those without a value.
	written []string
}

// parse returns errors that contain no values, which may be secret.
func parse(f File, t *table) (*document, error) {
	d := &document{table: t, values: make(map[string]value), unknown: make(map[string]value)}
	name := filepath.Base(f.Path)
	switch all, err := readYAML(f.Text); {
	case err != nil:
		return nil, &config.Error{Origin: name, Text: "invalid YAML: " + err.Error() + syntaxHint(f.Text)}
	case len(all) == 0:
		return d, nil
	case len(all) > 1:
		return nil, &config.Error{Origin: at(name, all[1].Line), Text: "found a second YAML document; put all settings in one document"}
	default:
		return d, d.section(name, "", all[0].Content[0])
	}
}

// syntaxHint names what editors and web pages add to a file, because the parser's errors do not.
func syntaxHint(text []byte) string {
	for _, c := range [][2]string{
		{"```", "remove the lines with the Markdown code fence"},
		{"\u00a0", "replace the no-break spaces with ordinary ones"},
		{"\n\t", "indent with spaces instead of tabs"},
	} {
		if bytes.Contains(text, []byte(c[0])) {
			return "; " + c[1]
		}
	}
	return ""
}

// section reads the keys under prefix. It only descends into the table's sections.
func (d *document) section(file, prefix string, n *yaml.Node) error {
	entries, ok := entriesOf(n)
	if !ok {
		return &config.Error{Origin: at(file, n.Line), Text: `expected settings in the form "key: value", with each key only once`}
	}
	for _, name := range slices.Sorted(maps.Keys(entries)) {
		entry, key := entries[name], prefix+name
		v := value{entry, at(file, entry.Line)}
		shape, known := d.table.shapes[key]
		empty := isNull(v.node) || v.node.Kind == yaml.MappingNode && len(v.node.Content) == 0
		switch {
		case strings.Contains(name, "."):
			d.unknown[key] = v
		case empty && (known || d.table.sections[key]):
			d.written = append(d.written, key)
		case known && (shape == structured || v.node.Kind == yaml.ScalarNode):
			d.values[key], d.written = v, append(d.written, key)
		case d.table.sections[key] && v.node.Kind == yaml.MappingNode:
			if err := d.section(file, key+".", v.node); err != nil {
				return err
			}
		default:
			d.unknown[key] = v
		}
	}
	return nil
}

func at(file string, line int) string { return fmt.Sprintf("%s:%d", file, line) }

// Format says which program a file is written for.
type Format int

// Formats of a file.
const (
	// Native is any file that is not clearly LiveKit's, so that mistakes in it are reported as such.
	Native Format = iota
	// LiveKit has keys that only LiveKit's server knows, and none that only maille knows.
	LiveKit
	// Either has only keys that both know, or none at all.
	Either
)

// Detect returns the format of a file. For a file that mixes both formats, it also returns the keys that are LiveKit's.
func Detect(text []byte) (format Format, foreign []string) {
	d, err := parse(File{Text: text}, server)
	if err != nil {
		return Native, nil
	}
	foreign = slices.DeleteFunc(d.written, isNative)
	switch unknown := slices.Collect(maps.Keys(d.unknown)); {
	case slices.ContainsFunc(unknown, isNative):
		return Native, foreign
	case len(foreign) > 0:
		return LiveKit, nil
	case len(unknown) > 0:
		return Native, nil
	}
	return Either, nil
}

// isNative reports whether key is one of our settings or sections.
func isNative(key string) bool {
	return slices.ContainsFunc(config.Fields(), func(f config.Field) bool { return f.Key == key || strings.HasPrefix(f.Key, key+".") })
}

// misfit counts the unknown keys at the top level. The tables differ in how much of a section's content they list.
func (d *document) misfit() (n int) {
	for key := range d.unknown {
		if !strings.Contains(key, ".") {
			n++
		}
	}
	return n
}

// identify parses a file with the table that fits it best. The services have many keys in common, so the
// file's name decides a tie.
func identify(f File) (*document, error) {
	var best []*document
	for _, t := range tables {
		d, err := parse(f, t)
		switch {
		case err != nil:
			return nil, err
		case best == nil || d.misfit() < best[0].misfit():
			best = []*document{d}
		case d.misfit() == best[0].misfit():
			best = append(best, d)
		}
	}
	words := strings.FieldsFunc(strings.ToLower(filepath.Base(f.Path)), func(r rune) bool { return r < 'a' || r > 'z' })
	named := slices.IndexFunc(best, func(d *document) bool { return slices.Contains(words, strings.ToLower(d.table.program)) })
	if named < 0 && len(best) > 1 && best[0].table != server {
		return nil, &config.Error{Origin: filepath.Base(f.Path), Text: "cannot tell which of LiveKit's services this file is for; name it egress.yaml, sip.yaml or ingress.yaml"}
	}
	return best[max(named, 0)], nil
}
