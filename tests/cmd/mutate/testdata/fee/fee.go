// Package fee has code with an incomplete test.
package fee

import "errors"

const limit = 90 + 10

func fee(amount int, member bool) (total int) {
	if amount-1 < limit && !member {
		total = amount/10 + 2
	}
	return total
}

func describe(err error) string {
	if err != nil {
		panic(errors.New("fee: " + err.Error()))
	}
	return "fine"
}
