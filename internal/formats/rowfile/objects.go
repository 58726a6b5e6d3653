package rowfile

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/numbertext"
)

// jsonRows returns the rows of a JSON file.
type jsonRows struct{ JSON }

func (j *jsonRows) next() (Row, error) {
	text, err := j.Next()
	// Among JSON Lines, a line that begins with [ is a damaged row.
	j.KeepsArrays = !j.inArray
	return Row{Line: j.Line, Value: bytes.Clone(OneLine(text)), Deletes: j.Deletes}, err
}

// csvRows returns the rows of a CSV file as objects of strings, with null for an empty cell.
type csvRows struct {
	CSV
	// members has each name as JSON, followed by a colon. isNumber is true for the columns that are
	// declared as numbers.
	members  [][]byte
	isNumber []bool
	decimals numbertext.Detector
	// object is scratch memory for a row.
	object []byte
}

// start reads the header.
func (c *csvRows) start(declared []Column, live bool) error {
	var wanted []string
	for _, column := range declared {
		wanted = append(wanted, column.Name)
	}
	err := c.ReadHeader(wanted, live)
	for _, name := range c.Names {
		i := slices.Index(wanted, name)
		c.isNumber = append(c.isNumber, i >= 0 && declared[i].IsNumber)
		c.members = append(c.members, append(lazyjson.AppendQuoted(nil, []byte(name)), ':'))
	}
	return err
}

func (c *csvRows) next() (Row, error) {
	cells, err := c.Next()
	r := Row{Line: c.Line, Untyped: true}
	if err != nil {
		return r, err
	}
	object := append(c.object[:0], '{')
	for i, cell := range cells {
		if c.Names[i] == "" {
			continue
		}
		text := WithoutFormula(bytes.TrimSpace(cell.Text))
		if c.isNumber[i] {
			if text, err = c.plainNumber(text); err != nil {
				return r, fmt.Errorf("column %d (%s): %w; correct it, or declare the column as STRING", i+1, c.Names[i], err)
			}
		}

		if len(object) > 1 {
			object = append(object, ',')
		}
		object = append(object, c.members[i]...)
		if len(text) == 0 {
			object = append(object, "null"...)
		} else {
			object = lazyjson.AppendQuoted(object, text)
		}
	}
	c.object = append(object, '}')
	r.Value = bytes.Clone(c.object)
	return r, nil
}

// plainNumber rewrites a number such as 1.299,50 as 1299.50. It leaves a cell that is no number to
// the error policy of the table.
func (c *csvRows) plainNumber(text []byte) ([]byte, error) {
	fits := func(mark byte) bool {
		plain, ok := numbertext.WithPoint(text, mark)
		_, isNumber := numbertext.Parse(plain)
		return ok && isNumber
	}
	if !numbertext.HasMark(text) || !fits('.') && !fits(',') {
		return text, nil
	}

	mark, err := c.decimals.Mark(text, true)
	if plain, ok := numbertext.WithPoint(text, mark); ok {
		text = plain
	}
	return text, err
}
