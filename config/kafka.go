package config

import "time"

// Kafka is the connection to the cluster, and what is read and written at once.
type Kafka struct {
	Brokers            []string      `key:"brokers" default:"localhost:9092" flag:"brokers" doc:"Bootstrap brokers, host:port."`
	ClientID           string        `key:"client_id" default:"weir" doc:"What the brokers' logs and quotas see."`
	ClientRack         string        `key:"client_rack" doc:"Rack or availability zone of this instance (Kafka's client.rack). Brokers that have a replica.selector.class then direct fetches to a replica in the same rack."`
	Group              string        `key:"group" doc:"Consumer group in which ordinary tools see the job's offsets, new ones once a second at most; the job's name where it is empty. Weir never reads them, so resetting them changes nothing."`
	Ledger             string        `key:"ledger" doc:"Topic of the witness records, compacted, one partition; JOB-weir-ledger where it is empty. Each job needs its own: a transaction of another one would hold up its start."`
	TransactionTimeout time.Duration `key:"transaction_timeout" default:"5m" min:"10s" max:"24h" doc:"Time after which the brokers abort a transaction that nobody ends. It must cover the checkpoint interval and a recovery, and not exceed the brokers' transaction.max.timeout.ms. At 0.8 of it the job begins again from the last checkpoint; without transactions, where an output has taken nothing for so long."`
	PartitionDiscovery time.Duration `key:"partition_discovery" default:"1m" min:"1s" doc:"Time between two looks for new partitions."`
	StartTimeout       time.Duration `key:"start_timeout" default:"10s" min:"1s" doc:"How long the start waits for brokers and topics, and before them for the server of a checkpoint store in a bucket, before it gives up. They may come up after the job."`
	DialTimeout        time.Duration `key:"dial_timeout" default:"2s" min:"50ms" doc:"Time for opening a connection."`
	ControlTimeout     time.Duration `key:"control_timeout" default:"5s" min:"100ms" doc:"Time for the answer to a control or transaction request; a stopped broker is noticed after it."`
	RequestTimeout     time.Duration `key:"request_timeout" default:"10s" min:"1s" doc:"Time for a produce request on the broker, and for a fetch on top of its wait."`
	FetchBytes         Size          `key:"fetch_bytes" default:"512KiB" min:"1KiB" max:"1GiB" doc:"What one fetch asks of a partition at most; a larger record batch comes all the same."`
	FetchWait          time.Duration `key:"fetch_wait" default:"100ms" min:"1ms" max:"30s" doc:"How long a broker may wait for data before it answers a fetch."`
	Prefetch           Size          `key:"prefetch" default:"4MiB" min:"64KiB" doc:"Memory for what is fetched and waits in one subtask; fetching pauses while more than half of it is taken."`
	SinkBuffer         Size          `key:"sink_buffer" default:"4MiB" min:"64KiB" doc:"Memory for results of one subtask that are not acknowledged yet; beyond it processing pauses."`
	BatchRecords       int           `key:"batch_records" default:"2048" min:"1" max:"1000000" doc:"Most records in a batch that is written."`
	BatchBytes         Size          `key:"batch_bytes" default:"900000" min:"1KiB" max:"1GiB" doc:"Most bytes in a batch that is written, before compression. Weir uses less for a topic whose max.message.bytes is smaller."`
	Compression        string        `key:"compression" default:"none" enum:"none|gzip|snappy|lz4|zstd" doc:"Compression of what is written."`
	TLS                TLS           `key:"tls"`
	SASL               SASL          `key:"sasl"`
}

// TLS secures the connections to the brokers.
type TLS struct {
	Enable     bool   `key:"enable" default:"false" doc:"Connect by TLS. Any other key of this section switches it on as well, unless this one is given as false."`
	CA         string `key:"ca" doc:"File with the authorities that sign the brokers' certificates, PEM; the system's where it is empty."`
	Cert       string `key:"cert" doc:"File with the client's certificate, PEM, for mutual TLS."`
	Key        string `key:"key" doc:"File with the client's private key, PEM."`
	ServerName string `key:"server_name" doc:"Name that the brokers' certificates must carry, where it is not the host's."`
}

// Secure says whether brokers are spoken to by TLS.
func (t TLS) Secure() bool {
	return t.Enable || t.CA != "" || t.Cert != "" || t.Key != "" || t.ServerName != ""
}

// SASL authenticates at the brokers.
type SASL struct {
	Mechanism string   `key:"mechanism" enum:"|PLAIN|SCRAM-SHA-256|SCRAM-SHA-512|OAUTHBEARER" doc:"How to authenticate; empty means not at all."`
	Username  string   `key:"username" doc:"User, or client id of OAUTHBEARER."`
	Password  string   `key:"password" secret:"true" doc:"Password, or client secret of OAUTHBEARER."`
	TokenURL  string   `key:"token_url" doc:"Where OAUTHBEARER gets its tokens."`
	Scopes    []string `key:"scopes" doc:"Scopes that OAUTHBEARER asks for."`
}

func (c *Config) validateSecurity(check checker) {
	sasl := c.Kafka.SASL
	check(c.Kafka.TLS.Cert != "" || c.Kafka.TLS.Key == "", "kafka.tls.cert", "is missing, expected the certificate of kafka.tls.key")
	check(c.Kafka.TLS.Key != "" || c.Kafka.TLS.Cert == "", "kafka.tls.key", "is missing, expected the key of kafka.tls.cert")
	c.Kafka.TLS.validateFiles("kafka.tls", check)
	if sasl.Mechanism == "" {
		check(sasl.Username == "" && sasl.Password == "", "kafka.sasl.mechanism", "is missing, expected how to authenticate "+
			"with the user name and password")
		return
	}
	check(sasl.Username != "", "kafka.sasl.username", "is missing, %s needs it", sasl.Mechanism)
	check(sasl.Password != "", "kafka.sasl.password", "is missing, %s needs it, or password_file", sasl.Mechanism)
	check(sasl.TokenURL != "" || sasl.Mechanism != "OAUTHBEARER", "kafka.sasl.token_url", "is missing, OAUTHBEARER needs it")
}
