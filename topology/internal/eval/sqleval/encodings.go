package sqleval

import (
	"bytes"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"strconv"
	"unicode/utf8"

	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/row"
)

// This file has the SQL functions that encode, decode or hash a string or BYTES. In the table,
// plain builds a function that gives null for a null argument, and overData lets a function of
// strings take BYTES too.

var encodings = map[string]builder{
	"ASCII": plain(firstByte), "CHR": plain(character), "BIN": plain(binaryDigits), "HEX": overData(plain(hexDigits)),
	"TO_BASE64": overData(plain(toBase64)), "FROM_BASE64": overData(plain(fromBase64)),
	"URL_ENCODE": plain(encodeURL), "URL_DECODE": plain(decodeURL), "PARSE_URL": plain(parseURL),
	"SHA1": hashing(sha1.New), "SHA224": hashing(sha256.New224), "SHA384": hashing(sha512.New384),
	"SHA512": hashing(sha512.New), "SHA2": overData(sha2),
}

// firstByte is ASCII(text). It gives the first byte as a signed number, so a byte above 127 is
// negative. The empty string gives 0.
func firstByte(v []row.Value) (row.Value, error) {
	if text := v[0].Text(); len(text) > 0 {
		return row.OfInt(int64(int8(text[0]))), nil
	}
	return zero, nil
}

// character is CHR(n), the character with the code point n modulo 256. A negative n gives the empty
// string.
func character(v []row.Value) (row.Value, error) {
	if v[0].Int() < 0 {
		return row.OfString(""), nil
	}
	return row.OfString(string(rune(v[0].Int() % 256))), nil
}

func binaryDigits(v []row.Value) (row.Value, error) {
	return row.OfString(strconv.FormatUint(uint64(v[0].Int()), 2)), nil
}

// hexDigits is HEX of an integer, in two's complement, or of the bytes of a text.
func hexDigits(v []row.Value) (row.Value, error) {
	if v[0].Kind() == row.IsInt {
		return row.OfText(fmt.Appendf(nil, "%X", uint64(v[0].Int()))), nil
	}
	return limited(fmt.Appendf(nil, "%X", v[0].Text()))
}

func toBase64(v []row.Value) (row.Value, error) {
	return limited(base64.StdEncoding.AppendEncode(nil, v[0].Text()))
}

// fromBase64 is FROM_BASE64(text). The padding is optional.
func fromBase64(v []row.Value) (row.Value, error) {
	text, err := base64.RawStdEncoding.AppendDecode(nil, bytes.TrimRight(v[0].Text(), "=\r\n"))
	if err != nil {
		return null, fmt.Errorf("FROM_BASE64: %w", err)
	}
	return decodedText(text)
}

// decodedText replaces each byte that is not UTF-8, because a string must survive being stored as JSON.
func decodedText(text []byte) (row.Value, error) {
	if !utf8.Valid(text) {
		text = []byte(string(bytes.Runes(text)))
	}
	return limited(text)
}

func digest(h hash.Hash, text row.Value) row.Value {
	h.Write(text.Text())
	return row.OfText(hex.AppendEncode(nil, h.Sum(nil)))
}

func hashing(newHash func() hash.Hash) builder {
	return overData(plain(func(v []row.Value) (row.Value, error) { return digest(newHash(), v[0]), nil }))
}

var (
	sha2ByBits = map[int64]func() hash.Hash{224: sha256.New224, 256: sha256.New, 384: sha512.New384, 512: sha512.New}

	errSHA2Bits = errors.New("SHA2 takes 224, 256, 384 or 512 bits")
)

// sha2 builds SHA2(text, bits). A wrong number of bits is a compile error if it is a literal, and
// otherwise a record error.
func sha2(e *expr.Expr, args []Eval) (Eval, error) {
	if bits := operandsOf(e, args)[1].constant; !bits.IsNull() && sha2ByBits[bits.Int()] == nil {
		return nil, errSHA2Bits
	}

	return call(args, true, func(v []row.Value) (row.Value, error) {
		newHash := sha2ByBits[v[1].Int()]
		if newHash == nil {
			return null, errSHA2Bits
		}
		return digest(newHash(), v[0]), nil
	}), nil
}
