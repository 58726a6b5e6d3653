package function

import (
	"math"
	"net/url"
)

// This file lists all functions, with their parameters and their texts for the reference page.

// Group is a section of the reference page.
type Group struct {
	Title string
	// Doc is the introduction of the section, with the rules that apply to all its functions.
	Doc       string
	Functions []Function
}

// All returns every function.
func All() []Group { return []Group{times(), texts(), hashes(), objects(), networks()} }

func times() Group {
	return Group{"Times", "A `time` is epoch milliseconds, or a string such as `2026-01-31T08:00:00Z`, " +
		"`2026-01-31 08:00:00` or `2026-01-31`, in the\n" +
		"years 1 to 9999. Results in milliseconds are rounded down. A `zone` is an IANA name, and UTC by default. " +
		"A string without an\n" +
		"offset is local to it. A repeated local time is its first occurrence, " +
		"and a skipped one is the moment of the change.\n" +
		"An offset is `Z`, `+01:00`, `+0100` or `+01`.\n\n" +
		"A `pattern` has the strftime directives `%Y %y %m %d %e %j %H %I %M %S %p %a %A %b %B %F %T %z %:z %%`. " +
		"`%L`, `%f` and `%N` are\n" +
		"3, 6 and 9 digits of a second. `%-d` has no leading zero. `formatTime` also takes `%G %V %u %s %Z`.", []Function{{
		Name: "toMillis", params: []param{timeParam("time"), zoneParam()}, Result: Int, apply: toMillis,
		Doc: "Epoch milliseconds", Example: `toMillis("2026-01-31T09:00:00+01:00")`, Gives: `1769846400000`,
	}, {
		Name: "fromEpoch", params: []param{timeParam("number"), compiled("unit", epochUnit)}, Result: Int, apply: fromEpoch,
		Doc:     "Epoch milliseconds for a number, or its digits, in `s`, `ms`, `us` or `ns`",
		Example: `fromEpoch(1769846400.123, "s")`, Gives: `1769846400123`,
	}, {
		Name: "toEpoch", params: []param{timeParam("time"), compiled("unit", epochUnit)}, Result: Int, apply: toEpoch,
		Doc: "The time in one of those units", Example: `toEpoch("2026-01-31T08:00:00.000001Z", "us")`,
		Gives: `1769846400000001`,
	}, {
		Name: "toRFC3339", params: []param{timeParam("time"), zoneParam()}, Result: String, apply: toRFC3339,
		Doc:     "The time with its offset. The fraction has no trailing zeros",
		Example: `toRFC3339(1769846400500, "Asia/Tokyo")`, Gives: `"2026-01-31T17:00:00.5+09:00"`,
	}, {
		Name: "formatTime", params: []param{timeParam("time"), compiled("pattern", compileTimeFormat), zoneParam()},
		Result: String, apply: formatTime,
		Doc: "The time in a pattern", Example: `formatTime(1769846400000, "%d %b %H:%M", "Europe/Berlin")`,
		Gives:      `"31 Jan 09:00"`,
		specialize: formatByPeriod,
	}, {
		Name: "parseTime", params: []param{text("text"), compiled("pattern", compileTimePattern), zoneParam()},
		Result: Int, apply: parseTime,
		Doc: "Epoch milliseconds. The pattern needs a year", Example: `parseTime("31/01/2026 08:00", "%d/%m/%Y %H:%M")`,
		Gives: `1769846400000`,
	}, {
		Name: "truncateTime", params: []param{timeParam("time"), compiled("unit", parseTruncation), zoneParam()},
		Result: Int, apply: truncateTime,
		Doc:     "The start of the `second`, `minute`, `hour`, `day`, `week` (Monday), `month`, `quarter` or `year`",
		Example: `toRFC3339(truncateTime("2026-01-31", "week"))`, Gives: `"2026-01-26T00:00:00Z"`,
	}}}
}

func texts() Group {
	extracting := []param{text("text"), regexParam(), groupParam()}
	return Group{"Text", "A `pattern` has [RE2 syntax](https://github.com/google/re2/wiki/Syntax) and up to 100 " +
		"groups, and may match 100,000 times. Put it in backquotes, or double\n" +
		"each backslash. A `group` is a number or a name. The default is group 1, " +
		"or the whole match if there are no groups.", []Function{{
		Name: "regexExtract", params: extracting, Result: String, apply: regexExtract,
		specialize: extractByConstants, check: withConstants(checkGroup),
		Doc: "A group of the first match, or null", Example: `regexExtract("ann@example.com", "@(.+)")`,
		Gives: `"example.com"`,
	}, {
		Name: "regexExtractAll", params: extracting, Result: Strings, apply: regexExtractAll,
		specialize: withCachedPatterns, check: withConstants(checkGroup),
		Doc: "That group of every match", Example: `regexExtractAll("#a and #b", "#(\\w+)")`, Gives: `["a","b"]`,
	}, {
		Name: "regexReplace", params: []param{text("text"), regexParam(), text("replacement")}, Result: String,
		apply: regexReplace, specialize: withCachedPatterns,
		check:   withConstants(checkReplacement),
		Doc:     "The text with every match replaced. `$1` and `$name` are groups, and `$$` is a dollar sign",
		Example: `regexReplace("4111111111111234", "^.*(.{4})$", "****$1")`, Gives: `"****1234"`,
	}, {
		Name: "regexSplit", params: []param{text("text"), regexParam()}, Result: Strings, apply: regexSplit,
		specialize: withCachedPatterns,
		Doc:        "The parts between the matches", Example: `regexSplit("a, b;c", "[,;] *")`, Gives: `["a","b","c"]`,
	}, {
		Name: "sprintf", params: []param{compiled("format", compileTemplate), optional(repeated(anything("value")))},
		Result: String, apply: sprintf,
		check: checkTemplate,
		Doc: "Values as `%s`, `%d`, `%f`, `%x` or `%X`, with the flags `-`, `+` and `0`, " +
			"a width and a precision. `%f` rounds as `round` does",
		Example: `sprintf("%s-%04d: %.2f", "A", 7, 2.675)`, Gives: `"A-0007: 2.68"`,
	}}}
}

func hashes() Group {
	return Group{"Hashes and identifiers", "A string is hashed as its bytes, and any other `x` as canonical JSON, " +
		"like a key: `17` and `\"17\"` have the same hash. Anyone can\n" +
		"test guesses against a plain hash, so use `hmacSHA256` for personal data.\n\n" +
		"Its `key` must be `secretEnv(\"NAME\")` or `secretFile(\"PATH\")`, of at most 64 KiB. " +
		"A byte order mark and one final line end are not part of the key.\n" +
		"A relative `PATH` starts at the working directory, as for `password_file`, and not at the pipeline file. Only\n" +
		"`weir run`, `dev`, `test` and `validate` read the key, and they fail at once without it. " +
		"Weir never prints or stores it, and therefore\n" +
		"cannot detect a changed key. Give every instance the same key. To change it, " +
		"also change `NAME` or `PATH`, so that\n" +
		"`weir plan --against` shows the affected state.", []Function{{
		Name: "sha256", params: []param{anything("x")}, Result: String, apply: digest(0, sha256Of),
		Doc: "SHA-256 as 64 hexadecimal digits", Example: `sha256("abc")[:16]`, Gives: `"ba7816bf8f01cfea"`,
	}, {
		Name: "hmacSHA256", params: []param{anything("x"), {name: "key", secret: true}}, Result: String,
		apply:   digest(0, hmacOf),
		Doc:     "HMAC-SHA-256 as 64 hexadecimal digits. Here the key is `key`",
		Example: `hmacSHA256("abc", secretEnv("MASK_KEY"))[:16]`, Gives: `"9c196e32dc0175f8"`,
	}, {
		Name: "xxhash", params: []param{anything("x")}, Result: String, apply: digest(0, xxhashOf),
		Doc: "XXH64 with seed 0 as 16 hexadecimal digits; not cryptographic", Example: `xxhash("abc")`,
		Gives: `"44bc2cf5ad770999"`,
	}, {
		Name: "hashBucket", params: []param{anything("x"), integer("n", 1, math.MaxInt64)}, Result: Int,
		apply: digest(0, bucketOf),
		Doc:   "That hash modulo `n`, for samples and shards", Example: `hashBucket("abc", 100)`, Gives: `49`,
	}, {
		Name: "uuid5", params: []param{compiled("namespace", parseNamespace), anything("x")}, Result: String,
		apply:   digest(1, uuidOf),
		Doc:     "The name-based UUID of RFC 9562. The namespace is a UUID, `dns` or `url`",
		Example: `uuid5("dns", "www.example.com")`, Gives: `"2ed6657d-e927-568b-95e1-2665a8aea6a2"`,
	}, {
		Name: "toHex", params: []param{text("text")}, Result: String, apply: toHex,
		Doc: "Two hexadecimal digits for each byte", Example: `toHex("Hi")`, Gives: `"4869"`,
	}, {
		Name: "fromHex", params: []param{text("text")}, Result: String, apply: fromHex,
		Doc: "The bytes for such digits", Example: `fromHex("4869")`, Gives: `"Hi"`,
	}}}
}

func objects() Group {
	selecting := []param{objectParam(), repeated(text("name"))}
	return Group{"Objects",
		"These functions take top-level names and sort the members of their results. Numbers keep their digits.\n" +
			"[`set` and `drop`](pipelines.md#set-and-drop) reach nested fields and keep the order.", []Function{{
			Name: "merge", params: []param{repeated(objectParam())}, Result: Object, apply: merge, takesNull: true,
			Doc:     "The members of all objects; the last one wins. Null arguments are skipped",
			Example: `merge({a: 1, b: 2}, nil, {b: 3})`, Gives: `{"a":1,"b":3}`,
		}, {
			Name: "pick", params: selecting, Result: Object, apply: selectMembers(true),
			Doc: "The named members that exist", Example: `pick({a: 1, b: 2}, "a", "c")`, Gives: `{"a":1}`,
		}, {
			Name: "omit", params: selecting, Result: Object, apply: selectMembers(false),
			Doc: "All other members", Example: `omit({a: 1, b: 2}, "a")`, Gives: `{"b":2}`,
		}, {
			Name: "toCompactJSON", params: []param{anything("x")}, Result: String, apply: toCompactJSON,
			Doc: "JSON on one line, where `toJSON` indents", Example: `toCompactJSON({b: [1, 2], a: nil})`,
			Gives: `"{\"a\":null,\"b\":[1,2]}"`,
		}}}
}

func networks() Group {
	address := compiled("ip", parseAddress)
	return Group{"URLs and IP addresses", "A `url` may be relative. An IPv4-mapped IPv6 address counts as IPv4.",
		[]Function{{
			Name: "urlHost", params: []param{urlParameter(parseWithoutPath)}, Result: String, apply: urlHost,
			Doc: "The host in lower case, without the port, or null", Example: `urlHost("https://Example.com:8443/a")`,
			Gives: `"example.com"`,
		}, {
			Name: "urlPath", params: []param{urlParameter(url.Parse)}, Result: String, apply: urlPath,
			Doc: "The decoded path", Example: `urlPath("https://example.com/a%20b?q=1")`, Gives: `"/a b"`,
		}, {
			Name: "urlQuery", params: []param{urlParameter(parseWithoutPath), text("name")}, Result: String, apply: urlQuery,
			Doc: "The first value of a query parameter, decoded, or null", Example: `urlQuery("/find?q=green+tea", "q")`,
			Gives: `"green tea"`,
		}, {
			Name: "urlEncode", params: []param{text("text")}, Result: String, apply: urlEncode,
			Doc: "The text escaped for a path segment or a query", Example: `urlEncode("a b/c")`, Gives: `"a%20b%2Fc"`,
		}, {
			Name: "urlDecode", params: []param{text("text")}, Result: String, apply: urlDecode,
			Doc: "The reverse; `+` is also a space", Example: `urlDecode("a+b%2Fc")`, Gives: `"a b/c"`,
		}, {
			Name: "isIP", params: []param{anything("x")}, Result: Bool, apply: isIP, takesNull: true,
			Doc: "Whether `x` is an IP address; false for null", Example: `isIP("unknown")`, Gives: `false`,
		}, {
			Name: "inCIDR", params: []param{address, repeated(compiled("network", parseCIDR))}, Result: Bool,
			apply: inCIDR, takesNull: true,
			Doc:     "Whether one of the networks contains the address; false for null",
			Example: `inCIDR("10.1.2.3", "10.0.0.0/8", "fc00::/7")`, Gives: `true`,
		}, {
			Name: "maskIP", params: []param{address, integer("bits4", 0, 32), integer("bits6", 0, 128)},
			Result: String, apply: maskIP,
			Doc:     "The first `bits4` of an IPv4 address or `bits6` of an IPv6 address, then zeros",
			Example: `maskIP("192.0.2.77", 24, 48)`, Gives: `"192.0.2.0"`,
		}}}
}
