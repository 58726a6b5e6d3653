package main

import (
	"fmt"
	"go/types"
	"os"
	"slices"
	"strings"
)

// added prints the exported names of the module's public packages that no recorded API has.
func added(dir string, files []string) error {
	m, err := load(dir)
	if err != nil {
		return err
	}
	names := exportedNames(m)
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		stored, _, err := parse(string(text), m) // the command compare reports unresolved types
		if err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
		names = slices.DeleteFunc(names, stored.has)
	}

	for _, n := range names {
		if _, err := fmt.Println(n); err != nil {
			return err
		}
	}
	return nil
}

// exportedName is a declaration of a package, or a method of the type with that name.
type exportedName struct{ path, name, method string }

// String returns the import path, a space, and the name as in Store or Store.Get.
func (n exportedName) String() string {
	return strings.TrimSuffix(n.path+" "+n.name+"."+n.method, ".")
}

// exportedNames returns what the public packages of m declare. That excludes the methods of a type
// for which such a package only has an alias. It also excludes struct fields. A new setting or a
// new member of a stored format cannot avoid an exported field, so such additions are allowed.
func exportedNames(m *module) (names []exportedName) {
	for _, pkg := range m.packages {
		for _, name := range pkg.Scope().Names() {
			obj := pkg.Scope().Lookup(name)
			if !obj.Exported() || !isPublic(pkg.Path()) {
				continue
			}
			names = append(names, exportedName{path: pkg.Path(), name: name})
			// For an alias, named.Obj() is the type that it stands for, and not obj.
			if named, ok := obj.Type().(*types.Named); ok && named.Obj() == obj {
				for _, method := range exportedMethods(named) {
					names = append(names, exportedName{pkg.Path(), name, method.Name()})
				}
			}
		}
	}
	return names
}

// has reports whether a program could use n with the module.
func (m *module) has(n exportedName) bool {
	i := slices.IndexFunc(m.packages, func(pkg *types.Package) bool { return pkg.Path() == n.path })
	if i < 0 {
		return false
	}
	obj := m.packages[i].Scope().Lookup(n.name)
	if obj == nil || n.method == "" {
		return obj != nil
	}
	method, _, _ := types.LookupFieldOrMethod(obj.Type(), true, nil, n.method)
	return method != nil
}
