package pipelinetest

import (
	"bytes"
	"encoding/json"
	"math/big"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/internal/formats/lazyjson"
)

var jsonNumber = regexp.MustCompile(`^(-?)(0|[1-9][0-9]*)(?:\.([0-9]+))?(?:[eE]([-+]?[0-9]+))?$`)

// appendJSON appends a YAML value as JSON. Numbers keep their digits, and fields their order.
func (d *document) appendJSON(dst []byte, n *yaml.Node) []byte {
	n = resolve(n)
	switch n.Kind {
	case yaml.MappingNode:
		dst = append(dst, '{')
		for _, e := range d.entries(n, "a value") {
			dst = append(d.appendJSON(append(lazyjson.AppendQuoted(dst, []byte(e.name)), ':'), e.value), ',')
		}
		return append(bytes.TrimSuffix(dst, []byte(",")), '}')
	case yaml.SequenceNode:
		dst = append(dst, '[')
		for _, item := range n.Content {
			dst = append(d.appendJSON(dst, item), ',')
		}
		return append(bytes.TrimSuffix(dst, []byte(",")), ']')
	default:
		return d.appendScalar(dst, n)
	}
}

// appendScalar appends a YAML scalar as JSON. A number that only YAML knows, such as 0x1F, is a
// fault. Style 0 means that the scalar has no quotes.
func (d *document) appendScalar(dst []byte, n *yaml.Node) []byte {
	numeric := n.Tag == "!!int" || n.Tag == "!!float"
	switch {
	case n.Tag == nullTag:
		return append(dst, "null"...)
	case n.Tag == "!!bool":
		return strconv.AppendBool(dst, strings.EqualFold(n.Value, "true"))
	// The YAML parser tags an unquoted 1e999 as a string, although it is a valid JSON number.
	case (numeric || n.Style == 0) && jsonNumber.MatchString(n.Value):
		return append(dst, n.Value...)
	case numeric:
		d.fault(n.Line, "%s is not a JSON number; write it like 7, -0.5 or 1e3, or quote it to make it a string",
			quote(n.Value))
	}
	return lazyjson.AppendQuoted(dst, []byte(n.Value))
}

// jsonNode returns JSON as a YAML value in flow style. It returns nil if the text is not JSON, or if
// a test file could not hold the result.
func jsonNode(text []byte) *yaml.Node {
	if !utf8.Valid(text) || !json.Valid(text) {
		return nil
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	return readNode(decoder, 0)
}

// maxValueDepth leaves room for the levels of the file around a value.
const maxValueDepth = maxDepth - 16

// readNode reads the next JSON value as a YAML node. It returns nil if the value is invalid, is
// nested too deeply, or repeats the name of a member.
func readNode(decoder *json.Decoder, depth int) *yaml.Node {
	token, err := decoder.Token()
	if err != nil || depth > maxValueDepth {
		return nil
	}
	switch t := token.(type) {
	case json.Delim:
		return readCollection(decoder, t == '{', depth)
	case string:
		return stringNode(t)
	case json.Number:
		return plainNode(t.String())
	case bool:
		return plainNode(strconv.FormatBool(t))
	}
	return plainNode("null")
}

// readCollection reads an object or a list after its opening bracket. It returns nil if a member's
// name repeats, which a test file cannot express.
func readCollection(decoder *json.Decoder, object bool, depth int) *yaml.Node {
	n, seen := &yaml.Node{Kind: yaml.SequenceNode, Style: yaml.FlowStyle}, map[string]bool{}
	if object {
		n.Kind = yaml.MappingNode
	}
	for decoder.More() {
		child := readNode(decoder, depth+1)
		if child == nil {
			return nil
		}
		if object && len(n.Content)%2 == 0 {
			if seen[child.Value] {
				return nil
			}
			seen[child.Value] = true
		}
		n.Content = append(n.Content, child)
	}
	if _, err := decoder.Token(); err != nil {
		return nil
	}
	return n
}

func plainNode(text string) *yaml.Node { return &yaml.Node{Kind: yaml.ScalarNode, Value: text} }

var plainString = regexp.MustCompile(`^[\pL/_][\pL0-9/_. -]*$`)

// stringNode returns a string, in double quotes unless it has only harmless characters.
func stringNode(text string) *yaml.Node {
	n := &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: text}
	if !plainString.MatchString(text) {
		n.Style = yaml.DoubleQuotedStyle
	}
	return n
}

// canonicalJSON returns a text that is the same for equal JSON values, or "" if jsonNode returns nil.
func canonicalJSON(text []byte) string {
	if n := jsonNode(text); n != nil {
		return canonical(n)
	}
	return ""
}

// canonical returns a text that is the same for equal values. n is a result of jsonNode, in which
// only strings have a tag. The order of an object's members and the spelling of a number make no
// difference.
func canonical(n *yaml.Node) string {
	var parts []string
	switch {
	case n.Kind == yaml.MappingNode:
		for pair := range slices.Chunk(n.Content, 2) {
			parts = append(parts, canonical(pair[0])+":"+canonical(pair[1]))
		}
		slices.Sort(parts)
		return "{" + strings.Join(parts, ",") + "}"
	case n.Kind == yaml.SequenceNode:
		for _, item := range n.Content {
			parts = append(parts, canonical(item))
		}
		return "[" + strings.Join(parts, ",") + "]"
	case n.Tag != "":
		return strconv.Quote(n.Value)
	}
	return canonicalNumber(n.Value)
}

// canonicalNumber returns the significant digits and the exponent of a number. Text that is not a
// number, such as true or null, is returned unchanged.
func canonicalNumber(text string) string {
	m := jsonNumber.FindStringSubmatch(text)
	if m == nil {
		return text
	}
	// m[1] is the sign, m[2] and m[3] are the digits before and after the point, and m[4] is the
	// exponent.
	all := strings.TrimLeft(m[2]+m[3], "0")
	digits := strings.TrimRight(all, "0")
	if digits == "" {
		return "0"
	}
	exponent := big.NewInt(int64(len(all) - len(digits) - len(m[3])))
	if given, ok := new(big.Int).SetString(m[4], 10); ok {
		exponent.Add(exponent, given)
	}
	return m[1] + digits + "e" + exponent.String()
}
