package written

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/weirstream/weir/internal/formats/digest"
	"github.com/weirstream/weir/topology/verb"
)

// A rebuild replays only the queries that have changed. A query also changes if its source gets
// another on_error, or its sink another key format, and a blueprint does not show such options. The
// digests in this file let a repair compare them; see kept.Options.
//
// A blueprint is the description of a pipeline that a checkpoint stores. A repair is a rebuild or a
// rollback, in which the job replays its input and corrects its outputs.

// Connectors has a digest of the options that decide what each source reads and each sink writes,
// by name. It leaves out topics, event time and destinations.
type Connectors struct {
	// Sources has the options of each source without its columns, so that a new column changes only
	// the queries that read it. It tells whether a query has changed. Rows also covers the columns
	// that are converted before a row is stored. It tells whether a rebuild can reuse the stored rows
	// of a table. Sinks covers the format, the key and the encoding.
	Sources, Rows, Sinks map[string]string
}

// Two options of a source list its columns. column_types has their types in a database. The digests
// omit it, because a stored plan shows its effect. null_unless has the type that each field must
// fit, or else it becomes null.
const (
	columnTypes = "column_types"
	nullUnless  = "null_unless"
	// untyped is the type of a field that is declared by name only, and is not converted.
	untyped = "any"
)

// ConnectorsOf describes the sources and the sinks of a spec.
func ConnectorsOf(spec *Spec) Connectors {
	c := Connectors{Sources: map[string]string{}, Rows: map[string]string{}, Sinks: map[string]string{}}
	for i := range spec.Sources {
		s := &spec.Sources[i]
		options, converted := describeSource(s)
		c.Rows[s.Name] = digestOf(slices.Concat(options, converted))
		c.Sources[s.Name] = digestOf(options)
	}
	for _, s := range spec.Sinks {
		// A check for nulls changes no row that the sink writes. Positions only choose among the results
		// that the same query can have anyway.
		encoding := slices.DeleteFunc(slices.Clone(s.Encoding), func(a verb.Arg) bool {
			return a.Name == "not_null" || a.Name == "key_not_null" || a.Name == "keep_positions"
		})
		c.Sinks[s.Name] = digestOf(appendArgs([]string{s.Format, s.Key}, encoding))
	}
	return c
}

// describeSource returns the strings from which the digests of s are computed. options has the
// settings that affect all columns, including whether null_unless is present. converted has the
// fields with a declared type, and the entries of null_unless.
func describeSource(s *SourceSpec) (options, converted []string) {
	options = []string{s.Format, s.Table, s.OnError, s.Start.String()}
	for _, field := range s.Fields {
		if field.Text != untyped {
			converted = append(converted, field.Name, field.Text)
		}
	}
	for _, arg := range s.Decoding {
		switch arg.Name {
		case columnTypes:
		case nullUnless:
			options = append(options, arg.Name)
			converted = appendArgs(converted, arg.Items)
		default:
			options = appendArgs(options, []verb.Arg{arg})
		}
	}
	return options, converted
}

// appendArgs flattens nested arguments into words. The number of items keeps different nestings
// apart.
func appendArgs(words []string, args []verb.Arg) []string {
	for _, arg := range args {
		words = append(words, arg.Name, arg.Text, strconv.Itoa(len(arg.Items)))
		words = appendArgs(words, arg.Items)
	}
	return words
}

func digestOf(words []string) string { return digest.Of(fmt.Appendf(nil, "%q", words)) }
