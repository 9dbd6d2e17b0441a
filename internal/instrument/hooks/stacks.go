package hooks

import (
	"cmp"
	"fmt"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"
)

// goroutine describes one goroutine of a bubble, as parsed from a stack dump.
type goroutine struct {
	id, bubble uint64
	// state says what the goroutine is doing, such as "sync.Mutex.Lock (durable)".
	state string
	// node names its process, such as "node n1" or "killed node n1".
	node string
	// stack is the stack trace, including its header line.
	stack string
	// rank is the result of [rankOf].
	rank int
}

var header = regexp.MustCompile(
	`^goroutine (\d+) [^\[]*\[([^,\]]+).*, synctest bubble (\d+)(?:, ((?:\w+ )?node [^ \]]+))?`)

// goroutinesIn returns the goroutines of the newest bubble in a dump of all stacks. It omits the goroutines of killed
// processes, unless they stop virtual time.
func goroutinesIn(dump string) []goroutine {
	var all []goroutine
	var newest uint64
	for stack := range strings.SplitSeq(dump, "\n\n") {
		first, _, _ := strings.Cut(stack, "\n")
		if found := header.FindStringSubmatch(first); found != nil {
			// The pattern allows only digits in both numbers.
			id, _ := strconv.ParseUint(found[1], 10, 64)
			bubble, _ := strconv.ParseUint(found[3], 10, 64)
			g := goroutine{id: id, bubble: bubble, state: found[2], node: found[4], stack: strings.TrimSpace(stack)}
			g.rank = rankOf(g)
			all = append(all, g)
			newest = max(newest, bubble)
		}
	}
	return slices.DeleteFunc(all, func(g goroutine) bool {
		return g.bubble != newest || strings.HasPrefix(g.node, "killed") && !g.stopsTime()
	})
}

func dump() string {
	for size := 1<<20 + runtime.NumGoroutine()<<11; ; size *= 4 {
		buffer := make([]byte, size)
		if n := runtime.Stack(buffer, true); n < size {
			return string(buffer[:n])
		}
	}
}

// String names the goroutine in a sentence.
func (g goroutine) String() string {
	if g.node == "" {
		return "a goroutine"
	}
	return fmt.Sprintf("the goroutine %d of %s", g.id, g.node)
}

// process returns the name of the goroutine's process, or "" if it has none.
func (g goroutine) process() string {
	_, name, _ := strings.Cut(g.node, "node ")
	return name
}

func (g goroutine) stopsTime() bool { return !strings.Contains(g.state, "(durable)") }

// place returns a key that is equal for the goroutines of a node that have the same state and the same call stack.
func (g goroutine) place() string {
	var place strings.Builder
	place.WriteString(g.node + g.state)
	for line := range strings.Lines(g.stack) {
		if line[0] == '\t' {
			place.WriteString(line)
		}
	}
	return place.String()
}

// rankOf estimates how likely a goroutine is to be the reason why nothing happens. The likeliest have rank 0.
func rankOf(g goroutine) int {
	switch {
	case g.stopsTime():
		return 0
	case strings.Contains(g.stack, "network.(*Process).Pass("):
		// The goroutine is paused, and may hold a lock that others need.
		return 1
	case strings.Contains(g.state, "Mutex"), strings.Contains(g.stack, ").Close("):
		return 2
	case strings.HasPrefix(g.state, "chan send"):
		return 3
	}
	return 4
}

func byRank(a, b goroutine) int { return cmp.Or(a.rank-b.rank, cmp.Compare(a.id, b.id)) }

// format returns the stacks in the order of their ranks. If several goroutines are at the same place, it shows one and
// counts the others.
func format(goroutines []goroutine) string {
	slices.SortFunc(goroutines, byRank)
	var stacks []string
	var others []int
	places := make(map[string]int)
	for _, g := range goroutines {
		place := g.place()
		if i, seen := places[place]; seen {
			others[i]++
		} else {
			places[place] = len(stacks)
			stacks = append(stacks, g.stack)
			others = append(others, 0)
		}
	}
	for i, count := range others {
		if count > 0 {
			stacks[i] += fmt.Sprintf("\n(and %d more at this place)", count)
		}
	}
	return strings.Join(stacks, "\n\n")
}

// Stacks returns the stacks of the blocked goroutines in the newest bubble. Likely causes of a hang come first, such as
// goroutines that wait for a lock or in a Close method. With the hooks, it omits goroutines outside of any process.
func Stacks() string {
	return format(slices.DeleteFunc(goroutinesIn(dump()), func(g goroutine) bool {
		return strings.HasPrefix(g.state, "run") || Installed() && g.node == ""
	}))
}

// Responsible extracts the stacks of the newest bubble from a dump of the runtime. The goroutines that stop virtual
// time come first.
func Responsible(dump string) string { return format(goroutinesIn(dump)) }

// deadlockAge is how long a goroutine must have waited for a lock before it can count as deadlocked.
const deadlockAge = time.Second

// Deadlock returns the stacks of the goroutines of the process that wait for each other's locks, or for a lock whose
// holder has ended. It returns "" if there are none, or if the program may release locks in a different goroutine
// than the one that took them.
func (p *Process) Deadlock() string {
	if p == nil {
		return ""
	}
	waits := p.runtime.Waits(int64(deadlockAge))
	deadlocked := make(map[uint64]bool)
	for id, holders := range waits {
		reached := slices.Clone(holders)
		for i := 0; i < len(reached); i++ {
			for _, next := range waits[reached[i]] {
				if !slices.Contains(reached, next) {
					reached = append(reached, next)
				}
			}
		}
		if slices.Contains(reached, id) {
			deadlocked[id] = true
		}
	}
	if len(deadlocked) == 0 {
		return ""
	}
	return format(slices.DeleteFunc(goroutinesIn(dump()), func(g goroutine) bool { return !deadlocked[g.id] }))
}
