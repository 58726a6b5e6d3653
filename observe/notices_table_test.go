package observe

import (
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/topology"
)

func TestAKeyInTwoPartitionsOfATable(t *testing.T) {
	move := func(more string) trial {
		j := startTrial(t, "s: {topic: s, format: json, table: true"+more+"}", "op: {from: s, filter: 'true'}",
			offline.Options{Partitions: topology.Partitions{"s": 2}, Subtasks: 2})
		for i := range 2 {
			j.send("s", 0, "a", `{"v":%d}`, i)
			j.send("s", 1, "b", `{"v":%d}`, i)
		}
		j.pass(time.Second)
		j.expect(false, "")
		j.send("s", 0, "b", `{"v":2}`)
		j.send("s", 0, "b", `{"v":3}`)
		j.pass(time.Second)
		return j
	}
	move("").expect(false, "key_moved=1", "the clocks of the producers must agree",
		`partition 0 offset 2 example the key "b" is also in partition 1`)
	move(", time: {disorder: 0s}").expect(false, "")
}
