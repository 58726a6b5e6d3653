package config

import (
	"fmt"
	"strings"

	"github.com/weirstream/weir/internal/remote/secret"
)

// Setting is the effective value of one key, for display.
type Setting struct {
	Key string `json:"key"`
	// Value is written as in a file. A secret that is set shows as stars.
	Value  string `json:"value"`
	Origin string `json:"origin"`
}

const redacted = "********"

// Settings lists the effective values, in the order of the reference.
func (c *Config) Settings() []Setting {
	var list []Setting
	for _, k := range c.keys() {
		value := c.show(&k)
		if value != "" && k.hides(value) {
			value = redacted
		}
		list = append(list, Setting{Key: k.Path, Value: value, Origin: c.origins[k.Path].String()})
	}
	return list
}

// hides reports whether a value of k may be a secret. A key that names the file of a secret can hold
// the secret itself, either as PEM text or by mistake.
func (k *Key) hides(value string) bool {
	namesFile := strings.HasSuffix(k.Path, "_file") || strings.HasSuffix(k.Path, ".key")
	return k.Secret || secret.IsInline(value) || namesFile && !secret.IsPath(value)
}

// show returns the value of k as text, with commas between the entries of a list.
func (c *Config) show(k *Key) string {
	if list, ok := k.field(c).Interface().([]string); ok {
		return strings.Join(list, ",")
	}
	return fmt.Sprint(k.field(c).Interface())
}

// Origin tells where the value of a key comes from.
func (c *Config) Origin(key string) Origin { return c.origins[key] }
