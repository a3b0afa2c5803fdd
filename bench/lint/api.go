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

// stablePackages are the packages whose exported API is covered by the compatibility promise in docs/compat.md.
var stablePackages = []string{Module + "/node", Module + "/node/config", Module + "/node/standalone"}

// wiringType appears in the API by name only. It refers to every part of a node, and only package node can build one.
const wiringType = Module + "/node/feature.Deps"

// API lists the exported API of the stable packages, one sorted line per symbol. It includes the fields and methods of
// this module's types that the API refers to, transitively. Generated protobuf types appear by name only.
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
	w := apiWriter{seen: make(map[*types.TypeName]bool)}
	for _, path := range stablePackages {
		pkg, err := imp.Import(path)
		if err != nil {
			return nil, err
		}
		for _, name := range pkg.Scope().Names() {
			if obj := pkg.Scope().Lookup(name); obj.Exported() {
				w.object(obj)
			}
		}
	}
	slices.Sort(w.lines)
	return w.lines, nil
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

type apiWriter struct {
	lines []string
	seen  map[*types.TypeName]bool
}

func (w *apiWriter) add(format string, args ...any) {
	w.lines = append(w.lines, fmt.Sprintf(format, args...))
}

func (w *apiWriter) object(obj types.Object) {
	name := obj.Pkg().Path() + "." + obj.Name()
	switch obj := obj.(type) {
	case *types.TypeName:
		w.declare(obj)
	case *types.Const:
		w.add("%s const %s", name, w.format(obj.Type()))
	case *types.Var:
		w.add("%s var %s", name, w.format(obj.Type()))
	case *types.Func:
		w.add("%s %s", name, w.format(obj.Type()))
	}
}

// declare adds a named type of this module, with its exported fields and methods.
func (w *apiWriter) declare(obj *types.TypeName) {
	if w.seen[obj] || obj.Pkg() == nil || !match(Module+"/...", obj.Pkg().Path()) || match(Module+"/proto/...", obj.Pkg().Path()) {
		return
	}
	w.seen[obj] = true
	name, receiver := obj.Pkg().Path()+"."+obj.Name(), types.Type(types.NewPointer(obj.Type()))
	if name == wiringType {
		return
	}
	switch t := obj.Type().Underlying().(type) {
	case *types.Struct:
		w.add("%s type struct", name)
		for f := range t.Fields() {
			if f.Exported() {
				w.add("%s.%s field %s", name, f.Name(), w.format(f.Type()))
			}
		}
	case *types.Interface:
		// Adding a method breaks implementations outside this module, so the line includes the method count.
		w.add("%s type interface with %d methods", name, t.NumMethods())
		receiver = obj.Type()
	default:
		w.add("%s type %s", name, w.format(t))
	}
	for m := range types.NewMethodSet(receiver).Methods() {
		if m.Obj().Exported() {
			w.add("%s.%s method %s", name, m.Obj().Name(), w.format(m.Obj().Type()))
		}
	}
}

// format returns a type as a string, omitting parameter names because they may change. It also declares any named types
// that the type refers to.
func (w *apiWriter) format(t types.Type) string {
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		w.declare(t.Obj())
		for arg := range t.TypeArgs().Types() {
			w.format(arg)
		}
	case *types.Pointer:
		return "*" + w.format(t.Elem())
	case *types.Slice:
		return "[]" + w.format(t.Elem())
	case *types.Map:
		return "map[" + w.format(t.Key()) + "]" + w.format(t.Elem())
	case interface{ Elem() types.Type }: // arrays and channels
		w.format(t.Elem())
	case *types.Signature:
		params := w.formatAll(t.Params())
		if t.Variadic() {
			params += "..."
		}
		return strings.TrimSuffix("func("+params+") ("+w.formatAll(t.Results())+")", " ()")
	}
	return types.TypeString(types.Unalias(t), nil)
}

func (w *apiWriter) formatAll(vars *types.Tuple) string {
	var out []string
	for v := range vars.Variables() {
		out = append(out, w.format(v.Type()))
	}
	return strings.Join(out, ", ")
}
