package args

import (
	"strings"

	"github.com/weirstream/weir/topology/verb"
)

// Around returns the texts that verb.Arg.Slice has removed from whole to get part. If part is no slice
// of it, suffix is the whole text.
func Around(whole, part verb.Arg) (prefix, suffix string) {
	characters := []rune(whole.Text)
	prefix = string(characters[:min(part.Offset, len(characters))])
	return prefix, strings.TrimPrefix(whole.Text, prefix+part.Text)
}
