package config

import (
	"errors"
	"os"
	"reflect"
	"strings"

	"github.com/weirstream/weir/internal/secret"
	"github.com/weirstream/weir/internal/tracing"
)

// secretCheck returns the rule that the value of a secret key must meet after a rotation too, or nil.
func secretCheck(key string) func(string) error {
	switch key {
	case "http.token":
		return CheckToken
	case "schema_registry.token":
		return checkBearerToken
	case "tracing.headers":
		return func(text string) error {
			_, err := tracing.ParseHeaders(text)
			return err
		}
	}
	return nil
}

func checkBearerToken(token string) error {
	if strings.ContainsFunc(token, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return errors.New("must be one line of printable ASCII characters, without spaces or the word Bearer")
	}
	return nil
}

// follow makes a secret that was read from path follow that file. A pipe can be read only once.
func (k *Key) follow(c *Config, path string) {
	if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
		k.fileField(c).Set(reflect.ValueOf(secret.NewText(k.FileTwin(), path, k.field(c).String(), secretCheck(k.Path))))
	}
}

// fileField returns the *secret.Text beside the field of a secret key.
func (k *Key) fileField(c *Config) reflect.Value {
	last := len(k.index) - 1
	section := reflect.ValueOf(c).Elem().FieldByIndex(k.index[:last])
	return section.FieldByName(section.Type().Field(k.index[last]).Name + "File")
}

// SecretFiles returns the files from which secret keys are read.
func (c *Config) SecretFiles() []*secret.Text {
	var files []*secret.Text
	for _, k := range Keys() {
		if k.Secret && !k.fileField(c).IsNil() {
			files = append(files, k.fileField(c).Interface().(*secret.Text))
		}
	}
	return files
}
