package mylookup

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/dblookup"
	"github.com/weirstream/weir/internal/remote/mysql"
	"github.com/weirstream/weir/internal/remote/mysql/mydial"
)

// family is a group of the server's types whose values are read and compared alike.
type family int

const (
	texts family = iota
	integers
	decimals
	floats
	dates
	timesOfDay
	binaries
	documents
)

// families has the driver's names of the types, without UNSIGNED. Any other type is text.
var families = map[string]family{
	"TINYINT": integers, "SMALLINT": integers, "MEDIUMINT": integers, "INT": integers, "BIGINT": integers,
	"YEAR": integers, "BIT": integers, "DECIMAL": decimals, "FLOAT": floats, "DOUBLE": floats,
	"DATE": dates, "DATETIME": dates, "TIMESTAMP": dates, "TIME": timesOfDay, "JSON": documents,
	"BINARY": binaries, "VARBINARY": binaries, "TINYBLOB": binaries, "BLOB": binaries, "MEDIUMBLOB": binaries,
	"LONGBLOB": binaries, "GEOMETRY": binaries, "VECTOR": binaries,
}

// columnType is the type of a column on the server.
type columnType struct {
	typeName string
	family   family
	// scale is the number of digits after the point, for a decimal or a time.
	scale int
}

// readTypes returns the type of each field. It also checks that the user may read them.
func (c *conn) readTypes(ctx context.Context) (types []columnType, _ error) {
	var names []string
	for _, f := range c.fields {
		names = append(names, mysql.Quote(f.Name))
	}
	rows, err := c.session.QueryContext(ctx, "SELECT "+strings.Join(names, ", ")+" FROM "+c.table+" LIMIT 0")
	if err != nil {
		return nil, err
	}
	defer rows.Close()

	described, err := rows.ColumnTypes()
	if err != nil {
		return nil, err
	}
	for _, t := range described {
		name := strings.TrimPrefix(t.DatabaseTypeName(), "UNSIGNED ")
		_, scale, _ := t.DecimalSize()
		types = append(types, columnType{name, families[name], int(scale)})
	}
	rows.Next() // unlike Close, this observes ctx while it waits for the end of the result
	return types, rows.Err()
}

// column converts the values of one column between the server and Weir.
type column struct {
	columnType
	// name is quoted.
	name string
	// declared is the type that the pipeline gives the column.
	declared schema.Kind

	// serverZone is the zone of the times that the server sends and receives.
	serverZone *time.Location
	// clockZone is nil if Weir gets the times as instants. Otherwise Weir gets them as clock times
	// in this zone.
	clockZone *time.Location
	// zeroDates tells how the date 0000-00-00 is read.
	zeroDates mysql.ZeroDates
}

// newColumn chooses the family and the zones of a column from its declared type in f and its type t
// on the server.
//
// The server sends a TIMESTAMP in the session's zone, and a DATETIME as it is stored. Weir gets
// either as an instant, and takes a DATETIME to be in session.ClockZone for that. The exception is
// a local column, which Weir gets as a clock time: one that is declared as a string or a date, or
// is listed in o.LocalTimes.
func (d Database) newColumn(f schema.Field, t columnType, session *mydial.Conn, o *dblookup.Options) column {
	c := column{
		columnType: t, name: mysql.Quote(f.Name), declared: f.Type.Kind,
		serverZone: session.ClockZone, zeroDates: d.URL.Reveal().ZeroDates,
	}

	// Text keys are often stored as VARBINARY, so that the server compares them byte by byte.
	if t.family == binaries && c.declared == schema.String {
		c.family = texts
	}
	// The JDBC driver reports a YEAR as a date, so scripts declare it as one.
	if t.typeName == "YEAR" && (isDate(c.declared) || slices.Contains(o.Dates, f.Name)) {
		c.family = dates
	}

	isLocal := c.declared == schema.String || c.declared == schema.Date || slices.Contains(o.LocalTimes, f.Name)
	switch {
	case t.typeName == "TIMESTAMP" && isLocal:
		c.serverZone, c.clockZone = session.Zone, session.ClockZone
	case t.typeName == "TIMESTAMP":
		c.serverZone = session.Zone
	case t.typeName == "DATE", t.typeName == "YEAR", isLocal:
		// Using UTC on both sides passes the stored value through unchanged. Another zone would
		// shift a time in the hour that it skips for daylight saving time.
		c.serverZone, c.clockZone = time.UTC, time.UTC
	}
	return c
}

func isDate(declared schema.Kind) bool {
	return declared == schema.Date || declared == schema.Timestamp
}

var numberKinds = []schema.Kind{schema.String, schema.Int, schema.Decimal, schema.Float}

// keyKinds has the declared types with which a column can be a part of the key.
var keyKinds = map[family][]schema.Kind{
	texts: {schema.String, schema.Int, schema.Date}, binaries: {schema.Bytes},
	integers: append([]schema.Kind{schema.Bool}, numberKinds...), decimals: numberKinds, floats: numberKinds,
	dates: {schema.String, schema.Date, schema.Timestamp}, timesOfDay: {schema.String, schema.Time},
}

// checkKey returns an error unless the column can be a part of the key with its declared type.
func (c column) checkKey() error {
	switch {
	case c.family == documents:
		return fmt.Errorf("the JSON column %s cannot be a key; compare a generated column", c.name)
	case !slices.Contains(keyKinds[c.family], c.declared):
		return fmt.Errorf("the column %s is %s; declare each column of the key with the type that it has in the table",
			c.name, c.typeName)
	}
	return nil
}

func selectList(columns []column) string {
	list := make([]string, len(columns))
	for i, c := range columns {
		list[i] = c.name
		if c.typeName == "BIT" { // it would arrive as bytes
			list[i] = "CAST(" + c.name + " AS UNSIGNED)"
		}
	}
	return strings.Join(list, ", ")
}
