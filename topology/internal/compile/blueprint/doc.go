// Package blueprint describes a pipeline for checkpoints and savepoints. A change of the stored form
// needs a converter in package released.
//
// At a restart, the old pipeline file is gone. The blueprint is all that tells package migrate what
// the stored state means. It lists each operator and each stage. For a key, it also notes the
// source fields, so that a change of the map in the example counts as a change of the key.
//
// The comment of package compile (../doc.go) defines the terms that are used here, such as step,
// stage, edit, meaning, top, star and shortcut. A stored blueprint is also called a plan.
//
// Example:
//
//	sources: {orders: {topic: orders, format: json}}
//	operators:
//	  clean: {from: orders, map: {shop: lower(store)}}
//	  total: {from: clean, key: shop, aggregate: {n: count()}, table: true}
//	sinks: {out: {from: total, topic: out}}
//
// Blueprint:
//
//	clean: map shop: lower(store)
//	total: aggregate n: count(); state by shop (lower(store))
//	total.rows: keep the last row of each key; state by shop (lower(store))
package blueprint
