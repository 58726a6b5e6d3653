package serde

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"unicode/utf8"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/avro"
	"github.com/weirstream/weir/internal/formats/schema/registry"
	"github.com/weirstream/weir/internal/formats/textfile"
)

// localSchema is a schema file with the files that it refers to.
type localSchema struct {
	draft
	schema schema.Schema
}

// fileLoader reads a schema file and the files that it refers to. It reuses the registry's types for
// them, so the Subject of a reference is the path of a file here.
type fileLoader struct {
	format format
	// root is the path of the file that the options name.
	root string
	// files holds the schemas that were read, by path.
	files map[string]registry.Schema
	// paths holds the file of each reference name.
	paths map[string]string
	// importDirs are the directories of Protobuf imports, and avroTypes holds the file of each
	// named Avro type. Both are computed once.
	importDirs []string
	avroTypes  map[string]string
}

// loadFile reads and parses the local schema of o, which is o.Text or else o.File with its
// references. It does not use the registry. Its error is an [*OptionError].
func loadFile(o Options) (*localSchema, error) {
	f, err := formatNamed(o.Format)
	if err != nil {
		return nil, err
	}
	if o.Text != "" {
		return loadText(f, o.Text)
	}

	l := &fileLoader{
		format: f, root: filepath.Clean(o.File), files: map[string]registry.Schema{}, paths: map[string]string{},
	}
	root, err := l.load(l.root)
	if err != nil {
		return nil, optionErrorf("file", "%v", err)
	}
	source, err := registry.Resolve(root, func(r registry.Reference) (registry.Schema, error) { return l.load(r.Subject) })
	if err != nil {
		return nil, optionErrorf("file", "%s: %v", o.File, err)
	}
	s, err := f.Parse(source)
	if err != nil {
		return nil, optionErrorf("file", "%s: %v", o.File, err)
	}
	return &localSchema{draft{root, l.files}, s}, nil
}

// loadText parses a schema that is written into the pipeline. It can have no references.
func loadText(f format, text string) (*localSchema, error) {
	root := registry.Schema{Text: text, Type: f.registryType}
	if f.name == Avro {
		root.Text = avro.WithoutComments(text)
	}

	source, err := registry.Resolve(root, nil) // root has no references
	if err != nil {
		return nil, optionErrorf("text", "%v", err)
	}
	s, err := f.Parse(source)
	if err != nil {
		return nil, optionErrorf("text", "%v", err)
	}
	return &localSchema{draft{root, nil}, s}, nil
}

// load reads one file and finds its direct references, without reading those. A reference's name
// becomes a subject in the registry, so one name must not stand for two files.
func (l *fileLoader) load(path string) (registry.Schema, error) {
	text, err := readSchemaFile(path)
	if err != nil {
		return registry.Schema{}, err
	}
	s := registry.Schema{Text: text, Type: l.format.registryType}
	switch l.format.name {
	case Avro:
		// A sink may register this text, and its consumers then parse it. Only Java's Avro parser
		// accepts comments, so they are removed.
		s.Text = avro.WithoutComments(text)
		s.References = l.avroReferences(path, text)
	case Protobuf:
		s.References, err = l.protobufReferences(path, text)
	case JSONSchema:
		s.References = jsonReferences(path, text)
	}
	for _, r := range s.References {
		if other, ok := l.paths[r.Name]; ok && other != r.Subject {
			return s, fmt.Errorf("the reference %s means both %s and %s, expected one file for each name",
				r.Name, other, r.Subject)
		}
		l.paths[r.Name] = r.Subject
	}
	l.files[path] = s
	return s, err
}

// readSchemaFile returns the text of a regular file as valid UTF-8, with LF line ends.
func readSchemaFile(path string) (string, error) {
	info, err := os.Stat(path)
	switch {
	case err != nil:
		return "", fmt.Errorf("the schema file cannot be read: %w", err)
	case !info.Mode().IsRegular():
		return "", fmt.Errorf("%s is not a regular file", path)
	case info.Size() > schema.MaxSchemaBytes:
		return "", fmt.Errorf("%s has more than %d bytes", path, schema.MaxSchemaBytes)
	}
	text, err := textfile.Read(path, schema.MaxSchemaBytes)
	if err != nil {
		return "", fmt.Errorf("the schema file cannot be read: %w", err)
	}
	if text, err = textfile.Decode(text); err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	line := 0
	for part := range bytes.Lines(text) {
		line++
		if !utf8.Valid(part) {
			return "", fmt.Errorf("%s: line %d is not valid UTF-8; save the file as UTF-8", path, line)
		}
	}
	return string(text), nil
}
