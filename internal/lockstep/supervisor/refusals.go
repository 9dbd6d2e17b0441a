//go:build linux && amd64

package supervisor

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/lockstep/guest"
)

// This file handles the calls that the supervisor cannot perform. Most programs can do without them, so they fail as on
// a kernel that lacks them. A program that needs one exits, which is not its bug. So the supervisor watches whether a
// program keeps working after a refusal, and tells an agent that asks about its exit.

// A program works if it has sent workingMessages through sockets. One that was working already must also last for
// workingTime, because its other threads continue while one of them gives up.
const (
	workingMessages = 10
	workingTime     = int64(250 * time.Millisecond)
	// habitualRefusals exceeds the attempts that a program makes before it gives up.
	habitualRefusals = 10
	// maxOpenRefusals bounds the refusals of a program that are watched. Further ones are ignored.
	maxOpenRefusals = 100
)

// family is a program that the first one has started, such as a node, with all its descendants.
type family struct {
	// id is the ID of its first process.
	id       int
	messages int
	// open has the refusals after which it has not been seen to work, the oldest first.
	open []refusal
}

type refusal struct {
	occasion
	at int64
	// messages is what the family had sent before.
	messages int
}

// occasion is what two refusals have in common if a program is expected to take them alike.
type occasion struct {
	call       string
	file       fileID
	wasWorking bool
}

type refusals struct {
	// families has each family that was refused a call, by its ID.
	families map[int]*family
	// survived counts the refusals after which a family has kept working.
	survived map[occasion]int
}

// refuse returns the handler for a call that fails although Linux has it.
func refuse(call string, errno unix.Errno) handler {
	return func(s *supervisor, t *thread) bool {
		s.recordRefusal(t.process, call)
		return t.fail(errno)
	}
}

func (s *supervisor) recordRefusal(p *process, call string) {
	f := p.family
	if f == nil || len(f.open) == maxOpenRefusals {
		return
	}
	if s.refusals.families == nil {
		s.refusals = refusals{families: make(map[int]*family), survived: make(map[occasion]int)}
	}
	s.refusals.families[f.id] = f
	f.open = append(f.open, refusal{occasion{call, p.file, f.messages >= workingMessages}, s.now, f.messages})
	if text := fmt.Sprintf("%s of %s", call, p.name); !strings.Contains(s.result.Refused, text) {
		s.result.Refused = strings.TrimPrefix(s.result.Refused+", "+text, ", ")
	}
}

// countMessage records that a process sends something through a socket.
func (s *supervisor) countMessage(p *process) {
	f := p.family
	if f == nil {
		return
	}
	f.messages++
	f.open = slices.DeleteFunc(f.open, func(r refusal) bool {
		hasSurvived := f.messages-r.messages >= workingMessages && (!r.wasWorking || s.now-r.at >= workingTime)
		if hasSurvived {
			s.refusals.survived[r.occasion]++
		}
		return hasSurvived
	})
}

// isHarmless reports whether the same program is known to do without a call. For example, libuv asks for io_uring at
// every start, which must not excuse a crash during the recovery after a power failure.
func (r refusals) isHarmless(o occasion) bool {
	if o.wasWorking {
		return r.survived[o] >= habitualRefusals
	}
	return r.survived[o] > 0
}

// tellRefusal answers [guest.RefusalOf].
func (s *supervisor) tellRefusal(t *thread, id int, address uint64) bool {
	var answer guest.RawRefusal
	if f := s.refusals.families[id]; f != nil {
		for _, r := range f.open {
			if !s.refusals.isHarmless(r.occasion) {
				answer = guest.RawRefusal{Ago: time.Duration(s.now - r.at)}
				copy(answer.Call[:], r.call)
			}
		}
	}
	t.Store(address, answer)
	return t.answer(0)
}

// unsupported ends the run, for a call whose failure a program could survive and then be accused of its consequences.
func unsupported(call, remedy string) handler {
	return func(s *supervisor, t *thread) bool {
		s.giveUp(fmt.Errorf("%s calls %s, which the supervisor does not support: %s, or test it with real processes",
			t.process.name, call, remedy))
		return false
	}
}
