package lint

import (
	"fmt"
	"go/ast"
	"go/constant"
	"go/parser"
	"go/token"
	"go/types"
	"path"
	"strconv"
	"strings"
	"time"
)

// constants evaluates numeric constant expressions from source code. Unlike the compiler's export data, the source
// includes unexported constants. Unlike type checking, this approach does not need to load any dependencies.
type constants struct {
	files    []Source
	packages map[string]*declarations // by directory
}

// declarations holds the parts of a package that an expression can refer to.
type declarations struct {
	dir     string
	consts  map[string]ast.Expr
	funcs   map[string]*ast.FuncDecl
	imports map[string]string   // directories of this module's packages, by package name
	kinds   []*ast.CompositeLit // store.Kind literals
}

var timeUnits = map[string]time.Duration{
	"Nanosecond": time.Nanosecond, "Microsecond": time.Microsecond, "Millisecond": time.Millisecond,
	"Second": time.Second, "Minute": time.Minute, "Hour": time.Hour,
}

// load parses the package in dir, without its tests. It skips files with syntax errors, which the compiler reports.
func (c *constants) load(dir string) *declarations {
	if d := c.packages[dir]; d != nil {
		return d
	}
	d := &declarations{dir: dir, consts: map[string]ast.Expr{}, funcs: map[string]*ast.FuncDecl{}, imports: map[string]string{}}
	c.packages[dir] = d
	for _, f := range c.files {
		if path.Dir(f.Path) != dir || !isProgram(f) {
			continue
		}
		if parsed, err := parser.ParseFile(token.NewFileSet(), f.Path, f.Text, parser.SkipObjectResolution); err == nil {
			d.add(parsed)
		}
	}
	return d
}

// isProgram reports whether f is Go code other than a test.
func isProgram(f Source) bool {
	return path.Ext(f.Path) == ".go" && !strings.HasSuffix(f.Path, "_test.go")
}

func (d *declarations) add(file *ast.File) {
	for _, imp := range file.Imports {
		if dir, ok := strings.CutPrefix(strings.Trim(imp.Path.Value, `"`), Module+"/"); ok {
			d.imports[path.Base(dir)] = dir
		}
	}
	for _, decl := range file.Decls {
		switch decl := decl.(type) {
		case *ast.FuncDecl:
			if decl.Recv == nil && decl.Body != nil {
				d.funcs[decl.Name.Name] = decl
			}
		case *ast.GenDecl:
			for _, spec := range decl.Specs {
				if v, ok := spec.(*ast.ValueSpec); ok && decl.Tok == token.CONST {
					for i, value := range v.Values {
						d.consts[v.Names[i].Name] = value
					}
				}
			}
		}
	}
	for n := range ast.Preorder(file) {
		if lit, ok := n.(*ast.CompositeLit); ok && lit.Type != nil && types.ExprString(lit.Type) == "store.Kind" {
			d.kinds = append(d.kinds, lit)
		}
	}
}

// eval evaluates e in the scope of d. Besides Go expressions, it accepts the two special forms described in the doc
// comment of Limits.
func (c *constants) eval(d *declarations, e ast.Expr) (constant.Value, error) {
	switch e := e.(type) {
	case *ast.BasicLit:
		return constant.MakeFromLiteral(e.Value, e.Kind, 0), nil
	case *ast.ParenExpr:
		return c.eval(d, e.X)
	case *ast.Ident:
		if value := d.consts[e.Name]; value != nil {
			return c.eval(d, value)
		}
	case *ast.CallExpr: // a conversion, such as int64(time.Minute)
		if name, ok := e.Fun.(*ast.Ident); ok && len(e.Args) == 1 {
			if _, isType := types.Universe.Lookup(name.Name).(*types.TypeName); isType {
				return c.eval(d, e.Args[0])
			}
		}
	case *ast.BinaryExpr:
		return c.binary(d, e)
	case *ast.IndexExpr:
		i, err := strconv.ParseUint(types.ExprString(e.Index), 10, 16)
		if found := numbersIn(d.funcs[types.ExprString(e.X)]); err == nil && int(i) < len(found) {
			return c.eval(d, found[i])
		}
	case *ast.SelectorExpr:
		qualifier := types.ExprString(e.X)
		if unit, ok := timeUnits[e.Sel.Name]; ok && qualifier == "time" {
			return constant.MakeInt64(int64(unit)), nil
		}
		if dir, ok := d.imports[qualifier]; ok {
			return c.eval(c.load(dir), e.Sel)
		}
		for _, kind := range d.kinds {
			if value := fieldOf(kind, e.Sel.Name); value != nil && qualifier == fmt.Sprintf("Kind[%q]", c.kindPrefix(d, kind)) {
				return c.eval(d, value)
			}
		}
	}
	return nil, fmt.Errorf("%s has no constant %s", d.dir, types.ExprString(e))
}

func (c *constants) binary(d *declarations, e *ast.BinaryExpr) (constant.Value, error) {
	x, err := c.eval(d, e.X)
	if err != nil {
		return nil, err
	}
	y, err := c.eval(d, e.Y)
	if err != nil {
		return nil, err
	}
	switch {
	case e.Op == token.SHL || e.Op == token.SHR:
		bits, _ := constant.Uint64Val(constant.ToInt(y))
		return constant.Shift(constant.ToInt(x), e.Op, uint(bits)), nil
	case e.Op == token.QUO && x.Kind() == constant.Int && y.Kind() == constant.Int:
		return constant.BinaryOp(x, token.QUO_ASSIGN, y), nil // go/constant's operator for integer division
	}
	return constant.BinaryOp(x, e.Op, y), nil
}

// kindPrefix returns the Prefix of a store.Kind literal.
func (c *constants) kindPrefix(d *declarations, kind *ast.CompositeLit) string {
	if e := fieldOf(kind, "Prefix"); e != nil {
		if prefix, err := c.eval(d, e); err == nil {
			return constant.StringVal(prefix)
		}
	}
	return "(no constant prefix)"
}

// fieldOf returns the value of a field in a struct literal, or nil.
func fieldOf(lit *ast.CompositeLit, name string) ast.Expr {
	for _, e := range lit.Elts {
		if kv, ok := e.(*ast.KeyValueExpr); ok && types.ExprString(kv.Key) == name {
			return kv.Value
		}
	}
	return nil
}

// numbersIn returns the numbers in the body of fn, in source order. An expression such as 1 << 20 counts as one number.
// Array lengths in types are skipped.
func numbersIn(fn *ast.FuncDecl) (out []ast.Expr) {
	if fn == nil {
		return nil
	}
	ast.Inspect(fn.Body, func(n ast.Node) bool {
		if e, ok := n.(ast.Expr); ok && isNumber(e) {
			out = append(out, e)
			return false
		}
		_, isArray := n.(*ast.ArrayType)
		return !isArray
	})
	return out
}

func isNumber(e ast.Expr) bool {
	if b, ok := e.(*ast.BinaryExpr); ok {
		return isNumber(b.X) && isNumber(b.Y)
	}
	lit, ok := e.(*ast.BasicLit)
	return ok && (lit.Kind == token.INT || lit.Kind == token.FLOAT)
}
