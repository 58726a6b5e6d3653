package function

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/ncruces/go-strftime"

	"github.com/weirstream/weir/topology/row"
)

// The letters of the directives that formatTime and parseTime take.
const (
	parsedDirectives    = "YymdejHIMSpLfNaAbBFTz%"
	formattedDirectives = parsedDirectives + "GVusZ"
)

// directive matches a % with an optional modifier and the next character, valid or not.
var directive = regexp.MustCompile(`(?s)%[-:]?.?`)

// lettersOf returns the letters of a pattern's directives, and fails for those that are not
// allowed. Modifiers are allowed only in %:z, and as the - that drops the padding of a number, as
// in %-d.
func lettersOf(pattern, allowed string) (letters string, err error) {
	for _, d := range directive.FindAllString(pattern, -1) {
		letter := d[len(d)-1:]
		plain := len(d) == 2 || d == "%:z" || len(d) == 3 && d[1] == '-' && strings.Contains("mdjHIMS", letter)
		if !plain || !strings.Contains(allowed, letter) {
			return "", fmt.Errorf("%s is not a directive, expected one of %%%s",
				d, strings.Join(strings.Split(allowed, ""), " %"))
		}
		letters += letter
	}
	if letters == "" {
		return "", errors.New("it has no directive, expected a strftime pattern such as %Y-%m-%d")
	}
	return letters, nil
}

// formatTime implements formatTime(time, pattern, [zone]).
func formatTime(args []Arg) (row.Value, error) {
	t, err := timeOf(args[0].Value, time.Millisecond, preparedOr(args, 2, time.UTC))
	if err != nil {
		return row.Value{}, err
	}
	return row.OfText(args[1].prepared.(*timeFormat).format(t)), nil
}

// timePattern is a checked pattern of parseTime.
type timePattern struct {
	// layouts are those of package time. They are tried in order.
	layouts   []string
	hasOffset bool
}

// fraction matches a directive for seconds that is followed by one for a fraction, as in %S.%L.
// compileTimePattern removes the fraction from the pattern, because time.Parse then accepts a
// fraction with any number of digits after the seconds.
var fraction = regexp.MustCompile(`(%[ST])[.,]%[LfN]`)

// compileTimePattern checks a pattern of parseTime, and translates it to Go layouts. %z takes an
// offset with or without a colon. The pattern must be able to read back a sample time.
func compileTimePattern(pattern string) (*timePattern, error) {
	letters, err := lettersOf(pattern, parsedDirectives)
	if err != nil {
		return nil, err
	}
	if !strings.ContainsAny(letters, "YyF") {
		return nil, errors.New("it has no year, expected %Y, %y or %F")
	}
	whole := fraction.ReplaceAllString(pattern, "$1")
	p := &timePattern{hasOffset: strings.Contains(letters, "z")}
	p.addLayout(whole)
	if p.hasOffset {
		p.addLayout(strings.ReplaceAll(whole, "%z", "%:z"))
	}
	// In a Go layout, literal text such as 1 or Jan acts as a directive, and two adjacent
	// directives can form a third. Such a pattern would parse wrongly. Detect that by formatting a
	// sample time and parsing it back.
	sample := strftime.Format(pattern, time.Date(2031, time.October, 27, 19, 48, 56, 0, time.UTC))
	if t, ok := p.parse(sample); !ok || strftime.Format(pattern, t) != sample {
		return nil, errors.New("it is ambiguous; a pattern cannot have literal digits or names, " +
			"and a fraction must follow %S and a point")
	}
	return p, nil
}

// addLayout translates a pattern to a Go layout, if that is possible. strftime.Layout would refuse
// some patterns that strftime.Parse accepts. The library reveals the layout that it parses with
// only in an error, so addLayout provokes one by parsing an empty text.
func (p *timePattern) addLayout(pattern string) {
	var mismatch *time.ParseError
	if _, err := strftime.Parse(pattern, ""); errors.As(err, &mismatch) {
		p.layouts = append(p.layouts, mismatch.Layout)
	}
}

func (p *timePattern) parse(text string) (time.Time, bool) {
	for _, layout := range p.layouts {
		if t, err := time.Parse(layout, text); err == nil {
			return t, true
		}
	}
	return time.Time{}, false
}

// parseTime implements parseTime(text, pattern, [zone]). The zone applies only if the pattern has
// no offset.
func parseTime(args []Arg) (row.Value, error) {
	pattern := args[1].prepared.(*timePattern)
	t, ok := pattern.parse(string(args[0].Text()))
	if !ok {
		return row.Value{}, inArgument(0,
			fmt.Errorf("%s is not a time of the pattern %s", quote(args[0].Text()), quote(args[1].Text())))
	}
	if !pattern.hasOffset {
		t = localTo(preparedOr(args, 2, time.UTC), t)
	}
	return row.OfInt(t.UnixMilli()), inArgument(0, checkRange(t))
}
