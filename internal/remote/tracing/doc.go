// Package tracing exports spans to an OpenTelemetry collector, as OTLP over HTTP in Protobuf.
//
// It does not use the OpenTelemetry SDK, whose OTLP exporter links gRPC and would take memory in
// every process. Tests decode its requests with the official Protobuf definitions.
//
// Record puts a finished span into a bounded queue and never waits. One goroutine sends the queue
// in batches. A span is dropped and counted if the queue is full or its request fails. A nil
// *Tracer means that tracing is off.
package tracing
