package main

import (
	"go/types"
	"path"
	"strings"
)

// exportedPrefix marks the merged names that other modules can use. It begins with a capital
// letter, so go/types treats exactly those names as exported.
const exportedPrefix = "API:"

// merge returns one package with all declarations of m, each named DIRECTORY.NAME. The packages of
// m are unusable afterwards.
func merge(m *module) *types.Package {
	merged := types.NewPackage(m.path, "merged")
	for _, pkg := range m.packages {
		dir := strings.TrimPrefix(pkg.Path(), m.path+"/")
		if pkg.Path() == m.path {
			dir = path.Base(m.path)
		}
		for _, name := range pkg.Scope().Names() {
			obj := pkg.Scope().Lookup(name)
			name = dir + "." + name
			if isPublic(dir) && obj.Exported() {
				name = exportedPrefix + name
			}
			merged.Scope().Insert(move(obj, merged, name))
		}
	}
	return merged
}

// move returns obj as a declaration of pkg with the given name.
func move(obj types.Object, pkg *types.Package, name string) types.Object {
	switch obj := obj.(type) {
	case *types.TypeName:
		if target := forwardedGeneric(obj); target != nil {
			return types.NewTypeName(obj.Pos(), pkg, name, target)
		}
		// Every use of a named type points to this object, so it is overwritten in place.
		*obj = *types.NewTypeName(obj.Pos(), pkg, name, obj.Type())
		return obj
	case *types.Const:
		return types.NewConst(obj.Pos(), pkg, name, obj.Type(), obj.Val())
	case *types.Func:
		return types.NewFunc(obj.Pos(), pkg, name, obj.Signature())
	default:
		return types.NewVar(obj.Pos(), pkg, name, obj.Type())
	}
}

// forwardedGeneric returns G if obj is declared as A[P] = G[P] with the constraints of G, and nil
// otherwise. A generic type that has moved leaves such an alias, which is interchangeable with G.
// But apidiff would take it for an instantiation of G and report a change, so move gives it G
// itself.
func forwardedGeneric(obj *types.TypeName) *types.Named {
	alias, ok := obj.Type().(*types.Alias)
	if !ok || alias.TypeParams().Len() == 0 {
		return nil
	}
	target, ok := types.Unalias(alias).(*types.Named)
	if !ok || target.TypeArgs().Len() != alias.TypeParams().Len() {
		return nil
	}
	for i := range target.TypeArgs().Len() {
		param := alias.TypeParams().At(i)
		if target.TypeArgs().At(i) != param || !types.Identical(param.Constraint(), target.TypeParams().At(i).Constraint()) {
			return nil
		}
	}
	return target.Origin()
}
