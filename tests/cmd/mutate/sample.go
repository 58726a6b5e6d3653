package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

const (
	module        = "github.com/weirstream/weir/"
	switchPackage = module + "tests/cmd/mutate/mutant"
)

func goTool(args ...string) ([]byte, error) {
	var complaint bytes.Buffer
	cmd := exec.Command("go", args...)
	cmd.Stderr = &complaint
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go %s: %w\n%s", strings.Join(args, " "), err, &complaint)
	}
	return out, nil
}

// findMutations returns all possible mutations of the packages, whether a test reaches them or not.
func findMutations(patterns []string) ([]mutation, error) {
	args := []string{"list", "-deps", "-export", "-json=ImportPath,Export,GoFiles,DepOnly"}
	out, err := goTool(append(args, patterns...)...)
	if err != nil {
		return nil, err
	}

	f := finder{files: token.NewFileSet()}
	exports := map[string]string{}
	open := func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) }
	checker := &types.Config{Importer: importer.ForCompiler(f.files, "gc", open)}
	for listed := json.NewDecoder(bytes.NewReader(out)); listed.More(); { // dependencies come first
		var p struct {
			ImportPath, Export string
			GoFiles            []string
			DepOnly            bool
		}
		if err := listed.Decode(&p); err != nil {
			return nil, err
		}

		exports[p.ImportPath] = p.Export
		if p.DepOnly {
			continue
		}
		if err := f.addPackage(checker, p.ImportPath, p.GoFiles); err != nil {
			return nil, err
		}
	}
	return f.found, nil
}

// addPackage parses and type-checks the named files of the package with the given import path, and
// adds their possible mutations to f.found.
func (f *finder) addPackage(checker *types.Config, path string, names []string) error {
	var files []*ast.File
	for _, name := range names {
		file, err := parser.ParseFile(f.files, filepath.Join(strings.TrimPrefix(path, module), name), nil, 0)
		if err != nil {
			return err
		}
		files = append(files, file)
	}

	f.info = &types.Info{Types: map[ast.Expr]types.TypeAndValue{}}
	if _, err := checker.Check(path, f.files, files, f.info); err != nil {
		return err
	}
	for _, file := range files {
		ast.Inspect(file, f.visit)
	}
	return nil
}

// sample draws n mutations. A larger sample with the same seed starts with the same mutations.
func sample(all []mutation, n int, seed uint64) (drawn []mutation) {
	for _, i := range rand.New(rand.NewPCG(seed, 0)).Perm(len(all))[:min(n, len(all))] {
		drawn = append(drawn, all[i])
	}
	return drawn
}

// plantedBug is a mutation that is written out in plan.yaml instead of drawn at random. The code
// Insert goes into File behind the text After, which must occur there once. That code must take
// effect only if mutant.On($ID) is true.
type plantedBug struct{ Name, File, After, Insert string }

// mutation returns the bug as a mutation. It fails unless the file has the text After exactly once.
func (p plantedBug) mutation() (mutation, error) {
	source, err := os.ReadFile(p.File)
	if err != nil {
		return mutation{}, err
	}
	if n := bytes.Count(source, []byte(p.After)); n != 1 {
		return mutation{}, fmt.Errorf("%s contains %q %d times; update %q in the plan", p.File, p.After, n, p.Name)
	}

	offset := bytes.Index(source, []byte(p.After)) + len(p.After)
	return mutation{
		at:          token.Position{Filename: p.File, Line: 1 + bytes.Count(source[:offset], []byte("\n"))},
		description: "planted: " + p.Name,
		edits:       []edit{{from: offset, to: offset, text: p.Insert}},
	}, nil
}

// writeOverlay writes the mutated sources to dir, and returns the file for go's flag -overlay.
func writeOverlay(dir string, mutations []mutation) (string, error) {
	byFile := map[string][]mutation{}
	for _, m := range mutations {
		byFile[m.at.Filename] = append(byFile[m.at.Filename], m)
	}

	replace := map[string]string{}
	for name, own := range byFile {
		source, err := os.ReadFile(name)
		if err != nil {
			return "", err
		}
		replace[name] = filepath.Join(dir, flat(name)+".txt")
		if err := os.WriteFile(replace[name], []byte(rewrite(string(source), own)), 0o600); err != nil {
			return "", err
		}
	}

	path := filepath.Join(dir, "overlay.json")
	return path, writeJSON(path, map[string]any{"Replace": replace})
}

// flat turns a path into a file name.
func flat(path string) string { return strings.ReplaceAll(path, "/", "-") }

func writeJSON(path string, value any) error {
	text, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return os.WriteFile(path, text, 0o600)
}
