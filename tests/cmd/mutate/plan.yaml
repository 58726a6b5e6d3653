# The packages to mutate.
packages:
  # Operators
  - ./topology/aggregate
  - ./topology/internal/verbs/...
  - ./topology/internal/runtime/accumulate
  - ./topology/internal/runtime/combine
  - ./topology/internal/runtime/keyed
  - ./topology/internal/runtime/stage
  - ./topology/internal/runtime/window
  # SQL
  - ./sql/...
  - ./topology/internal/eval/sqleval
  # Sinks
  - ./topology/internal/connect/encode
  - ./sidecar/internal/deliver/...
  - ./internal/remote/destination
  - ./internal/remote/files/filesink
  - ./internal/remote/files/parquetfile
  - ./topology/internal/destinations/database/sqlsink
  - ./topology/internal/destinations/service

# The files whose tests run, with the build tag integration. They need Python, PostgreSQL and DuckDB, but no Kafka.
tests:
  - tests/offline/oracle/*_test.go
  - tests/offline/sql/*_test.go
  - tests/offline/connectors/*_test.go
  - tests/nexmark/*_test.go
  - tests/offline/plans/*_test.go
  - tests/offline/schemas/*_test.go
  - config/*_test.go
  - topology/*_test.go
  - topology/aggregate/*_test.go
  - topology/internal/verbs/*/*_test.go
  - topology/internal/runtime/accumulate/*_test.go
  - topology/internal/runtime/combine/*_test.go
  - topology/internal/connect/encode/*_test.go
  - topology/internal/runtime/keyed/*_test.go
  - topology/internal/eval/sqleval/*_test.go
  - topology/internal/runtime/stage/*_test.go
  - topology/internal/runtime/window/*_test.go
  - observe/*_test.go
  - sql/*/*_test.go
  - sql/check/*/*_test.go
  - app/pipelinetest/*_test.go
  - app/query/*_test.go
  - sidecar/internal/deliver/*_test.go
  - sidecar/internal/deliver/*/*_test.go
  - internal/remote/files/*/*_test.go
  - topology/internal/destinations/database/sqlsink/*_test.go
  - topology/internal/destinations/service/*_test.go
  - sidecar/deliver*_test.go
  - sidecar/destinations*_test.go
  - sidecar/files*_test.go

# The tests in those files that need another server.
skip: [TestAgreementWithKafkaStreams, TestFlinkGivesTheRecordedRows, TestABucketIsAStore]

# Chosen bugs, which every run adds to its sample. Each inserts code after a text that its file contains once.
planted:
  - name: a join adds the unmatched row before it deletes the pair
    file: topology/internal/verbs/join/regular.go
    after: h.row.matches--
    insert: ; if mutant.On($ID) { defer h.deletePair(c, &h.row, &h.other); return h.recount(c, h.other.matches-1) }
  - name: a join adds the pair before it deletes the unmatched row
    file: topology/internal/verbs/join/regular.go
    after: h.row.matches++
    insert: ; if mutant.On($ID) { defer h.recount(c, h.other.matches+1); return h.emitPair(c, &h.row, &h.other) }
  - name: over continues a key after a pause of exactly its TTL
    file: topology/internal/verbs/over/handler.go
    after: h.timers.Passed(h.head.use(), next, c.Elapsed(next.Last))
    insert: ' && !(c.Elapsed(next.Last)-h.head.time == h.ttl && mutant.On($ID))'
  - name: over expires a key a millisecond late
    file: topology/internal/verbs/over/expiry.go
    after: at = h.timers.FirstTimer(c, h.head.time)
    insert: ; if h.ctx.Timed && mutant.On($ID) { at++ }
  - name: over expires a key a millisecond early
    file: topology/internal/verbs/over/expiry.go
    after: 'schedule(c *keyed.Call) error {'
    insert: if h.ctx.Timed && h.ttl > 1 && mutant.On($ID) { h.timers.Millis = h.ttl - 1 }
  - name: UNION ALL drops the tombstone of a table
    file: topology/internal/verbs/merge/tagger.go
    after: change.Rows(r.Value)
    insert: ; if r.Value == nil && mutant.On($ID) { return false, err }
  - name: UNION ALL keeps the tombstone of a stream
    file: topology/internal/verbs/merge/tagger.go
    after: case r.Value == nil
    insert: ' && !mutant.On($ID)'
  - name: UNION ALL forgets the tombstones of all branches but the last
    file: sql/lower/query.go
    after: s.names...), out.tombstones
    insert: ' && (s.tombstones || !mutant.On($ID))'
  - name: UNION ALL forgets the tombstones of all branches
    file: sql/lower/query.go
    after: out.tombstones || s.tombstones
    insert: ' && !mutant.On($ID)'
