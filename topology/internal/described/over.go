package described

import (
	"strings"

	"github.com/weirstream/weir/topology/internal/blueprint"
)

// FieldsOfOver is FieldsOf for the built-in verb over. A program's own verb may have the same name
// and the same description, so the caller must tell them apart.
func FieldsOfOver(o *blueprint.OperatorBlueprint) Fields {
	does := Computation(o)
	sections := splitOutside(strings.TrimPrefix(does, "over "), "; ")
	f := Fields{Formulas: map[string]string{}, Rest: "over"}
	if sections == nil || !f.addSelected(splitOutside(sections[0], ", ")) {
		return Fields{Rest: does}
	}
	f.Rest += "; " + strings.Join(sections[1:], "; ")
	return f
}
