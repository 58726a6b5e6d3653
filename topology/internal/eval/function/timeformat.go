package function

import (
	"strings"
	"time"

	"github.com/ncruces/go-strftime"
)

// timeFormat is a checked pattern of formatTime.
type timeFormat struct {
	pattern string
	// numeric is the pattern with %F and %T spelled out. It is empty unless all its directives are in
	// numericDirectives.
	numeric string
}

// numericDirectives are the directives that timeFormat.format writes by itself. That is faster than
// the library, which parses its pattern for each record.
const numericDirectives = "YmdHMSL"

func compileTimeFormat(pattern string) (*timeFormat, error) {
	_, err := lettersOf(pattern, formattedDirectives)
	f := &timeFormat{pattern: pattern, numeric: strings.NewReplacer("%F", "%Y-%m-%d", "%T", "%H:%M:%S").Replace(pattern)}
	for _, d := range directive.FindAllString(pattern, -1) {
		if len(d) != 2 || !strings.Contains(numericDirectives+"FT", d[1:]) {
			f.numeric = ""
		}
	}
	return f, err
}

// format returns the text of t. It leaves the work to the library unless the pattern is numeric and
// the year has four digits.
func (f *timeFormat) format(t time.Time) []byte {
	year, month, day := t.Date()
	if f.numeric == "" || year < 1000 || year > 9999 {
		return strftime.AppendFormat(make([]byte, 0, len(time.RFC3339)), f.pattern, t)
	}
	text := make([]byte, 0, len(f.numeric)+2) // %Y has four digits
	for i := 0; i < len(f.numeric); i++ {
		if f.numeric[i] != '%' {
			text = append(text, f.numeric[i])
			continue
		}
		i++
		switch f.numeric[i] {
		case 'Y':
			text = appendTwoDigits(appendTwoDigits(text, year/100), year%100)
		case 'm':
			text = appendTwoDigits(text, int(month))
		case 'd':
			text = appendTwoDigits(text, day)
		case 'H':
			text = appendTwoDigits(text, t.Hour())
		case 'M':
			text = appendTwoDigits(text, t.Minute())
		case 'S':
			text = appendTwoDigits(text, t.Second())
		case 'L':
			ms := t.Nanosecond() / 1e6
			text = appendTwoDigits(append(text, byte('0'+ms/100)), ms%100)
		}
	}
	return text
}

func appendTwoDigits(dst []byte, n int) []byte { return append(dst, byte('0'+n/10), byte('0'+n%10)) }
