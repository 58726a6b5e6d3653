package pipelinetest

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/internal/report/clip"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
)

// This file turns received records into the YAML of a test file, for diffs and for --update. It is
// the reverse of record.go.

// recordNode returns r as a test file lists it. The parameter like is the expected record. The
// result includes the timestamp, the partition and each header only if that record has them, so
// that it checks no more than the user wrote. start is the start of the test, for a relative
// timestamp.
func recordNode(r *record.Record, o *output, like *expected, start int64) *yaml.Node {
	n := &yaml.Node{Kind: yaml.MappingNode, Style: yaml.FlowStyle}
	if r.Key != nil {
		suffix, key := bytesNode(r.Key)
		add(n, "key"+suffix, key)
	}
	suffix, v := valueNode(r.Value, o.formats)
	add(n, "value"+suffix, v)
	if like.timestamp != nil {
		add(n, "timestamp", timeNode(r.Timestamp, like.timestamp.relative, start))
	}
	if like.partition != nil {
		add(n, "partition", plainNode(strconv.Itoa(int(r.Partition))))
	}
	addHeaders(n, r.Headers, like.headers)
	return n
}

func add(mapping *yaml.Node, name string, v *yaml.Node) {
	mapping.Content = append(mapping.Content, stringNode(name), v)
}

// bytesNode returns bytes as text if possible, and otherwise as base64. suffix is then "_base64",
// for a YAML key such as key_base64.
func bytesNode(b []byte) (suffix string, n *yaml.Node) {
	switch {
	case b == nil:
		return "", plainNode("null")
	case utf8.Valid(b) && !bytes.Contains(b, []byte{0}):
		return "", stringNode(string(b))
	}
	return "_base64", stringNode(base64.StdEncoding.EncodeToString(b))
}

// valueNode returns a value as a test file lists it. suffix turns the YAML key "value" into
// value_text or value_base64, or is empty. formats are those that the topic may have. Among several
// formats, eight bytes count as an int64 only if the first is zero, which is unlikely in text. Text
// gets the suffix _text where a plain value would be read back as JSON or as a number.
func valueNode(b []byte, formats []format.Format) (suffix string, n *yaml.Node) {
	isJSON := slices.Contains(formats, format.JSON)
	// In a test file, null is a tombstone. The JSON text null must therefore be written as text.
	if n := jsonNode(b); isJSON && n != nil && canonical(n) != "null" {
		return "", n
	}
	suffix, n = bytesNode(b)
	onlyInt := !slices.ContainsFunc(formats, func(f format.Format) bool { return f != format.Int64 })
	switch {
	case len(b) == 8 && (onlyInt || b[0] == 0 && slices.Contains(formats, format.Int64)):
		return "", plainNode(strconv.FormatInt(int64(binary.BigEndian.Uint64(b)), 10)) //nolint:gosec // two's complement
	case b != nil && suffix == "" && (isJSON || onlyInt):
		return "_text", n
	}
	return suffix, n
}

// timeNode returns a time, given in milliseconds since the epoch, as a test file lists it. With
// relative, a time near start becomes an offset such as +5s.
func timeNode(ms int64, relative bool, start int64) *yaml.Node {
	offset := ms - start
	switch near := max(offset, -offset) < maxWait.Milliseconds(); {
	case relative && near && offset >= 0:
		return plainNode("+" + duration.Format(time.Duration(offset)*time.Millisecond))
	case relative && near:
		return plainNode(duration.Format(time.Duration(offset) * time.Millisecond))
	case ms < 0 || ms > record.MaxTime:
		return plainNode(strconv.FormatInt(ms, 10))
	}
	return stringNode(time.UnixMilli(ms).UTC().Format(time.RFC3339Nano))
}

// addHeaders adds those headers whose names occur among the expected ones (like). It writes a list
// if a name repeats.
func addHeaders(n *yaml.Node, headers, like []record.Header) {
	for _, form := range []string{"", "_base64"} {
		mapping, list := &yaml.Node{Kind: yaml.MappingNode}, &yaml.Node{Kind: yaml.SequenceNode}
		names := map[string]bool{}
		for _, h := range headers {
			suffix, v := bytesNode(h.Value)
			if suffix == form && slices.ContainsFunc(like, func(l record.Header) bool { return bytes.Equal(l.Key, h.Key) }) {
				name := strings.ToValidUTF8(string(h.Key), "\ufffd")
				add(mapping, name, v)
				list.Content = append(list.Content, &yaml.Node{Kind: yaml.MappingNode, Content: []*yaml.Node{stringNode(name), v}})
				names[name] = true
			}
		}
		if len(names) < len(list.Content) {
			add(n, "headers"+form, list)
		} else if len(names) > 0 {
			add(n, "headers"+form, mapping)
		}
	}
}

// encode returns n as YAML.
func encode(n *yaml.Node) (string, error) {
	var b strings.Builder
	encoder := yaml.NewEncoder(&b)
	encoder.SetIndent(2)
	if err := encoder.Encode(n); err != nil {
		return "", err
	}
	err := encoder.Close()
	return strings.TrimSuffix(b.String(), "\n"), err
}

// flow returns a copy of n in flow style, without aliases and comments.
func flow(n *yaml.Node) *yaml.Node {
	n = resolve(n)
	if n.Kind == yaml.ScalarNode {
		// YAML takes an unquoted 1e999 for a string. A test file reads it as a number, so it must
		// not get quotes.
		if n.Tag == "!!str" && (n.Style != 0 || !jsonNumber.MatchString(n.Value)) {
			return stringNode(n.Value)
		}
		if isNull(n) {
			return plainNode("null")
		}
		return plainNode(n.Value)
	}
	own := &yaml.Node{Kind: n.Kind, Style: yaml.FlowStyle}
	for _, child := range n.Content {
		own.Content = append(own.Content, flow(child))
	}
	return own
}

func flowText(n *yaml.Node) string {
	text, err := encode(flow(n))
	if err != nil {
		return err.Error()
	}
	return text
}

func clipped(line string) string { return printable(clip.Middle(line, 2000)) }

// oneLine returns a record for a diff.
func oneLine(n *yaml.Node) string { return clipped(flowText(n)) }
