// Package faultproxy injects network faults between a Kafka client and one broker. It delays
// frames, drops one direction, resets connections, and loses a request, half of it, or its
// response.
//
// It reads the frames of Kafka's protocol (a length, then for a request its API key and version),
// so that a fault can hit a chosen kind of request at a chosen moment, such as the response to an
// EndTxn that the broker has executed. It does not inspect TLS.
//
// Emulate makes the broker appear to support only the request versions of another product.
//
// A client goes where the brokers' metadata sends it. So each broker needs a listener that
// advertises the proxy's address: kafkatest.Proxied sets that up.
package faultproxy
