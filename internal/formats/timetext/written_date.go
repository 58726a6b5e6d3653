package timetext

import (
	"regexp"
	"strings"
	"time"
)

// writtenDate matches a date that starts with its year or names its month, and a time after it.
var writtenDate = regexp.MustCompile(
	`^(\d{4}[-/.]\d\d?[-/.]\d\d?|\d\d?[- ][A-Za-z]{3,9}[- ]\d{4}|[A-Za-z]{3,9} \d\d?,? \d{4})([ T].+)?$`)

var (
	dateSeparators = strings.NewReplacer("-", " ", "/", " ", ".", " ", ",", "")
	dateLayouts    = [...]string{"2006 1 2", "2 Jan 2006", "2 January 2006", "Jan 2 2006", "January 2 2006"}
)

// WithISODate rewrites the date at the start of text as 2026-03-04, if its form leaves no doubt about the
// day: 2026/3/4, 2026.03.04, 4 Mar 2026, 04-Mar-2026 or March 4, 2026. It returns any other text as it is.
func WithISODate(text string) string {
	// A text that already begins like 2026-03-04 needs no regular expression.
	if len(text) >= dateLength && text[len("2006")] == '-' && text[len("2006-01")] == '-' && text[dateLength-1]-'0' <= 9 {
		return text
	}
	parts := writtenDate.FindStringSubmatch(text)
	if parts == nil {
		return text
	}

	for _, layout := range dateLayouts {
		if day, err := time.Parse(layout, dateSeparators.Replace(parts[1])); err == nil {
			return day.Format(time.DateOnly) + parts[2]
		}
	}
	return text
}
