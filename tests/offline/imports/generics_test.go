package imports

import (
	"bytes"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/testhook/testrun"
)

// Go compiles all methods of a generic type again in each package that can reach the type, even
// through a private field or the signature of a method. One such field in a type that many packages
// use therefore slows every build.

// costlyGenerics limits the number of packages that may have a copy of a large generic type.
var costlyGenerics = []struct {
	// symbol is a part of the names of the type's methods.
	symbol string
	limit  int
	fix    string
}{
	{"pebble/v2/internal/manifest.(*node[", 12, "put Pebble's database behind an interface"},
	{"swiss.(*Map[", 12, "put Pebble's cache behind an interface"},
	{"HashTrieMap[", 22, "replace the sync.Map with a map and a mutex"},
	{"kgo.(*ring[", 60, "keep franz-go's client out of widely used types"},
}

func TestCostlyGenericsDoNotSpread(t *testing.T) {
	copies := map[string][]string{}
	var archive bytes.Buffer
	for pkg, path := range archivesOfWeir(t) {
		readInto(t, &archive, path)
		for _, g := range costlyGenerics {
			if bytes.Contains(archive.Bytes(), []byte(g.symbol)) {
				copies[g.symbol] = append(copies[g.symbol], pkg)
			}
		}
	}

	for _, g := range costlyGenerics {
		found := copies[g.symbol]
		slices.Sort(found)
		t.Logf("%d packages compile %s", len(found), g.symbol)
		switch {
		case len(found) == 0:
			t.Errorf("no package has the symbol %s; find its new name with go tool nm", g.symbol)
		case len(found) > g.limit:
			t.Errorf("%d packages compile %s, and the limit is %d; %s:\n%s", len(found), g.symbol, g.limit, g.fix,
				strings.Join(found, "\n"))
		}
	}
}

// archivesOfWeir returns the compiled file of each of the project's packages in the program.
func archivesOfWeir(t *testing.T) map[string]string {
	list := exec.CommandContext(t.Context(), "go", "list", "-export", "-deps", "-f", "{{.ImportPath}} {{.Export}}",
		module+"cmd/weir")
	list.Stderr = os.Stderr
	out, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}

	archives := map[string]string{}
	for line := range strings.Lines(string(out)) {
		if ours, ok := strings.CutPrefix(strings.TrimSpace(line), module); ok {
			pkg, path, _ := strings.Cut(ours, " ")
			archives[pkg] = path
		}
	}
	return archives
}

func readInto(t *testing.T, buffer *bytes.Buffer, path string) {
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()

	buffer.Reset()
	if _, err := buffer.ReadFrom(file); err != nil {
		t.Fatal(err)
	}
}

// Released signatures reach instances of secret.File, so it stays generic, and nearly half of all
// packages compile its methods.
func TestGenericMethodsOfSecretsOnlyForward(t *testing.T) {
	const limit = 8
	paths, err := filepath.Glob(filepath.Join(testrun.File("internal/remote/secret"), "*.go"))
	if err != nil {
		t.Fatal(err)
	}

	lines, positions := 0, token.NewFileSet()
	for _, path := range paths {
		file, err := parser.ParseFile(positions, path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, decl := range file.Decls {
			if f, ok := decl.(*ast.FuncDecl); ok && hasGenericReceiver(f) {
				lines += 1 + positions.Position(f.End()).Line - positions.Position(f.Pos()).Line
			}
		}
	}
	if lines == 0 || lines > limit {
		t.Errorf("the generic methods of package secret have %d lines, want 1 to %d; do the work in reloader", lines, limit)
	}
}

func hasGenericReceiver(f *ast.FuncDecl) bool {
	return f.Recv != nil && strings.Contains(types.ExprString(f.Recv.List[0].Type), "[")
}
