package server

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strconv"

	"github.com/capsize-raft/capsize/raftnode/kv"
	"github.com/capsize-raft/capsize/raftnode/replica"
)

// memberBody is a member of the cluster as of this node's last applied entry.
type memberBody struct {
	ID      uint64 `json:"id"`
	Name    string `json:"name"`
	Address string `json:"address"`
	Voter   bool   `json:"voter"`           // otherwise a learner
	Joint   bool   `json:"joint,omitempty"` // it is becoming a voter, or ceasing to be one
	Match   uint64 `json:"match,omitempty"` // on the leader: the last entry known to be durable there
}

type membersBody struct {
	Members []memberBody `json:"members"`
}

// serveMembers returns the members as of this node's last applied entry. For a linearizable
// response, which includes every change that took effect before the request, the node first does a
// linearizable read of an arbitrary key of the group.
func (s *Server) serveMembers(c *exchange) {
	group, ok := s.queriedGroup(c)
	if !ok {
		return
	}
	switch value := c.query("consistency"); value {
	case "", stale:
		body, err := s.listMembers(group)
		if err != nil {
			respondError(c, http.StatusServiceUnavailable, true, err.Error())
			return
		}
		respond(c, http.StatusOK, body)
	case linearizable:
		q := replica.Request{Kind: replica.Read, Command: kv.Command{Op: kv.Get, Key: "members"}}
		for i := 0; kv.GroupOf(q.Command.Key, s.groups.Len()) != group; i++ {
			q.Command.Key = strconv.Itoa(i)
		}
		s.serve(c, "members", q, func(replica.Reply) any { return s.currentMembers(group) })
	default:
		respondError(c, http.StatusBadRequest, true, fmt.Sprintf("consistency %q: want linearizable or stale", value))
	}
}

// currentMembers is the body of the response to a request that took effect.
func (s *Server) currentMembers(group int) any {
	members, err := s.listMembers(group)
	if err != nil {
		return struct{}{} // the request took effect, but the node is stopping
	}
	return members
}

func (s *Server) listMembers(group int) (body membersBody, err error) {
	err = s.call(context.Background(), func() { body = membersOf(s.groups.Replica(group)) })
	return body, err
}

// membersOf must be called by the loop.
func membersOf(r *replica.Replica) membersBody {
	body := membersBody{Members: []memberBody{}}
	for _, m := range r.Members() {
		body.Members = append(body.Members, memberBody{m.ID, m.Name, m.Address, m.Voter, m.Joint, m.Match})
	}
	return body
}

var changeOps = map[string]replica.ChangeOp{
	"add": replica.AddVoter, "add-learner": replica.AddLearner, "promote": replica.Promote,
	"demote": replica.Demote, "remove": replica.Remove, "update": replica.Update,
}

type memberChangeBody struct {
	Op      string `json:"op"`
	Name    string `json:"name"`
	Address string `json:"address"`
}

func (b memberChangeBody) change() (replica.Change, error) {
	op, known := changeOps[b.Op]
	if !known {
		return replica.Change{}, fmt.Errorf("op %q: want add, add-learner, promote, demote, remove or update", b.Op)
	}
	if err := validateName("member name", b.Name); err != nil {
		return replica.Change{}, err
	}
	needsAddress := op == replica.AddVoter || op == replica.AddLearner || op == replica.Update
	switch {
	case needsAddress:
		if err := validateAddress("member "+b.Name, b.Address); err != nil {
			return replica.Change{}, err
		}
	case b.Address != "":
		return replica.Change{}, fmt.Errorf("%s %s: want no address", b.Op, b.Name)
	}
	return replica.Change{Op: op, Name: b.Name, Address: b.Address}, nil
}

// serveChangeMembers applies membership changes, which take effect together. It responds when they
// have, with the new members.
func (s *Server) serveChangeMembers(c *exchange) {
	var body struct {
		Changes []memberChangeBody `json:"changes"`
	}
	if !decode(c, &body, `{"changes": [{"op": "add", "name": string, "address": "host:port"}]}`) {
		return
	}
	group, ok := s.queriedGroup(c)
	if !ok {
		return
	}
	if s.config.Groups > 1 && c.query("group") == "" {
		respondError(c, http.StatusBadRequest, true, "the nodes of a cluster with several groups cannot change: want ?group=")
		return
	}
	q := replica.Request{Kind: replica.Reconfigure, Group: group}
	for _, wanted := range body.Changes {
		change, err := wanted.change()
		if err != nil {
			respondError(c, http.StatusBadRequest, true, err.Error())
			return
		}
		q.Changes = append(q.Changes, change)
	}
	s.serve(c, "change members", q, func(replica.Reply) any { return s.currentMembers(group) })
}

// serveTransfer transfers leadership to another member. It responds when that member is the leader.
func (s *Server) serveTransfer(c *exchange) {
	var body struct {
		To string `json:"to"`
	}
	if !decode(c, &body, `{"to": member}`) {
		return
	}
	if group, ok := s.queriedGroup(c); ok {
		q := replica.Request{Kind: replica.Transfer, To: body.To, Group: group}
		s.serve(c, "transfer", q, func(replica.Reply) any { return struct{}{} })
	}
}

// queriedGroup returns the Raft group that the query names, by default 0. If there is no such group, it sends the
// response and returns false.
func (s *Server) queriedGroup(c *exchange) (group int, ok bool) {
	group, err := strconv.Atoi(cmp.Or(c.query("group"), "0"))
	if err != nil {
		respondError(c, http.StatusBadRequest, true, fmt.Sprintf("group %q: want a number from 0", c.query("group")))
		return 0, false
	}
	if last := s.groups.Len() - 1; group < 0 || group > last {
		respondError(c, http.StatusBadRequest, true, fmt.Sprintf("group %d: want 0 to %d", group, last))
		return 0, false
	}
	return group, true
}

// serveSnapshot takes a snapshot. It responds when the snapshot is durable.
func (s *Server) serveSnapshot(c *exchange) {
	group, ok := s.queriedGroup(c)
	if !ok {
		return
	}
	s.serve(c, "snapshot", replica.Request{Kind: replica.TakeSnapshot, Group: group}, func(reply replica.Reply) any {
		return struct {
			Index uint64 `json:"index"`
		}{reply.Snapshot}
	})
}

// stateBody is the response to GET /v1/state: the state that this node has applied, for comparison
// with other nodes. At the same Applied it must be the same on every node.
type stateBody struct {
	Applied uint64 `json:"applied"`
	Log     string `json:"log"`     // chain hash of the entries up to Applied
	Digest  string `json:"digest"`  // of the applied commands and their results
	Content string `json:"content"` // hash of the state machine's content
	membersBody
	Groups []stateBody `json:"groups,omitempty"` // if there are several; the other fields are those of group 0
}

// serveState takes a snapshot of the state in the loop, and computes its hash outside.
func (s *Server) serveState(c *exchange) {
	groups, views := make([]stateBody, s.groups.Len()), make([]*kv.View, s.groups.Len())
	err := s.call(context.Background(), func() {
		for i := range groups {
			r := s.groups.Replica(i)
			views[i] = r.View()
			groups[i] = stateBody{
				Log: fmt.Sprintf("%016x", r.Chain()), Digest: fmt.Sprintf("%016x", r.Digest()), membersBody: membersOf(r),
			}
		}
	})
	if err != nil {
		respondError(c, http.StatusServiceUnavailable, true, err.Error())
		return
	}
	for i, view := range views {
		group := &groups[i]
		for i := range group.Members {
			group.Members[i].Match = 0 // the leader's progress is not part of the state
		}
		group.Applied, group.Content = view.Applied(), fmt.Sprintf("%016x", view.Checksum())
	}
	body := groups[0]
	if len(groups) > 1 {
		body.Groups = groups
	}
	respond(c, http.StatusOK, body)
}
