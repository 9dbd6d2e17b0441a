package lab

import (
	"strings"
	"testing"
)

// These types have only the shapes of the course's. ci/e2e tests a Raft in a whole tree.
type (
	endWith[Args any] struct {
		ch chan struct { //nolint:unused // only its type matters
			svcMeth string
			args    Args
			replyCh chan struct {
				ok    bool
				reply []byte
			}
		}
	}
	end            = endWith[[]byte]
	persister      struct{ *Persister }
	earlyPersister struct{ coursePersister }
	readOnly       struct{ coursePersister }
)

func (*earlyPersister) SaveStateAndSnapshot(_, _ []byte) {}

func makeOf[End, Persister, Message, Raft any]() any {
	return func([]*End, int, *Persister, chan Message) (raft Raft) { return raft }
}

func TestATreeThatDiffersFromTheCourseIsExplained(t *testing.T) {
	for name, c := range map[string]struct {
		make any
		want string // empty: it is accepted
	}{
		"since 2023":          {makeOf[end, persister, applyMessage, courseRaft](), ""},
		"until 2022":          {makeOf[end, earlyPersister, appliedCommand, courseRaft](), ""},
		"nothing":             {nil, "want the course's func Make("},
		"another function":    {strings.Cut, "want the course's func Make("},
		"no Start":            {makeOf[end, persister, applyMessage, any](), "needs the methods Start"},
		"no Save":             {makeOf[end, readOnly, applyMessage, courseRaft](), "persister.go"},
		"another message":     {makeOf[end, persister, struct{}, courseRaft](), "lacks the field CommandValid bool"},
		"another endpoint":    {makeOf[ClientEnd, persister, applyMessage, courseRaft](), "lacks its channel ch"},
		"arguments unencoded": {makeOf[endWith[any], persister, applyMessage, courseRaft](), "lacks the field args"},
	} {
		_, err := courseOf(c.make)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}

func TestTheLastIndexIsThatOfTheCommandsInTheState(t *testing.T) {
	var h hosts
	ids := []string{idPrefix + "000000000000000a", idPrefix + "000000000000000b", idPrefix + "000000000000000c"}
	for i, id := range ids {
		h.setIndex(id, 11+i)
	}
	state := encode([]command{{ID: ids[1]}, {ID: ids[0]}, {ID: idPrefix + "short"}})
	if last, none := h.lastIndexIn(state), h.lastIndexIn(nil); last != 12 || none != 0 {
		t.Errorf("%d and %d, want 12 and 0", last, none)
	}
}
