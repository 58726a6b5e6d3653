package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestHTTPSecuritySettings(t *testing.T) {
	const token = "s3cr3t-0123456789"
	file := func(content string) string {
		name := filepath.Join(t.TempDir(), "token")
		if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		return name
	}
	for _, c := range []struct{ section, want string }{
		{"token: " + token, ""},
		{"token_file: " + file(token+"\r\n"), ""},
		{"read_token: s3cr3t", "http.read_token: must have 16 to 1024 characters"},
		{"token: " + token + ", read_token: " + token, "http.read_token: must differ from http.token"},
		{"token: s3cr3t", "http.token: must have 16 to 1024 characters"},
		{"token: " + strings.Repeat(token, 100), "http.token: must have 16 to 1024 characters"},
		{"token_file: " + file("\n"), "http.token: must have 16 to 1024 characters"},
		{"token_file: " + file("\ufeff"+token), ""},
		{"token_file: " + file("\xff\xfe"+strings.Join(strings.Split(token+"\r\n", ""), "\x00")+"\x00"), ""},
		{"token_file: " + file("a\x00b\x00"), "UTF-16 without a byte order mark"},
		{"token_file: " + file(token+"\n"+token), "one line"},
		{"tls: {key: " + file("") + "}", "http.tls.cert: is missing"},
		{"tls: {server_name: weir}", "http.tls.cert: is missing"},
		{"tls: {cert: " + file("") + "}", "http.tls.key: is missing"},
	} {
		text := "version: 1\njob: j\nsources: {in: {topic: a}}\nsinks: {out: {from: in, topic: b}}\nhttp: {" +
			c.section + "}\n"
		conf, err := Parse("pipeline.yaml", []byte(text), nil)
		if c.want == "" && (err != nil || conf.HTTP.Token != token) ||
			c.want != "" && !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%.60s: got %v, want %q", c.section, err, c.want)
		}
		if shown := fmt.Sprint(err, conf.Settings()); strings.Contains(shown, "s3cr3t") {
			t.Errorf("%.60s: the token is shown: %s", c.section, shown)
		}
	}
}
