package contract

import (
	"strings"
)

const (
	maxNameLength    = 1000
	maxElementLength = 200
)

// ValidName reports whether name may be used in a store: elements of letters, digits, dots, dashes
// and underscores that do not begin with a dot, separated by slashes.
func ValidName(name string) bool {
	if len(name) > maxNameLength {
		return false
	}
	for element := range strings.SplitSeq(name, "/") {
		if !ValidElement(element) {
			return false
		}
	}
	return true
}

// ValidElement reports whether s may be one element of a name.
func ValidElement(s string) bool {
	if s == "" || s[0] == '.' || len(s) > maxElementLength {
		return false
	}
	for _, c := range []byte(s) {
		letter := c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z'
		if !letter && (c < '0' || c > '9') && c != '.' && c != '_' && c != '-' {
			return false
		}
	}
	return true
}
