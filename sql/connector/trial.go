package connector

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/sql/syntax"
)

// The connectors that write nothing, with which a query is tried out.
const (
	Blackhole = "blackhole"
	Print     = "print"
)

// trial returns Blackhole or Print if the table has that connector, and then takes all options.
func (o *options) trial() string {
	if !slices.ContainsFunc(o.rest, func(option syntax.Option) bool {
		return option.Key == "connector" && slices.Contains([]string{Blackhole, Print}, strings.ToLower(peek(option)))
	}) {
		return ""
	}
	name := o.choose("connector", Blackhole, Print)
	o.ignore([]string{"sink.parallelism", "print-identifier", "standard-error"})
	o.refuseRest()
	return name
}
