// Package fillkeys declares and checks the YAML keys under "fill:" in a source. With that section,
// the job writes rows to the source's topic once, before it reads them. The rows are constants, or
// come from files or a database table. Package fill reads them.
package fillkeys

import (
	"cmp"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/formats/rowfile"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/dblookup"
	"github.com/weirstream/weir/internal/remote/fill"
	"github.com/weirstream/weir/topology/internal/runtime/args"
	"github.com/weirstream/weir/topology/internal/runtime/endpoint"
	"github.com/weirstream/weir/topology/verb"
)

const connectTimeout = 30 * time.Second

// Property describes the section.
func Property() verb.Property {
	return verb.Property{
		Name: "fill", Form: verb.Section,
		Doc: "Rows that the job writes to the topic once, before it reads them. The source then needs no topic.",
		Keys: slices.Concat([]verb.Property{
			{Name: "rows", Form: verb.Strings, Doc: "The rows, each as the text of a JSON object."},
			{Name: "path", Doc: "Local file or directory, with JSON unless columns is set. " +
				"A relative path starts at the working directory."},
		}, endpoint.TableProperties(), []verb.Property{
			{Name: "columns", Form: verb.Map, Doc: "The columns of the table, or those of CSV files in order, " +
				"each with string, date or any. An empty CSV cell is null unless its column has string. " +
				"With date, a YEAR of MySQL is its first day."},
			{Name: "key", Form: verb.Strings, Doc: "Columns that form the key of each record, as a JSON object."},
			{Name: "partition_by", Form: verb.Strings, Doc: "Columns whose values come from directories NAME=VALUE."},
			{Name: "csv", Form: verb.Section, Keys: csvKeys(), Doc: "The dialect of CSV files."},
		}),
	}
}

func csvKeys() []verb.Property {
	flag := []string{"true", "false"}
	return []verb.Property{
		{Name: "separator", Doc: "The character between two cells; a comma by default."},
		{Name: "null_text", Doc: "The text of a null."},
		{Name: "skip_header", Enum: flag, Doc: "Skips the first row of each file."},
		{Name: "comments", Enum: flag, Doc: "Skips the lines that begin with #."},
		{Name: "unquoted", Enum: flag, Doc: "Makes a quote an ordinary character."},
		{Name: "lenient", Enum: flag, Doc: "Lets a row lack its last cells, and leaves a damaged row to on_error."},
	}
}

// Compile checks the section. It reads neither files nor a database.
func Compile(c *verb.Compiler, section verb.Arg) *fill.Input {
	section = args.Check(c.Errorf, section, Property().Keys)
	in := &fill.Input{Key: texts(section.Get("key"))}

	// One of the keys rows, path, postgres and mysql chooses where the rows come from. applicable has
	// that key first, and then the other keys that may be combined with it.
	var applicable []string
	switch {
	case section.Get("rows").Given():
		applicable = []string{"rows", "key"}
		in.Rows = rows(c, section.Get("rows"))
	case endpoint.TableSection(section).Given():
		applicable = []string{endpoint.TableSection(section).Name, "key", "columns"}
		in.Table = table(c, section)
	case section.Get("path").Given():
		applicable = []string{"path", "key", "columns", "partition_by", "csv"}
		in.Files = files(c, section)
	default:
		c.Errorf(section, "needs rows, path, postgres or mysql")
		return in
	}

	for _, a := range section.Items {
		if !slices.Contains(applicable, a.Name) {
			c.Errorf(a, "has no effect with %s; remove one of them", applicable[0])
		}
	}
	return in
}

func texts(list verb.Arg) (all []string) {
	for _, item := range list.Items {
		all = append(all, item.Text)
	}
	return all
}

// rows returns the texts of fill.rows, and reports those that are no JSON objects.
func rows(c *verb.Compiler, list verb.Arg) []string {
	for i, item := range list.Items {
		if !strings.HasPrefix(item.Text, "{") || !json.Valid([]byte(item.Text)) {
			c.Errorf(list, `row %d is no JSON object, expected a text such as '{"id": 1}'`, i+1)
		}
	}
	return texts(list)
}

// columns checks fill.columns, and returns the columns in order. The result tells only which of
// them are strings.
func columns(c *verb.Compiler, list verb.Arg) (all []rowfile.Column) {
	if len(list.Items) == 0 {
		c.Errorf(list, "is missing, expected the columns, such as {id: any, name: string}")
	}
	for _, item := range list.Items {
		if item.Text != "string" && item.Text != "any" && item.Text != "date" {
			c.Errorf(item, "expected string, date or any; declare other types in the fields of the source")
		}
		all = append(all, rowfile.Column{Name: item.Name, IsText: item.Text == "string"})
	}
	return all
}

// table returns the options for reading the rows from a table of PostgreSQL or MySQL.
func table(c *verb.Compiler, section verb.Arg) *dblookup.Options {
	o := endpoint.ParseTable(c, section)
	o.Timeout = connectTimeout
	for _, column := range columns(c, section.Get("columns")) {
		field := schema.Field{Name: column.Name, Type: &schema.Type{Kind: schema.Any}}
		if column.IsText {
			field.Type.Kind = schema.String
		}
		if section.Get("columns").Get(column.Name).Text == "date" {
			o.Dates = append(o.Dates, column.Name)
		}
		o.Columns = append(o.Columns, field)
	}
	return &o
}

// files returns the options for reading the rows from local files. The files are JSON unless the
// section has csv or columns.
func files(c *verb.Compiler, section verb.Arg) *fill.Files {
	path, csv := section.Get("path"), section.Get("csv")
	f := &fill.Files{
		Path:   strings.TrimPrefix(strings.TrimPrefix(path.Text, "file://"), "file:"),
		Levels: texts(section.Get("partition_by")),
	}
	if f.Path == "" || strings.Contains(f.Path, "://") {
		c.Errorf(path, "is no local path; copy or mount the files, and name their directory")
	}
	if !csv.Given() && !section.Get("columns").Given() {
		return f
	}

	separator, _, rest, err := strconv.UnquoteChar(cmp.Or(csv.Get("separator").Text, ","), '"')
	if err != nil || rest != "" {
		c.Errorf(csv.Get("separator"), `must be one character, such as ';' or '\t'`)
	}

	isTrue := func(name string) bool { return csv.Get(name).Text == "true" }
	f.Layout = rowfile.Layout{
		Columns: columns(c, section.Get("columns")), Separator: separator, Null: csv.Get("null_text").Text,
		SkipsFirst: isTrue("skip_header"), Comments: isTrue("comments"), Unquoted: isTrue("unquoted"),
		Lenient: isTrue("lenient"),
	}
	return f
}
