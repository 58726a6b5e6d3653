package config

import (
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"
)

// Type is the form of a value.
type Type string

// The types of settings.
const (
	Text     Type = "text"
	Bool     Type = "true or false"
	Int      Type = "number"
	Fraction Type = "number from 0 to 1"
	Duration Type = "duration"
	Bytes    Type = "size"
	List     Type = "list of texts"
)

// Key describes one setting.
type Key struct {
	// Path leads from the top of the file, with dots: kafka.sasl.password.
	Path string
	Type Type
	// Default, Min and Max are written as in a file.
	Default, Min, Max string
	// Enum lists the allowed words, or is nil.
	Enum []string
	// Secret is true if the value is never shown, and may come from a file; see FileTwin.
	Secret bool
	// Flag is the name of the command line flag, "" where there is none.
	Flag string
	// Meaning is the description of the setting in docs/reference/configuration.md.
	Meaning string

	// index locates the field in Config, for reflect.Value.FieldByIndex.
	index []int
	// cluster is the name of an entry of kafka_clusters if the key belongs to one, or "". Each
	// entry has a Config of its own, and index then refers to that Config.
	cluster string
}

// Environment is the variable that sets the key.
func (k *Key) Environment() string {
	return envPrefix + strings.ToUpper(strings.ReplaceAll(k.Path, ".", "__"))
}

const envPrefix = "WEIR__"

// FileTwin is the key that names a file to read a secret from.
func (k *Key) FileTwin() string { return k.Path + "_file" }

// Keys describes all settings, in the order of the Config struct.
func Keys() []Key {
	keys := slices.Clone(allKeys())
	for i := range keys {
		keys[i].Enum = slices.Clone(keys[i].Enum)
	}
	return keys
}

// allKeys reads the struct tags once. Every command asks for the keys when it registers its flags.
var allKeys = sync.OnceValue(func() []Key { return keysOf(reflect.TypeFor[Config](), "", nil) })

// keysOf returns a Key for each field of the struct t that has a key tag. A field that is a struct
// is a section, and an embedded struct without a tag adds its keys to t's own section. prefix is
// the path of t with a final dot, and index locates t in Config. Both are empty for Config itself.
func keysOf(t reflect.Type, prefix string, index []int) []Key {
	var keys []Key
	for i := range t.NumField() {
		f := t.Field(i)
		at := append(append([]int(nil), index...), i)
		name, ok := f.Tag.Lookup("key")
		if f.Anonymous && !ok {
			keys = append(keys, keysOf(f.Type, prefix, at)...)
		}
		if !ok {
			continue
		}
		if f.Type.Kind() == reflect.Struct {
			keys = append(keys, keysOf(f.Type, prefix+name+".", at)...)
			continue
		}
		k := Key{
			Path: prefix + name, Type: typeOf(f.Type), Default: f.Tag.Get("default"), Min: f.Tag.Get("min"),
			Max: f.Tag.Get("max"), Secret: f.Tag.Get("secret") == "true", Flag: f.Tag.Get("flag"),
			Meaning: f.Tag.Get("doc"), index: at,
		}
		if enum, ok := f.Tag.Lookup("enum"); ok {
			k.Enum = strings.Split(enum, "|")
		}
		keys = append(keys, k)
	}
	return keys
}

func typeOf(t reflect.Type) Type {
	switch t {
	case reflect.TypeFor[time.Duration]():
		return Duration
	case reflect.TypeFor[Size]():
		return Bytes
	}
	switch t.Kind() {
	case reflect.Bool:
		return Bool
	case reflect.Int:
		return Int
	case reflect.Float64:
		return Fraction
	case reflect.Slice:
		return List
	}
	return Text
}

// field is the field of c that k describes.
func (k *Key) field(c *Config) reflect.Value { return k.owner(c).FieldByIndex(k.index) }
