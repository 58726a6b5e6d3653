package protobuf

import (
	"fmt"
	"strings"
	"unicode"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"
)

// readDescriptor parses a FileDescriptorProto as generated code embeds it.
func readDescriptor(path string, data []byte) (*descriptorpb.FileDescriptorProto, error) {
	descriptor := &descriptorpb.FileDescriptorProto{}
	if proto.Unmarshal(data, descriptor) != nil {
		return nil, fmt.Errorf("%s is neither .proto text nor a FileDescriptorProto in base64", path)
	}
	descriptor.Name = &path
	resetJSONNames(descriptor.GetMessageType())
	return descriptor, nil
}

// resetJSONNames gives each field its default JSON name. Generated Python and Java code has none,
// and the compiler takes two absent names for a conflict. Weir itself uses no JSON names.
func resetJSONNames(messages []*descriptorpb.DescriptorProto) {
	for _, m := range messages {
		for _, f := range m.GetField() {
			f.JsonName = proto.String(defaultJSONName(f.GetName()))
		}
		resetJSONNames(m.GetNestedType())
	}
}

// defaultJSONName drops each underscore and capitalizes the letter after it.
func defaultJSONName(name string) string {
	var out strings.Builder
	previous := rune(0)
	for _, r := range name {
		switch {
		case r == '_':
		case previous == '_':
			out.WriteRune(unicode.ToUpper(r))
		default:
			out.WriteRune(r)
		}
		previous = r
	}
	return out.String()
}
