package lazyjson

import "unicode/utf8"

// str steps over a string, quotes included, and checks its escape sequences and its encoding.
func (s *scanner) str() error {
	start := s.at
	for s.at++; ; {
		s.at = skipPlain(s.data, s.at)
		if s.at >= len(s.data) {
			s.at = start
			return s.fault("a closing quote for the string")
		}
		if s.data[s.at] == '"' {
			s.at++
			return nil
		}
		size, want := special(s.data[s.at:])
		if want != "" && !s.lenient {
			return s.fault(want)
		}
		s.at += size
	}
}

// special returns the size of the escape sequence or the run of non-ASCII characters that text
// starts with. If text starts with something invalid, the size is 1 and want names what is expected.
func special(text []byte) (size int, want string) {
	switch {
	case text[0] == '\\':
		return escapeSize(text)
	case text[0] < ' ':
		return 1, `an escape sequence such as \n in place of the control character`
	}
	for size < len(text) && text[size] >= utf8.RuneSelf {
		_, n := utf8.DecodeRune(text[size:])
		if n == 1 {
			break
		}
		size += n
	}
	if size == 0 {
		return 1, "UTF-8"
	}
	return size, ""
}

// escapeSize is the part of special for a text that starts with a backslash.
func escapeSize(text []byte) (size int, want string) {
	if len(text) > 1 {
		switch text[1] {
		case '"', '\\', '/', 'b', 'f', 'n', 'r', 't':
			return 2, ""
		}
	}
	if _, ok := unicodeEscape(text); ok {
		return 6, ""
	}
	return 1, `a known escape sequence (a backslash is written \\)`
}
