package serde

// The functions in this file find the files that a schema file refers to. They ignore syntax errors
// and unknown names, which the parser of the format reports with their place. In each
// registry.Reference that they return, Subject is the path of the file.

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile/parser/fastscan"

	"github.com/weirstream/weir/internal/formats/schema/avro"
	"github.com/weirstream/weir/internal/formats/schema/registry"
)

// protobufReferences returns the files that a .proto file imports. It searches the directory of the
// root file, and one more directory above it for each part of the root's package name. For the
// package shop.v1 in protos/shop/v1, the search thus ends at protos. Imports below google/ and
// confluent/ need no file, because package protobuf has the standard ones built in. If such an
// import does have a file, the file is returned, except below google/protobuf/.
func (l *fileLoader) protobufReferences(path, text string) ([]registry.Reference, error) {
	scanned, _ := fastscan.Scan(path, strings.NewReader(text))
	if l.importDirs == nil {
		dir := filepath.Dir(l.root)
		for range strings.Count(scanned.PackageName, ".") + 2 {
			l.importDirs = append(l.importDirs, dir)
			dir = filepath.Join(dir, "..")
		}
	}
	var refs []registry.Reference
	for _, i := range scanned.Imports {
		if strings.HasPrefix(i.Path, "google/protobuf/") {
			continue
		}
		found := slices.IndexFunc(l.importDirs, func(dir string) bool {
			_, err := os.Stat(filepath.Join(dir, i.Path))
			return err == nil && filepath.IsLocal(i.Path)
		})
		switch {
		case found >= 0:
			refs = append(refs, registry.Reference{Name: i.Path, Subject: filepath.Join(l.importDirs[found], i.Path)})
		case !strings.HasPrefix(i.Path, "google/") && !strings.HasPrefix(i.Path, "confluent/"):
			return nil, fmt.Errorf("%s imports %s, which is not below any of the directories %s",
				path, i.Path, strings.Join(l.importDirs, ", "))
		}
	}
	return refs, nil
}

// jsonReferences returns each $ref that is a relative path.
func jsonReferences(path, text string) []registry.Reference {
	var root any
	_ = json.Unmarshal([]byte(text), &root)
	refs, ids := map[string]bool{}, map[string]bool{}
	collectRefs(root, refs, ids)
	var found []registry.Reference
	for _, name := range slices.Sorted(maps.Keys(refs)) {
		u, err := url.Parse(name)
		// These name no neighbouring file: the $id of a schema within this file, a URL, a reference
		// that is only a fragment, and an absolute path.
		if err != nil || ids[name] || u.Scheme != "" || u.Host != "" || u.Path == "" || strings.HasPrefix(u.Path, "/") {
			continue
		}
		if file := filepath.Join(filepath.Dir(path), u.Path); file != path {
			found = append(found, registry.Reference{Name: name, Subject: file})
		}
	}
	return found
}

// collectRefs adds each $ref below node to refs, without its fragment, and each $id to ids.
func collectRefs(node any, refs, ids map[string]bool) {
	switch node := node.(type) {
	case []any:
		for _, element := range node {
			collectRefs(element, refs, ids)
		}
	case map[string]any:
		if ref, ok := node["$ref"].(string); ok {
			name, _, _ := strings.Cut(ref, "#")
			refs[name] = true
		}
		if id, ok := node["$id"].(string); ok {
			ids[id] = true
		}
		for _, member := range node {
			collectRefs(member, refs, ids)
		}
	}
}

// avroReferences returns a reference for each type that text uses but does not define. It looks for
// the definitions in the .avsc files beside the root file.
func (l *fileLoader) avroReferences(path, text string) []registry.Reference {
	names := scanAvro(text)
	var refs []registry.Reference
	for _, name := range names.used {
		if slices.Contains(names.defined, name) {
			continue
		}
		if l.avroTypes == nil {
			l.avroTypes = avroTypesIn(filepath.Dir(l.root))
		}
		file := l.avroTypes[name]
		// A type without a file is left for the parser to report. A type may be used several times,
		// but needs only one reference.
		if file != "" && file != path &&
			!slices.ContainsFunc(refs, func(r registry.Reference) bool { return r.Name == name }) {
			refs = append(refs, registry.Reference{Name: name, Subject: file})
		}
	}
	return refs
}

// avroTypesIn returns the files in dir by the name of the first type that each defines.
func avroTypesIn(dir string) map[string]string {
	entries, _ := os.ReadDir(dir)
	entries = slices.DeleteFunc(entries, func(e os.DirEntry) bool { return filepath.Ext(e.Name()) != ".avsc" })
	files := map[string]string{}
	for _, e := range entries[:min(len(entries), registry.MaxReferences)] {
		path := filepath.Join(dir, e.Name())
		text, _ := readSchemaFile(path)
		if names := scanAvro(text); len(names.defined) > 0 && files[names.defined[0]] == "" {
			files[names.defined[0]] = path
		}
	}
	return files
}

// avroNames are the full names of the types that a schema defines and uses.
type avroNames struct{ defined, used []string }

var avroBuiltIns = []string{
	"null", "boolean", "int", "long", "float", "double", "bytes", "string", "record", "error", "enum",
	"array", "map", "fixed",
}

func scanAvro(text string) avroNames {
	var root any
	_ = json.Unmarshal([]byte(avro.WithoutComments(text)), &root)
	var names avroNames
	names.scan(root, "")
	return names
}

// scan collects the names in the JSON of an Avro type: a string names a type, an array is a union,
// and an object defines a type. namespace is that of the enclosing named type.
func (n *avroNames) scan(node any, namespace string) {
	switch node := node.(type) {
	case string:
		if !slices.Contains(avroBuiltIns, node) {
			n.used = append(n.used, avroFullName(node, namespace))
		}
	case []any:
		for _, branch := range node {
			n.scan(branch, namespace)
		}
	case map[string]any:
		namespace = n.define(node, namespace)
		for _, member := range []string{"type", "items", "values"} {
			n.scan(node[member], namespace)
		}
		fields, _ := node["fields"].([]any)
		for _, field := range fields {
			if field, ok := field.(map[string]any); ok {
				n.scan(field["type"], namespace)
			}
		}
	}
}

// define records the name of a named type, and returns the namespace within it.
func (n *avroNames) define(node map[string]any, namespace string) string {
	name, ok := node["name"].(string)
	if !ok {
		return namespace
	}
	if own, ok := node["namespace"].(string); ok {
		namespace = own
	}
	name = avroFullName(name, namespace)
	n.defined = append(n.defined, name)
	return name[:max(strings.LastIndexByte(name, '.'), 0)]
}

func avroFullName(name, namespace string) string {
	if namespace == "" || strings.Contains(name, ".") {
		return name
	}
	return namespace + "." + name
}
