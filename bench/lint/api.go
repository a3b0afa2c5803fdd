package lint

import (
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"slices"
	"strings"
)

// stablePackages are the packages that contain the stable API of docs/embed.md.
var stablePackages = []string{Module + "/node", Module + "/node/config", Module + "/node/standalone"}

// API lists the exported API of the stable packages, one sorted line per symbol, field and method.
func API(root string) ([]string, error) {
	out, err := goCommand(root, append([]string{"list", "-export", "-deps", "-f", "{{.ImportPath}} {{.Export}}"}, stablePackages...)...)
	if err != nil {
		return nil, err
	}
	exports := make(map[string]string)
	for line := range strings.Lines(out) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		exports[path] = file
	}
	imp := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) })
	var lines []string
	for _, path := range stablePackages {
		pkg, err := imp.Import(path)
		if err != nil {
			return nil, err
		}
		for _, name := range pkg.Scope().Names() {
			if obj := pkg.Scope().Lookup(name); obj.Exported() {
				lines = append(lines, describe(obj)...)
			}
		}
	}
	slices.Sort(lines)
	return lines, nil
}

// APIBreaks reports the lines of a released API that are missing from the current API. Additions are allowed.
func APIBreaks(released, current []string) []string {
	var out []string
	for _, line := range released {
		if !slices.Contains(current, line) {
			out = append(out, line+": removed or changed, which breaks programs that embed a node; see docs/compat.md")
		}
	}
	return out
}

// describe returns the lines of a symbol. Those of a type include its exported fields and methods.
func describe(obj types.Object) []string {
	name := obj.Pkg().Path() + "." + obj.Name()
	if _, isType := obj.(*types.TypeName); !isType {
		return []string{name + " " + formatType(obj.Type())}
	}
	lines := []string{name + " type"}
	add := func(kind string, member types.Object) {
		if member.Exported() {
			lines = append(lines, fmt.Sprintf("%s.%s %s %s", name, member.Name(), kind, formatType(member.Type())))
		}
	}
	if t, ok := obj.Type().Underlying().(*types.Struct); ok {
		for f := range t.Fields() {
			add("field", f)
		}
	}
	for m := range types.NewMethodSet(types.NewPointer(obj.Type())).Methods() {
		add("method", m.Obj())
	}
	return lines
}

// formatType omits the names of a function's parameters, because they may change.
func formatType(t types.Type) string {
	f, ok := t.(*types.Signature)
	if !ok {
		return types.TypeString(t, nil)
	}
	list := func(vars *types.Tuple) string {
		var out []string
		for v := range vars.Variables() {
			out = append(out, formatType(v.Type()))
		}
		return strings.Join(out, ", ")
	}
	params := list(f.Params())
	if f.Variadic() {
		params += "..."
	}
	return strings.TrimSuffix("func("+params+") ("+list(f.Results())+")", " ()")
}
