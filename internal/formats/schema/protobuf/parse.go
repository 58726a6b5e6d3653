package protobuf

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"text/scanner"

	"github.com/bufbuild/protocompile"
	"github.com/bufbuild/protocompile/linker"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/weirstream/weir/internal/formats/schema"
)

// Format reads .proto text, and a FileDescriptorProto in base64.
var Format schema.Format = format{}

type format struct{}

const (
	// unnamed is the path of a schema that no other schema imports.
	unnamed = "schema.proto"
	// maxTextDepth bounds the nesting of .proto text, over which the compiler recurses.
	maxTextDepth = 200
)

// Parse implements schema.Format.
func (format) Parse(source schema.Source) (schema.Schema, error) {
	texts, size := map[string]string{}, len(source.Text)
	for _, r := range source.References {
		size += len(r.Text)
		// Ignore a reference to a file that protocompile has built in. It needs its own version of
		// descriptor.proto, and the other google/protobuf files are the same everywhere.
		if !isBuiltIn(r.Name) {
			texts[r.Name] = r.Text
		}
	}
	if size > schema.MaxSchemaBytes {
		return nil, fmt.Errorf("the schema and its references have more than %d bytes", schema.MaxSchemaBytes)
	}
	name := source.Name
	if name == "" {
		name = unnamed
	}
	// The schema needs a path that none of its references has.
	for _, taken := texts[name]; taken; _, taken = texts[name] {
		name = "_" + name
	}
	texts[name] = source.Text
	f, err := compile(name, texts)
	if err != nil {
		return nil, err
	}
	return f, nil
}

// compile compiles and links the file called name. texts holds that file and its references by path.
// An import that texts lacks is taken from standardFiles, or from the compiler's own files.
func compile(name string, texts map[string]string) (*file, error) {
	root := &file{}
	resolve := func(path string) (protocompile.SearchResult, error) {
		text, ok := texts[path]
		if !ok {
			text, ok = standardText(path)
		}
		if !ok {
			return protocompile.SearchResult{}, fmt.Errorf("the import %q is not among the references of the schema", path)
		}
		parsed, err := read(path, text)
		switch {
		case err != nil:
			return protocompile.SearchResult{}, err
		case parsed.AST() == nil:
			// The file is a descriptor, or text that declares the entry messages of its maps explicitly;
			// see readText. Those then count in message indexes; see file.counted.
			if path == name {
				root.hasEntries = true
			}
			return protocompile.SearchResult{Proto: parsed.FileDescriptorProto()}, nil
		}
		return protocompile.SearchResult{ParseResult: parsed}, nil
	}
	compiler := protocompile.Compiler{
		Resolver:       protocompile.WithStandardImports(protocompile.ResolverFunc(resolve)),
		MaxParallelism: 1,
	}
	files, err := compiler.Compile(context.Background(), name)
	// protocompile wraps a syntax error in a prefix. Return only the error with its position.
	if positioned, ok := errors.AsType[reporter.ErrorWithPos](err); ok {
		return nil, positioned
	}
	if err != nil {
		return nil, err
	}
	root.descriptor = files[0]
	return root, validate(files[0], map[string]bool{})
}

// validate checks a file and its imports. The compiler trusts a descriptor that it has not parsed
// from text, even one that uses a field number twice.
func validate(f linker.File, seen map[string]bool) error {
	compiled, ok := f.(linker.Result)
	if !ok || seen[f.Path()] {
		return nil
	}
	seen[f.Path()] = true
	for _, path := range compiled.FileDescriptorProto().GetDependency() {
		if err := validate(f.FindImportByPath(path), seen); err != nil {
			return err
		}
	}
	if _, err := protodesc.NewFile(compiled.FileDescriptorProto(), linker.ResolverFromFile(f)); err != nil {
		return fmt.Errorf("%s: %w", f.Path(), err)
	}
	return nil
}

// read parses one file without its imports.
func read(path, text string) (parser.Result, error) {
	if len(text) > schema.MaxSchemaBytes {
		return nil, fmt.Errorf("%s has more than %d bytes", path, schema.MaxSchemaBytes)
	}
	// Every declaration has a semicolon or a brace, which base64 lacks.
	if data, err := base64.StdEncoding.DecodeString(strings.TrimSpace(text)); err == nil && len(data) > 0 {
		descriptor, err := readDescriptor(path, data)
		if err != nil {
			return nil, err
		}
		return parser.ResultWithoutAST(descriptor), nil
	}
	if err := checkNesting(text); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return readText(path, text)
}

var confluentOption = regexp.MustCompile(`\((confluent\.\w+_meta)\)`)

// readText is more lenient than protoc, for text from Confluent's registry. In place of map<K, V>,
// the text may declare the map's entry message itself, with the option map_entry. It may also use
// Confluent's options without importing them. readText makes their names absolute, because in a
// package such as io.confluent.shop, confluent.field_meta would resolve to io.confluent.field_meta.
func readText(path, text string) (parser.Result, error) {
	if confluentOption.MatchString(text) {
		text = confluentOption.ReplaceAllString(text, "(.$1)")
		if !strings.Contains(text, metaPath) {
			text += "\nimport \"" + metaPath + "\";"
		}
	}
	tree, err := parser.Parse(path, strings.NewReader(text), reporter.NewHandler(nil))
	if err != nil {
		return nil, err
	}
	parsed, err := parser.ResultFromAST(tree, true, reporter.NewHandler(nil))
	if err == nil {
		return parsed, nil
	}
	// The parser's validation refuses spelled-out map entries. Parse again without it, and keep the
	// first error unless the text has such entries.
	parsed, lenientErr := parser.ResultFromAST(tree, false, reporter.NewHandler(nil))
	if lenientErr != nil || !markMapEntries(parsed.FileDescriptorProto().GetMessageType()) {
		return nil, err
	}
	return parser.ResultWithoutAST(parsed.FileDescriptorProto()), nil
}

// markMapEntries interprets the option map_entry, and reports whether a message had it.
func markMapEntries(messages []*descriptorpb.DescriptorProto) (found bool) {
	for _, m := range messages {
		for i, o := range m.GetOptions().GetUninterpretedOption() {
			if name := o.GetName()[0]; name.GetNamePart() == "map_entry" && !name.GetIsExtension() {
				m.Options.MapEntry = proto.Bool(o.GetIdentifierValue() == "true")
				m.Options.UninterpretedOption = slices.Delete(m.Options.UninterpretedOption, i, i+1)
				found = true
				break
			}
		}
		found = markMapEntries(m.GetNestedType()) || found
	}
	return found
}

// checkNesting bounds the brackets that are open at once, and the parts of a dotted name.
func checkNesting(text string) error {
	var s scanner.Scanner
	s.Init(strings.NewReader(text))
	s.Mode &^= scanner.ScanRawStrings
	s.Error = func(*scanner.Scanner, string) {} // The parser reports mistakes.
	brackets, dots := 0, 0
	for token := s.Scan(); token != scanner.EOF; token = s.Scan() {
		switch token {
		case '{', '<':
			brackets++
		case '}', '>':
			brackets--
		case '.':
			dots++
		case '=', ';', ':', ',':
			dots = 0
		}
		if max(brackets, dots) > maxTextDepth {
			return fmt.Errorf("line %d is nested more than %d levels deep", s.Line, maxTextDepth)
		}
	}
	return nil
}
