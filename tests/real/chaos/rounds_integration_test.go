//go:build integration

package chaos

import (
	"math/rand/v2"
	"sync"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/testrun"
)

// maxStagger is the longest time from the start of a round to one of its faults.
const maxStagger = 1500 * time.Millisecond

// injectRounds carries out at least FAULTS faults, in rounds of overlapping ones. Each round has a
// fault of the pods and one of Kafka, and every second round has an outage too. A commit must
// follow each round. By default, each kind of fault comes at least once.
func (b *bed) injectRounds(ofPods, ofKafka, outages []fault, afterRound func()) {
	count := int(testrun.Number(b.t, "FAULTS", uint64(3*max(len(ofPods), len(ofKafka)))))
	ofPods = draw(ofPods, count, b.random)
	ofKafka = draw(ofKafka, count, b.random)
	outages = draw(outages, count, b.random)

	for i, done := 0, 0; done < count && !b.t.Failed(); i++ {
		round := []fault{ofPods[i], ofKafka[i]}
		if i%2 == 0 {
			round = append(round, outages[i/2])
		}

		b.with(jobstatus.RoleCoordinator)
		for _, f := range round {
			done++
			b.t.Logf("%s fault %d of %d: %s", time.Now().Format(time.TimeOnly), done, count, f.name)
		}
		b.overlap(round[0], round[1:])

		took := b.awaitCommit("a round of faults")
		for _, f := range round {
			b.faults.add(f.name, took)
		}
		afterRound()
		b.kafka.InSync()
	}
}

// overlap carries out faults at the same time. Only ofPods may touch the instances of the job.
func (b *bed) overlap(ofPods fault, others []fault) {
	var running sync.WaitGroup
	defer running.Wait()

	for _, f := range others {
		beside := &bed{t: b.t, kafka: b.kafka, faults: b.faults, random: rand.New(rand.NewPCG(b.random.Uint64(), 0))}
		running.Go(func() {
			beside.wait(beside.between(0, maxStagger))
			f.do(beside)
		})
	}

	b.wait(b.between(0, maxStagger))
	ofPods.do(b)
}
