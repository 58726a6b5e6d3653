// Package preflight connects to Kafka at startup and checks that the cluster can run the job.
package preflight
