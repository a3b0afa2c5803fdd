package main

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const (
	// organisation starts the path of every module whose types are followed.
	organisation = "github.com/livekit/"
)

// A setting is a key that a configuration struct accepts.
type setting struct {
	// key has a dot between sections, "[]" after a list of structs, and "*" for the name of a map's entry.
	key string
	// single is true for a number, a string or a boolean, and false for a list, a map or a type that decodes itself.
	single bool
}

// goSource reads type declarations from checkouts of Go modules, without building them.
type goSource struct {
	modules  map[string]fs.FS // by module path
	packages map[string]*goPackage
}

type goPackage struct {
	path  string
	files []*ast.File
}

// A scope is the file in which a type expression appears.
type scope struct {
	pkg  *goPackage
	file *ast.File
}

func newGoSource(modules map[string]fs.FS) *goSource {
	return &goSource{modules, make(map[string]*goPackage)}
}

func (s *goSource) load(importPath string) (*goPackage, error) {
	if p := s.packages[importPath]; p != nil {
		return p, nil
	}
	module := importPath
	for s.modules[module] == nil {
		if module = path.Dir(module); module == "." {
			return nil, fmt.Errorf("no checkout contains %s; pass a checkout of its repository", importPath)
		}
	}
	names, err := fs.Glob(s.modules[module], path.Join(".", importPath[len(module):], "*.go"))
	if err != nil {
		return nil, err
	}
	p := &goPackage{path: importPath}
	for _, name := range slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
		text, err := fs.ReadFile(s.modules[module], name)
		if err != nil {
			return nil, err
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.SkipObjectResolution)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", module, err)
		}
		p.files = append(p.files, file)
	}
	s.packages[importPath] = p
	return p, nil
}

// settings returns the keys of a struct, by the rules of gopkg.in/yaml.v3.
func (s *goSource) settings(importPath, typeName string) ([]setting, error) {
	p, err := s.load(importPath)
	if err != nil {
		return nil, err
	}
	w := &structWalk{source: s}
	err = w.named(p, typeName, "")
	return w.found, err
}

// structWalk is the state of one call of settings.
type structWalk struct {
	source *goSource
	found  []setting
	open   []string // the types that contain the current one
}

func (w *structWalk) named(p *goPackage, name, key string) error {
	full := p.path + "." + name
	// The types of the protocol are compared by bench/e2e/protocol.
	if p.path == protocolModule+"/livekit" || slices.Contains(w.open, full) {
		w.found = append(w.found, setting{key: key})
		return nil
	}
	w.open = append(w.open, full)
	defer func() { w.open = w.open[:len(w.open)-1] }()
	for _, file := range p.files {
		for n := range ast.Preorder(file) {
			spec, ok := n.(*ast.TypeSpec)
			switch {
			case !ok || spec.Name.Name != name:
			case key != "" && p.decodesItself(name):
				w.found = append(w.found, setting{key: key})
				return nil
			default:
				return w.walk(scope{p, file}, spec.Type, key)
			}
		}
	}
	return fmt.Errorf("%s declares no type %s", p.path, name)
}

func (p *goPackage) decodesItself(typeName string) bool {
	for _, file := range p.files {
		for _, d := range file.Decls {
			if f, ok := d.(*ast.FuncDecl); ok && f.Recv != nil && f.Name.Name == "UnmarshalYAML" && baseName(f.Recv.List[0].Type) == typeName {
				return true
			}
		}
	}
	return false
}

// baseName returns the name that an embedded field of this type has.
func baseName(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.StarExpr:
		return baseName(e.X)
	case *ast.SelectorExpr:
		return e.Sel.Name
	}
	return ""
}

func (w *structWalk) walk(in scope, e ast.Expr, key string) error {
	switch e := e.(type) {
	case *ast.StarExpr:
		return w.walk(in, e.X, key)
	case *ast.StructType:
		return w.fields(in, e, key)
	case *ast.ArrayType:
		return w.collection(in, e.Elt, key, "[]")
	case *ast.MapType:
		return w.collection(in, e.Value, key, ".*")
	case *ast.Ident:
		if types.Universe.Lookup(e.Name) == nil {
			return w.named(in.pkg, e.Name, key)
		}
		w.found = append(w.found, setting{key, e.Name != "any"})
	case *ast.SelectorExpr:
		importPath := in.imported(baseName(e.X))
		if !strings.HasPrefix(importPath, organisation) {
			w.found = append(w.found, setting{key: key, single: importPath == "time"})
			return nil
		}
		p, err := w.source.load(importPath)
		if err != nil {
			return err
		}
		return w.named(p, e.Sel.Name, key)
	default:
		w.found = append(w.found, setting{key: key})
	}
	return nil
}

func (w *structWalk) collection(in scope, element ast.Expr, key, suffix string) error {
	start := len(w.found)
	err := w.walk(in, element, key+suffix)
	if len(w.found) == start+1 && w.found[start].key == key+suffix {
		w.found[start] = setting{key: key}
	}
	return err
}

func (w *structWalk) fields(in scope, s *ast.StructType, key string) error {
	for _, f := range s.Fields.List {
		var tag string
		if f.Tag != nil {
			tag, _ = strconv.Unquote(f.Tag.Value)
		}
		options := strings.Split(reflect.StructTag(tag).Get("yaml"), ",")
		names := f.Names
		if names == nil {
			names = []*ast.Ident{{Name: baseName(f.Type)}}
		}
		for _, name := range names {
			inner := strings.TrimPrefix(key+"."+cmp.Or(options[0], strings.ToLower(name.Name)), ".")
			if slices.Contains(options[1:], "inline") {
				inner = key
			} else if options[0] == "-" || !name.IsExported() {
				continue
			}
			if err := w.walk(in, f.Type, inner); err != nil {
				return err
			}
		}
	}
	return nil
}

// imported returns the path of the import that the file knows by this name.
func (in scope) imported(name string) string {
	for _, spec := range in.file.Imports {
		importPath, _ := strconv.Unquote(spec.Path.Value)
		if spec.Name != nil && spec.Name.Name == name || spec.Name == nil && path.Base(majorVersion.ReplaceAllString(importPath, "")) == name {
			return importPath
		}
	}
	return ""
}

var majorVersion = regexp.MustCompile(`[/.]v\d+$`)
