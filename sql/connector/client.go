package connector

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/envref"
	"github.com/weirstream/weir/sql/syntax"
)

// clientTuning lists the properties of Kafka's clients that are ignored, because they have no
// meaning here, or because their strictest value always applies. An entry with a final dot is a
// prefix. Unknown properties stay errors, because one may be a misspelled security.protocol.
var clientTuning = withPrefix("properties.", `
	acks allow.auto.create.topics auto.commit.interval.ms auto.create.topics.enable auto.offset.reset buffer.memory
	check.crcs client.dns.lookup client.id.prefix commit.offsets.on.checkpoint compression.gzip. compression.lz4.
	compression.zstd. connections.max.idle.ms default.api.timeout.ms delivery.timeout.ms enable.auto.commit
	enable.idempotence enable.metrics.push exclude.internal.topics fetch.max.bytes fetch.min.bytes flink.
	group.id group.instance.id group.protocol heartbeat.interval.ms isolation.level key.deserializer linger.ms
	max.block.ms max.in.flight.requests.per.connection max.poll.interval.ms max.poll.records
	metadata.max.idle.ms metadata.recovery. metric.reporters metrics. partition.assignment.strategy
	partition.discovery.interval.ms receive.buffer.bytes reconnect.backoff. register.consumer.metrics
	register.producer.metrics retries retry.backoff. sasl.login.connect.timeout.ms sasl.login.read.timeout.ms
	sasl.login.refresh. sasl.login.retry. send.buffer.bytes session.timeout.ms socket.connection.setup.timeout.max.ms
	sasl.kerberos. transactional.id value.deserializer zookeeper.connect`)

// topicSettings configure topics and brokers. Scripts have them among the properties, where Kafka's clients
// ignore them too.
var topicSettings = withPrefix("properties.", `
	cleanup.policy default.replication.factor delete.retention.ms file.delete.delay.ms flush. index.interval.bytes
	local.retention. log. max.compaction.lag.ms max.message.bytes message.format.version message.max.bytes
	message.timestamp. min.cleanable.dirty.ratio min.compaction.lag.ms min.insync.replicas num.partitions partitions
	preallocate remote.storage.enable replica. replication.factor retention. segment. transaction.max.timeout.ms
	unclean.leader.election.enable`)

// withPrefix splits names at white space, and returns each with prefix in front.
func withPrefix(prefix, names string) (keys []string) {
	for name := range strings.FieldsSeq(names) {
		keys = append(keys, prefix+name)
	}
	return keys
}

// builtInClasses has a property in each entry, and then the Java classes whose work Weir does itself.
// A property with such a class is accepted, and one with any other class is an error.
var builtInClasses = [][]string{
	{"sasl.client.callback.handler.class", "IAMClientCallbackHandler"},
	{"sasl.login.callback.handler.class", "OAuthBearerLoginCallbackHandler", "JaasClientOauthLoginCallbackHandler"},
	{"sasl.oauthbearer.jwt.validator.class", "DefaultJwtValidator", "ClientJwtValidator"},
	{"partitioner.class", "DefaultPartitioner"},
	{"key.serializer", "ByteArraySerializer"},
	{"value.serializer", "ByteArraySerializer"},
	{"interceptor.classes", ""},
}

// simpleName returns the name of a Java class without its package, which differs in shaded jars.
func simpleName(class string) string { return class[strings.LastIndexByte(class, '.')+1:] }

// nameCheck is the property that Java's clients leave empty to accept any name in a certificate.
const nameCheck = "ssl.endpoint.identification.algorithm"

// clientProperties takes the options properties.NAME. Package config checks those that it passes on.
func (t *Table) clientProperties(o *options) {
	t.login(o)
	t.plainLogin(o)
	oauthProperties(o)
	if check, ok := o.take("properties." + nameCheck); ok && peek(check) == "" {
		t.Job = append(t.Job, Setting{check.Pos, []string{"kafka", "tls", "skip_name"}, "true"})
	}
	checkTLS(o, "properties.")
	o.ignore(clientTuning)
	for _, option := range o.takeFunc(func(key string) bool { return isListed(topicSettings, key) }) {
		o.report.WarnOnce(option.Pos, "'"+option.Key+"' is ignored, as in Flink; set it on the topic or the broker")
	}

	for _, entry := range builtInClasses {
		if class, ok := o.read("properties." + entry[0]); ok && !slices.Contains(entry[1:], simpleName(class.Value)) {
			o.report.Errorf(class.Pos,
				"Weir cannot run the Java class in '%s'; remove the option if the job can do without", class.Key)
		}
	}
	for _, p := range o.takePrefix("properties.") {
		if p.Key == "security.protocol" && !envref.Pattern.MatchString(p.Value) {
			// The setting applies to the whole job, so ssl in one table must equal SSL in another.
			p.Value = strings.ToUpper(p.Value)
		}
		t.Job = append(t.Job, Setting{p.Pos, []string{"kafka", "properties", p.Key}, p.Value})
	}
}

// checkTLS takes the TLS properties that have no counterpart in a pipeline file. Most are ignored.
// It refuses a list of TLS versions without 1.2, because Weir always offers that version.
func checkTLS(o *options, prefix string) {
	storeType := func(key string) string { return o.choose(prefix+key, "PEM", "JKS", "PKCS12") }
	storeType("ssl.keystore.type") // the content of the file decides
	if declared := storeType("ssl.truststore.type"); declared == "" || declared == "PEM" {
		ignoreUnresolved(o, prefix+"ssl.truststore.password") // a PEM file needs none
	}

	if check, ok := o.take(prefix + nameCheck); ok && peek(check) == "" {
		o.report.WarnOnce(check.Pos, "'"+check.Key+"' is ignored; the name in this certificate is always checked")
	}

	// Whatever ssl.protocol says, Java falls back to TLS 1.2 unless ssl.enabled.protocols forbids it.
	o.ignore([]string{prefix + "ssl.protocol"})
	versions, ok := o.read(prefix + "ssl.enabled.protocols")
	if ok && !slices.Contains(strings.Split(strings.ReplaceAll(versions.Value, " ", ""), ","), "TLSv1.2") {
		o.report.Errorf(versions.Pos, "Weir offers TLS 1.2 and 1.3; limit the versions on the server, and remove '%s'",
			versions.Key)
	}
}

// ignoreUnresolved ignores an option whose variables cannot be expanded.
func ignoreUnresolved(o *options, key string) {
	unresolved := func(option syntax.Option) bool {
		_, err := envref.Expand(option.Value)
		return option.Key == key && err != nil
	}
	if slices.ContainsFunc(o.rest, unresolved) {
		option, _ := o.take(key)
		o.report.WarnOnce(option.Pos, "'"+key+"' is ignored, because it refers to a variable that is not set or invalid")
	}
}
