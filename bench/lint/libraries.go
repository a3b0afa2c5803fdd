package lint

import (
	"fmt"
	"go/parser"
	"go/token"
	"path"
	"strings"
)

const yamlLibrary = "github.com/goccy/go-yaml"

// Only the package that reads LiveKit's files may use LiveKit's library.
const liveKitYAMLLibrary, liveKitYAMLReader = "go.yaml.in/yaml/v3", "node/config/migrate"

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
			name := strings.Trim(spec.Path.Value, `"`)
			if name == liveKitYAMLLibrary && path.Dir(f.Path) == liveKitYAMLReader {
				continue
			}
			if strings.Contains(name, "yaml") && !matchAny([]string{yamlLibrary + "/...", Module + "/..."}, name) {
				out = append(out, fmt.Sprintf("%s: imports %s: use %s, so that all files have the same syntax", f.Path, name, yamlLibrary))
			}
		}
	}
	return out, nil
}
