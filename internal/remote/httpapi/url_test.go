package httpapi

import (
	"errors"
	"fmt"
	"net/url"
	"path"
	"strings"
	"testing"
)

var oddValues = []string{
	"n", "a b", "a/b", "50%", "%2e%2e", "%2F", "a?b=c&d", "a#b", "a\r\nHost: x", "@other.test", "a+b", "ü\xff", "{{id}}",
	"", ".", "..", "../x", "a/../b", `a\..\b`, "..;x", "...",
}

// FuzzAValueStaysText reads each URL as a server would that decodes the path before it resolves it.
func FuzzAValueStaysText(f *testing.F) {
	for _, value := range oddValues {
		f.Add(value)
	}
	template, err := ParseURL("https://ann:pw@api.test/v1/{{id}}/x?a=1 2&q={{id}}")
	if err != nil {
		f.Fatal(err)
	}

	f.Fuzz(func(t *testing.T, value string) {
		filled, err := template.Fill([]string{value, value})
		if err != nil {
			if value != "" && !strings.Contains(value, ".") && len(value) < 2000 {
				t.Fatalf("%q is refused: %v", value, err)
			}
			return
		}

		seen, err := url.ParseRequestURI(filled.RequestURI())
		if err != nil || filled.Host != "api.test" || filled.User != nil {
			t.Fatalf("%q gives %v: %v", value, filled, err)
		}
		query, segments := seen.Query(), strings.Split(seen.EscapedPath(), "/")
		if len(query) != 2 || query.Get("a") != "1 2" || query.Get("q") != value || len(segments) != 4 ||
			seen.Path != "/v1/"+value+"/x" || value == "" {
			t.Fatalf("%q gives %v", value, seen)
		}
		if resolved := path.Clean(strings.ReplaceAll(seen.Path, `\`, "/")); !strings.HasPrefix(resolved, "/v1/") {
			t.Fatalf("%q leads to %s", value, resolved)
		}
	})
}

func TestValuesThatNameAnotherResource(t *testing.T) {
	for _, c := range []struct {
		template, value string
		want            error
	}{
		{"/a/{{x}}", "..", errDotSegment}, {"/a/{{x}}", ".", errDotSegment}, {"/a/.{{x}}/b", ".", errDotSegment},
		{"/a/{{x}}", "b/../c", errDotSegment}, {"/a/{{x}}", `..\c`, errDotSegment}, {"/a/{{x}}", "..;b", errDotSegment},
		{"/a/{{x}}", "", ErrEmptySegment}, {"/a/{{x}}/b/", "", ErrEmptySegment},
		{"/a/{{x}}", strings.Repeat("x", maxURLBytes), errLongURL},
		{"/a/{{x}}", "%2e%2e", nil}, {"/a/{{x}}", "1.2", nil}, {"/a?b={{x}}", "..", nil}, {"/a/?b={{x}}", "", nil},
	} {
		u, err := ParseURL("http://api.test" + c.template)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := u.Fill([]string{c.value}); !errors.Is(err, c.want) {
			t.Errorf("%s with %.20q: got %v, want %v", c.template, c.value, err, c.want)
		}
	}
}

func TestInvalidTemplates(t *testing.T) {
	for text, want := range map[string]string{
		"https://{{x}}.test/HUSH": "before its path", "https://api.test{{x}}": "before its path",
		"https://api.test:{{x}}/": "before its path", "{{x}}/HUSH": "before its path", "{{x}}{{y}}": "before its path",
		"https://HUSH:{{x}}@api.test/": "before its path", "https://api.test/HUSH%2{{x}}": "stray",
		"https://api.test/HUSH/{x}": "stray", "https://api.test/#{{x}}": "stray", "https://api.test/\nHUSH": "stray",
		"https://api.test/HUSH/../{{x}}": "segment", "ftp://api.test/HUSH": "http://",
		"https://ann:12/HUSH@api.test/": "@ after a slash",
	} {
		if _, err := ParseURL(text); !strings.Contains(fmt.Sprint(err), want) || strings.Contains(fmt.Sprint(err), "HUSH") {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}

	for text, isValid := range map[string]bool{
		`{"a":{"b":{{id}}},"c":[{{id}}]}`: true, `{"a":"{{id}}"}`: false, `{"a":"x {{id}}"}`: false, `{{{id}}:1}`: false,
		`{"a":"\{{id}}}`: false, `{"a":1{{id}}}`: false, `{"a":`: false,
	} {
		if _, err := ParseBody(text); (err == nil) != isValid {
			t.Errorf("%s: got %v", text, err)
		}
	}
}

const allowed = "https://a.test; https://*.b.test:8443/,http://[::1]:81"

var rowURLs = map[string]bool{
	"https://a.test": true, "HTTPS://A.test:443/x y?z=ü": true, "https://c.d.b.test:8443/a@b": true,
	"http://[::1]:81/": true, "https://a.test/a%2Fb": true,
	"http://a.test/": false, "https://a.test:444/": false, "https://a.test.c.test/": false, "https://ca.test/": false,
	"https://b.test:8443/": false, "https://cb.test:8443/": false, "https://*.b.test:8443/": false,
	"https://a.test@c.test/": false, "https://HUSH@a.test/": false, `https://a.test\@c.test/`: false,
	"https://c.test#@a.test/": false, "https://c.test／.b.test:8443/": false, "https://a.test/\r\nHUSH: 1": false,
	"https://a.test/x/../HUSH": false, "https://a.test/%2E%2e/HUSH": false, "https://a.test/%": false,
	"//a.test/": false, "/x": false, "https:a.test": false, "": false, "https://c.test/HUSH?HUSH": false,
}

func TestARowNamesOnlyListedHosts(t *testing.T) {
	hosts, err := ParseHosts(allowed)
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range rowURLs {
		if _, err := hosts.Check(text); (err == nil) != want || strings.Contains(fmt.Sprint(err), "HUSH") {
			t.Errorf("%q: got %v", text, err)
		}
	}

	for _, text := range []string{"a.test", "https://a.test/x", "https://u@a.test", "https://*", "https://a.*.test", ";"} {
		if _, err := ParseHosts(text); err == nil {
			t.Errorf("the list %q is accepted", text)
		}
	}
}

// FuzzParsers gives a text to each parser. A URL that Hosts accepts must begin with a listed server.
func FuzzParsers(f *testing.F) {
	for text := range rowURLs {
		f.Add(text)
	}
	f.Add("2XX,!204")
	f.Add("http://a.test/{{a}}?b={{b}}")
	hosts, _ := ParseHosts("https://a.test")

	f.Fuzz(func(t *testing.T, text string) {
		_, _ = ParseCodes(text)
		_, _ = ParseHosts(text)
		_, _ = ParseBody(text)
		if u, err := ParseURL(text); err == nil && !u.IsWhole() {
			u.secrets()
			own, _ := url.Parse(u.Origin)
			if filled, err := u.Fill(strings.Fields(strings.Repeat("@c.test ", len(u.Names)))); err == nil &&
				filled.Host != own.Host {
				t.Fatalf("%q leads to %s", text, filled.Host)
			}
		}

		u, err := hosts.Check(text)
		if err != nil {
			return
		}
		rest, _ := strings.CutPrefix(strings.ToLower(text), "https://a.test")
		rest = strings.TrimPrefix(strings.TrimPrefix(rest, ":443"), ":")
		if rest != "" && rest[0] != '/' && rest[0] != '?' || strings.ContainsAny(u.RequestURI(), " \r\n") {
			t.Fatalf("%q is accepted as %v", text, u)
		}
	})
}

func TestCodes(t *testing.T) {
	codes, err := ParseCodes("!203, 2XX,404,5xx,!5XX")
	if err != nil {
		t.Fatal(err)
	}
	for status := range 700 {
		if want := status/100 == 2 && status != 203 || status == 404; codes[status] != want {
			t.Errorf("%d: got %t", status, codes[status])
		}
	}
	for _, text := range []string{"20", "6XX", "2X0", "!!200", "2000"} {
		if _, err := ParseCodes(text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}
