package secret

import (
	"errors"
	"regexp"
	"strings"
)

// A setting may hold PEM text in place of the name of a file. Such a text travels as a pseudo-path,
// so that the code for files handles it too.

// inlineMark begins a result of Inline. No path has that character.
const inlineMark = "\x00"

// IsInline reports whether a path is a result of Inline.
func IsInline(path string) bool { return strings.HasPrefix(path, inlineMark) }

// Name returns a path for a message. It hides PEM text, and any other value that may be a secret.
func Name(path string) string {
	switch {
	case IsInline(path):
		return "the PEM text"
	case path != "" && !IsPath(path):
		return "a missing file"
	}
	return path
}

// pemBlock matches a block whose line breaks may have become spaces, as Kafka's clients permit.
var pemBlock = regexp.MustCompile(`(-----BEGIN [A-Z0-9 ]+-----)([A-Za-z0-9+/=\s]+)(-----END [A-Z0-9 ]+-----)`)

// Inline returns a path for which Read gives the PEM blocks of a text. Its error does not quote the text.
func Inline(text string) (string, error) {
	var lines []string
	for _, block := range pemBlock.FindAllStringSubmatch(text, -1) {
		// The three groups are the BEGIN line, the base64 and the END line.
		lines = append(lines, block[1], strings.Join(strings.Fields(block[2]), "\n"), block[3])
	}
	if lines == nil {
		return "", errors.New("the value is not PEM, expected base64 between -----BEGIN ...----- and -----END ...-----")
	}
	return inlineMark + strings.Join(lines, "\n"), nil
}
