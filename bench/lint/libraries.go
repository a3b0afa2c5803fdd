package lint

import (
	"fmt"
	"go/parser"
	"go/token"
	"path"
	"strings"
)

const yamlLibrary = "github.com/goccy/go-yaml"

// YAMLLibraries reports imports of a second YAML library. Unlike Imports, it also covers tests.
func YAMLLibraries(files []Source) (out []string, err error) {
	for _, f := range files {
		if path.Ext(f.Path) != ".go" {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), f.Path, f.Text, parser.ImportsOnly)
		if err != nil {
			return nil, err
		}
		for _, spec := range file.Imports {
			if name := strings.Trim(spec.Path.Value, `"`); strings.Contains(name, "yaml") && !matchAny([]string{yamlLibrary + "/...", Module + "/..."}, name) {
				out = append(out, fmt.Sprintf("%s: imports %s: use %s, so that all files have the same syntax", f.Path, name, yamlLibrary))
			}
		}
	}
	return out, nil
}
