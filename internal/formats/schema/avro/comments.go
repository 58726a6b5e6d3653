package avro

import "strings"

// WithoutComments returns the text of a schema with spaces in place of the // and /* */ comments
// that Avro's Java parser accepts. Lines and offsets stay the same. A comment without an end stays,
// so that the parser reports it.
func WithoutComments(text string) string {
	out := []byte(text)
	inString := false
	for at := 0; at < len(text); at++ {
		switch c := text[at]; {
		case inString && c == '\\':
			at++
		case c == '"':
			inString = !inString
		case !inString && c == '/':
			size := commentSize(text[at:])
			if size == 0 {
				return string(out)
			}
			for i := at; i < at+size; i++ {
				if out[i] != '\n' {
					out[i] = ' '
				}
			}
			at += size - 1
		}
	}
	return string(out)
}

// commentSize returns the size of the comment at the start of text, or 0 if there is none.
func commentSize(text string) int {
	if strings.HasPrefix(text, "//") {
		if end := strings.IndexAny(text, "\r\n"); end >= 0 {
			return end
		}
		return len(text)
	}
	if rest, ok := strings.CutPrefix(text, "/*"); ok {
		if end := strings.Index(rest, "*/"); end >= 0 {
			return end + len("/**/")
		}
	}
	return 0
}
