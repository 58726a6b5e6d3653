package advice

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

// This file has the entries about wrong, bad and missing records.

const badOrder = `{"customer":"ann","amount":"ten"}`

func TestARecordThatStopsTheJob(t *testing.T) {
	follow(t, "One record stops the job", func(u *user, entry text) {
		u.begin()
		u.order("ann", 1)
		u.send(badOrder)
		u.order("ann", 2)
		stop := u.ends(u.job, statusDecide)
		u.run(stop.find(`to see the record: (.*)`)).says(`"ten"`)
		u.job = u.start(stop.says("can skip this one record").override())
		u.finish()

		u.send(badOrder)
		u.ends(u.job, statusDecide)
		u.addOptions("'" + entry.code("weir.on_") + "' = 'drop'")
		u.job = u.start(runJob)
		u.finish()
	})
}

// The order is bad, but its error arises only when its rate arrives.
func TestAValidRecordThatCompletesABadRow(t *testing.T) {
	follow(t, "One record stops the job", func(u *user, entry text) {
		u.kafka.CreateExactTopic("rates", 1)
		u.edit("INSERT INTO", "CREATE TABLE rates (customer STRING PRIMARY KEY NOT ENFORCED, rate INT) WITH "+
			"('connector' = 'upsert-kafka', 'topic' = 'rates', 'key.format' = 'raw', 'value.format' = 'json');\nINSERT INTO")
		u.edit("SUM(amount) AS total FROM orders", "SUM(rate / amount) AS total FROM orders JOIN rates USING (customer)")
		rate := func(customer string) {
			u.kafka.Produce("rates", kafkatest.Record{
				Key: []byte(customer), Value: fmt.Appendf(nil, `{"customer":%q,"rate":100}`, customer),
			})
		}
		u.order("ann", 0)
		u.order("ann", 10)
		u.order("bob", 20)
		rate("bob")
		u.job = u.start(runJob)
		u.awaitRows("totals", map[string]int{"bob": 5})

		rate("ann")
		u.ends(u.job, statusDecide).says(`"orders.amount":0`, "of rates-0, which may be valid")
		u.edit("rate / amount", "rate / "+entry.code("NULLIF")+"(amount, 0)")
		u.job = u.start(runJob)
		u.awaitRows("totals", map[string]int{"ann": 10, "bob": 5})
	})
}

func TestAWrongEdit(t *testing.T) {
	for _, command := range []string{"rollback", "rebuild"} {
		follow(t, "The results are wrong", func(u *user, entry text) {
			u.begin()
			u.edit("SUM(amount)", "SUM(amount * 100)")
			u.restart()
			u.order("ann", 1)
			wrong := map[string]int{"ann": 110, "bob": 20}
			u.awaitRows("totals", wrong)

			u.edit("SUM(amount * 100)", "SUM(amount)")
			u.run("weir " + command + " job.sql " + entry.says("weir "+command).code("--dry"))
			u.awaitRows("totals", wrong)
			u.repair("weir " + command + " job.sql")
			u.finishHealthy()
		})
	}
}

// beginTooLate starts a job that skips the first order, and corrects the start in its script.
func (u *user) beginTooLate() {
	u.addOptions("'scan.startup.mode' = 'latest-offset'")
	u.order("ann", 10)
	u.job = u.start(runJob)
	u.awaitStatus("is healthy")
	u.awaitRows("totals", map[string]int{})
	u.edit("latest-offset", "earliest-offset")
}

func TestASourceThatStartsTooLate(t *testing.T) {
	follow(t, "Consumers see duplicates, or nothing", func(u *user, entry text) {
		u.beginTooLate()
		u.repair(entry.code("weir rebuild"))
		u.finishHealthy()
	})
}

func TestAnHourOfWrongAmounts(t *testing.T) {
	for _, trimmed := range []bool{false, true} {
		follow(t, "A producer has written wrong records", func(u *user, entry text) {
			// The second minute of the test stands in for the hour.
			filter := entry.find("(?s)```sql\n(.*?)```")
			for minutes, pattern := range []string{`BETWEEN TIMESTAMP '(.*?)'`, `AND TIMESTAMP '(.*?)'`} {
				at := virtual.Start.Add(time.Duration(minutes+1) * time.Minute)
				filter = strings.Replace(filter, entry.find(pattern), at.Format(time.DateTime), 1)
			}
			u.begin()
			u.run("weir savepoint create job.sql before")
			rebuild := entry.code("weir rebuild") + " job.sql"
			if trimmed {
				u.trim()
				rebuild += " " + entry.code("--from") + " before"
			}

			u.stop()
			time.Sleep(time.Minute)
			u.send(`{"customer":"ann","amount":500}`)
			u.send(`{"customer":"eve","amount":700}`)
			time.Sleep(time.Minute)
			u.order("bob", 1)
			u.job = u.start(runJob)
			u.awaitRows("totals", map[string]int{"ann": 510, "bob": 21, "eve": 700})

			u.edit("amount INT", "amount INT, "+entry.code("written "))
			u.edit(query, filter)
			u.repair(rebuild)
			u.awaitTotals()
			u.order("ann", 5)
			u.order("eve", 7)
			u.finishHealthy()
		})
	}
}

// pipe runs a line of the form echo 'TEXT' | COMMAND.
func (u *user) pipe(line string) {
	input, command, _ := strings.Cut(strings.TrimPrefix(line, "echo '"), "' | ")
	u.write("stdin", input+"\n")
	file, err := os.Open("stdin")
	must(u.t, err)
	defer file.Close()

	stdin := os.Stdin
	defer func() { os.Stdin = stdin }()
	os.Stdin = file
	u.run(command)
}

func TestALostDelete(t *testing.T) {
	for options, value := range map[string]string{
		"'upsert-kafka', 'key.format' = 'json', 'value.format' = 'json'": "%s",
		"'kafka', 'format' = 'debezium-json'":                            `{"op":"c","before":null,"after":%s}`,
	} {
		follow(t, "A deleted row is still in the results", func(u *user, entry text) {
			u.edit(query, `CREATE TABLE customers (id INT PRIMARY KEY NOT ENFORCED, name STRING, credit INT)
  WITH ('topic' = 'customers', 'connector' = `+options+`);
INSERT INTO totals SELECT name, SUM(credit) FROM customers GROUP BY name;`)
			u.kafka.CreateExactTopic("customers", 4, "cleanup.policy=compact")
			for id := 6; id <= 8; id++ {
				row := fmt.Sprintf(`{"id":%d,"name":"ann","credit":%[1]d}`, id)
				key := fmt.Appendf(nil, `{"id":%d}`, id)
				u.kafka.Produce("customers", kafkatest.Record{
					Partition: kafkatest.ByKey, Key: key, Value: fmt.Appendf(nil, value, row),
				})
			}
			u.job = u.start(runJob)
			u.awaitRows("totals", map[string]int{"ann": 6 + 7 + 8})

			u.pipe(entry.code("echo"))
			u.awaitRows("totals", map[string]int{"ann": 6 + 8})

			key := u.run(entry.code("weir tail")).find(`"key":(.*8.*),"value"`)
			u.pipe(strings.Replace(entry.code("echo"), entry.find(`"key":(.*),"value"`), key, 1))
			u.awaitRows("totals", map[string]int{"ann": 6})
			u.awaitStatus("is healthy")
		})
	}
}

func TestErasingACustomer(t *testing.T) {
	follow(t, "Erase a customer's data", func(u *user, entry text) {
		dump, customer, _ := strings.Cut(entry.code("weir state dump"), " | grep ")
		u.order(customer, 5)
		u.begin()
		u.run(dump).says(customer)

		entry.says("a rebuild with a filter leaves the customer out")
		u.edit("GROUP BY", "WHERE customer <> '"+customer+"' GROUP BY")
		u.repair("weir rebuild job.sql")
		delete(u.totals, customer)
		u.finish()
		if state := u.run(dump).says("bob"); strings.Contains(state.words, customer) {
			u.t.Errorf("the state still has the customer:\n%s", state.words)
		}

		const list = "weir savepoint list job.sql --output json"
		names := regexp.MustCompile(`"name": *"(.*?)"`)
		savepoint := u.run(list).find(names.String())
		u.run(dump + " " + entry.code("--savepoint") + " " + savepoint).says(customer)
		u.run(entry.code("weir savepoint delete") + " job.sql " + savepoint)
		if left := names.FindString(u.run(list).words); left != "" {
			u.t.Errorf("a savepoint is left: %s", left)
		}
	})
}

func TestInputThatRetentionHasDeleted(t *testing.T) {
	follow(t, "The job exits with status 3", func(u *user, entry text) {
		u.begin()
		u.stop()
		u.send(`{"customer":"ann","amount":500}`)
		u.trim()
		u.order("ann", 1)
		entry.says("--accept-loss=orders@")
		u.job = u.start(u.refused(runJob).says("--accept-loss=orders@").override())
		u.finish()

		u.restart()
		u.acknowledge()
		u.finishHealthy()
	})
}
