package jepsen

import (
	"fmt"
	"strconv"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/histories/jepsen/edn"
)

// maxAccounts bounds the number of accounts, since balances are stored as a list.
const maxAccounts = 1000

// transfer reads {:from 0, :to 1, :amount 5} as the list of the three integers.
func (c *converter) transfer(v *edn.Value) (histories.Value, error) {
	if v.Kind != edn.Map {
		return c.value(v), nil
	}
	from, _ := v.Get("from")
	to, _ := v.Get("to")
	amount, _ := v.Get("amount")
	giver, err := c.account(&from)
	taker, other := c.account(&to)
	if err != nil || other != nil || amount.Kind != edn.Int {
		return histories.Nil, fmt.Errorf(
			"%.100s: want {:from account, :to account, :amount integer}, with accounts from 0 to %d", v, maxAccounts-1)
	}
	return histories.Ints(giver, taker, amount.Int), nil
}

func hasAmount(v *edn.Value) bool {
	_, has := v.Get("amount")
	return has
}

// balances reads the result of a read, {0 10, 1 90}, as the list of balances by account. Missing accounts have balance
// 0. A balance that is no integer, such as nil, is a [histories.Word].
func (c *converter) balances(v *edn.Value) (histories.Value, error) {
	var list []int64
	for i := 0; i+1 < len(v.Items); i += 2 {
		account, err := c.account(&v.Items[i])
		if err != nil {
			return histories.Nil, fmt.Errorf("%.100s: %w", v, err)
		}
		if v.Items[i+1].Kind == edn.Number {
			return histories.Nil, fmt.Errorf("balance %.100s: want an integer of 64 bits", &v.Items[i+1])
		}
		for int64(len(list)) <= account {
			list = append(list, 0)
		}
		list[account] = edn.IntegerIn(&v.Items[i+1])
	}
	return histories.Ints(list...), nil
}

// account returns the number of an account. Named ones are numbered in order of appearance.
func (c *converter) account(v *edn.Value) (int64, error) {
	number, text := v.Int, v.Text
	if v.Kind != edn.Int {
		var err error
		if number, err = strconv.ParseInt(text, 10, 64); err != nil { // a key in JSON
			if text == "" {
				return 0, fmt.Errorf("account %s: want a number or a name", v)
			}
			if c.accounts == nil {
				c.accounts = make(map[string]int64)
			}
			known := false
			if number, known = c.accounts[text]; !known {
				number = int64(len(c.accounts))
				c.accounts[text] = number
			}
		}
	}
	if number < 0 || number >= maxAccounts {
		return 0, fmt.Errorf("account %s: want accounts from 0 to %d", v, maxAccounts-1)
	}
	return number, nil
}
