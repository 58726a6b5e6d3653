package postgres

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

var urls = map[string]bool{
	"postgres://u:HUSH@db/shop\n":                                    true,
	"postgresql://u:HUSH%40%2F@a:1,[::1]:2/shop?sslmode=verify-full": true,
	"postgres:///shop?host=/run/db&password=HUSH":                    true,
	"host=db password=HUSH":                                          false,
	"jdbc:postgresql://db/shop?password=HUSH":                        false,
	"postgres://u:a@HUSH@db/shop":                                    false,
	"postgres://u:1/HUSH@db/shop":                                    false,
	"postgres://u:1?HUSH=@db/shop":                                   false,
	"postgres://u:HUSH%@db/shop":                                     false,
	"postgres://u:HUSH/shop":                                         false,
	"postgres://db/shop?password=a&HUSH":                             false,
	"postgres://db/shop?sslmode=HUSH":                                false,
}

func TestAURLIsCheckedAndNeverPrinted(t *testing.T) {
	for text, valid := range urls {
		u, err := ParseURL(text)
		if (err == nil) != valid {
			t.Errorf("%q: %v", text, err)
		}
		target := Target{URL: u}
		encoded, _ := json.Marshal(target)
		if shown := fmt.Sprintf("%v %+v %#v %s", err, target, target, encoded); strings.Contains(shown, "HUSH") {
			t.Errorf("%q shows as %s", text, shown)
		}
	}
}

func FuzzParseURL(f *testing.F) {
	for text := range urls {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		u, err := ParseURL(text)
		if err != nil && strings.Contains(err.Error(), "HUSH") || err == nil && u.Reveal() != strings.TrimSpace(text) {
			t.Errorf("%q gives %q, %v", text, u.Reveal(), err)
		}
	})
}
