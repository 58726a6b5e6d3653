// Command ledger is Weir with one function, an account ledger. Its pipeline is ledger.yaml:
//
//	go run ./examples/ledger test examples/ledger/ledger.test.yaml
package main

import (
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/weirstream/weir"
)

// Posting is a deposit, or a withdrawal if Cents is negative.
type Posting struct {
	ID    string `json:"id"`
	Cents int64  `json:"cents"`
}

// Account is the state of one key.
type Account struct {
	Balance int64 `json:"balance"`
}

// Entry is a result.
type Entry struct {
	Posting string `json:"posting,omitempty"`
	Balance int64  `json:"balance"`
}

const dormantAfter = 30 * 24 * time.Hour

// ledger books postings, declines overdrafts, and reports an account that has money and is not used.
func ledger(c *weir.Context[Account, Entry], e weir.Event[Posting]) error {
	account, _ := c.State()
	switch {
	case e.Timer != "":
		c.EmitResult(weir.Result[Entry]{To: "dormant", Value: Entry{Balance: account.Balance}})
		return nil
	case e.Tombstone():
		return errors.New("a posting cannot be deleted")
	case e.Value.Cents > math.MaxInt64-account.Balance:
		return fmt.Errorf("posting %s overflows the balance", e.Value.ID)
	case account.Balance+e.Value.Cents < 0:
		c.EmitResult(weir.Result[Entry]{To: "declined", Value: Entry{Posting: e.Value.ID, Balance: account.Balance}})
		return nil
	}
	account.Balance += e.Value.Cents
	c.Emit(Entry{Posting: e.Value.ID, Balance: account.Balance})
	if account.Balance == 0 {
		c.ClearState()
		c.CancelTimer("dormant")
		return nil
	}
	c.SetState(account)
	c.SetTimer("dormant", c.Now().Add(dormantAfter))
	return nil
}

func main() {
	weir.Main(weir.WithFunc("ledger", ledger))
}
