package main

import (
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
)

// test is a top-level test, fuzz test or example.
type test struct {
	// dir is relative to the root of the module, and file is a path that can be opened.
	dir, file, name string
	// slow and onlyLong are true if one of the test's own statements calls testrun.Slow or
	// testrun.OnlyLong. A call in a subtest or in a helper is not seen.
	slow, onlyLong bool
}

func (t test) String() string { return path.Join(t.dir, t.name) }

// builtWith reports whether the test's file is compiled with the given build tags.
func (t test) builtWith(tags []string) bool {
	context := build.Default
	context.BuildTags = tags
	matches, err := context.MatchFile(filepath.Split(t.file))
	return err == nil && matches
}

var testName = regexp.MustCompile(`^(Test|Fuzz|Example)([^a-z]|$)`)

func isTest(name string) bool { return name != "TestMain" && testName.MatchString(name) }

// findTests returns the tests below root, whatever their build tags.
func findTests(root string) (tests []test, err error) {
	err = fs.WalkDir(os.DirFS(root), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && name != "." && isIgnored(entry.Name()):
			return fs.SkipDir
		case !strings.HasSuffix(name, "_test.go"):
			return nil
		}

		found, err := testsOfFile(path.Dir(name), filepath.Join(root, name))
		tests = append(tests, found...)
		return err
	})
	return tests, err
}

// isIgnored reports whether a directory has no tests of the module, and need not be searched.
func isIgnored(directory string) bool {
	return strings.HasPrefix(directory, ".") || directory == "testdata" || directory == "node_modules"
}

// testsOfFile returns the tests that a file declares. Methods are no tests, whatever their names.
func testsOfFile(dir, file string) (tests []test, err error) {
	parsed, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}

	for _, declaration := range parsed.Decls {
		if f, ok := declaration.(*ast.FuncDecl); ok && f.Recv == nil && isTest(f.Name.Name) {
			tests = append(tests, test{
				dir: dir, file: file, name: f.Name.Name, slow: calls(f, "Slow"), onlyLong: calls(f, "OnlyLong"),
			})
		}
	}
	return tests, nil
}

// calls reports whether one of the statements of f is a call of a function of package testrun.
func calls(f *ast.FuncDecl, function string) bool {
	for _, statement := range f.Body.List {
		expression, ok := statement.(*ast.ExprStmt)
		if !ok {
			continue
		}
		if call, ok := expression.X.(*ast.CallExpr); ok && types.ExprString(call.Fun) == "testrun."+function {
			return true
		}
	}
	return false
}
