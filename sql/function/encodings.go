package function

import "github.com/weirstream/weir/internal/facts/types"

func encodings() Group {
	const doc = "A string is encoded as UTF-8. A decoder replaces bytes that are not UTF-8 by U+FFFD."
	return Group{"Encodings, URLs and hashes", doc, []Function{{
		Name: "ASCII", Params: "string", result: gives(types.Int),
		Doc: "The first byte as a signed number, or 0", Example: "ASCII('ab')", Gives: "97",
	}, {
		Name: "CHR", Params: "int", result: gives(types.String),
		Doc: "The character with a code modulo 256; empty for a negative code", Example: "CHR(97)", Gives: "a",
	}, {
		Name: "BIN", Params: "int", result: gives(types.String),
		Doc: "The binary digits of 64 bits", Example: "BIN(5)", Gives: "101",
	}, {
		Name: "HEX", Params: "any", result: hexadecimal,
		Doc: "The hexadecimal digits of an integer, a string or bytes", Example: "HEX(255)", Gives: "FF",
	}, {
		Name: "UNHEX", Params: "string", result: gives(types.Bytes),
		Doc: "The bytes of hexadecimal digits, or null", Example: "UNHEX('00ff') = X'00FF'", Gives: "TRUE",
	}, {
		Name: "ENCODE", Params: "string, string", result: gives(types.Bytes),
		Doc: "The bytes in `UTF-8`, `US-ASCII`, `ISO-8859-1`, `UTF-16`, `UTF-16BE` or `UTF-16LE`. " +
			"A character that the set lacks becomes `?`",
		Example: "HEX(ENCODE('é', 'UTF-16BE'))", Gives: "00E9",
	}, {
		Name: "DECODE", Params: "bytes, string", result: gives(types.String),
		Doc: "The reverse", Example: "DECODE(X'E9', 'ISO-8859-1')", Gives: "é",
	}, {
		Name: "TO_BASE64", Params: "data", result: gives(types.String),
		Doc: "Encodes as Base64", Example: "TO_BASE64('tea')", Gives: "dGVh",
	}, {
		Name: "FROM_BASE64", Params: "data", result: gives(types.String),
		Doc: "The reverse. Other text is a record error", Example: "FROM_BASE64('dGVh')", Gives: "tea",
	}, {
		Name: "URL_ENCODE", Params: "string", result: gives(types.String),
		Doc: "Escapes text as an HTML form does", Example: "URL_ENCODE('a b/c')", Gives: "a+b%2Fc",
	}, {
		Name: "URL_DECODE", Params: "string", result: gives(types.String),
		Doc: "The reverse, or null", Example: "URL_DECODE('a+b%2Fc')", Gives: "a b/c",
	}, {
		Name: "PARSE_URL", Params: "string, string, [string]", result: gives(types.String),
		Doc:     "`PROTOCOL`, `AUTHORITY`, `USERINFO`, `HOST`, `FILE`, `PATH`, `QUERY` or `REF`, not decoded; or null",
		Example: "PARSE_URL('http://example.com/?q=1', 'QUERY', 'q')", Gives: "1",
	}, {
		Name: "MD5", Params: "data", result: gives(types.String),
		Doc: "32 hexadecimal digits", Example: "LEFT(MD5('abc'), 8)", Gives: "90015098",
	}, {
		Name: "SHA1", Params: "data", result: gives(types.String),
		Doc: "40 hexadecimal digits", Example: "LEFT(SHA1('abc'), 8)", Gives: "a9993e36",
	}, {
		Name: "SHA224", Params: "data", result: gives(types.String),
		Doc: "56 hexadecimal digits", Example: "LEFT(SHA224('abc'), 8)", Gives: "23097d22",
	}, {
		Name: "SHA256", Params: "data", result: gives(types.String),
		Doc: "64 hexadecimal digits", Example: "LEFT(SHA256('abc'), 8)", Gives: "ba7816bf",
	}, {
		Name: "SHA384", Params: "data", result: gives(types.String),
		Doc: "96 hexadecimal digits", Example: "LEFT(SHA384('abc'), 8)", Gives: "cb00753f",
	}, {
		Name: "SHA512", Params: "data", result: gives(types.String),
		Doc: "128 hexadecimal digits", Example: "LEFT(SHA512('abc'), 8)", Gives: "ddaf35a1",
	}, {
		Name: "SHA2", Params: "data, int", result: gives(types.String),
		Doc: "The hash with 224, 256, 384 or 512 bits", Example: "LEFT(SHA2('abc', 256), 8)", Gives: "ba7816bf",
	}, {
		Name: "hmacSHA256", Params: "string, string", result: gives(types.String),
		Doc:     "HMAC-SHA-256 with a [secret key](sql.md#variables-and-secrets). Here the key is `key`",
		Example: "LEFT(hmacSHA256('abc', secretEnv('MASK_KEY')), 8)", Gives: "9c196e32",
	}, {
		Name: "secretEnv", Params: "'literal'", result: gives(types.String),
		Doc:     "The key of `hmacSHA256`, from an environment variable",
		Example: "CHAR_LENGTH(hmacSHA256('abc', secretEnv('MASK_KEY')))", Gives: "64",
	}, {
		Name: "secretFile", Params: "'literal'", result: gives(types.String),
		Doc:     "The key of `hmacSHA256`, from a file",
		Example: "LEFT(hmacSHA256('abc', secretFile('mask.key')), 8)", Gives: "9c196e32",
	}}}
}

// hexadecimal is the rule of HEX, which takes an integer, a string, bytes or NULL.
func hexadecimal(args []Arg) (types.Type, error) {
	if t := args[0].Type; !t.IsInteger() && !classes["data"].accepts(t) && t.Kind != types.Null {
		return t, errTypes
	}
	return types.Of(types.String), nil
}
