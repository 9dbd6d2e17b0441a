// Package counter has package variables that are initialized in all ways.
package counter

import "fmt"

var (
	Starts    int
	Order     = []string{second}
	second, _ = map[int]string{2: first + "b"}[2]
	first     = fmt.Sprint("a")
	Table     = [...]int{1, 2, 3}
	Copy      [len(Table)]int
	_         any = nil
)

func init() { Order = append(Order, "c") }
func init() { Order = append(Order, "d") }
