package postgres

import (
	"fmt"
	"slices"
	"strings"
)

// Users may give the URL that they have for PostgreSQL's JDBC driver. This file translates its
// parameters for the Go driver, drops those that do not matter, and refuses those that would be
// unsafe to ignore.

// The parameters of the JDBC driver that stay in a URL although the Go driver does not know them.
// Weir applies them itself, in package pgdial and in URL.CheckWritable.
const (
	// ServerType is any, primary, secondary, preferPrimary or preferSecondary.
	ServerType = "targetServerType"
	// LoadBalance is true if the hosts are tried in random order.
	LoadBalance = "loadBalanceHosts"
	// LoginTimeout limits the seconds for all hosts together.
	LoginTimeout = "loginTimeout"
	// ReadOnly is true if the URL forbids writes.
	ReadOnly = "readOnly"
)

// The values of sslfactory that come with the JDBC driver.
const (
	libpqFactory         = "org.postgresql.ssl.LibPQFactory"
	nonValidatingFactory = "org.postgresql.ssl.NonValidatingFactory"
	javaFactory          = "org.postgresql.ssl.DefaultJavaSSLFactory"
)

var (
	// jdbcNames has the parameters of the JDBC driver that PostgreSQL knows by another name.
	jdbcNames = map[string]string{
		"currentSchema": "search_path", "ApplicationName": "application_name", "connectTimeout": "connect_timeout",
		"channelBinding": "channel_binding", "sslNegotiation": "sslnegotiation", "requireAuth": "require_auth",
		"protocolVersion": "max_protocol_version", "kerberosServerName": "krbsrvname",
	}

	// synonyms has the usual spelling of a value.
	synonyms = map[parameter]string{
		{"ssl", ""}: "true", {"protocolVersion", "3"}: "3.0",
		{ServerType, "master"}: "primary", {ServerType, "slave"}: "secondary", {ServerType, "preferSlave"}: "preferSecondary",
	}

	// needless has the parameters that affect neither the choice of the server, nor the security of the
	// connection, nor a row. An entry with a value applies only to that value.
	needless = strings.Fields(`stringtype reWriteBatchedInserts reWriteBatchedInsertsSize rewriteBatchedStatements
		prepareThreshold preferQueryMode preparedStatementCacheQueries preparedStatementCacheSizeMiB
		defaultRowFetchSize adaptiveFetch adaptiveFetchMinimum adaptiveFetchMaximum maxResultBuffer
		binaryTransfer binaryTransferEnable binaryTransferDisable autosave cleanupSavepoints
		databaseMetadataCacheFields databaseMetadataCacheFieldsMiB unknownLength disableColumnSanitiser
		convertBooleanToNumeric escapeSyntaxCallMode quoteReturningIdentifiers assumeMinServerVersion
		socketTimeout queryTimeout cancelSignalTimeout sslResponseTimeout gssResponseTimeout hostRecheckSeconds
		tcpKeepAlive tcpNoDelay sendBufferSize maxSendBufferSize receiveBufferSize
		keepalives keepalives_idle keepalives_interval keepalives_count fallback_application_name
		loggerLevel loggerFile logUnclosedConnections logServerErrorDetail=true
		useUnicode characterEncoding allowEncodingChanges replication=false
		connectExecutor connectExecutorArg classLoaderStrategy sslfactoryarg socketFactoryArg
		sslhostnameverifier=org.postgresql.ssl.PGjdbcHostnameVerifier
		jaasApplicationName jaasLogin gssUseDefaultCreds gsslib sspiServiceClass useSpnego
		gssEncMode=disable gssEncMode=allow gssEncMode=prefer gssencmode=disable gssencmode=prefer`)

	// unsupported has the fix for each parameter that must not be ignored.
	unsupported = map[string]string{
		"socketFactory":                 "connect through a proxy, or name the directory of a Unix socket with host",
		"sslhostnameverifier":           "use sslmode=verify-full to check the name",
		"sslpasswordcallback":           "use sslpassword",
		"authenticationPluginClassName": "use password or passfile",
		"gssEncMode":                    "encrypt with sslmode=verify-full",
		"gssencmode":                    "encrypt with sslmode=verify-full",
		"logServerErrorDetail":          "remove it if the log may quote rows",
		"scramMaxIterations":            "remove it, and authenticate the server with sslmode=verify-full",
		"replication":                   "remove it",
	}
)

// withoutJDBC returns a JDBC URL in the form of PostgreSQL, and any other text unchanged. The short
// form jdbc:postgresql:DATABASE means a database on localhost.
func withoutJDBC(text string) string {
	text = strings.TrimPrefix(text, "jdbc:")
	database, found := strings.CutPrefix(text, "postgresql:")
	name, _, _ := strings.Cut(database, "?")
	if found && !strings.ContainsAny(name, "/:") {
		return "postgresql://localhost/" + database
	}
	return text
}

func (p parameter) isNeedless() bool {
	return slices.Contains(needless, p.name) || slices.Contains(needless, p.String())
}

// fromJDBC returns p with the name and the spelling that the Go driver expects. It returns an error
// for an unsupported parameter. The caller has already dropped the harmless values of those, which
// needless lists.
func (p parameter) fromJDBC() (parameter, error) {
	if fix := unsupported[p.name]; fix != "" {
		return p, fmt.Errorf("has a value of %s that is not supported; %s", p.name, fix)
	}

	switch {
	case p.name == "ssl", p.name == "sslmode", p.name == ReadOnly, p.name == LoadBalance:
		p.value = Fold(p.value)
	case p.name == "options" && strings.HasPrefix(p.value, "-c+"): // Java encodes a space as +
		p.value = strings.ReplaceAll(p.value, "+", "%20")
	}
	p.value = strings.ReplaceAll(p.value, "=", "%3D") // the Go driver refuses a second = in a parameter

	if usual, found := synonyms[p]; found {
		p.value = usual
	}
	if name, found := jdbcNames[p.name]; found {
		p.name = name
	}
	return p, nil
}

// resolveJDBC replaces ssl, sslfactory and readOnlyMode, whose meaning depends on other parameters.
// As in the JDBC driver, ssl=true without an sslmode verifies the server fully, unless the factory
// is the one that validates nothing. Java's default factory stands for the system's authorities.
// readOnlyMode=ignore cancels readOnly.
func (list parameters) resolveJDBC() parameters {
	mode, factory := list.get("sslmode"), list.get("sslfactory")
	if mode == "" && list.get("ssl") == "true" {
		mode = "verify-full"
		if factory == nonValidatingFactory {
			mode = "require"
		}
		list = append(list, parameter{"sslmode", mode})
	}
	if factory == javaFactory && mode != "disable" {
		list = append(list, parameter{"sslrootcert", "system"})
	}

	if list.get("readOnlyMode") == "ignore" {
		list = list.without(ReadOnly)
	}
	return list.without("ssl", "sslfactory", "readOnlyMode")
}
