package connector

import (
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/envref"
	"github.com/weirstream/weir/sql/syntax"
)

// jaasKeys maps the options of each login module in Kafka's property sasl.jaas.config to keys below
// kafka.sasl in a pipeline file. An option sets several keys if they are separated by a space.
var jaasKeys = map[string]map[string]string{
	"PlainLoginModule": {"username": "username", "password": "password"},
	"ScramLoginModule": {"username": "username", "password": "password"},
	oauthModule:        oauthKeys,
	"IAMLoginModule": {
		"awsProfileName": "aws.profile", "awsRoleArn": "aws.role_arn", "awsRoleExternalId": "aws.external_id",
	},
}

var (
	jaasModule = regexp.MustCompile(`^\s*([\w.$]+)\s+(?i:required|requisite|sufficient|optional)\b`)
	// A quoted value may escape a quote or a backslash. Java's other escapes are refused.
	jaasOption = regexp.MustCompile(
		`^\s+([\w.]+)\s*=\s*(?:"((?:[^"\\]|\\["'\\])*)"|'((?:[^'\\]|\\["'\\])*)'|([^\s;"'\\]+))`)
	jaasEscape = regexp.MustCompile(`\\(.)`)
)

// These errors quote nothing, because a stray quote makes a part of a password look like a name.
var (
	errJAASSyntax = errors.New(`expected one entry such as PlainLoginModule required username="NAME" password="SECRET";`)
	errJAASModule = errors.New("the login module is not supported; " +
		"use PlainLoginModule, ScramLoginModule, OAuthBearerLoginModule or IAMLoginModule")
	errJAASOption = errors.New("an option is not supported; keep only username and password, for OAuth clientId, " +
		"clientSecret, scope and extension_NAME, or for IAM awsProfileName, awsRoleArn and awsRoleExternalId")
)

// parseJAAS returns the settings for the value of sasl.jaas.config. It reports the options that it
// ignores.
func parseJAAS(at syntax.Pos, text string, report *syntax.Report) (settings []Setting, err error) {
	module := jaasModule.FindStringSubmatch(text)
	if module == nil {
		return nil, errJAASSyntax
	}
	keys := jaasKeys[simpleName(module[1])]
	if keys == nil {
		return nil, errJAASModule
	}

	var extensions []string
	rest := text[len(module[0]):]
	for m := jaasOption.FindStringSubmatch(rest); m != nil; m = jaasOption.FindStringSubmatch(rest) {
		rest = rest[len(m[0]):]
		// The value is in double quotes, in single quotes or bare, so only one of its groups is set.
		name, value := m[1], jaasEscape.ReplaceAllString(m[2]+m[3]+m[4], "$1")

		switch extension, isExtension := extensionName(name); {
		case name == "serviceName": // only Kerberos reads it
		case isExtension:
			extensions = append(extensions, extension+"="+value)
		case keys[name] != "":
			for key := range strings.FieldsSeq(keys[name]) {
				settings = append(settings, Setting{at, strings.Split("kafka.sasl."+key, "."), value})
			}
		case simpleName(module[1]) == oauthModule:
			more, err := otherOAuthOption(syntax.Option{Pos: at, Key: name, Value: value}, report)
			if err != nil {
				return nil, err
			}
			settings = append(settings, more...)
		default:
			return nil, errJAASOption
		}
	}
	if strings.Trim(rest, "; \t\r\n") != "" {
		return nil, errJAASSyntax
	}

	if extensions != nil {
		settings = append(settings, Setting{at, []string{"kafka", "sasl", "extensions"}, strings.Join(extensions, ",")})
	}
	return settings, nil
}

// login takes properties.sasl.jaas.config.
func (t *Table) login(o *options) {
	jaas, ok := o.takeSecret("properties.sasl.jaas.config")
	if !ok {
		return
	}

	// Without security.protocol, Kafka's client uses PLAINTEXT and ignores the login. Weir must
	// ignore it too, or it would send the password without TLS.
	if !o.has("properties.security.protocol") {
		o.take("properties.sasl.mechanism")
		o.report.WarnOnce(jaas.Pos, "the login is ignored, as in Kafka's client; "+
			"to log in, set 'properties.security.protocol' = 'SASL_SSL' or 'SASL_PLAINTEXT'")
		return
	}
	if !slices.ContainsFunc(o.rest, asksForSASL) || !o.has("properties.sasl.mechanism") {
		o.report.Errorf(jaas.Pos, "a login needs 'properties.sasl.mechanism', "+
			"and 'properties.security.protocol' = 'SASL_SSL' or 'SASL_PLAINTEXT'")
	}

	text, ok := t.credentials(jaas, "kafka.sasl")
	if !ok {
		return
	}
	settings, err := parseJAAS(jaas.Pos, text, o.report)
	if err != nil {
		o.report.Errorf(jaas.Pos, "'%s': %v", jaas.Key, err)
	}
	t.Job = append(t.Job, settings...)
}

const loginNeedsSASL = "a login needs 'properties.security.protocol' = 'SASL_SSL' or 'SASL_PLAINTEXT'"

// plainLogin takes the user and the password under the names that librdkafka has for them.
func (t *Table) plainLogin(o *options) {
	for _, name := range []string{"username", "password"} {
		option, ok := o.takeSecret("properties.sasl." + name)
		if !ok {
			continue
		}

		if !slices.ContainsFunc(o.rest, asksForSASL) {
			o.report.Errorf(option.Pos, "%s", loginNeedsSASL)
		}
		t.Job = append(t.Job, setting(option, "kafka.sasl."+name))
	}
}

// asksForSASL reports whether option is a security.protocol with SASL. One whose variable cannot be
// expanded counts too.
func asksForSASL(option syntax.Option) bool {
	protocol, unset := envref.Expand(option.Value) // loading the job reports an unset variable
	return option.Key == "properties.security.protocol" && (unset != nil || HasSASL(protocol))
}

// HasSASL reports whether a value of security.protocol asks for a login.
func HasSASL(protocol string) bool { return strings.HasPrefix(strings.ToUpper(protocol), "SASL_") }

// credentials returns the text of an option that holds several settings, such as USER:PASSWORD, for
// the caller to split. References to variables within the text stay, so their values need no
// escapes. Only a variable that stands for the whole option is expanded here.
//
// If that variable is not set, isKnown is false. The reference then becomes the username and the
// password below section, so that package config reports it only to the commands that need the
// login.
func (t *Table) credentials(option syntax.Option, section string) (text string, isKnown bool) {
	if envref.Pattern.FindString(option.Value) != option.Value {
		return option.Value, true
	}

	text, err := envref.Expand(option.Value)
	if err != nil {
		t.Job = append(t.Job, setting(option, section+".username"), setting(option, section+".password"))
	}
	return envref.Escape(text), err == nil
}

// takeSecret takes an option. If the value has a malformed reference to a variable, takeSecret
// reports that itself and returns false. Package config would quote the reference in its error, and
// so might reveal a part of the secret.
func (o *options) takeSecret(key string) (syntax.Option, bool) {
	option, ok := o.take(key)
	for _, reference := range envref.Pattern.FindAllString(option.Value, -1) {
		if _, err := envref.Expand(reference); errors.Is(err, envref.ErrSyntax) {
			o.report.Errorf(option.Pos, "'%s': %v", key, envref.ErrSyntax)
			return option, false
		}
	}
	return option, ok
}
