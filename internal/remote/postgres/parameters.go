package postgres

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

var (
	// driverWords are the parameter names that configure the connection, and serverWords are
	// settings of the server, which ignores their case. A name is valid if it is in one of these
	// lists or is a key of choices. Any name with an underscore or a dot is valid too, because it
	// may be another setting of the server.
	driverWords = strings.Fields(`host port dbname database user password passfile service servicefile options
		sslkey sslcert sslcertmode sslrootcert sslnegotiation sslpassword sslsni krbspn krbsrvname
		loginTimeout loadBalanceHosts`)
	serverWords = strings.Fields("timezone datestyle intervalstyle role jit geqo xmlbinary xmloption")

	// choices has the valid values of some parameters.
	choices = map[string][]string{
		"ssl":          {"true", "false"},
		"sslmode":      {"disable", "allow", "prefer", "require", "verify-ca", "verify-full"},
		"sslfactory":   {libpqFactory, nonValidatingFactory, javaFactory},
		"readOnlyMode": {"ignore", "transaction", "always"},
		ReadOnly:       {"true", "false"},
		ServerType:     {"any", "primary", "secondary", "preferPrimary", "preferSecondary"},
	}
)

// parameter is a part of the query of a URL. Its value is percent-encoded.
type parameter struct{ name, value string }

func (p parameter) String() string { return p.name + "=" + p.value }

// parameters is the query of a URL.
type parameters []parameter

func (list parameters) String() string {
	texts := make([]string, len(list))
	for i, p := range list {
		texts[i] = p.String()
	}
	return strings.Join(texts, "&")
}

// get returns the last value of a parameter, decoded, or "".
func (list parameters) get(name string) string {
	for _, p := range slices.Backward(list) {
		if p.name == name {
			value, _ := url.PathUnescape(p.value) // ParseURL has checked the escapes
			return value
		}
	}
	return ""
}

func (list parameters) without(names ...string) parameters {
	return slices.DeleteFunc(slices.Clone(list), func(p parameter) bool { return slices.Contains(names, p.name) })
}

// parseParameters checks the query of a URL, and translates the parameters of the JDBC driver.
func parseParameters(query string) (kept parameters, _ error) {
	for n, text := range strings.Split(query, "&") {
		name, value, found := strings.Cut(text, "=")
		given := parameter{name, value}
		switch {
		case text == "", found && given.isNeedless():
			continue
		// Only ssl may stand without a value. Any other such text may be the rest of a value with
		// an unescaped &.
		case !found && name != "ssl":
			return nil, errEscape
		}

		p, err := given.fromJDBC()
		if err == nil {
			err = p.check(n + 1)
		}
		if err != nil {
			return nil, err
		}
		kept = append(kept, p)
	}
	return kept.resolveJDBC(), nil
}

// isKnown reports whether the name is valid; see driverWords. A name with a percent escape passes
// without being decoded.
func (p parameter) isKnown() bool {
	return strings.ContainsAny(p.name, "_.%") || choices[p.name] != nil ||
		slices.Contains(driverWords, p.name) || slices.Contains(serverWords, Fold(p.name))
}

// check returns an error for an unknown name or an invalid value. position counts the parameters
// from 1, and lets an error point to one without quoting it.
func (p parameter) check(position int) error {
	switch valid := choices[p.name]; {
	case !p.isKnown(): // its name may be a part of the password
		return fmt.Errorf("has an unsupported parameter at position %d after the ?; "+
			"if it asks for TLS, replace it with sslmode=verify-full; "+
			"otherwise remove it, or use one of PostgreSQL's own, such as search_path", position)
	case valid != nil && !slices.Contains(valid, p.value):
		return fmt.Errorf("has an unknown %s, expected one of %s", p.name, strings.Join(valid, ", "))
	case p.name == "connect_timeout", p.name == LoginTimeout:
		if _, err := strconv.ParseUint(p.value, 10, 32); err != nil {
			return errors.New("has an invalid timeout for connecting, expected a number of seconds")
		}
	}
	return nil
}
