package cli

import (
	"fmt"
	"regexp"
	"strings"
	"text/tabwriter"

	"github.com/spf13/pflag"
)

// flagColumn matches the first column of a line of FlagUsages, and the gap behind it.
var flagColumn = regexp.MustCompile(`(?m)^( +-.*?)(?:\[=true\|false\])?  +`)

// flagUsages lists flags as pflag does, but without the [=true|false] behind each switch, which
// takes much room from the descriptions.
func flagUsages(flags *pflag.FlagSet) string {
	var list strings.Builder
	columns := tabwriter.NewWriter(&list, 0, 0, 3, ' ', 0)
	fmt.Fprint(columns, flagColumn.ReplaceAllString(flags.FlagUsages(), "$1\t"))
	_ = columns.Flush() // a strings.Builder does not fail
	return list.String()
}
