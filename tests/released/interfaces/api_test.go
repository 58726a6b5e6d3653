package interfaces

import (
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"regexp"
	"strings"
	"testing"
)

// userPackage matches a row of the table in docs/reference/versions.md, and captures its import path.
var userPackage = regexp.MustCompile("(?m)^\\| `(github.com/weirstream/weir[\\w/]*)` \\|")

func TestTheGoPackagesForUsersAreKept(t *testing.T) {
	var paths []string
	for _, m := range userPackage.FindAllStringSubmatch(page(t, "versions.md"), -1) {
		paths = append(paths, m[1])
	}

	current, compiled := surface{}, compiledPackages(t, paths)
	for _, path := range paths {
		pkg, err := compiled.Import(path)
		must(t, err)
		for _, name := range pkg.Scope().Names() {
			if object := pkg.Scope().Lookup(name); object.Exported() {
				current.addGoObject(pkg.Name()+"."+name, object)
			}
		}
	}
	requireKept(t, apiFile, current)
}

// compiledPackages returns an importer for some packages of the working tree.
func compiledPackages(t *testing.T, paths []string) types.Importer {
	list := []string{"-C", root, "list", "-buildvcs=false", "-export", "-f", "{{.ImportPath}} {{.Export}}"}
	files := map[string]string{}
	for _, line := range lines(string(output(t, "go", append(list, paths...)...))) {
		path, file, _ := strings.Cut(line, " ")
		files[path] = file
	}
	return importer.ForCompiler(token.NewFileSet(), "gc",
		func(path string) (io.ReadCloser, error) { return os.Open(files[path]) })
}

// addGoObject adds a name with its type. For a type, it also adds the exported fields and methods.
func (s surface) addGoObject(name string, object types.Object) {
	if _, isType := object.(*types.TypeName); !isType {
		s.add("%s %s", name, spell(object.Type()))
		return
	}

	switch underlying := object.Type().Underlying().(type) {
	case *types.Struct:
		s.add("%s is a struct", name)
		for field := range underlying.Fields() {
			if field.Exported() {
				s.addGoObject(name+"."+field.Name(), field)
			}
		}
	case *types.Interface: // a further method breaks an implementation too
		s.add("%s is an interface with %d methods", name, underlying.NumMethods())
	default:
		s.add("%s is %s", name, spell(underlying))
	}

	for _, receiver := range []types.Type{object.Type(), types.NewPointer(object.Type())} {
		for method := range types.NewMethodSet(receiver).Methods() {
			if method.Obj().Exported() {
				s.addGoObject(name+"."+method.Obj().Name(), method.Obj())
			}
		}
	}
}

// spell returns a type without what may change freely: the paths of packages, and the names of a
// function's parameters.
func spell(t types.Type) string {
	if f, ok := t.(*types.Signature); ok && f.TypeParams() == nil {
		t = types.NewSignatureType(nil, nil, nil, unnamed(f.Params()), unnamed(f.Results()), f.Variadic())
	}
	return types.TypeString(t, (*types.Package).Name)
}

func unnamed(named *types.Tuple) *types.Tuple {
	var list []*types.Var
	for v := range named.Variables() {
		list = append(list, types.NewParam(token.NoPos, nil, "", v.Type()))
	}
	return types.NewTuple(list...)
}
