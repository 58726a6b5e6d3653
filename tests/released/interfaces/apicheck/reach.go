package main

import (
	"go/types"
	"slices"
)

// api is the part of a module that apidiff can see: the exported names of public packages, and the
// types that their declarations reach.
type api struct {
	module  *module
	reached map[types.Object]bool
}

func apiOf(m *module) *api {
	a := &api{module: m, reached: map[types.Object]bool{}}
	for _, pkg := range m.packages {
		for _, name := range pkg.Scope().Names() {
			if obj := pkg.Scope().Lookup(name); obj.Exported() && isPublic(pkg.Path()) {
				a.reach(obj)
			}
		}
	}
	return a
}

// exportedMethods returns the exported methods that t declares.
func exportedMethods(t *types.Named) []*types.Func {
	return slices.DeleteFunc(slices.Collect(t.Methods()), func(method *types.Func) bool { return !method.Exported() })
}

// underlying returns the underlying type of t without the private fields of a struct. If those
// prevent a comparison with ==, one blank field takes their place. A generic struct keeps its fields,
// because its type arguments decide whether it is comparable.
func underlying(t *types.Named) types.Type {
	whole, ok := t.Underlying().(*types.Struct)
	if !ok || t.TypeParams().Len() > 0 {
		return t.Underlying()
	}

	var fields []*types.Var
	incomparable := false
	for field := range whole.Fields() {
		if field.Exported() || field.Embedded() {
			fields = append(fields, field)
		} else if !types.Comparable(field.Type()) {
			incomparable = true
		}
	}
	if incomparable {
		fields = append(fields, types.NewField(0, t.Obj().Pkg(), "_", types.NewSlice(types.Typ[types.Int]), false))
	}
	return types.NewStruct(fields, nil)
}

// reach adds a declaration of the module, and all that it refers to.
func (a *api) reach(obj types.Object) {
	// Predeclared names such as error have no package. They and the names of other modules are not
	// recorded.
	if obj.Pkg() == nil || !a.module.contains(obj.Pkg().Path()) || a.reached[obj] {
		return
	}
	a.reached[obj] = true
	if _, ok := obj.(*types.TypeName); !ok {
		a.visit(obj.Type())
		return
	}

	switch t := obj.Type().(type) {
	case *types.Alias:
		a.visitConstraints(t.TypeParams())
		a.visit(t.Rhs())
	case *types.Named:
		a.visitConstraints(t.TypeParams())
		a.visit(underlying(t))
		for _, method := range exportedMethods(t) {
			a.visit(method.Type())
		}
	}
}

// namedType is a defined type or an alias.
type namedType interface {
	Obj() *types.TypeName
	TypeArgs() *types.TypeList
}

// visit adds the declarations that a type mentions.
func (a *api) visit(t types.Type) {
	switch t := t.(type) {
	case namedType:
		a.reach(t.Obj())
		for argument := range t.TypeArgs().Types() {
			a.visit(argument)
		}
	case *types.Map:
		a.visit(t.Key())
		a.visit(t.Elem())
	case interface{ Elem() types.Type }: // a pointer, slice, array or channel
		a.visit(t.Elem())
	case *types.Signature:
		a.visitConstraints(t.TypeParams())
		a.visit(t.Params())
		a.visit(t.Results())
	case *types.Tuple:
		for variable := range t.Variables() {
			a.visit(variable.Type())
		}
	case *types.Struct:
		for field := range t.Fields() {
			a.visit(field.Type())
		}
	case *types.Interface:
		for method := range t.ExplicitMethods() {
			a.visit(method.Type())
		}
		for embedded := range t.EmbeddedTypes() {
			a.visit(embedded)
		}
	case *types.Union:
		for term := range t.Terms() {
			a.visit(term.Type())
		}
	}
}

func (a *api) visitConstraints(parameters *types.TypeParamList) {
	for parameter := range parameters.TypeParams() {
		a.visit(parameter.Constraint())
	}
}
