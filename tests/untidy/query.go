package untidy

import (
	"fmt"
	"slices"
)

// Query is the statement that fills the topic Result with values of the type Row.
type Query string

// The queries.
const (
	// Count has the number of records of each key in N.
	Count Query = "INSERT INTO by_key SELECT k, MAX(id), COUNT(*) FROM lefts GROUP BY k"
	// First passes the first record of each key.
	First Query = "INSERT INTO appended SELECT k, id, 0 FROM " +
		"(SELECT *, ROW_NUMBER() OVER (PARTITION BY k ORDER BY pt) AS rn FROM lefts) WHERE rn = 1"
	// Join has a row for each pair, with the ID of the right record in N.
	Join Query = "INSERT INTO appended SELECT l.k, l.id, r.id FROM lefts l JOIN rights r ON l.k = r.k"
	// Enrich has a row for each left record, and joins it with the table Versions. N is the ID of
	// the last record of that table that it was joined with.
	Enrich Query = "INSERT INTO by_id SELECT l.k, l.id, v.id FROM lefts l JOIN versions v ON l.k = v.k"
)

// Row is a value in the topic Result. ID is the ID of the left record in it, and for Count the
// greatest such ID. Each query gives N its own meaning.
type Row struct {
	Key int `json:"k"`
	ID  int `json:"id"`
	N   int `json:"n"`
}

// Script returns a whole job.
func (q Query) Script() string {
	const (
		input  = "k INT, id INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts - INTERVAL '5' SECOND"
		output = "k INT, id INT, n BIGINT"
	)
	return fmt.Sprintf("SET 'pipeline.name' = 'untidy';\nSET 'table.exec.state.ttl' = '%d min';\n", TTL) +
		stream(Left, Left, "pt AS PROCTIME(), "+input) + stream(Right, Right, input) + table(Versions, Versions, input, "k") +
		stream("appended", Result, output) + table("by_key", Result, output, "k") + table("by_id", Result, output, "id") +
		string(q)
}

func stream(name, topic, columns string) string {
	return fmt.Sprintf("CREATE TABLE %s (%s) WITH ('connector' = 'kafka', 'topic' = '%s', 'format' = 'json');\n",
		name, columns, topic)
}

func table(name, topic, columns, key string) string {
	return fmt.Sprintf("CREATE TABLE %s (%s, PRIMARY KEY (%s) NOT ENFORCED) WITH ('connector' = 'upsert-kafka', "+
		"'topic' = '%s', 'key.format' = 'json', 'value.format' = 'json');\n", name, columns, key, topic)
}

// Due returns the minute from which a job can read all the records of a row. For Join and Enrich,
// row.N is the ID of the second record. For Count, it is the number of records that the row needs.
func (q Query) Due(records []Record, row Row) int {
	if q == Join || q == Enrich {
		return max(records[row.ID].Committed, records[row.N].Committed)
	}
	due := records[row.ID].Committed
	// A record with a lower ID may be committed later, so a count of N also needs N committed records.
	if q == Count {
		due = max(due, commitsOf(records, row.Key)[row.N-1])
	}
	return due
}

// commitsOf returns when the records of a key are committed, in ascending order.
func commitsOf(records []Record, key int) (minutes []int) {
	for _, r := range records {
		if r.Key == key {
			minutes = append(minutes, r.Committed)
		}
	}
	slices.Sort(minutes)
	return minutes
}
