package main

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"slices"
	"strings"
)

// packageHeader starts each package of a recorded API. The import path follows on the same line.
const packageHeader = "\n//// "

// parse returns the module that a recorded API describes. The types of other modules come from the
// dependencies of current. If one of them is gone, unresolved says so.
func parse(text string, current *module) (_ *module, unresolved []string, _ error) {
	c := &checker{
		current: current, positions: token.NewFileSet(),
		files: map[string]*ast.File{}, checked: map[string]*types.Package{},
	}
	for _, section := range strings.Split(text, packageHeader)[1:] {
		path, source, _ := strings.Cut(section, "\n")
		file, err := parser.ParseFile(c.positions, path, source, parser.SkipObjectResolution)
		if err != nil {
			return nil, nil, err
		}
		c.files[path] = file
	}
	if len(c.files) == 0 {
		return nil, nil, errors.New("no package is recorded")
	}

	stored := &module{path: current.path}
	for _, path := range slices.Sorted(maps.Keys(c.files)) {
		stored.packages = append(stored.packages, c.check(path))
	}
	return stored, c.problems, nil
}

// checker type-checks the packages of a recorded API.
type checker struct {
	current   *module
	positions *token.FileSet
	// files and checked have the source and the result of each package, by import path.
	files    map[string]*ast.File
	checked  map[string]*types.Package
	problems []string
}

// Import implements types.Importer.
func (c *checker) Import(path string) (*types.Package, error) {
	switch {
	case c.files[path] != nil:
		return c.check(path), nil
	case c.current.contains(path):
		return nil, fmt.Errorf("package %s is not recorded", path)
	}
	return c.current.dependencies.Import(path)
}

// check type-checks a recorded package at the first call, and returns it. Errors go to c.problems.
func (c *checker) check(path string) *types.Package {
	if c.checked[path] == nil {
		config := types.Config{
			Importer: c, IgnoreFuncBodies: true,
			Error: func(err error) { c.problems = append(c.problems, err.Error()) },
		}
		// The returned error is ignored, because config.Error has already received every error.
		c.checked[path], _ = config.Check(path, c.positions, []*ast.File{c.files[path]}, nil)
	}
	return c.checked[path]
}
