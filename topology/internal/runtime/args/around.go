package args

import (
	"strings"

	"github.com/weirstream/weir/topology/verb"
)

// Around returns the text before and after part, an argument that verb.Arg.Slice has cut out of
// whole. For amount in sum(amount), that is "sum(" and ")". If part is no slice of whole, suffix is
// the whole text.
func Around(whole, part verb.Arg) (prefix, suffix string) {
	characters := []rune(whole.Text)
	prefix = string(characters[:min(part.Offset, len(characters))])
	return prefix, strings.TrimPrefix(whole.Text, prefix+part.Text)
}
