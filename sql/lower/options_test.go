package lower

import "testing"

// reading returns a job that reads a topic with further options.
func reading(options string) string {
	return "CREATE TABLE t (k STRING, n BIGINT) WITH (KAFKA, " + options + "); READ;"
}

const (
	withSASL = "AS_JSON, 'properties.security.protocol' = 'SASL_SSL', 'properties.sasl.mechanism' = 'PLAIN'"
	withJAAS = ", 'properties.sasl.jaas.config' = "
)

var optionSpellings = []string{
	"CREATE VIEW t AS SELECT k, n FROM events «ORDER BY -n¦»; READ",
	"CREATE VIEW v AS SELECT k, COUNT(*) AS n FROM events GROUP BY k «ORDER BY n¦»; INSERT INTO counts SELECT * FROM v",
	reading(withSASL+"«, 'properties.sasl.password' = 'a'¦»") + "«¦SET weir.kafka.sasl.password=a»",
	reading("AS_JSON") + "«SELECT * FROM t ORDER BY n¦»",
	"CREATE TABLE t (k STRING, n BIGINT) «PARTITIONED BY (k)¦» WITH ('connector' = 'kafka', AS_JSON, 'topic' = 'a'); READ",
	reading("AS_JSON«, 'properties.sasl.mechanism' = 'PLAIN'" + withJAAS + "'PlainLoginModule required password=a'¦»"),
	reading("AS_JSON") + "«SET 'execution.shutdown-on-application-finish' = 'false'; SET 'io.tmp.dirs' = '/x'¦»",
	reading("AS_JSON«, 'properties.session.timeout.ms' = '1', 'properties.acks' = '0', " +
		"'properties.ssl.truststore.type' = 'PEM', 'scan.bounded.mode' = 'unbounded'¦»"),
	reading("'format' = 'avro-confluent', 'avro-confluent.«schema-registry.¦»url' = 'http://127.0.0.1:1'"),
	reading("'format' = 'avro-confluent'«, 'avro-confluent.basic-auth.user-info' = 'a:b:c'¦»") +
		"«¦SET weir.schema_registry.username=a; SET weir.schema_registry.password=b:c»",
	reading(withSASL+"«"+withJAAS+`'x.OAuthBearerLoginModule required clientId = "a" extension_b=c extension_d="e";'¦»`) +
		"«¦SET weir.kafka.sasl.username=a; SET weir.kafka.sasl.extensions=b=c,d=e»",
	reading(withSASL+"«"+withJAAS+`'x.IAMLoginModule required awsProfileName="p";', `+
		"'properties.sasl.client.callback.handler.class' = 'x.IAMClientCallbackHandler'¦»") +
		"«¦SET weir.kafka.sasl.aws.profile=p»",
	reading("AS_JSON, 'key.fields' = 'n;k', 'key.format' = 'csv'«, 'key.csv.ignore-parse-errors' = 'true'¦»"),
}

func TestOptionsEqualTheirPlainForms(t *testing.T) { wantSamePipelines(t, optionSpellings) }

func TestAdviceOnOptionsCanBeFollowed(t *testing.T) {
	wantUsefulAdvice(t, map[string]string{
		"'SASL_SSL'": reading("AS_JSON, 'properties.sasl.mechanism' = 'PLAIN', " +
			"'properties.security.protocol' = '«PLAINTEXT¦SASL_SSL»'" + withJAAS + "'PlainLoginModule required'"),
		"use PlainLoginModule": reading(withSASL + withJAAS + "'«Krb5¦Plain»LoginModule required'"),
		"keep only username":   reading(withSASL + withJAAS + "'ScramLoginModule required username=a «tokenauth=true¦»'"),
		"'PKCS12'":             reading("AS_JSON, 'properties.ssl.keystore.type' = '«PKCS11¦PKCS12»'"),
		"give t 'scan.bounded.mode'": reading("AS_JSON«¦, 'scan.bounded.mode' = 'latest-offset'»") +
			"SET 'execution.runtime-mode' = 'batch'",
		"keep one of them":   reading("AS_JSON«, 'value.format' = 'csv'¦»"),
		"unknown option":     reading("AS_JSON") + "«SET 'execution.savepoint.path' = '/x'¦»",
		"limit the versions": reading("AS_JSON«, 'properties.ssl.enabled.protocols' = 'TLSv1.3'¦»"),
		"remove the option":  reading("AS_JSON«, 'properties.interceptor.classes' = 'x.Encrypt'¦»"),
		"'weir.schema.file'": reading("'format' = 'avro'") +
			"CREATE TABLE u (a ARRAY<FLOAT>) WITH ('topic' = 'u'«¦, 'weir.schema.file' = 'u.avsc'») LIKE t",
		"'key.format' = 'json'": reading("AS_JSON, 'key.fields' = 'k;n', 'key.format' = '«raw¦json»'"),
		"as FLOAT or DOUBLE":    "CREATE TABLE t «¦(d FLOAT)» WITH (KAFKA, 'format' = 'raw') AS SELECT 1e0 * n d FROM events",
		"'key.avro.schema'": "CREATE TABLE t «¦(k STRING)» WITH (KAFKA, AS_JSON, 'key.format' = 'avro', " +
			"'key.fields' = 'k') AS SELECT * FROM events",
		"the same options": reading("AS_JSON«, 'scan.bounded.mode' = 'latest-offset'¦»") + "COPY",
		"'topic-pattern' = 'a|b'": "CREATE TABLE t (k STRING, n BIGINT) " +
			"WITH ('connector' = 'kafka', AS_JSON, «'topic' = 'a;b'¦'topic-pattern' = 'a|b'»); READ",
		"= 'latest-offset'": "CREATE TABLE t WITH ('topic' = 't', 'scan.bounded.mode' = " +
			"«'timestamp', 'scan.bounded.timestamp-millis' = '1'¦'latest-offset'») LIKE counts;" +
			"INSERT INTO counts SELECT * FROM t",
	})
}
