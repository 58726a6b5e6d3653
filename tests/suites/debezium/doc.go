// Package debezium tests weir run on the change events of a real PostgreSQL database. Debezium's
// connector writes them to Apache Kafka with its default settings, and the database's own answers to
// queries are the expected results.
//
// debezium.sh fetches and runs PostgreSQL and Kafka Connect.
package debezium
