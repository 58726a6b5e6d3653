// Package protobuf is the Protobuf format: proto2, proto3 and editions up to 2023.
//
// Package protocompile parses schemas. Payloads are read and written here, by a plan that is
// compiled once from the descriptors. The decoder makes two passes over each message. The first
// notes where the wanted fields are, and the second writes them in the order of their declaration.
// Equal messages therefore give equal JSON, however their writers ordered or split the fields.
//
// An absent field is its default. It is null if it has presence and declares no default. An enum is
// the name of its value, or its number as a string if the schema has no name for it. A map is an
// object sorted by key. Unknown fields and extensions are skipped, and only Merge keeps them. The
// type shape lists the messages that are not objects in JSON.
//
// The writer is the message that a payload was written with. The reader is the version of that
// message that the job's expressions were checked against. A field "has presence" if a payload can
// tell an unset field from one that is set to its default. The shape of a message is its JSON form:
// an object of its fields, called a record, or a special form, such as the string of a
// google.protobuf.Timestamp.
package protobuf
