// Package network measures how long results wait while real packet filters cut an instance off.
//
// Three instances with default settings run with Kafka and PostgreSQL in a new network namespace,
// whose only interface is loopback. Each instance has a group ID, by which nftables tells its packets
// apart. `make network-test` needs root, nftables, iproute2 and util-linux.
package network
