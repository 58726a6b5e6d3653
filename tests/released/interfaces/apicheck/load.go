package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
)

// module holds the type information of a module's importable packages, internal ones included.
type module struct {
	path     string
	packages []*types.Package
	// dependencies imports the packages of other modules.
	dependencies types.Importer
}

// contains reports whether an import path belongs to the module.
func (m *module) contains(path string) bool {
	return path == m.path || strings.HasPrefix(path, m.path+"/")
}

// isPublic reports whether other modules can import a package.
func isPublic(path string) bool { return !slices.Contains(strings.Split(path, "/"), "internal") }

// listedPackage is a part of the output of go list. Export is the path of the package's export
// data, which is the type information that the compiler writes.
type listedPackage struct {
	ImportPath, Name, Export string
	GoFiles                  []string
	Module                   struct{ Path string }
}

// load compiles the importable packages of the module in dir, and reads their export data.
func load(dir string) (*module, error) {
	listed, err := list(dir, "-find", "./...")
	if err != nil {
		return nil, err
	}
	var paths []string
	for _, p := range listed {
		if p.Name != "main" && len(p.GoFiles) > 0 {
			paths = append(paths, p.ImportPath)
		}
	}
	if len(paths) == 0 {
		return nil, fmt.Errorf("%s contains no importable package", dir)
	}

	files := &exportFiles{dir: dir, byPath: map[string]string{}}
	if err := files.compile(paths...); err != nil {
		return nil, err
	}
	m := &module{path: listed[0].Module.Path, dependencies: importer.ForCompiler(token.NewFileSet(), "gc", files.open)}
	for _, path := range paths {
		pkg, err := m.dependencies.Import(path)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", dir, err)
		}
		m.packages = append(m.packages, pkg)
	}
	return m, nil
}

// exportFiles finds the export data of packages in the build cache, for the module in dir.
type exportFiles struct {
	dir    string
	byPath map[string]string
}

// compile builds packages with their dependencies, and notes where their export data is.
func (e *exportFiles) compile(paths ...string) error {
	listed, err := list(e.dir, append([]string{"-export", "-deps"}, paths...)...)
	for _, p := range listed {
		e.byPath[p.ImportPath] = p.Export
	}
	return err
}

func (e *exportFiles) open(path string) (io.ReadCloser, error) {
	// A recorded API can name a package that the module no longer imports.
	if e.byPath[path] == "" {
		if err := e.compile(path); err != nil {
			return nil, err
		}
	}
	return os.Open(e.byPath[path])
}

// list runs go list in dir with further arguments, and returns the packages that it prints.
func list(dir string, args ...string) ([]listedPackage, error) {
	flags := []string{"list", "-buildvcs=false", "-json=ImportPath,Name,Export,GoFiles,Module"}
	cmd := exec.Command("go", append(flags, args...)...)
	cmd.Dir, cmd.Stderr = dir, os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}
	var listed []listedPackage
	for decoder := json.NewDecoder(bytes.NewReader(out)); decoder.More(); {
		var p listedPackage
		if err := decoder.Decode(&p); err != nil {
			return nil, fmt.Errorf("go list: %w", err)
		}
		listed = append(listed, p)
	}
	return listed, nil
}
