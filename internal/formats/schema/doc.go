// Package schema is the contract between Weir and the formats that have schemas. The formats are
// its packages avro, protobuf and jsonschema. Package registry is the client of a schema registry,
// and package serde joins the two for one topic.
//
// A source decodes each value to JSON, and a sink encodes from JSON or from the [Cell] values of a
// row. Operators, state and in-flight data therefore never depend on the version of a schema. The
// JSON form of each [Kind] is part of stored state and must not change.
//
// A payload is the encoded key or value of a record. As in Avro, the writer is the schema with
// which a payload was written, and the reader is the schema that the job expects.
package schema
