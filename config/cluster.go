package config

import (
	"cmp"
	"crypto/x509"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/base/loopback"
	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/internal/remote/secret"
)

// Cluster configures a job that runs on several instances. In a valid Config with Enabled set, the
// defaults of ID, Advertise and Expect are resolved. The exception is an ephemeral instance that
// listens on a wildcard address: its Advertise stays empty, and it finds its IP address at run time.
type Cluster struct {
	// Enabled is true if the file has this section, or a variable or flag sets one of its keys.
	// Otherwise the job has a single instance, and the other fields are ignored.
	Enabled bool

	ID        string   `key:"id" flag:"cluster-id" doc:"Permanent, unique name of this instance within the job. The default is the host name."`
	Node      string   `key:"node" doc:"Name of the machine or zone in which this instance runs, such as spec.nodeName in Kubernetes. A cluster of more than five instances spreads its five voters over these. The default is the variable NODE_NAME."`
	Listen    string   `key:"listen" default:"0.0.0.0:8471" flag:"cluster-listen" doc:"Address that the other instances connect to, host:port; this port carries all cluster traffic."`
	Advertise string   `key:"advertise" flag:"cluster-advertise" doc:"Address at which the other instances reach this one, host:port. The default is the entry of peers whose host is the id or begins with the id and a dot. Without such an entry it is cluster.listen, with the id in place of a wildcard host. An ephemeral instance replaces a wildcard host with the local IP address of its Kafka connection."`
	Peers     []string `key:"peers" doc:"Addresses of all instances that form the cluster, host:port, including this one; use the same list on all instances. Set this, cluster.dns or cluster.ephemeral."`
	DNS       string   `key:"dns" doc:"DNS name that resolves to the instances, name:port, such as a Kubernetes headless service. Set this, cluster.peers or cluster.ephemeral."`
	Expect    int      `key:"expect" default:"0" min:"0" max:"1000" doc:"Number of instances that the job is planned for and that bootstrap the cluster. The job has this number times parallelism subtasks. 0 means the number of peers; with dns or ephemeral it must be set. An ephemeral cluster starts with any number of instances."`
	Dir       string   `key:"dir" flag:"cluster-dir" doc:"Directory of this instance's Raft log; required, except that an ephemeral instance defaults to .raft/JOB in state.dir. It should survive restarts: an instance that returns without it joins as a new member."`
	TLS       PeerTLS  `key:"tls"`
	Plaintext bool     `key:"plaintext" default:"false" doc:"Let instances communicate without TLS: anyone who reaches the port can then read and change the job. Loopback addresses do not need this setting."`

	Ephemeral    bool          `key:"ephemeral" default:"false" doc:"For instances without a stable name or disk, such as the pods of a Deployment. They find each other through cluster.group, leave the cluster when they stop, and form a new cluster if the majority is lost."`
	Group        string        `key:"group" doc:"Kafka consumer group in which ephemeral instances publish their addresses. It needs the Read ACL. The default is JOB-weir-members."`
	GroupTimeout time.Duration `key:"group_timeout" default:"6s" min:"100ms" max:"5m" doc:"Session timeout in cluster.group, at least the brokers' group.min.session.timeout.ms. After the loss of all instances, their replacements wait this long."`
	RemoveAfter  time.Duration `key:"remove_after" default:"10s" min:"100ms" max:"1h" doc:"Time without a response after which the leader removes an ephemeral instance from the cluster."`
	ReformAfter  time.Duration `key:"reform_after" default:"30s" min:"100ms" max:"1h" doc:"Time for which cluster.group must lack a majority of the voters before the remaining ephemeral instances form a new cluster. They do not wait once new instances have replaced the voters."`

	HeartbeatTimeout time.Duration `key:"heartbeat_timeout" default:"500ms" min:"5ms" max:"1m" doc:"Time without a heartbeat from the coordinator after which a new one is elected. With cluster.ephemeral and a cluster.expect of 5 or more, this, cluster.election_timeout and cluster.lease_timeout are 3s unless one of them is set. A process that has ended is noticed at once."`
	ElectionTimeout  time.Duration `key:"election_timeout" default:"500ms" min:"5ms" max:"1m" doc:"Timeout of an election, at least cluster.heartbeat_timeout."`
	LeaseTimeout     time.Duration `key:"lease_timeout" default:"500ms" min:"5ms" max:"1m" doc:"Time without contact to a quorum after which the coordinator steps down, at most cluster.heartbeat_timeout."`

	Join          string        `key:"join" default:"at_once" enum:"at_once|next_attempt" doc:"When a new member is assigned subtasks: at_once through an early checkpoint and a restart of the attempt, next_attempt at the next restart after a failure."`
	JoinDelay     time.Duration `key:"join_delay" default:"3s" min:"0s" max:"10m" doc:"With join: at_once, how long a new member waits for further joins or a leave, so that one restart serves them all. With cluster.ephemeral and a cluster.expect of 5 or more, a stopping member waits too."`
	Wait          time.Duration `key:"wait" default:"3s" min:"0s" max:"10m" doc:"How long a new coordinator waits for members that it expects, before it starts without them."`
	TakeoverAfter time.Duration `key:"takeover_after" default:"5m" min:"0s" max:"24h" doc:"How long a changed pipeline waits before it runs, if at most half of cluster.expect instances have it and none has the job's pipeline. With 0s, a majority of the connected instances is enough."`
	MemberTimeout time.Duration `key:"member_timeout" default:"1s" min:"50ms" max:"10m" doc:"Time without a heartbeat after which a member is considered lost and its subtasks are reassigned. With cluster.ephemeral and a cluster.expect of 5 or more, the default is 3s. A process that has ended is noticed at once."`

	PreloadTimeout time.Duration `key:"preload_timeout" default:"10m" min:"0s" max:"24h" doc:"How long a planned move waits at most while the receiving instances download state and the job runs on. shutdown_timeout also limits the wait of a stopping instance. With 0s, subtasks move at once."`
	Standbys       int           `key:"standbys" default:"0" min:"0" max:"1" doc:"With 1, the instance that would inherit a subtask after a crash keeps a current copy of its files in state.dir."`

	ServiceTimeout time.Duration `key:"service_timeout" default:"10s" min:"0s" max:"1h" doc:"Time after which an instance that cannot reach a broker, a service or a database, or whose state.dir is full, gives its subtasks to others that are not affected. 0s disables this and the probes."`
}

// The values of Cluster.Join.
const (
	JoinAtOnce      = "at_once"
	JoinNextAttempt = "next_attempt"
)

// PeerTLS secures the connections between instances. The files are PEM.
type PeerTLS struct {
	Cert string `key:"cert" doc:"PEM file with this instance's certificate, used as both server and client. weir certs init creates one for testing."`
	Key  string `key:"key" doc:"PEM file with the private key of that certificate."`
	CA   string `key:"ca" doc:"PEM file with the certificate authorities that sign the instances' certificates."`
	Role string `key:"role" default:"weir" doc:"DNS name that each instance's certificate must contain. A certificate from the same authority without this name is refused."`
}

// Secure reports whether connections between instances use TLS.
func (t PeerTLS) Secure() bool { return t.Cert != "" || t.Key != "" || t.CA != "" }

// resolve sets Enabled. For a cluster, it then fills in the defaults that depend on other settings
// or on the machine, such as ID, Expect and Advertise.
func (c *Cluster) resolve(l *layers, job, stateDir string) {
	c.Enabled = l.given("cluster")
	if !c.Enabled {
		return
	}
	if c.ID == "" {
		// Without a host name the id stays empty, and validateAddresses reports that.
		c.ID, _ = os.Hostname()
	}
	// The chart sets NODE_NAME and not WEIR__CLUSTER__NODE, because an image without this key would
	// refuse that variable.
	c.Node = cmp.Or(c.Node, os.Getenv("NODE_NAME"))
	if c.Ephemeral {
		c.resolveEphemeral(l, job, stateDir)
		return
	}
	c.Expect = cmp.Or(c.Expect, len(c.Peers))
	c.Advertise = cmp.Or(c.Advertise, c.ownPeer(), c.ownListen())
}

// given reports whether a section is in the file, or a key of it is set elsewhere.
func (l *layers) given(section string) bool {
	return l.doc.nodes[section] != nil || slices.ContainsFunc(l.keys, func(k Key) bool {
		return strings.HasPrefix(k.Path, section+".") && l.sets(k.Path)
	})
}

// sets reports whether the file, a variable or a flag sets the key with the given path.
func (l *layers) sets(path string) bool {
	return slices.ContainsFunc(l.keys, func(k Key) bool {
		return k.Path == path && l.origin(k.Path, k.Environment(), k.Flag).Layer != "default"
	})
}

// ownPeer returns the entry of Peers that is this instance, or "" if there is no unambiguous one.
// In order of preference, that is the entry with ID as its host and the port of Listen, the only
// entry with ID as its host, or the only entry whose host name begins with ID and a dot, as
// weir-0.weir.svc does for the ID weir-0.
func (c *Cluster) ownPeer() string {
	_, port, _ := net.SplitHostPort(c.Listen) // validation reports an invalid address
	var full, short []string
	for _, p := range c.Peers {
		host, at, _ := net.SplitHostPort(p)
		switch {
		case host == c.ID && at == port:
			return p
		case host == c.ID:
			full = append(full, p)
		case strings.HasPrefix(host, c.ID+".") && net.ParseIP(host) == nil:
			short = append(short, p)
		}
	}
	for _, own := range [][]string{full, short} {
		if len(own) == 1 {
			return own[0]
		}
	}
	return ""
}

// ownListen returns Listen as an address that other instances can dial: ID replaces an empty or
// wildcard host. It returns "" if Listen is invalid.
func (c *Cluster) ownListen() string {
	host, port, err := net.SplitHostPort(c.Listen)
	if err != nil {
		return ""
	}
	if ip := net.ParseIP(host); host == "" || ip != nil && ip.IsUnspecified() {
		host = c.ID
	}
	return net.JoinHostPort(host, port)
}

// maxNodeName is the longest cluster.node that the instances can tell each other, in bytes.
const maxNodeName = 255

// validateCluster checks the section, if it is there.
func (c *Config) validateCluster(l *layers, check checker) {
	if !c.Cluster.Enabled {
		return
	}
	c.Cluster.validateAddresses(check)
	if c.Cluster.Ephemeral {
		c.validateEphemeral(check)
	} else {
		c.validatePermanent(check)
	}
	check(len(c.Cluster.Node) <= maxNodeName, "cluster.node", "has %d bytes, expected at most %d",
		len(c.Cluster.Node), maxNodeName)
	c.Cluster.validateTimes(check)
	c.Cluster.validateSecurity(l, check)
	// The coordinator builds the plan, which must not depend on the coordinator's machine.
	check(c.Parallelism > 0, "parallelism",
		"is missing, expected the number of subtasks of each instance: the default depends on the cores of the "+
			"machine, and the instances of a cluster must agree")
	check(c.Cluster.Dir != "", "cluster.dir", "is missing, expected the directory of the Raft log")
}

// validatePermanent checks a cluster whose instances keep their names and disks.
func (c *Config) validatePermanent(check checker) {
	c.Cluster.validateMembers(check, c.zeroExpect())
	for _, key := range []string{
		"cluster.group", "cluster.group_timeout", "cluster.remove_after", "cluster.reform_after",
	} {
		check(c.Origin(key).Layer == "default", key, "applies only to ephemeral instances, expected cluster.ephemeral: true")
	}
	// The Raft log must survive a restart. The memory backend does not use state.dir.
	check(c.State.Backend == "memory" || !within(c.Cluster.Dir, c.State.Dir), "cluster.dir",
		"%s is in state.dir, which each start "+
			"empties; expected a directory outside it", c.Cluster.Dir)
}

// within reports whether path equals folder or is below it.
func within(path, folder string) bool {
	rel, err := filepath.Rel(folder, path)
	return path != "" && folder != "" && err == nil && filepath.IsLocal(rel)
}

func (c *Cluster) validateAddresses(check checker) {
	check(c.ID != "", "cluster.id", "is missing, and the host name is not available as a default")
	check(c.ID == "" ||
		isResourceName(c.ID), "cluster.id", "%q is not a valid instance name, expected letters, digits, dot, "+
		"dash and underscore", c.ID)
	// An empty host listens on every interface.
	listens := IsAddress(c.Listen) || strings.HasPrefix(c.Listen, ":") && IsAddress("0.0.0.0"+c.Listen)
	check(listens, "cluster.listen", "%q is not a valid address, expected host:port", c.Listen)
	// Advertise can be empty if it would be derived from an invalid cluster.listen.
	check(c.Advertise == "" || isDialable(c.Advertise), "cluster.advertise",
		"%q is not an address that other instances can connect to, expected host:port", c.Advertise)
}

// isDialable reports whether address is a valid host:port whose host is not a wildcard, such as
// 0.0.0.0.
func isDialable(address string) bool {
	host, _, _ := net.SplitHostPort(address) // IsAddress rejects a malformed address
	return IsAddress(address) && !net.ParseIP(host).IsUnspecified()
}

// validateMembers checks how permanent instances find each other, which is by either cluster.peers
// or cluster.dns, and that cluster.expect fits. zeroExpect is the wording for an Expect of 0.
func (c *Cluster) validateMembers(check checker, zeroExpect string) {
	peers := len(c.Peers)
	check(peers > 0 || c.DNS != "", "cluster.peers",
		"is missing, expected the addresses of all instances, or cluster.dns, or cluster.ephemeral: true")
	check(peers == 0 || c.DNS == "", "cluster.dns", "conflicts with cluster.peers, expected one of them")
	check(c.DNS == "" || IsAddress(c.DNS), "cluster.dns", "%q is not a valid address, expected name:port", c.DNS)
	for i, p := range c.Peers {
		check(isDialable(p), "cluster.peers", "%q is not a valid address, expected host:port", p)
		check(!slices.Contains(c.Peers[:i], p), "cluster.peers", "%s appears twice, expected once", p)
	}
	if peers > 0 {
		// Expect instances are enough to bootstrap. If that were at most half of the peers, a network
		// partition could let two groups each form a cluster.
		check(c.Expect <= peers && 2*c.Expect > peers, "cluster.expect",
			"is %d with %d peers, expected more than half of them and "+
				"at most all", c.Expect, peers)
		return
	}
	check(c.Expect > 0 || c.DNS == "", "cluster.expect", "%s, expected the number of instances behind cluster.dns",
		zeroExpect)
}

// zeroExpect describes a cluster.expect of 0 in an error.
func (c *Config) zeroExpect() string {
	if c.Origin("cluster.expect").Layer == "default" {
		return "is missing"
	}
	return "is 0"
}

// validateTimes checks the relations between the timeouts that hashicorp/raft requires; see
// raft.ValidateConfig.
func (c *Cluster) validateTimes(check checker) {
	check(c.LeaseTimeout <= c.HeartbeatTimeout, "cluster.lease_timeout",
		"%s is more than cluster.heartbeat_timeout, expected at most %s",
		duration.Format(c.LeaseTimeout), duration.Format(c.HeartbeatTimeout))
	check(c.ElectionTimeout >= c.HeartbeatTimeout, "cluster.election_timeout",
		"%s is less than cluster.heartbeat_timeout, expected at least %s",
		duration.Format(c.ElectionTimeout), duration.Format(c.HeartbeatTimeout))
}

// validateSecurity requires complete and usable TLS files for the traffic between instances. A
// cluster may go without them only if it sets cluster.plaintext or uses only loopback addresses.
func (c *Cluster) validateSecurity(l *layers, check checker) {
	check(!c.Plaintext || !c.TLS.Secure(), "cluster.plaintext", "conflicts with cluster.tls, expected one of them")
	if !c.TLS.Secure() && !l.given("cluster.tls") {
		check(c.Plaintext ||
			c.isLocal(), "cluster.tls", "is missing, expected cert, key and ca, or cluster.plaintext: true; "+
			"neither is needed if listen and peers are loopback addresses")
		return
	}
	for _, f := range []struct{ key, file string }{{"cert", c.TLS.Cert}, {"key", c.TLS.Key}, {"ca", c.TLS.CA}} {
		check(f.file != "", "cluster.tls."+f.key, "is missing, expected a file in PEM")
	}
	check(c.TLS.Role != "", "cluster.tls.role", "is empty, expected the DNS name that certificates must carry")
	TLS{CA: c.TLS.CA, Cert: c.TLS.Cert, Key: c.TLS.Key}.validateFiles("cluster.tls", nil, check)
	c.TLS.validateCertificate(check)
}

// isLocal reports whether Listen and all Peers are loopback addresses. It skips malformed
// addresses, which have their own error.
func (c *Cluster) isLocal() bool {
	return !slices.ContainsFunc(append([]string{c.Listen}, c.Peers...), func(address string) bool {
		_, _, err := net.SplitHostPort(address)
		return err == nil && !loopback.Is(address)
	})
}

// validateCertificate checks that the other instances will accept the certificate. Unreadable files
// are already reported.
func (t PeerTLS) validateCertificate(check checker) {
	files, err := secret.NewClientTLS("cluster.tls", t.CA, t.Cert, t.Key, nil).Config(t.Role)
	if err != nil || files.RootCAs == nil || len(files.Certificates) == 0 { // a file is bad or not set
		return
	}
	pair, roots := files.Certificates[0], files.RootCAs
	err = pair.Leaf.VerifyHostname(t.Role)
	check(err == nil, "cluster.tls.cert", "must have the DNS name %q, cluster.tls.role: %v", t.Role, err)
	// The certificates after the first in the file are intermediate authorities.
	between := x509.NewCertPool()
	for _, der := range pair.Certificate[1:] {
		if c, err := x509.ParseCertificate(der); err == nil {
			between.AddCert(c)
		}
	}
	// The certificate needs both usages. Check each, because Verify accepts any one of a list.
	for _, usage := range []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
		options := x509.VerifyOptions{Roots: roots, Intermediates: between, KeyUsages: []x509.ExtKeyUsage{usage}}
		if _, err := pair.Leaf.Verify(options); err != nil {
			check(false, "cluster.tls.cert", "would be rejected by the other instances: %v", err)
			return
		}
	}
}
