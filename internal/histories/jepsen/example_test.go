package jepsen_test

import (
	"fmt"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/histories/jepsen"
)

func ExampleRead() {
	events, err := jepsen.Read(strings.NewReader(`
{:index 0, :type :invoke, :process 0, :f :write, :value 3}
{:index 1, :type :ok, :process 0, :f :write, :value 3}
{:index 2, :type :invoke, :process 1, :f :cas, :value [3 4]}
{:index 3, :type :info, :process 1, :f :cas, :value [3 4], :error :timeout}`))
	if err != nil {
		fmt.Println(err)
		return
	}
	for _, op := range histories.Operations(events) {
		fmt.Println(op.F, op.Input, op.Type)
	}
	// Output:
	// write 3 ok
	// cas [3,4] info
}
