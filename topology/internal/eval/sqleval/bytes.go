package sqleval

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/fixedwidth"
	"github.com/weirstream/weir/internal/formats/stablejson"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/internal/eval/function"
	"github.com/weirstream/weir/topology/row"
)

// A value of BYTES is a string of bytesPrefix and hexadecimal digits in lower case. Such strings
// survive JSON and sort as their bytes do, so no operator needs to know the type. In a topic's JSON,
// bytes are base64 instead. The prefix lets toBytes tell the two forms apart.
const bytesPrefix = `\x`

// binaries has the functions that convert to and from BYTES. RAW_BYTES gives the content of a value
// as a string, which the format raw writes unchanged.
var binaries = map[string]builder{
	"UNHEX": plain(unhex), "ENCODE": withCharset(charset.encode), "DECODE": overData(withCharset(charset.decode)),
	"RAW_BYTES": plain(func(v []row.Value) (row.Value, error) { return row.OfText(Bytes(v[0])), nil }),
	"TO_RAW":    plain(toRaw), "FROM_RAW": typed(fromRaw),
}

var errBytesSize = errors.New("the BYTES value is larger than 16MiB")

// ofBytes returns the value of BYTES with the content data.
func ofBytes(data []byte) (row.Value, error) {
	if len(data) > function.MaxResult {
		return null, errBytesSize
	}
	return row.OfText(hex.AppendEncode([]byte(bytesPrefix), data)), nil
}

// Bytes returns the content of a value of BYTES that is not null.
func Bytes(v row.Value) []byte {
	data, _ := hex.AppendDecode(nil, v.Text()[len(bytesPrefix):]) // ofBytes has written the digits
	return data
}

// toBytes reads base64, or a value that an earlier step has computed.
func toBytes(v row.Value, to types.Type) (row.Value, error) {
	if v.Kind() != row.IsString {
		return null, cannotRead(v, to)
	}

	// A value from an earlier step has the prefix and pairs of hexadecimal digits, and stays as it
	// is.
	digits, isHeld := bytes.CutPrefix(v.Text(), []byte(bytesPrefix))
	if isHeld && len(digits)%2 == 0 && len(bytes.TrimLeft(digits, "0123456789abcdef")) == 0 {
		return v, nil
	}

	data, err := base64.StdEncoding.AppendDecode(nil, v.Text())
	if err != nil {
		return null, cannotRead(v, to)
	}
	return ofBytes(data)
}

// overData lets a function of strings take BYTES too. It then gets their content as its text.
func overData(build builder) builder {
	return func(e *expr.Expr, args []Eval) (Eval, error) {
		args = slices.Clone(args)
		for i, arg := range e.Args {
			if arg.Type.Kind == types.Bytes {
				args[i] = then(args[i], func(v row.Value) (row.Value, error) { return row.OfText(Bytes(v)), nil })
			}
		}
		return build(e, args)
	}
}

// unhex is UNHEX(digits), which gives null for invalid digits. If their number is odd, the first
// digit becomes a zero byte whatever its value, as in Flink.
func unhex(v []row.Value) (row.Value, error) {
	odd := len(v[0].Text()) % 2
	data, err := hex.DecodeString("0"[:odd] + string(v[0].Text()))
	if err != nil {
		return null, nil //nolint:nilerr // the meaning of UNHEX
	}

	clear(data[:odd])
	return ofBytes(data)
}

// toRaw is TO_RAW(value, format). It returns the bytes of v[0] in the format of package fixedwidth
// that v[1] names.
func toRaw(v []row.Value) (row.Value, error) {
	text, err := v[0].AppendJSON(nil)
	if err != nil {
		return null, err
	}

	data, err := fixedwidth.Encode(nil, string(v[1].Text()), text)
	if err != nil {
		return null, err
	}
	return ofBytes(data)
}

// fromRaw builds FROM_RAW(bytes, format), which is the reverse of TO_RAW.
func fromRaw(e *expr.Expr) body {
	return func(v []row.Value) (row.Value, error) {
		text, err := fixedwidth.Decode(nil, string(v[1].Text()), Bytes(v[0]))
		if err != nil {
			return null, err
		}
		return parse(text, e.Type)
	}
}

// BinaryHeaders returns the headers of r as a JSON object that can be read as MAP<STRING, BYTES>.
func BinaryHeaders(r *record.Record) []byte {
	values := map[string][]byte{}
	for _, h := range record.PublicHeaders(r.Headers) {
		values[string(h.Key)] = h.Value
	}

	text, _ := stablejson.Marshal(values) // such a map always has a JSON form
	return text
}
