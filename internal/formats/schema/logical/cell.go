package logical

import (
	"math"
	"strconv"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema"
)

// AppendCell appends the JSON value that c stands for.
func AppendCell(dst []byte, c *schema.Cell) []byte {
	switch c.Form {
	case schema.StringForm:
		return lazyjson.AppendQuoted(dst, c.Text)
	case schema.IntForm:
		return strconv.AppendInt(dst, int64(c.Bits), 10)
	case schema.FloatForm:
		return AppendFloat(dst, math.Float64frombits(c.Bits), 64)
	}
	return append(dst, c.Text...)
}

// IsInt reports whether c has the form of an int, and fits into a signed int of size bits.
func IsInt(c *schema.Cell, size int) bool {
	spare := 64 - size
	return c.Form == schema.IntForm && int64(c.Bits)<<spare>>spare == int64(c.Bits)
}
