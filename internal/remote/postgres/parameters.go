package postgres

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

var (
	// jdbcNames has the parameters of the JDBC driver that PostgreSQL knows by another name.
	jdbcNames = map[string]string{
		"currentSchema": "search_path", "ApplicationName": "application_name", "connectTimeout": "connect_timeout",
		"loginTimeout": "connect_timeout", "channelBinding": "channel_binding", "sslNegotiation": "sslnegotiation",
	}

	// needless has the parameters that tune another driver, or that ask for what the sink does anyway.
	// An entry with a value applies only to that value.
	needless = strings.Fields(`stringtype reWriteBatchedInserts rewriteBatchedStatements
		prepareThreshold preferQueryMode
		preparedStatementCacheQueries preparedStatementCacheSizeMiB defaultRowFetchSize binaryTransfer autosave
		socketTimeout tcpKeepAlive tcpNoDelay loadBalanceHosts hostRecheckSeconds assumeMinServerVersion loggerLevel
		useUnicode characterEncoding keepalives keepalives_idle keepalives_interval keepalives_count
		fallback_application_name targetServerType=primary targetServerType=master targetServerType=any
		targetServerType=preferPrimary readOnly=false gssEncMode=disable gssencmode=disable ssl=false`)

	// driverWords and serverWords are the valid names without an underscore or a dot. Any name with
	// one may be a setting of the server, which ignores case.
	driverWords = strings.Fields(`host port dbname database user password passfile service servicefile options sslmode
		sslkey sslcert sslcertmode sslrootcert sslnegotiation sslpassword sslsni krbspn krbsrvname ssl`)
	serverWords = strings.Fields("timezone datestyle intervalstyle role jit geqo xmlbinary xmloption")
)

// translateParameters returns the query of a URL in the form that the driver takes.
func translateParameters(query string) (string, error) {
	var kept []string
	for n, parameter := range strings.Split(query, "&") {
		name, value, found := strings.Cut(parameter, "=")
		switch {
		case parameter == "":
			continue
		case !found:
			return "", errEscape
		case slices.Contains(needless, name), slices.Contains(needless, parameter):
			continue
		case jdbcNames[name] != "":
			name = jdbcNames[name]
		case !isParameter(name): // which may be a part of the password
			return "", fmt.Errorf("has an unsupported parameter at position %d after the ?; "+
				"remove it, or use one of PostgreSQL's own, such as sslmode or search_path", n+1)
		}

		if err := checkParameter(name, value); err != nil {
			return "", err
		}
		kept = append(kept, name+"="+value)
	}
	return strings.Join(kept, "&"), nil
}

func isParameter(name string) bool {
	return strings.ContainsAny(name, "_.%") || slices.Contains(driverWords, name) ||
		slices.Contains(serverWords, Fold(name))
}

func checkParameter(name, value string) error {
	switch name {
	case "sslmode":
		if !slices.Contains(sslModes, value) {
			return errors.New("has an unknown sslmode, expected one of " + strings.Join(sslModes, ", "))
		}
	case "connect_timeout":
		if _, err := strconv.ParseUint(value, 10, 32); err != nil {
			return errors.New("has an invalid timeout for connecting, expected a number of seconds")
		}
	case "target_session_attrs":
		if value == "read-only" || value == "standby" {
			return errors.New("selects a server that accepts no writes; remove target_session_attrs")
		}
	}
	return nil
}
