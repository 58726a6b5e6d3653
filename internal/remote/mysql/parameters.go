package mysql

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

var (
	// flag lists the valid values of a boolean parameter.
	flag = []string{"true", "false", "yes", "no"}

	// synonyms maps yes and no to true and false, so that other code need test only for those.
	synonyms = map[string]string{"yes": "true", "no": "false"}

	// aliases maps the parameter names of MySQL's own programs to keys of the map effective.
	// Hosted services put these names into their URLs.
	aliases = map[string]string{"ssl-mode": "sslMode", "ssl-ca": "sslrootcert", "ssl-cert": "sslcert", "ssl-key": "sslkey"}

	zeroDates = map[string]ZeroDates{
		"EXCEPTION": RefuseZeroDates, "CONVERT_TO_NULL": NullZeroDates, "convertToNull": NullZeroDates,
		"ROUND": RoundZeroDates,
	}

	// effective has the parameters that Weir reads, each with its valid values or with nil for any.
	effective = map[string][]string{
		"user": nil, "password": nil, "connectTimeout": nil,
		"serverTimezone": nil, "connectionTimeZone": nil, "timezone": nil,
		"zeroDateTimeBehavior": slices.Sorted(maps.Keys(zeroDates)),

		"sslMode": tlsModeNames(), "useSSL": flag, "requireSSL": flag, "verifyServerCertificate": flag,
		"trustServerCertificate": flag, "disableSslHostnameVerification": flag,
		"sslrootcert": nil, "serverSslCert": nil, "sslcert": nil, "sslkey": nil,
	}

	// ignored has the parameters that tune a Java driver. Weir always uses utf8mb4, reconnects, batches,
	// and reads a column as its declared type. An entry with a value applies only to that value.
	ignored = strings.Fields(`useUnicode characterEncoding characterSetResults connectionCollation charset
		autoReconnect autoReconnectForPools failOverReadOnly maxReconnects initialTimeout interactiveClient
		rewriteBatchedStatements useBulkStmts allowMultiQueries useAffectedRows useCompression maxAllowedPacket
		useServerPrepStmts cachePrepStmts prepStmtCacheSize prepStmtCacheSqlLimit cacheCallableStmts
		cacheResultSetMetadata cacheServerConfiguration useLocalSessionState useLocalTransactionState
		elideSetAutoCommits maintainTimeStats useCursorFetch defaultFetchSize netTimeoutForStreamingResults
		socketTimeout tcpKeepAlive tcpNoDelay tcpRcvBuf tcpSndBuf connectionAttributes permitMysqlScheme
		tinyInt1isBit transformedBitIsBoolean yearIsDateType jdbcCompliantTruncation
		useTimezone useLegacyDatetimeCode useJDBCCompliantTimezoneShift forceConnectionTimeZoneToSession
		preserveInstants treatMysqlDatetimeAsTimestamp useInformationSchema useOldAliasMetadataBehavior
		nullCatalogMeansCurrent nullDatabaseMeansCurrent nullNamePatternMatchesAll createDatabaseIfNotExist
		allowLoadLocalInfile allowLocalInfile allowUrlInLocalInfile autoDeserialize logger profileSQL logSlowQueries
		allowPublicKeyRetrieval=true allowPublicKeyRetrieval=yes enabledTLSProtocols=TLSv1.2 tlsVersions=TLSv1.2
		enabledTLSProtocols=TLSv1.2,TLSv1.3 tlsVersions=TLSv1.2,TLSv1.3`)

	// refused has the fix for each known parameter that must not be ignored.
	refused = map[string]string{
		"trustCertificateKeyStoreUrl":  exportCA,
		"trustStore":                   exportCA,
		"clientCertificateKeyStoreUrl": exportKey,
		"keyStore":                     exportKey,
		"allowPublicKeyRetrieval":      verifyServer,
		"serverRSAPublicKeyFile":       verifyServer,
		"sessionVariables":             "remove it, and set a zone with serverTimezone",
		"socketFactory":                "connect through a proxy",
	}
)

const (
	exportCA     = "export the CA as PEM, and name it with sslrootcert=FILE"
	exportKey    = "export the certificate and its key as PEM, and name them with sslcert=FILE&sslkey=FILE"
	verifyServer = "remove it, and authenticate the server with sslMode=VERIFY_IDENTITY"
)

// parameters has the decoded parameters after the ? of a URL, which uses the names of the JDBC
// drivers. Names, and values that come from a fixed list, are spelled as in the map effective.
type parameters map[string]string

// parseParameters reads the part of a URL after the ?. It skips a parameter if the list ignored has
// its name or its whole NAME=VALUE. Any other parameter must be a key of the map effective, so that
// a setting such as one for TLS is never dropped silently.
func parseParameters(query string) (parameters, error) {
	given := parameters{}
	for n, text := range strings.Split(query, "&") {
		name, value, hasValue := strings.Cut(text, "=")
		switch {
		case text == "":
		case !hasValue: // probably the rest of a value that contains an unescaped &
			return nil, errEscape
		case spelling(ignored, name) == "" && spelling(ignored, text) == "":
			if err := given.add(name, unescape(value), n+1); err != nil {
				return nil, err
			}
		}
	}
	return given, nil
}

// spelling returns the entry of list that equals text when case is ignored, or "".
func spelling(list []string, text string) string {
	if i := slices.IndexFunc(list, func(entry string) bool { return strings.EqualFold(entry, text) }); i >= 0 {
		return list[i]
	}
	return ""
}

// add stores a parameter under the name that the map effective has for it. It returns an error if
// the map lacks the parameter, or lists valid values and value is not among them. Both comparisons
// ignore case. position counts from 1, and identifies an unknown parameter in the error.
func (p parameters) add(name, value string, position int) error {
	name = cmp.Or(aliases[strings.ToLower(name)], name)
	for known, choices := range effective {
		switch choice := spelling(choices, value); {
		case !strings.EqualFold(known, name):
			continue
		case choices == nil:
			p[known] = value
		case choice == "":
			return fmt.Errorf("has an unsupported %s, expected one of %s", known, strings.Join(choices, ", "))
		default:
			p[known] = cmp.Or(synonyms[choice], choice)
		}
		return nil
	}

	for known, fix := range refused {
		if strings.EqualFold(known, name) {
			return fmt.Errorf("has a value of %s that is not supported; %s", known, fix)
		}
	}
	// Do not quote the name: if a password contains an unescaped &, the name is a piece of it.
	return fmt.Errorf("has an unsupported parameter; if parameter number %d after the ? asks for TLS, "+
		"replace it with sslMode=VERIFY_IDENTITY, and otherwise remove it", position)
}

// settings returns the Settings that the parameters give. The caller adds the address, the database
// and the login before the @. scheme is mysql or mariadb. The default zone is UTC.
func (p parameters) settings(scheme string) (Settings, error) {
	location, err := parseZone(cmp.Or(p["connectionTimeZone"], p["serverTimezone"], p["timezone"], "UTC"))
	if err != nil {
		return Settings{}, err
	}
	millis, err := strconv.ParseUint(cmp.Or(p["connectTimeout"], "0"), 10, 32)
	if err != nil {
		return Settings{}, errors.New("has an invalid connectTimeout, expected a number of milliseconds")
	}
	if (p["sslcert"] == "") != (p["sslkey"] == "") {
		return Settings{}, errors.New("has only one of sslcert and sslkey, expected both")
	}

	return Settings{
		User: p["user"], Password: p["password"],
		TLS: p.tlsMode(scheme), CAFile: p.caFile(), CertFile: p["sslcert"], KeyFile: p["sslkey"],
		Zone: location, ConnectTimeout: time.Duration(millis) * time.Millisecond,
		ZeroDates: zeroDates[p["zeroDateTimeBehavior"]],
	}, nil
}
