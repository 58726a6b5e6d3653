package main

import (
	"bytes"
	"fmt"
	"go/constant"
	"go/types"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// declarations returns the API of a module as the Go source of one package after another.
func declarations(m *module) string {
	a := apiOf(m)
	text := "// The exported API of " + m.path + ", with the internal types that it reaches.\n"
	for _, pkg := range m.packages {
		p := &printer{pkg: pkg, imports: map[string]string{}}
		for _, name := range pkg.Scope().Names() {
			if obj := pkg.Scope().Lookup(name); a.reached[obj] {
				p.declare(obj)
			}
		}
		text += p.source()
	}
	return text
}

// printer writes the declarations of one package.
type printer struct {
	pkg  *types.Package
	body strings.Builder
	// imports maps the names of the imported packages to their paths.
	imports map[string]string
}

// source returns the package with its header, or nothing if it has no declarations.
func (p *printer) source() string {
	if p.body.Len() == 0 {
		return ""
	}
	head := fmt.Sprintf("%s%s\npackage %s\n", packageHeader, p.pkg.Path(), p.pkg.Name())
	for _, name := range slices.Sorted(maps.Keys(p.imports)) {
		head += fmt.Sprintf("import %s %q\n", name, p.imports[name])
	}
	return head + p.body.String()
}

func (p *printer) line(format string, args ...any) { fmt.Fprintf(&p.body, format+"\n", args...) }

// qualifier imports a package under a name that is free, and returns that name.
func (p *printer) qualifier(pkg *types.Package) string {
	if pkg == p.pkg {
		return ""
	}
	for name := pkg.Name(); ; name += "_" {
		path, taken := p.imports[name]
		// A name fits if pkg has it already, or if neither another import nor a declaration uses
		// it.
		if path == pkg.Path() || !taken && p.pkg.Scope().Lookup(name) == nil {
			p.imports[name] = pkg.Path()
			return name
		}
	}
}

func (p *printer) typeName(t types.Type) string { return types.TypeString(t, p.qualifier) }

func (p *printer) declare(obj types.Object) {
	switch obj := obj.(type) {
	case *types.Const:
		p.declareConstant(obj)
	case *types.Var:
		p.line("var %s %s", obj.Name(), p.typeName(obj.Type()))
	case *types.Func:
		p.line("func %s%s {}", obj.Name(), p.signature(obj))
	case *types.TypeName:
		p.declareType(obj)
	}
}

// declareConstant writes a constant so that parsing gives it the same value and kind. An untyped
// float or rune must not turn into an integer.
func (p *printer) declareConstant(c *types.Const) {
	basic := c.Type().Underlying().(*types.Basic)
	value := c.Val().ExactString()
	switch {
	case basic.Info()&types.IsFloat != 0:
		value = "1.0 * " + value // ExactString may give 3 or 1/3, which would parse as integers
	case basic.Kind() == types.UntypedRune:
		code, _ := constant.Int64Val(c.Val())
		value = strconv.QuoteRune(rune(code))
	}

	if basic.Info()&types.IsUntyped != 0 {
		p.line("const %s = %s", c.Name(), value)
		return
	}
	p.line("const %s %s = %s", c.Name(), p.typeName(c.Type()), value)
}

func (p *printer) declareType(obj *types.TypeName) {
	switch t := obj.Type().(type) {
	case *types.Alias:
		p.line("type %s%s = %s", obj.Name(), p.typeParameters(t.TypeParams()), p.typeName(t.Rhs()))
	case *types.Named:
		p.line("type %s%s %s", obj.Name(), p.typeParameters(t.TypeParams()), p.typeName(underlying(t)))
		for _, method := range exportedMethods(t) {
			p.line("func (%s) %s%s {}", p.typeName(method.Signature().Recv().Type()), method.Name(), p.signature(method))
		}
	}
}

// generatedResult matches the names that the compiler gives to results if a function ranges over an
// iterator.
var generatedResult = regexp.MustCompile(`#rv\d+`)

func (p *printer) signature(f *types.Func) string {
	var text bytes.Buffer
	types.WriteSignature(&text, f.Signature(), p.qualifier)
	return generatedResult.ReplaceAllString(text.String(), "_")
}

func (p *printer) typeParameters(list *types.TypeParamList) string {
	if list.Len() == 0 {
		return ""
	}
	var parameters []string
	for parameter := range list.TypeParams() {
		parameters = append(parameters, parameter.Obj().Name()+" "+p.typeName(parameter.Constraint()))
	}
	return "[" + strings.Join(parameters, ", ") + "]"
}
