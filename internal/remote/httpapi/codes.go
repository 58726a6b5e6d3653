package httpapi

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// Codes is a set of HTTP statuses. The zero value is empty.
type Codes map[int]bool

// NoCodes is the text of the empty set.
const NoCodes = "none"

var codeEntry = regexp.MustCompile(`^(!?)([1-5])(\d\d|[xX][xX])$`)

// ParseCodes parses a list such as 2XX,404,!203. An entry with ! is left out, wherever it stands.
func ParseCodes(text string) (Codes, error) {
	codes := Codes{}
	if text == NoCodes {
		return codes, nil
	}

	for entry := range strings.FieldsFuncSeq(text, isSeparator) {
		m := codeEntry.FindStringSubmatch(entry)
		if m == nil {
			return nil, fmt.Errorf("%q is not a status, expected a list such as 2XX,404,!203", entry)
		}

		first, count := 100*int(m[2][0]-'0'), 100
		if rest, err := strconv.Atoi(m[3]); err == nil {
			first, count = first+rest, 1
		}
		for status := first; status < first+count; status++ {
			if _, isDecided := codes[status]; !isDecided || m[1] == "!" {
				codes[status] = m[1] == ""
			}
		}
	}
	return codes, nil
}
