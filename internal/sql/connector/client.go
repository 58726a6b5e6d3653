package connector

import (
	"slices"
	"strings"
)

// clientTuning lists the properties of Kafka's clients that have no meaning here, or whose strictest
// value always applies. Unknown properties stay errors, because one may be a misspelled security.protocol.
var clientTuning = withPrefix("properties.", `
	acks allow.auto.create.topics auto.commit.interval.ms auto.create.topics.enable auto.offset.reset buffer.memory
	check.crcs client.dns.lookup client.id.prefix commit.offsets.on.checkpoint compression.gzip. compression.lz4.
	compression.zstd. connections.max.idle.ms default.api.timeout.ms delivery.timeout.ms enable.auto.commit
	enable.idempotence enable.metrics.push exclude.internal.topics fetch.max.bytes fetch.min.bytes flink.
	group.id group.instance.id group.protocol heartbeat.interval.ms isolation.level key.deserializer linger.ms
	max.block.ms max.in.flight.requests.per.connection max.poll.interval.ms max.poll.records max.request.size
	metadata.max.idle.ms metadata.recovery. metric.reporters metrics. partition.assignment.strategy
	partition.discovery.interval.ms receive.buffer.bytes reconnect.backoff. register.consumer.metrics
	register.producer.metrics retries retry.backoff. sasl.login.connect.timeout.ms sasl.login.read.timeout.ms
	sasl.login.refresh. sasl.login.retry. send.buffer.bytes session.timeout.ms socket.connection.setup.timeout.max.ms
	ssl.truststore.password transactional.id value.deserializer zookeeper.connect`)

func withPrefix(prefix, names string) (keys []string) {
	for name := range strings.FieldsSeq(names) {
		keys = append(keys, prefix+name)
	}
	return keys
}

// builtInClasses has, by property, the Java classes whose work Weir does itself.
var builtInClasses = [][]string{
	{"sasl.client.callback.handler.class", "IAMClientCallbackHandler"},
	{"sasl.login.callback.handler.class", "OAuthBearerLoginCallbackHandler"},
	{"partitioner.class", "DefaultPartitioner"},
	{"key.serializer", "ByteArraySerializer"},
	{"value.serializer", "ByteArraySerializer"},
	{"interceptor.classes", ""},
}

// simpleName returns the name of a Java class without its package, which differs in shaded jars.
func simpleName(class string) string { return class[strings.LastIndexByte(class, '.')+1:] }

// clientProperties takes the options properties.NAME. Package config checks those that it passes on.
func (t *Table) clientProperties(o *options) {
	t.login(o)
	t.plainLogin(o)
	checkTLS(o, "properties.")
	o.ignore(clientTuning)

	for _, entry := range builtInClasses {
		if class, ok := o.take("properties." + entry[0]); ok && simpleName(class.Value) != entry[1] {
			o.report.Errorf(class.Pos,
				"Weir cannot run the Java class in '%s'; remove the option if the job can do without", class.Key)
		}
	}
	for _, p := range o.takePrefix("properties.") {
		t.Job = append(t.Job, Setting{p.Pos, []string{"kafka", "properties", p.Key}, p.Value})
	}
}

// checkTLS takes the TLS properties that have no setting. It refuses those that ask for more than
// Weir does.
func checkTLS(o *options, prefix string) {
	for _, store := range []string{"ssl.truststore", "ssl.keystore"} {
		store = prefix + store
		if kind, ok := o.take(store + ".type"); ok && !strings.EqualFold(kind.Value, "PEM") {
			o.report.Errorf(kind.Pos, "certificates are read as PEM; convert the store, and set '%s' = 'PEM'", kind.Key)
		}
	}

	for _, key := range withPrefix(prefix, "ssl.keystore.password ssl.key.password") {
		if password, ok := o.take(key); ok {
			o.report.Errorf(password.Pos,
				"the key must be in a PEM file without a password; convert it, and remove '%s'", key)
		}
	}
	if check, ok := o.take(prefix + "ssl.endpoint.identification.algorithm"); ok && check.Value == "" {
		o.report.WarnOnce(check.Pos, "'"+check.Key+"' is ignored; the name in a certificate is always checked")
	}

	o.ignore([]string{prefix + "ssl.protocol"}) // Java falls back to TLS 1.2 unless the next property forbids it
	versions, ok := o.take(prefix + "ssl.enabled.protocols")
	if ok && !slices.Contains(strings.Split(strings.ReplaceAll(versions.Value, " ", ""), ","), "TLSv1.2") {
		o.report.Errorf(versions.Pos, "Weir offers TLS 1.2 and 1.3; limit the versions on the server, and remove '%s'",
			versions.Key)
	}
}
