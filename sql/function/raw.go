package function

import (
	"fmt"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/fixedwidth"
)

// The format raw stores a single number or boolean as bytes of a fixed width. This file has the
// type rules of the generated functions that read and write those bytes.

// rawKinds has the SQL type for each layout of the bytes, such as "int32".
var rawKinds = map[string]types.Kind{
	fixedwidth.Int8: types.TinyInt, fixedwidth.Int16: types.SmallInt, fixedwidth.Int32: types.Int,
	fixedwidth.Int64: types.BigInt, fixedwidth.Float32: types.Double, fixedwidth.Float64: types.Double,
	fixedwidth.Bool: types.Boolean,
}

// fromRaw is the rule of FROM_RAW(bytes, layout).
func fromRaw(args []Arg) (types.Type, error) {
	kind, known := rawKinds[args[1].Text]
	if !known {
		return types.Type{}, fmt.Errorf("the format is unknown, expected one of %s", strings.Join(fixedwidth.Formats(), ", "))
	}
	return types.Of(kind), nil
}

// toRaw is the rule of TO_RAW(value, layout). It converts the value to the type of the layout.
func toRaw(args []Arg) (types.Type, error) {
	held, err := fromRaw(args)
	if err != nil {
		return types.Type{}, err
	}
	if given := args[0].Type; given.Kind != types.Null && !types.Castable(given, held) {
		return types.Type{}, errTypes
	}

	args[0].Type = held
	return types.Of(types.Bytes), nil
}
