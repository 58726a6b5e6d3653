package config

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/remote/secret"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/topology"
)

// Kafka configures the connection to the brokers, and the sizes of fetches and batches.
type Kafka struct {
	Brokers            []string      `key:"brokers" default:"localhost:9092" flag:"brokers" doc:"Bootstrap brokers, host:port."`
	ClientID           string        `key:"client_id" default:"weir" doc:"Client ID in the brokers' logs and quotas."`
	ClientRack         string        `key:"client_rack" doc:"Rack or availability zone of this instance (Kafka's client.rack). Brokers that have a replica.selector.class then direct fetches to a replica in the same rack."`
	Group              string        `key:"group" doc:"Consumer group to which the job publishes its offsets for monitoring, at most once a second; the default is the job's name. Weir never resumes from them. It does not write to a group that has members or offsets of another application."`
	Ledger             string        `key:"ledger" doc:"Commit-log topic, compacted and with one partition; the default is JOB-weir-ledger. Each job needs its own, because another job's open transaction would delay the start."`
	TransactionTimeout time.Duration `key:"transaction_timeout" default:"5m" min:"10s" max:"24h" doc:"Time after which the brokers abort an open transaction. It must cover the checkpoint interval and a recovery, and not exceed the brokers' transaction.max.timeout.ms. At 80% of it the job restarts from the last checkpoint. Without transactions, the job restarts if an output has accepted no write for that long."`
	AllowUnverified    bool          `key:"allow_unverified_transactions" default:"false" doc:"Run exactly_once on brokers that do not verify transactional writes (KIP-890): Apache Kafka before 3.6, or transaction.partition.verification.enable=false. A delayed write can then duplicate results, or leave a hanging transaction that blocks read_committed consumers."`
	PartitionDiscovery time.Duration `key:"partition_discovery" default:"1m" min:"1s" doc:"Interval between checks for new partitions and topics. Tables and sources with time are checked every second."`
	StartTimeout       time.Duration `key:"start_timeout" default:"10s" min:"1s" doc:"How long startup waits for the S3 server of the checkpoint store, and then for brokers and topics. They may start after the job. A refused certificate or ACL ends the wait at once, and a refused login after a few seconds."`
	DialTimeout        time.Duration `key:"dial_timeout" default:"2s" min:"50ms" doc:"Timeout for opening a connection."`
	ControlTimeout     time.Duration `key:"control_timeout" default:"5s" min:"100ms" doc:"Timeout for the response to a control or transaction request; an unresponsive broker is detected after this time."`
	RequestTimeout     time.Duration `key:"request_timeout" default:"10s" min:"1s" doc:"Timeout of a produce request on the broker, and of a fetch in addition to fetch_wait."`
	FetchBytes         Size          `key:"fetch_bytes" default:"512KiB" min:"1KiB" max:"1GiB" doc:"Maximum bytes per partition in one fetch; a larger record batch is still returned."`
	FetchWait          time.Duration `key:"fetch_wait" default:"100ms" min:"1ms" max:"30s" doc:"How long a broker may wait for data before it responds to a fetch. A wait of 100ms grows to 250ms while the job is idle."`
	Prefetch           Size          `key:"prefetch" default:"4MiB" min:"64KiB" doc:"Memory per subtask for fetched records that await processing; fetching pauses while more than half of it is in use. With event time or tables, as much again may hold the records of paused partitions. A tight memory.limit lowers the default."`
	ReadAhead          Size          `key:"read_ahead" default:"4MiB" min:"64KiB" doc:"How much a partition may read beyond the lowest watermark of the partitions with which it shares an operator, or while a table loads, before it pauses. It bounds the records that wait in state during a backfill. Only pipelines with event time or tables use it."`
	SinkBuffer         Size          `key:"sink_buffer" default:"4MiB" min:"64KiB" doc:"Memory for results of one subtask that are not acknowledged yet; beyond it processing pauses. A tight memory.limit lowers the default."`
	BatchRecords       int           `key:"batch_records" default:"2048" min:"1" max:"1000000" doc:"Maximum number of records in a produced batch."`
	BatchBytes         Size          `key:"batch_bytes" default:"900000" min:"1KiB" max:"1GiB" doc:"Maximum size of a produced batch, before compression. Weir uses less for a topic whose max.message.bytes is smaller."`
	MaxRequestBytes    Size          `key:"max_request_bytes" default:"0" min:"0" max:"1GiB" doc:"Maximum size of a request that writes results; a smaller value than 4KiB counts as 4KiB. A result that does not fit is handled by on_error. With 0, a request has at most 1,000,000 bytes, which Azure Event Hubs accepts, and a larger result gets a request of its own."`
	Compression        string        `key:"compression" default:"none" enum:"none|gzip|snappy|lz4|zstd" doc:"Compression codec of produced batches."`
	TLS                TLS           `key:"tls"`
	SASL               SASL          `key:"sasl"`
}

// resolveBrokers checks the addresses, and removes a listener prefix such as PLAINTEXT://, which
// Java's client ignores too. A prefix such as SSL:// does not turn TLS on, so it is an error unless
// TLS is configured.
func (k *Kafka) resolveBrokers(check checker) {
	for i, broker := range k.Brokers {
		listener, address := connector.CutListener(broker)
		k.Brokers[i] = address

		usesTLS, _ := encrypted(listener)
		check(IsAddress(address), "kafka.brokers", "%q is not a valid address, expected host:port", broker)
		check(usesTLS != "true" || k.TLS.Secure(), "kafka.brokers",
			"%q does not enable TLS, expected kafka.tls.enable or the property security.protocol", broker)
	}
}

// TLS secures the connections to the brokers.
type TLS struct {
	Enable     bool   `key:"enable" default:"false" doc:"Connect with TLS. A file or a server name in this section also enables TLS, unless this key is false."`
	CA         string `key:"ca" doc:"PEM, JKS or PKCS12 file with the certificate authorities that sign the brokers' certificates; the system's if empty."`
	Cert       string `key:"cert" doc:"PEM, JKS or PKCS12 file with the client's certificate, for mutual TLS."`
	Key        string `key:"key" doc:"PEM, JKS or PKCS12 file with the client's private key."`
	ServerName string `key:"server_name" doc:"Name that the brokers' certificates must contain, if it differs from the host name."`
	SkipName   bool   `key:"skip_name" default:"false" doc:"Accept a broker's certificate whatever name it has. Its authority is still checked, so anyone with a certificate of that authority can pose as a broker."`
	StorePasswords
}

// Secure reports whether connections to the brokers use TLS. An explicit enable: false needs no
// test here, because loading then clears the whole section.
func (t TLS) Secure() bool {
	return t.Enable || t.CA != "" || t.Cert != "" || t.Key != "" || t.ServerName != ""
}

// skippedNames returns a warning for each Kafka cluster with tls.skip_name, which turns off the
// check of host names.
func (c *Config) skippedNames() (warnings []topology.Fault) {
	warn := func(section string, t TLS) {
		if t.Secure() && t.SkipName {
			warnings = append(warnings, located(section+".tls.skip_name", "the names in the brokers' certificates "+
				"are not checked, so anyone with a certificate of a trusted authority can pose as a broker"))
		}
	}
	warn("kafka", c.Kafka.TLS)
	for _, name := range slices.Sorted(maps.Keys(c.clusters)) {
		warn("kafka_clusters."+name, c.clusters[name].Kafka.TLS)
	}
	return warnings
}

// SASL authenticates at the brokers.
type SASL struct {
	Mechanism  string   `key:"mechanism" enum:"|PLAIN|SCRAM-SHA-256|SCRAM-SHA-512|OAUTHBEARER|AWS_MSK_IAM" doc:"SASL mechanism; empty disables SASL. AWS_MSK_IAM is IAM access control of Amazon MSK, which also needs kafka.tls.enable."`
	Username   string   `key:"username" doc:"User name, or client ID of OAUTHBEARER."`
	Password   string   `key:"password" secret:"true" doc:"Password, or client secret of OAUTHBEARER."`
	TokenURL   string   `key:"token_url" doc:"URL of the OAUTHBEARER token endpoint, or a file: URL of a file with the token."`
	Scopes     []string `key:"scopes" doc:"Scopes that OAUTHBEARER requests."`
	Extensions []string `key:"extensions" doc:"SASL extensions of OAUTHBEARER, each NAME=VALUE. Confluent Cloud needs logicalCluster=lkc-… and identityPoolId=pool-…."`
	AWS        AWS      `key:"aws"`

	// PasswordFile reads the current password from the file that password_file names. It is nil
	// without that key.
	PasswordFile *secret.Text

	OAuth  oauthSection `key:"oauth"`
	tokens tokenSharing
}

// AWS is the identity that AWS_MSK_IAM authenticates with.
type AWS struct {
	Region       string `key:"region" doc:"Region of the MSK cluster. AWS_MSK_IAM needs it."`
	Profile      string `key:"profile" doc:"Profile in the shared AWS configuration files. Without it and access_key, the AWS SDK's default chain applies: environment, shared files, then the role of the pod, container or machine."`
	RoleARN      string `key:"role_arn" doc:"Role to assume through STS with those credentials. The session name is weir."`
	ExternalID   string `key:"external_id" doc:"External ID, if the role's trust policy requires one."`
	AccessKey    string `key:"access_key" secret:"true" doc:"Access key ID, in place of a profile or the default chain."`
	SecretKey    string `key:"secret_key" secret:"true" doc:"Secret access key that belongs to access_key."`
	SessionToken string `key:"session_token" secret:"true" doc:"Session token, if the keys are temporary."`

	// These read the current values from the files that access_key_file, secret_key_file and
	// session_token_file name. Each is nil without its key.
	AccessKeyFile, SecretKeyFile, SessionTokenFile *secret.Text
}

// ExtensionMap returns the SASL extensions by name, or nil if there are none.
func (s *SASL) ExtensionMap() map[string]string {
	if len(s.Extensions) == 0 {
		return nil
	}
	byName := map[string]string{}
	for _, e := range s.Extensions {
		name, value, _ := strings.Cut(e, "=")
		byName[name] = value
	}
	return byName
}

// validateSecurity checks kafka.tls and kafka.sasl. Each SASL mechanism must have its own
// credentials: AWS_MSK_IAM uses kafka.sasl.aws, and the others a username and a password.
func (c *Config) validateSecurity(check checker) {
	sasl := c.Kafka.SASL
	check(c.Kafka.TLS.Cert != "" || c.Kafka.TLS.Key == "", "kafka.tls.cert",
		"is missing, expected the certificate of kafka.tls.key")
	check(c.Kafka.TLS.Key != "" || c.Kafka.TLS.Cert == "", "kafka.tls.key",
		"is missing, expected the key of kafka.tls.cert")
	c.Kafka.TLS.validateFiles("kafka.tls", c.Kafka.TLS.Stores(), check)
	sasl.validateExtensions(check)
	check(!sasl.OAuth.isGiven() || sasl.Mechanism == "OAUTHBEARER", "kafka.sasl.mechanism",
		"is %q, expected OAUTHBEARER because kafka.sasl.oauth is given", sasl.Mechanism)
	if sasl.Mechanism == "AWS_MSK_IAM" {
		check(sasl.Username == "" && sasl.Password == "" && sasl.TokenURL == "", "kafka.sasl.mechanism",
			"AWS_MSK_IAM takes no username, password or token_url, expected credentials in kafka.sasl.aws or the environment")
		sasl.AWS.validate(check)
		return
	}
	check(sasl.AWS == AWS{}, "kafka.sasl.mechanism", "is %q, expected AWS_MSK_IAM because kafka.sasl.aws is given",
		sasl.Mechanism)
	switch sasl.Mechanism {
	case "":
		check(sasl.Username == "" && sasl.Password == "", "kafka.sasl.mechanism", "is missing, expected how to authenticate "+
			"with the user name and password")
	case "OAUTHBEARER":
		sasl.validateOAuth(check)
	default:
		sasl.validatePassword(check)
	}
}

func (s *SASL) validatePassword(check checker) {
	check(s.Username != "", "kafka.sasl.username", "is missing, %s needs it", s.Mechanism)
	check(s.Password != "", "kafka.sasl.password", "is missing, %s needs it, or password_file", s.Mechanism)
}

var (
	// saslExtension is a key-value pair of RFC 7628, section 3.1, without control characters.
	saslExtension = regexp.MustCompile(`^[A-Za-z]+=[ -~]+$`)
	awsRegion     = regexp.MustCompile(`^[a-z]+(-[a-z]+)+-[0-9]+$`)
	awsRole       = regexp.MustCompile(`^arn:[a-z-]+:iam::[0-9]+:role/.+$`)
)

// validateExtensions checks that only OAUTHBEARER has extensions, and that each is NAME=VALUE with
// a name of its own. RFC 7628 reserves the name auth.
func (s *SASL) validateExtensions(check checker) {
	const key = "kafka.sasl.extensions"
	check(len(s.Extensions) == 0 || s.Mechanism == "OAUTHBEARER", key,
		"is given, expected kafka.sasl.mechanism OAUTHBEARER")
	seen := map[string]bool{}
	for _, e := range s.Extensions {
		name, _, _ := strings.Cut(e, "=")
		if name == "auth" { // the value may be a token, so the message omits it
			check(false, key, "the name auth is reserved for the token, expected another name")
			continue
		}
		check(saslExtension.MatchString(e), key, "%q is not an extension, expected NAME=VALUE with a name of letters "+
			"and a value of printable ASCII", e)
		check(!seen[name], key, "%s is given twice, expected each name once", name)
		seen[name] = true
	}
}

// validate checks the identity for AWS_MSK_IAM. Only the region is required. Static credentials
// need both access_key and secret_key, and exclude a profile.
func (a *AWS) validate(check checker) {
	const at = "kafka.sasl.aws."
	check(a.Region != "", at+"region", "is missing, AWS_MSK_IAM needs it")
	check(a.Region == "" || awsRegion.MatchString(a.Region), at+"region",
		"%q is not a region, expected a name such as eu-west-1", a.Region)
	check(a.RoleARN == "" || awsRole.MatchString(a.RoleARN), at+"role_arn",
		"%q is not a role, expected arn:aws:iam::ACCOUNT:role/NAME", a.RoleARN)
	check(a.ExternalID == "" || a.RoleARN != "", at+"role_arn", "is missing, expected the role of "+at+"external_id")
	check(a.SecretKey != "" || a.AccessKey == "", at+"secret_key",
		"is missing, expected the secret key of "+at+"access_key")
	check(a.AccessKey != "" || a.SecretKey == "" && a.SessionToken == "", at+"access_key",
		"is missing, expected the key that secret_key and session_token belong to")
	check(a.AccessKey == "" || a.Profile == "", at+"access_key", "is given beside "+at+"profile, expected one of them")
}
