package config

import (
	"fmt"
	"strings"
)

// Sample returns Default as a commented YAML file. A test keeps deploy/maille.yaml equal to it.
func Sample() []byte {
	var b strings.Builder
	b.WriteString(`# maille node configuration. Every setting is listed with its default. Environment
# variables (MAILLE_PORTS_SIGNAL for ports.signal) override this file, and flags
# (--ports-signal) override environment variables. Secrets have no flag. Unknown keys are
# rejected. Relative paths are resolved against the directory of this file.
`)
	d := Default()
	previous := ""
	for _, f := range fields {
		for _, section := range newSections(previous, f.Key) {
			indent, name := indented(section)
			fmt.Fprintf(&b, "\n%s# %s\n%s%s:\n", indent, sections[section], indent, name)
		}
		previous = f.Key
		indent, name := indented(f.Key)
		if indent == "" {
			b.WriteByte('\n')
		}
		for line := range strings.SplitSeq(f.Doc, "\n") {
			fmt.Fprintf(&b, "%s# %s\n", indent, line)
		}
		if value := defaultText(f.ptr(&d)); value != "" {
			fmt.Fprintf(&b, "%s%s: %s\n", indent, name, value)
			continue
		}
		example := f.Example
		if !strings.Contains(example, "\n") {
			example = name + ": " + example
		}
		for line := range strings.SplitSeq(example, "\n") {
			fmt.Fprintf(&b, "%s# %s\n", indent, line)
		}
	}
	return []byte(b.String())
}

// newSections returns the sections that a file must open for key after the key previous, outermost first.
func newSections(previous, key string) (out []string) {
	for i, c := range key {
		if c == '.' && !strings.HasPrefix(previous, key[:i+1]) {
			out = append(out, key[:i])
		}
	}
	return out
}

// indented returns how a key or a section is written in a file.
func indented(key string) (indent, name string) {
	return strings.Repeat("  ", strings.Count(key, ".")), key[strings.LastIndex(key, ".")+1:]
}

// defaultText returns a default value as YAML, or "" if there is none.
func defaultText(p any) string {
	switch p := p.(type) {
	case *string:
		return *p
	case *int:
		return fmt.Sprint(*p)
	case *uint32:
		return fmt.Sprint(*p)
	case *OnByDefault:
		return fmt.Sprint(!p.Off)
	case *bool:
		return fmt.Sprint(*p)
	}
	return ""
}
