// Package edit changes single fields of a value and keeps the others. It has the paths that name
// fields, the splicing of JSON text, and the shape and lineage of the edited values.
//
// An edit (verb.Edit) is one entry of an operator's set or drop. Its Value is nil for a drop. To
// splice is to copy JSON text and replace only the edited members. To mask a field is to set it to a
// value that hides the old one, such as its hash.
package edit

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/lazyjson"
)

// maxDepth limits the number of names in a path.
const maxDepth = 32

// Path names a field: a member of the value, then a member of that member, and so on.
type Path []string

var errPath = errors.New(`expected names with dots between them, such as customer.email, ` +
	`or value["a.b"] for a name with a dot; a path cannot lead into a list`)

// ParsePath reads a path such as customer.email or labels["app.kind"]. As in an expression,
// value.NAME is the field NAME. The word value alone is a field.
func ParsePath(text string) (Path, error) {
	var path Path
	for rest := "." + text; rest != ""; {
		name, size := nextName(rest)
		if size == 0 {
			return nil, fmt.Errorf("%q is not a path, %w", text, errPath)
		}
		path, rest = append(path, name), rest[size:]
	}
	if len(path) > 1 && path[0] == "value" {
		path = path[1:]
	}
	if len(path) > maxDepth {
		return nil, fmt.Errorf("the path has %d names, expected at most %d", len(path), maxDepth)
	}
	return path, nil
}

// nextName reads .NAME or ["NAME"] from the start of text. The size is 0 if neither is there.
func nextName(text string) (name string, size int) {
	if strings.HasPrefix(text, `["`) {
		end, err := lazyjson.Skip([]byte(text), 1)
		if err != nil || !strings.HasPrefix(text[end:], "]") || json.Unmarshal([]byte(text[1:end]), &name) != nil {
			return "", 0
		}
		return name, end + 1
	}
	name = text[1:]
	if end := strings.IndexAny(name, ".["); end >= 0 {
		name = name[:end]
	}
	if text[0] != '.' || !isPlain(name) {
		return "", 0
	}
	return name, 1 + len(name)
}

// isPlain reports whether a path can have name without quotes. A name that looks like a wildcard, an
// optional access or a list of names needs them, so that such a mistake cannot leave a field unmasked.
func isPlain(name string) bool {
	return name != "" && !strings.ContainsAny(name, `.[]"'*?,`) && name == strings.TrimSpace(name) &&
		name == strings.ToValidUTF8(name, "")
}

// String returns the text that ParsePath reads. Checkpoints store it.
func (p Path) String() string {
	var text []byte
	// A path cannot begin with a bracket, and ParsePath drops a leading "value.". In both cases the
	// text needs the prefix value.
	if len(p) > 0 && (!isPlain(p[0]) || p[0] == "value" && len(p) > 1) {
		text = []byte("value")
	}
	for _, name := range p {
		switch {
		case !isPlain(name):
			text = append(lazyjson.AppendQuoted(append(text, '['), []byte(name)), ']')
		case len(text) > 0:
			text = append(append(text, '.'), name...)
		default:
			text = append(text, name...)
		}
	}
	return string(text)
}

// Contains reports whether q is the field p or lies inside it. The empty path is the whole value.
func (p Path) Contains(q Path) bool { return len(p) <= len(q) && slices.Equal(p, q[:len(p)]) }

// Overlaps reports whether one of the paths contains the other.
func (p Path) Overlaps(q Path) bool { return p.Contains(q) || q.Contains(p) }
