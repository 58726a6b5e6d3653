package csvtext

import (
	"fmt"
	"strings"

	"github.com/weirstream/weir/topology/internal/runtime/args"
	"github.com/weirstream/weir/topology/verb"
)

// Name is the name of the format, and of its section in a source or a sink.
const Name = "csv"

// separators lists the permitted separators.
const separators = ",;\t|:^~ \x01\x1f"

// Dialect is the section csv of a source or a sink.
type Dialect struct {
	// Separator and Decimal are 0 unless the section sets them.
	Separator, Decimal byte
	// Null is the text of a null.
	Null string
	// Header is csv.header, or empty if that is not set. "false" declares that a file has no header
	// row. "true" skips a topic's record that lists the names of the columns.
	Header string
	// Columns is csv.columns of a sink.
	Columns []string
	// Spreadsheet is csv.spreadsheet of a sink.
	Spreadsheet bool
}

// SourceProperty describes the key csv of a source.
func SourceProperty() verb.Property {
	return property(verb.Property{
		Name: "header", Enum: []string{"true", "false"},
		Doc: "With false, a file has no header, and fields gives its columns. " +
			"With true, a record of a topic is skipped if it lists the names of the fields.",
	})
}

// SinkProperty describes the key csv of a sink.
func SinkProperty() verb.Property {
	return property(verb.Property{
		Name: "columns", Form: verb.Strings, Doc: "Fields to write, in order. The default is the fields of the stream.",
	}, spreadsheetProperty())
}

// FilesProperty describes the key files.csv of a sink.
func FilesProperty() verb.Property {
	columns := verb.Property{Name: "columns", Form: verb.Strings, Doc: "Fields to write, in order; required."}
	p := property(columns, spreadsheetProperty())
	p.Keys[0].Doc = "Character between the columns, or tab. The default is a comma."
	p.Keys[1].Doc = "Decimal mark. The default is point."
	return p
}

func spreadsheetProperty() verb.Property {
	return verb.Property{
		Name: "spreadsheet", Enum: []string{"true", "false"},
		Doc: "true puts an apostrophe before each text that a spreadsheet would take for a formula.",
	}
}

// property describes the section csv. It lists the three keys that sources and sinks share, and
// appends own, the keys that only the caller's section has. FilesProperty relies on separator and
// decimal being the first two.
func property(own ...verb.Property) verb.Property {
	return verb.Property{Name: Name, Form: verb.Section, Doc: "Options of format: csv.", Keys: append([]verb.Property{
		{Name: "separator", Doc: "Character between the columns, or tab. The default is a comma; in a file it is detected."},
		{
			Name: "decimal", Enum: []string{"point", "comma"},
			Doc: "Decimal mark. The default is point; in a file it is detected.",
		},
		{Name: "null_text", Doc: "Text without quotes that stands for null. The default is an empty column."},
	}, own...)}
}

// ParseDialect checks a section csv against its definition p, and returns its options. format is
// the format of the source or sink that has the section.
func ParseDialect(errorf args.Errorf, format string, section verb.Arg, p verb.Property) Dialect {
	if format != Name && section.Given() {
		errorf(section, "has no effect without format: csv")
	}
	section = args.Check(errorf, section, p.Keys)
	d := Dialect{Null: section.Get("null_text").Text, Header: section.Get("header").Text}
	d.Spreadsheet = section.Get("spreadsheet").Text == "true"
	d.Decimal = map[string]byte{"point": '.', "comma": ','}[section.Get("decimal").Text]
	switch a := section.Get("separator"); {
	case a.Text == "tab" || a.Text == `\t`:
		d.Separator = '\t'
	case len(a.Text) == 1 && strings.Contains(separators, a.Text):
		d.Separator = a.Text[0]
	case a.Text != "":
		errorf(a, "%q is not a separator, expected tab or one of the characters %q", a.Text, separators)
	}
	if strings.ContainsAny(d.Null, separators+"\"\r\n") {
		errorf(section.Get("null_text"), "contains a separator, a quote or a line break, expected a word such as NULL")
	}
	for _, column := range section.Get("columns").Items {
		d.Columns = append(d.Columns, column.Text)
	}
	return d
}

// String describes the options apart from Columns. The instances of a cluster compare the text to
// check that they run the same plan, so its wording must stay.
func (d Dialect) String() string {
	text := Name
	if d.Separator != 0 {
		text += fmt.Sprintf(", separator %q", d.Separator)
	}
	if d.Decimal != 0 {
		text += fmt.Sprintf(", decimal %q", d.Decimal)
	}
	if d.Null != "" {
		text += fmt.Sprintf(", null %q", d.Null)
	}
	if d.Header != "" {
		text += ", header " + d.Header
	}
	if d.Spreadsheet {
		text += ", for a spreadsheet"
	}
	return text
}
