package config

import (
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/internal/formats/envref"
	"github.com/weirstream/weir/sql/connector"
)

// Client properties are often copied from a Java program. Some of their values work there, but
// would be errors for the Weir settings to which they translate. This file finds those, so that they
// are ignored with a warning, and do not prevent the start.

// whyIgnored returns the reason why a property has no effect, or "". text is its value,
// converted to the notation of the Weir key. There are two cases: a well-formed number outside the
// bounds of that key, and a SASL mechanism beside a security.protocol without SASL.
func (l *layers) whyIgnored(p kafkaProperty, text string) string {
	switch key := l.key(p.keys[0]); {
	case key.Min != "" && isCount(strings.TrimSuffix(text, "ms")):
		if outOfRange := key.assign(new(Config), []string{text}); outOfRange != nil {
			return outOfRange.Error()
		}
	case key.Path == "kafka.sasl.mechanism" && l.hasNoLogin():
		return "security.protocol has no SASL"
	}
	return ""
}

func isCount(text string) bool {
	_, err := strconv.ParseUint(text, 10, 64)
	return err == nil
}

// key returns the Key at path, or the secret one whose file path names.
func (l *layers) key(path string) *Key {
	return &l.keys[slices.IndexFunc(l.keys, func(k Key) bool { return k.Path == path || k.FileTwin() == path })]
}

// hasNoLogin reports whether security.protocol is set to a protocol without SASL, and no layer has
// a SASL user name or an AWS region. Either of those shows that the user does mean to log in.
func (l *layers) hasNoLogin() bool {
	protocol, _ := envref.Expand(l.doc.written(propertiesPath + ".security.protocol"))
	hasIdentity := l.viper.IsSet(viperKey("kafka.sasl.username")) || l.viper.IsSet(viperKey("kafka.sasl.aws.region"))
	return protocol != "" && !connector.HasSASL(protocol) && !hasIdentity
}
