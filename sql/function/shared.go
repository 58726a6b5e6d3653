package function

import "github.com/weirstream/weir/internal/facts/types"

// shared returns the functions that SQL shares with the expressions of pipeline files. They keep
// the spelling that they have there.
func shared() Group {
	const doc = "[Functions](functions.md) describes these."
	return Group{"Functions of pipeline files", doc, []Function{{
		Name: "regexExtract", Params: "string, string, [any]", result: gives(types.String),
		Doc: "A group of a match", Example: `regexExtract('a17', '(\d)\d')`, Gives: "1",
	}, {
		Name: "regexReplace", Params: "string, string, string", result: gives(types.String),
		Doc: "Replaces matches", Example: `regexReplace('a1', '(\d)', '<$1>')`, Gives: "a<1>",
	}, {
		Name: "sprintf", Params: "string, [any...]", result: gives(types.String),
		Doc: "Formats values", Example: "sprintf('%03d', 7)", Gives: "007",
	}, {
		Name: "toMillis", Params: "any, [string]", result: gives(types.BigInt),
		Doc: "Epoch milliseconds", Example: "toMillis(DATE '1970-01-02')", Gives: "86400000",
	}, {
		Name: "formatTime", Params: "any, string, [string]", result: gives(types.String),
		Doc: "A time in a zone", Example: "formatTime(DATE '2026-05-17', '%H', 'Asia/Tokyo')", Gives: "09",
	}, {
		Name: "xxhash", Params: "any", result: gives(types.String),
		Doc: "A hash", Example: "xxhash('abc')", Gives: "44bc2cf5ad770999",
	}, {
		Name: "hashBucket", Params: "any, int", result: gives(types.BigInt),
		Doc: "A hash modulo a number", Example: "hashBucket('abc', 100)", Gives: "49",
	}, {
		Name: "uuid5", Params: "string, any", result: gives(types.String),
		Doc: "A name-based UUID", Example: "LEFT(uuid5('dns', 'www.example.com'), 8)", Gives: "2ed6657d",
	}, {
		Name: "urlHost", Params: "string", result: gives(types.String),
		Doc: "The host", Example: "urlHost('//example.com/a')", Gives: "example.com",
	}, {
		Name: "urlPath", Params: "string", result: gives(types.String),
		Doc: "The path", Example: "urlPath('/a?q=1')", Gives: "/a",
	}, {
		Name: "urlQuery", Params: "string, string", result: gives(types.String),
		Doc: "A parameter", Example: "urlQuery('/a?q=1', 'q')", Gives: "1",
	}, {
		Name: "urlEncode", Params: "string", result: gives(types.String),
		Doc: "Escapes text", Example: "urlEncode('a b')", Gives: "a%20b",
	}, {
		Name: "urlDecode", Params: "string", result: gives(types.String),
		Doc: "The reverse", Example: "urlDecode('a%2Fb')", Gives: "a/b",
	}, {
		Name: "isIP", Params: "string", result: gives(types.Boolean),
		Doc: "False for null", Example: "isIP(NULL)", Gives: "FALSE",
	}, {
		Name: "inCIDR", Params: "string, string...", result: gives(types.Boolean),
		Doc: "False for null", Example: "inCIDR('10.1.2.3', '10.0.0.0/8')", Gives: "TRUE",
	}, {
		Name: "maskIP", Params: "string, int, int", result: gives(types.String),
		Doc: "The network", Example: "maskIP('192.0.2.77', 24, 48)", Gives: "192.0.2.0",
	}}}
}
