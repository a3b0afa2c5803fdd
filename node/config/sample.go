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
	current := ""
	for _, f := range fields {
		section, name, nested := strings.Cut(f.Key, ".")
		indent := ""
		if nested {
			indent = "  "
			if section != current {
				current = section
				fmt.Fprintf(&b, "\n# %s\n%s:\n", sections[section], section)
			}
		} else {
			name = f.Key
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
