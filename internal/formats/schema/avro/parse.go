package avro

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/logical"
)

type object = map[string]any

// parser builds the nodes of a schema and its references, which are the other schemas whose types
// it uses. The text of each one is called a document. It does not restrict the characters of names,
// because writers and registries differ in what they allow.
type parser struct {
	// named has the named types of all documents so far, by their full names. The root of a
	// referenced document is also there under the name of the reference.
	named map[string]*node
	// defined has the names that the current document defines. Defining a name twice is an error
	// only within one document, because two documents may both contain the definition of a type.
	defined  map[string]bool
	defaults *defaults
}

// parse returns the root of a schema. It reads the references first, so that their types are known.
// It converts the defaults last, because they need complete types.
func parse(source schema.Source) (*node, error) {
	size := len(source.Text)
	for _, r := range source.References {
		size += len(r.Text)
	}
	if size > schema.MaxSchemaBytes {
		return nil, fmt.Errorf("it has %d bytes with its references, and the limit is %d", size, schema.MaxSchemaBytes)
	}
	p := parser{named: map[string]*node{}, defaults: newDefaults()}
	for _, r := range source.References {
		n, err := p.document(r.Text)
		if err != nil {
			return nil, fmt.Errorf("reference %s: %w", r.Name, err)
		}
		if p.named[r.Name] == nil {
			p.named[r.Name] = n
		}
	}
	root, err := p.document(source.Text)
	if err != nil {
		return nil, err
	}
	return root, p.defaults.encodeAll()
}

// document parses the text of one schema, which may have comments and a byte order mark.
func (p *parser) document(text string) (*node, error) {
	text = WithoutComments(strings.TrimPrefix(text, "\ufeff"))
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	var tree any
	if err := decoder.Decode(&tree); err != nil {
		line := ""
		if syntax := (*json.SyntaxError)(nil); errors.As(err, &syntax) {
			line = fmt.Sprintf(" in line %d", 1+strings.Count(text[:min(int(syntax.Offset), len(text))], "\n"))
		}
		return nil, fmt.Errorf("not JSON%s: %w", line, err)
	}
	if strings.TrimSpace(text[decoder.InputOffset():]) != "" {
		return nil, fmt.Errorf("more text follows the schema at byte %d", decoder.InputOffset())
	}
	p.defined = map[string]bool{}
	return p.node(tree, "")
}

func (p *parser) node(tree any, namespace string) (*node, error) {
	switch tree := tree.(type) {
	case string:
		return p.reference(tree, namespace)
	case []any:
		return p.union(tree, namespace)
	case object:
		return p.definition(tree, namespace)
	case nil:
		return nil, errors.New(`a type is missing; the type null is written "null"`)
	}
	return nil, fmt.Errorf("expected a type, found %v", tree)
}

// primitive returns nil if name is not that of a primitive type.
func primitive(name string) *node {
	// widths has the size in bytes of each primitive, in the order of kindNames.
	widths := [...]int{0, 1, variableWidth, variableWidth, 4, 8, variableWidth, variableWidth}
	if k := slices.Index(kindNames[:len(widths)], name); k >= 0 {
		return &node{kind: kind(k), width: widths[k]}
	}
	return nil
}

// reference resolves the name of a type: as a primitive, then within namespace, and then as it is.
func (p *parser) reference(name, namespace string) (*node, error) {
	for _, n := range []*node{primitive(name), p.named[fullName(name, namespace)], p.named[name]} {
		if n != nil {
			return n, nil
		}
	}
	return nil, fmt.Errorf("unknown type %q: define it before its first use, or add a reference to its schema", name)
}

// union parses a union. Avro forbids nested unions, and two branches of one kind unless their names
// differ.
func (p *parser) union(branches []any, namespace string) (*node, error) {
	type identity struct {
		kind kind
		name string
	}
	n, seen := &node{kind: kindUnion, width: variableWidth}, map[identity]bool{}
	for _, tree := range branches {
		b, err := p.node(tree, namespace)
		switch {
		case err != nil:
			return nil, err
		case b.kind == kindUnion:
			return nil, errors.New("a union cannot be a branch of a union")
		case seen[identity{b.kind, b.name}]:
			return nil, fmt.Errorf("a union has two branches of type %s", strings.TrimSpace(kindNames[b.kind]+" "+b.name))
		}
		seen[identity{b.kind, b.name}] = true
		n.branches = append(n.branches, b)
	}
	return n, nil
}

// definition parses a type that is written as a JSON object, with its logical type. If the
// attribute "type" is itself a schema or the name of a defined type, the other attributes are
// ignored.
func (p *parser) definition(attributes object, namespace string) (n *node, err error) {
	name, _ := attributes["type"].(string)
	switch name {
	case "record", "error":
		n, err = p.record(attributes, namespace)
	case "enum":
		n, err = p.enum(attributes, namespace)
	case "fixed":
		n, err = p.fixed(attributes, namespace)
	case "array":
		return p.collection(kindArray, attributes, "items", namespace)
	case "map":
		return p.collection(kindMap, attributes, "values", namespace)
	default:
		if n = primitive(name); n == nil {
			return p.node(attributes["type"], namespace)
		}
	}
	if err != nil {
		return nil, err
	}
	n.annotation = annotationOf(n, attributes)
	n.zoned = n.kind == kindString && attributes["connect.name"] == logical.ZonedTimestamp
	inConnect := connectAnnotation(n, attributes).logical
	n.connect = inConnect == logicalDate || inConnect == logicalTimestamp
	return n, nil
}

func (p *parser) collection(k kind, attributes object, key, namespace string) (*node, error) {
	if attributes[key] == nil {
		return nil, fmt.Errorf("the %s has no %q", kindNames[k], key)
	}
	element, err := p.node(attributes[key], namespace)
	return &node{kind: k, width: variableWidth, element: element}, err
}

// define makes a named type known before its body is parsed, so that the body can refer to it.
func (p *parser) define(k kind, attributes object, namespace string) (*node, error) {
	name, _ := attributes["name"].(string)
	if shortName(name) == "" {
		return nil, fmt.Errorf(`the %s has no "name"`, kindNames[k])
	}
	if own, ok := attributes["namespace"].(string); ok {
		namespace = own
	}
	n := &node{kind: k, name: fullName(name, namespace), width: variableWidth, positions: map[string]int{}}
	if p.defined[n.name] || primitive(n.name) != nil {
		return nil, fmt.Errorf("the type %s is defined twice", n.name)
	}
	for _, alias := range aliasesOf(attributes) {
		n.aliases = append(n.aliases, fullName(alias, namespaceOf(n.name)))
	}
	p.defined[n.name], p.named[n.name] = true, n
	return n, nil
}

func aliasesOf(attributes object) (aliases []string) {
	list, _ := attributes["aliases"].([]any)
	for _, alias := range list {
		if alias, ok := alias.(string); ok {
			aliases = append(aliases, alias)
		}
	}
	return aliases
}

func (p *parser) fixed(attributes object, namespace string) (*node, error) {
	n, err := p.define(kindFixed, attributes, namespace)
	if err != nil {
		return nil, err
	}
	size, ok := intAttribute(attributes["size"])
	if !ok || attributes["size"] == nil || size < 0 || size > schema.MaxDecodedBytes {
		return nil, fmt.Errorf(`fixed %s needs a "size" between 0 and %d`, n.name, schema.MaxDecodedBytes)
	}
	n.width = size
	return n, nil
}

// enum parses an enum. A default that is none of its symbols is ignored.
func (p *parser) enum(attributes object, namespace string) (*node, error) {
	n, err := p.define(kindEnum, attributes, namespace)
	if err != nil {
		return nil, err
	}
	symbols, ok := attributes["symbols"].([]any)
	if !ok {
		return nil, fmt.Errorf(`enum %s has no list of "symbols"`, n.name)
	}
	for i, tree := range symbols {
		symbol, _ := tree.(string)
		if _, repeated := n.positions[symbol]; repeated || symbol == "" {
			return nil, fmt.Errorf("symbol %d of enum %s is repeated or is not a name", i+1, n.name)
		}
		n.symbols, n.positions[symbol] = append(n.symbols, symbol), i
	}
	if symbol, _ := attributes["default"].(string); slices.Contains(n.symbols, symbol) {
		n.defaultSymbol = symbol
	}
	return n, nil
}

func (p *parser) record(attributes object, namespace string) (*node, error) {
	n, err := p.define(kindRecord, attributes, namespace)
	if err != nil {
		return nil, err
	}
	fields, ok := attributes["fields"].([]any)
	if !ok {
		return nil, fmt.Errorf(`record %s has no list of "fields"`, n.name)
	}
	for _, tree := range fields {
		attributes, _ := tree.(object)
		if err := p.addField(n, attributes); err != nil {
			return nil, err
		}
	}
	n.width = widthOf(n.fields)
	return n, nil
}

// addField parses a field and appends it to record. Its default value is queued, and
// defaults.encodeAll converts it once all types are complete.
func (p *parser) addField(record *node, attributes object) error {
	name, _ := attributes["name"].(string)
	if name == "" {
		return fmt.Errorf(`field %d of record %s has no "name"`, len(record.fields)+1, record.name)
	}
	if record.field(name) != nil {
		return fmt.Errorf("record %s has two fields called %s", record.name, name)
	}
	typ, err := p.node(attributes["type"], namespaceOf(record.name))
	if err != nil {
		return within(name, err)
	}
	f := &field{name: name, aliases: aliasesOf(attributes), typ: typ}
	if value, ok := attributes["default"]; ok {
		p.defaults.add(f, value)
	}
	record.positions[name] = len(record.fields)
	record.fields = append(record.fields, f)
	if typ.width != 0 {
		record.encoded = append(record.encoded, typ)
	}
	return nil
}

// widthOf returns the size in bytes of every record with these fields. It returns variableWidth if
// the size varies, or exceeds schema.MaxDecodedBytes.
func widthOf(fields []*field) (width int) {
	for _, f := range fields {
		width += f.typ.width
		if f.typ.width == variableWidth || width > schema.MaxDecodedBytes {
			return variableWidth
		}
	}
	return width
}
