// Package faultnet injects network faults between the instances of a job. It breaks connections,
// and delays or holds bytes in one or both directions, temporarily or permanently.
//
// Each instance must advertise the address that Network.Attach returns, not the port that it
// listens on. The hello that begins each connection identifies the caller (see
// internal/remote/peer), so a fault can affect just one pair of instances. TLS connections are not
// inspected.
//
// A connection that stays open loses no bytes, because TCP would retransmit them. The bytes of a
// failed route are held. They are delivered when the route recovers, if the connection still
// exists.
package faultnet
