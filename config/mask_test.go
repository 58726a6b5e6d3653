package config

import (
	"errors"
	"log/slog"
	"os"
	"strings"
	"testing"
)

func TestMisspelledMaskWithASchema(t *testing.T) {
	t.Chdir(t.TempDir())
	const schema = `{"type":"record","name":"O","fields":[{"name":"c","type":["null",{"type":"record","name":"C","fields":[
		{"name":"phone","type":"string"},{"name":"email","type":"string"}]}]}]}`
	if err := os.WriteFile("o.avsc", []byte(schema), 0o600); err != nil {
		t.Fatal(err)
	}
	for keys, want := range map[string]string{
		"drop: [c.phnoe]":                       "did you mean phone?",
		"set: {c.emial: sha256(c.emial)}":       "did you mean c.email?",
		"set: {c.emial: sha256(value.c.emial)}": "did you mean email?",
	} {
		text := strings.Replace(withOperator("", keys), "json, fields: {}", "avro, schema: {file: o.avsc}", 1)
		c := parse(t, text)
		err := c.LoadSchemas(t.Context(), slog.New(slog.DiscardHandler))
		if c.CloseSchemas(); !errors.As(err, new(*InvalidError)) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", keys, err, want)
		}
	}
}
