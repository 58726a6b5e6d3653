package sidecar

import (
	"fmt"
	"log/slog"
	"os"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/base/tcp"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/wire"
	"github.com/weirstream/weir/internal/remote/peer"
	"github.com/weirstream/weir/internal/remote/secret"
	"github.com/weirstream/weir/internal/remote/store/cloud"
	"github.com/weirstream/weir/internal/remote/store/kafkastore"
	"github.com/weirstream/weir/internal/remote/store/s3store"
	"github.com/weirstream/weir/internal/remote/tracing"
	"github.com/weirstream/weir/sidecar/internal/instance/osprocess"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/task"
	"github.com/weirstream/weir/topology"
)

// FromConfig turns a configuration into the settings of an instance.
func FromConfig(c *config.Config, version string, logger *slog.Logger) (Settings, error) {
	var codec wire.Codec
	if err := codec.UnmarshalText([]byte(c.Kafka.Compression)); err != nil {
		return Settings{}, fmt.Errorf("kafka.compression: %w", err)
	}
	instance := c.Instance
	if instance == "" {
		var err error
		if instance, err = os.Hostname(); err != nil {
			return Settings{}, fmt.Errorf("instance: cannot read the host name, so set this key: %w", err)
		}
	}
	memory := osprocess.MemoryLimit(c, logger)
	// If parallelism is not set, the job may run fewer subtasks for topics with few partitions.
	// Test that before Within, which may fill in a parallelism that suits the memory.
	fitsTopics := c.Parallelism == 0
	c = c.Within(memory)
	s := Settings{
		Job: c.Job, Instance: instance, Version: version, Kafka: Connection(c),
		Timeouts: Timeouts{
			Start: c.Kafka.StartTimeout, Transaction: c.Kafka.TransactionTimeout, Shutdown: c.ShutdownTimeout,
		},
		Discovery: c.Kafka.PartitionDiscovery,
		Group:     c.ConsumerGroup(), Ledger: c.LedgerTopic(), Graph: c.Graph, Subtasks: c.JobSubtasks(), Logger: logger,
		Checkpoint: Checkpointing{
			Interval: c.Checkpoint.Interval, Store: CheckpointLocation(c), Keep: c.Checkpoint.Keep,
			InFlight:     c.Checkpoint.MaxInFlight,
			Transactions: c.Checkpoint.TransactionalID, IdleInterval: c.Checkpoint.IdleInterval,
			Alignment: task.Alignment{
				Unaligned: c.Checkpoint.Alignment == config.Unaligned, Timeout: c.Checkpoint.AlignmentTimeout,
			},
		},
		State: State{
			Backend: statestore.Backend(c.State.Backend), Dir: c.State.Dir,
			Cache: int64(osprocess.StateCache(c, memory)), ReadCache: int64(c.State.ReadCache),
			Synchronous: c.State.Snapshot == "sync",
		},
		Memory: int64(memory), Savepoints: savepointSchedule(c), S3: *s3Options(&c.Checkpoint.S3, "", "", c.Network),
		Cloud: cloudAccess(&c.Checkpoint, c.Network),
		Buffers: Buffers{
			Prefetch: int(c.Kafka.Prefetch), FetchBytes: int32(c.Kafka.FetchBytes), FetchWait: c.Kafka.FetchWait,
			Exchange: int(c.Exchange.Buffer),
			Sink:     int(c.Kafka.SinkBuffer), BatchRecords: c.Kafka.BatchRecords, BatchBytes: int(c.Kafka.BatchBytes),
			Compression: codec,
			ReadAhead:   int64(c.Kafka.ReadAhead),
		},
		Restart: Restart{Min: c.Restart.Min, Max: c.Restart.Max},

		Credentials:     c.Credentials(),
		FitsTopics:      fitsTopics,
		AllowUnverified: c.Kafka.AllowUnverified,
	}
	if c.Checkpoint.Guarantee == "at_least_once" {
		// A job without transactional IDs writes without transactions.
		s.Checkpoint.Transactions = 0
	}
	for _, w := range c.Warnings {
		if c.IsAdvice(w) {
			s.Advice = append(s.Advice, w.String())
		} else {
			s.Warnings = append(s.Warnings, w.String())
		}
	}
	if c.Cluster.Enabled {
		s.Instance, s.Cluster = c.Cluster.ID, clustering(&c.Cluster)
		s.Cluster.Network = c.Network
	}
	shareKafkaHistory(&s)
	traces, err := c.TracingOptions(s.Instance, version)
	if err != nil {
		return Settings{}, fmt.Errorf("tracing: %w", err)
	}
	if traces != nil {
		s.Tracer = tracing.New(*traces, logger)
	}
	return s, nil
}

func clustering(c *config.Cluster) *Clustering {
	s := &Clustering{
		Listen: c.Listen, Advertise: c.Advertise, Peers: c.Peers, DNS: c.DNS, Expect: c.Expect, Dir: c.Dir,
		Plaintext: c.Plaintext, Node: c.Node,
		Heartbeat: c.HeartbeatTimeout, Election: c.ElectionTimeout, Lease: c.LeaseTimeout,
		PreloadTimeout: c.PreloadTimeout, Standbys: c.Standbys,
		JoinAtOnce: c.Join == config.JoinAtOnce, JoinDelay: c.JoinDelay, Wait: c.Wait, MemberTimeout: c.MemberTimeout,
		ServiceTimeout: c.ServiceTimeout,
		Ephemeral:      c.Ephemeral, Group: c.Group, GroupTimeout: c.GroupTimeout, RemoveAfter: c.RemoveAfter,
		ReformAfter:   c.ReformAfter,
		TakeoverAfter: c.TakeoverAfter,
	}
	if c.TLS.Secure() {
		s.TLS = &peer.TLS{Cert: c.TLS.Cert, Key: c.TLS.Key, CA: c.TLS.CA, Role: c.TLS.Role}
	}
	return s
}

// Connection returns how a configuration reaches Kafka.
func Connection(c *config.Config) kafka.Options {
	o := connection(c, "kafka", c.Network)
	for name, in := range c.KafkaClusters() {
		if o.Remotes == nil {
			o.Remotes = map[string]kafka.Remote{}
		}
		// A listing of all topics asks another cluster only if the topic pattern of a source refers
		// to that cluster.
		listed := slices.ContainsFunc(c.Spec.Sources, func(s topology.SourceSpec) bool {
			of, _ := c.ClusterOf(s.TopicPattern)
			return of == in
		})
		o.Remotes[name] = kafka.Remote{Options: connection(in, "kafka_clusters."+name, c.Network), Listed: listed}
	}
	return o.WithNewHistory(nil)
}

// connection returns the options of one cluster. section is its place in the pipeline file.
func connection(c *config.Config, section string, network tcp.Network) kafka.Options {
	return kafka.Options{
		Brokers: c.Kafka.Brokers, ClientID: c.Kafka.ClientID, Rack: c.Kafka.ClientRack, Network: network,
		TLS: kafka.TLS{
			Enable: c.Kafka.TLS.Secure(), CA: c.Kafka.TLS.CA, Cert: c.Kafka.TLS.Cert, Key: c.Kafka.TLS.Key,
			ServerName: c.Kafka.TLS.ServerName, SkipName: c.Kafka.TLS.SkipName, Stores: c.Kafka.TLS.Stores(),
		}.WatchedAs(section + ".tls"),
		SASL: kafka.SASL{
			Mechanism: c.Kafka.SASL.Mechanism, Username: c.Kafka.SASL.Username, Password: c.Kafka.SASL.Password,
			TokenURL: c.Kafka.SASL.TokenURL, Scopes: c.Kafka.SASL.Scopes, Extensions: c.Kafka.SASL.ExtensionMap(),
			PasswordFile: c.Kafka.SASL.PasswordFile, AWS: kafka.AWS(c.Kafka.SASL.AWS), Tokens: c.Kafka.SASL.Tokens(),
		},
		DialTimeout: c.Kafka.DialTimeout, ControlTimeout: c.Kafka.ControlTimeout, RequestTimeout: c.Kafka.RequestTimeout,
		MaxRequestBytes: int(c.Kafka.MaxRequestBytes),
	}
}

// StoreLocation is where a configuration has the checkpoints. For a topic the result lacks the
// brokers, which CheckpointLocation adds.
func StoreLocation(c *config.Checkpoint) checkpoint.Location { return storeLocation(c, nil) }

func storeLocation(c *config.Checkpoint, network tcp.Network) checkpoint.Location {
	if topic, ok := c.Topic(); ok {
		return checkpoint.Location{Kafka: &kafkastore.Options{Topic: topic}}
	}
	if cloud.ProviderOf(c.Store) != "" {
		return checkpoint.Location{Cloud: &cloud.Location{URL: c.Store, Access: cloudAccess(c, network)}}
	}
	bucket, prefix, ok := c.Bucket()
	if !ok {
		return checkpoint.Location{Dir: c.Dir()}
	}
	return checkpoint.Location{S3: s3Options(&c.S3, bucket, prefix, network)}
}

func cloudAccess(c *config.Checkpoint, network tcp.Network) cloud.Access {
	g, a := &c.GCS, &c.Azure
	return cloud.Access{
		Google: cloud.GoogleAccess{
			Connection: cloud.Connection{
				Endpoint: g.Endpoint, CA: g.CA, Silence: g.RequestTimeout, UploadRate: int64(g.UploadRate), Network: network,
			},
			CredentialsFile: g.CredentialsFile,
		},
		Azure: cloud.AzureAccess{
			Connection: cloud.Connection{
				Endpoint: a.Endpoint, CA: a.CA, Silence: a.RequestTimeout, UploadRate: int64(a.UploadRate), Network: network,
			},
			AccountKey:   secret.Password{Literal: a.AccountKey, File: a.AccountKeyFile},
			SASToken:     secret.Password{Literal: a.SASToken, File: a.SASTokenFile},
			ClientSecret: secret.Password{Literal: a.ClientSecret, File: a.ClientSecretFile},
			TenantID:     a.TenantID, ClientID: a.ClientID, AuthorityHost: a.AuthorityHost,
		},
	}
}

func s3Options(s *config.S3, bucket, prefix string, network tcp.Network) *s3store.S3Options {
	return &s3store.S3Options{
		Bucket: bucket, Prefix: prefix, Endpoint: s.Endpoint, Region: s.Region,
		Addressing: s3store.Addressing(s.Addressing),
		Credentials: s3store.S3Credentials{
			AccessKey: s.AccessKey, SecretKey: s.SecretKey, AccessKeyFile: s.AccessKeyFile, SecretKeyFile: s.SecretKeyFile,
			File: s.CredentialsFile, Profile: s.Profile,
		},
		Encryption: s3store.Encryption(s.Encryption), KMSKey: s.KMSKey, CA: s.CA, Silence: s.RequestTimeout,
		UploadRate: int64(s.UploadRate), Network: network,
	}
}
