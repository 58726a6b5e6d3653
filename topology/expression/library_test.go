package expression

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/eval/function"
	"github.com/weirstream/weir/topology/row"
)

// expectOutcome runs an expression as it is, and in expr's machine. An error must start with want.
func expectOutcome(t *testing.T, source, value, want string) {
	t.Helper()
	for _, source := range []string{source, "let unused = 0; " + source} {
		got := outcome(source, value)
		if isError := strings.HasPrefix(want, "error: ") ||
			strings.HasPrefix(want, "compile: "); got != want && (!isError || !strings.HasPrefix(got, want)) {
			t.Errorf("%s on %.200s gives\n%.300s, want\n%s", source, value, got, want)
		}
	}
}

// TestFunctionsAgreeWithPython reads the cases that testdata/functions.py prints.
func TestFunctionsAgreeWithPython(t *testing.T) {
	text, err := os.ReadFile("testdata/functions.tsv")
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("KEY", "Jefe")
	for line := range strings.Lines(string(text)) {
		source, want, _ := strings.Cut(strings.TrimSpace(line), "\t")
		if got := outcome(source, "{}"); got != want {
			t.Errorf("%s gives\n%s, want\n%s", source, got, want)
		}
	}
}

func TestFunctions(t *testing.T) {
	const value = `{"s":"x","n":17,"p":1.50,"wei":123456789012345678901234,"tiny":1e-200,"l":[1],"zone":"Mars/Base","re":"(",
		"o":{"z": [1.10, {"b":"\u003c", "a":1e400}], "id":123456789012345678901234, "d":1, "d":2}}`
	for source, want := range map[string]string{
		`xxhash("")`: `"ef46db3751d8e999"`, // the test vector of XXH64
		`sha256(n) == sha256("17") and sha256(p) == sha256(1.5) and sha256(decimal(p)) == sha256("1.5")`: "true",
		`sha256(wei) == sha256("123456789012345678901234")`:                                              "true",
		`s | sha256() | upper() | len()`:                                                                 "64",
		`map([1, 2], sprintf("%d%s", #, s))`:                                                             `["1x","2x"]`,

		`sprintf("%d %x %.2f %s %s", wei, 255.0, wei, p, l)`: `"123456789012345678901234 ` +
			`ff 123456789012345678901234.00 1.50 [1]"`,

		`sprintf("%.20f", decimal(p) / 7)`: `"0.21428571428571428571"`,

		`toCompactJSON(o)`: `"{\"d\":2,\"id\":123456789012345678901234,\"z\":[1.10,` +
			`{\"a\":1e400,\"b\":\"<\"}]}"`,
		`omit(o, "z")`:                              `{"d":2,"id":123456789012345678901234}`,
		`merge(pick(o, "id"), {p: p})`:              `{"id":123456789012345678901234,"p":1.50}`,
		`merge({a: 1e-7}).a * 10`:                   "0.000001",
		`merge(missing, nil)`:                       "null",
		`regexSplit("ab", "")`:                      `["a","b"]`,
		`regexSplit("", ",")`:                       `[""]`,
		`regexSplit(s, s)[1] + "."`:                 `"."`,
		`regexExtract("b", "(a)?b")`:                "null",
		`regexExtract("b", "(a?)b")`:                `""`,
		`toMillis(missing) ?? -1`:                   "-1",
		`toMillis(date("2026-01-31"))`:              "1769817600000",
		`fromEpoch("1769846400", "s")`:              "1769846400000",
		`fromEpoch("2026-01-31", "ns")`:             "1769817600000",
		`inCIDR(missing, "0.0.0.0/0")`:              "false",
		`isIP(n)`:                                   "false",
		`urlHost("https://a.com/100%?q=1")`:         `"a.com"`,
		`urlQuery("https://a.com/100%?q=%31", "q")`: `"1"`,
		`urlHost("https://a%zz.com/")`:              "compile: urlHost: argument 1 (url): the text is not a URL",
		`urlPath("https://a.com/100%")`:             "compile: urlPath: argument 1 (url): the text is not a URL",
		`toMillis("2026-01-31T09:00:00+0100")`:      "1769846400000",
		`toMillis("2026-01-31 05:00:00.25-03")`:     "1769846400250",
		`urlHost("/a")`:                             "null",
		`urlQuery("/a?b=1#%zz", "c")`:               "null",
		`round(2.675, 2)`:                           "2.68",
		`round(0.1 + 0.2, 2)`:                       "0.30",
		`round(tiny, 2)`:                            "0.00",
		`round(missing, 2)`:                         "null",
		`maskIP("::ffff:1.2.3.4", 8, 0)`:            `"1.0.0.0"`,
		`inCIDR("fe80::1%e0", "fe80::/10")`:         "true",

		`toRFC3339(toMillis("2026-03-29 02:30:00", "Europe/Berlin"), "Europe/Berlin")`: `"2026-03-29T03:00:00+02:00"`,
		`formatTime("2026-01-31", "%F %R", "UTC")`: "compile: formatTime: " +
			"argument 2 (pattern): %R is not a directive",
		`formatTime("2026-01-31", "%F %T", "America/New_York")`: `"2026-01-31 00:00:00"`,

		`toMillis(s)`: `error: toMillis: argument 1 (time): "x" is not a time`,
		`toMillis(l)`: "error: toMillis: argument 1 (time): the value is of type list, " +
			"want epoch milliseconds",
		`toMillis(1769846400000000)`:     "error: toMillis: argument 1 (time): the time is outside the years",
		`toMillis(-9223372036854775807)`: "error: toMillis: argument 1 (time): the time is outside the years",
		`toMillis(wei)`:                  "error: toMillis: argument 1 (time): the time is outside the years",
		`toMillis(n, zone)`:              `error: toMillis: argument 2 (zone): "Mars/Base" is not a time zone`,
		`toEpoch("2263-01-01", "ns")`:    "error: toEpoch: argument 1 (time): an int holds nanoseconds only",
		`parseTime("2026-02-30", "%F")`:  `error: parseTime: argument 1 (text): "2026-02-30" is not a time`,
		`regexSplit(s, re)`: "error: regexSplit: argument 2 (pattern): not a regular expression: " +
			"missing closing )",
		`regexSplit(s, repeat("()", 101))`: "error: regexSplit: argument 2 (pattern): it has 101 groups",
		`sprintf("%s %d", s, p)`:           "error: sprintf: argument 3 (value): the number has a fraction",
		`sprintf("%d", s)`: "error: sprintf: argument 2 (value): the value is of type string, " +
			"want a number for %d",
		`merge(o, l)`: "error: merge: argument 2 (object): " +
			"the value is of type list, want an object",
		`fromHex(s)`:                           "error: fromHex: argument 1 (text): expected pairs",
		`inCIDR(s, "::/0")`:                    "error: inCIDR: argument 1 (ip): the text is not an IP address",
		`urlDecode("%")`:                       "error: urlDecode: argument 1 (text): a % is not followed",
		`regexSplit(repeat("a", 100001), "a")`: "error: regexSplit: argument 1 (text): the pattern matches more than",
		`regexReplace(repeat("a", 9999), "a", repeat("b", 9999))`:   "error: regexReplace: the result is larger than 16 MiB",
		`regexReplace(repeat("a", 9999), ".+", repeat("$0", 9999))`: "error: regexReplace: the result is larger than 16 MiB",

		`sha265(s)`: "compile: there is no function sha265, did you mean sha256?",
		`formatTime(n)`: "compile: formatTime: wrong number of arguments (1), " +
			"expected formatTime(time, pattern, [zone])",
		`formatTime(n, "yyyy-MM-dd")`: "compile: formatTime: argument 2 (pattern): it has no directive",
		`toMillis(n, "Europe/Berlim")`: `compile: toMillis: argument 2 (zone): ` +
			`"Europe/Berlim" is not a time zone, did you mean`,
		`toMillis(n, "Local")`:           `compile: toMillis: argument 2 (zone): "Local" depends on the machine`,
		`parseTime(s, "%H:%M")`:          "compile: parseTime: argument 2 (pattern): it has no year",
		`parseTime(s, "%F %Z")`:          "compile: parseTime: argument 2 (pattern): %Z is not a directive",
		`parseTime(s, "%Y%m%S")`:         "compile: parseTime: argument 2 (pattern): it is ambiguous",
		`truncateTime(n, "days")`:        `compile: truncateTime: argument 2 (unit): "days" is not a unit`,
		`regexExtract(s, "(a)", 2)`:      `compile: regexExtract: argument 3 (group): the pattern has no group "2"`,
		`regexReplace(s, "(a)", "$1_x")`: `compile: regexReplace: argument 3 (replacement): the pattern has no group "1_x"`,
		`inCIDR(s, "::/0", "10.0.0.0")`:  `compile: inCIDR: argument 3 (network): "10.0.0.0" is not a network`,
		`hashBucket(s, -1)`:              "compile: hashBucket: argument 2 (n): expected an int from 1",
		`sprintf("%v", s)`:               `compile: sprintf: argument 1 (format): "%v" does not start with a conversion`,
		`sprintf("%s %s", s)`:            "compile: sprintf: argument 1 (format): the number of conversions is 2",
		`toHex(timestamp)`:               "compile: toHex: argument 1 (text): the value is of type int, want a string",
		`sha256(s) > 1`:                  "compile: invalid operation: > (mismatched types string and int)",
	} {
		expectOutcome(t, source, value, want)
	}
}

func TestNullsAndTypesOfFunctions(t *testing.T) {
	t.Setenv("MASK_KEY", "key")
	types := map[function.Result]row.Type{function.Bool: row.Bool, function.Int: row.Int, function.String: row.String}
	for _, g := range function.All() {
		for _, f := range g.Functions {
			source := f.Name + "(x" + strings.Repeat(", x", strings.Count(f.Signature(), ",")) + ")"
			source = strings.Replace(source, "hmacSHA256(x, x)", `hmacSHA256(x, secretEnv("MASK_KEY"))`, 1)
			want := "null"
			if f.Result == function.Bool {
				want = "false"
			}
			expectOutcome(t, source, "{}", want)
			if _, p, _ := evaluate(t, openJSON, source, record.Record{}); p.Type() != types[f.Result] || !p.simple {
				t.Errorf("%s has the type %s, want %s; it is simple: %t", source, p.Type(), f.Result, p.simple)
			}
		}
	}
}

func TestFieldsMayHaveTheNamesOfFunctions(t *testing.T) {
	names := []string{function.SecretEnv, function.SecretFile, "$sha256", "$type"}
	for _, g := range function.All() {
		for _, f := range g.Functions {
			names = append(names, f.Name)
		}
	}
	for _, name := range names {
		declared := format.Shape{
			Format: format.JSON, Fields: row.Schema{Columns: []row.Column{{Name: name, Type: row.String}}},
		}
		for _, shape := range []format.Shape{openJSON, declared} {
			for _, source := range []string{"%s + '61'", "lower(%s) + '61'", "let %s = 'a'; %[1]s + '61'", "%s + toHex(%[1]s)"} {
				source = fmt.Sprintf(source, name)
				if shape.Fields.Columns != nil && strings.HasPrefix(source, "let") {
					continue // expr refuses a variable with the name of a declared field
				}
				if v, _, err := evaluate(t, shape, source,
					record.Record{Value: []byte(`{"` + name + `":"a"}`)}); err != nil || show(v) != `"a61"` {
					t.Errorf("%s gives %s, %v", source, show(v), err)
				}
			}
		}
	}
}

func TestSecrets(t *testing.T) {
	const secret, message = "Jefe", `"what do ya want for nothing?"`
	const mac = `"5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843"` // RFC 4231, test case 2
	t.Setenv("KEY", secret)
	t.Setenv("EMPTY", "")
	t.Setenv("BYTES", "\xff\xfeJ") // HMAC pads a key with zeros
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{
		"plain": secret, "line": secret + "\r\n", "large": strings.Repeat(secret, 1<<14) + "x\n",
		"marked": "\ufeff" + secret + "\r\n", "wide": "\xff\xfeJ\x00e\x00f\x00e\x00\r\x00\n\x00",
		"torn": "\xff\xfeJ\x00e", "kept": "\ufeff\xff\xfeJ\x00",
	} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const refused = "compile: hmacSHA256: argument 2 (key): "
	for key, want := range map[string]string{
		`secretEnv("KEY")`: mac, `secretFile("plain")`: mac, `secretFile("line")`: mac,
		`secretFile("marked")`: mac, `secretFile("wide")`: mac,
		`secretFile("kept")`: outcome("hmacSHA256("+message+`, secretEnv("BYTES"))`, "{}"),
		`secretFile("torn")`: refused + "the file that secretFile names is no valid text",
		`"Jefe"`:             refused + "expected secretEnv", `Jefe`: refused + "expected secretEnv",
		`secretEnv(name)`:   refused + "expected secretEnv",
		`secretEnv("Jefe")`: refused + "the environment variable", `secretFile("Jefe")`: refused + "the file",
		`secretFile(".")`:    refused + "the file",
		`secretEnv("EMPTY")`: refused + "the secret is empty", `secretFile("large")`: refused + "the secret is larger",
	} {
		source := "hmacSHA256(" + message + ", " + key + ")"
		expectOutcome(t, source, "{}", want)
		if strings.Contains(outcome(source, "{}"), secret) {
			t.Errorf("%s shows the secret: %s", source, outcome(source, "{}"))
		}
	}
	if got := outcome(`hmacSHA256("a", secretFile("missing"))`, "{}"); !strings.Contains(got,
		"starts at the working directory") {
		t.Errorf("a missing file with a relative path gives %s", got)
	}
	expectOutcome(t, `secretEnv("KEY")`, "{}", "compile: a secret can only be")
	expectOutcome(t, `hmacSHA256(secretEnv("KEY"), secretEnv("KEY"))`, "{}",
		"compile: hmacSHA256: argument 1 (x): a secret can only be")
}

// FuzzFunctions gives every function arguments from a record, which are compiled for each call.
func FuzzFunctions(f *testing.F) {
	f.Add(`"2026-01-31T08:00:00Z"`, `"%F %-d %:z"`, `"Asia/Tokyo"`)
	f.Add(`"%-+8.3f %5.1s %%"`, `-1.5e-7`, `{"a":[null]}`)
	f.Add(`"a1b"`, `"(?P<n>\\d)|$"`, `"${n}$1"`)
	f.Add(`-1e11`, `"week"`, `"::1"`)
	s := NewScope(openJSON)
	var programs []*Program
	for _, g := range function.All() {
		for _, one := range g.Functions {
			for _, arguments := range []string{"(a)", "(a, b)", "(a, b, c)"} {
				if p, err := s.Compile(one.Name + arguments); err == nil {
					programs = append(programs, p)
				}
			}
		}
	}
	f.Fuzz(func(t *testing.T, a, b, c string) {
		frame := s.Frame(topicName)
		if frame.Scan(&record.Record{Value: []byte(`{"a":` + a + `,"b":` + b + `,"c":` + c + `}`)}) != nil {
			return
		}
		for _, p := range programs {
			v, err := p.Eval(frame)
			w, machineErr := p.run(frame)
			if (err == nil) != (machineErr == nil) || err == nil && !equal(v, w) {
				t.Fatalf("%s gives %s, %v in typed and %s, %v in the machine", p.source, show(v), err, show(w), machineErr)
			}
			if _, wrong := v.As(p.Type()); err == nil && (wrong != nil || !json.Valid([]byte(show(v)))) {
				t.Fatalf("%s gives %s, which is not a valid %s", p.source, show(v), p.Type())
			}
		}
	})
}
