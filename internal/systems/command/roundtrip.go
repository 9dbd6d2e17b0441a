package command

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/nodes/attached"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/systems/web"
)

// maxRedirects bounds the redirects within one node, which may form a loop.
const maxRedirects = 5

// roundTrip lets the node execute a request at most once, over HTTP or gRPC, and reads the whole answer.
func (c *client) roundTrip(r *Request, request *http.Request) (*http.Response, httpAnswer, error) {
	if r.grpc != nil {
		return c.callMethod(r, request)
	}
	for range maxRedirects + 1 {
		response, data, err := c.web.Exchange(request)
		if err != nil {
			return nil, httpAnswer{}, err
		}
		answer := httpAnswer{data: data, header: response.Header, status: response.StatusCode}
		mayBeCut := attached.To(request.Context()).MayBeCut
		if r.mayLackEnd(response, data) && mayBeCut != nil && mayBeCut(c.node) {
			err := fmt.Errorf("a fault may have cut the body, which states no length: connection closed after %s",
				quoteAnswer(response, data))
			return nil, httpAnswer{}, answers.Unread{Status: answers.Incomplete, Err: err}
		}
		next := c.redirected(request, response)
		if next == nil || r.ruleFor(&answer) != nil {
			return response, answer, nil
		}
		request = next
	}
	return nil, httpAnswer{}, tooManyRedirects(request)
}

// openStream is like [client.roundTrip] for an answer over HTTP that the caller reads piece by piece.
func (c *client) openStream(request *http.Request) (*http.Response, error) {
	for range maxRedirects + 1 {
		response, err := c.web.Stream(request)
		if err != nil {
			return nil, err
		}
		if request = c.redirected(request, response); request == nil {
			return response, nil
		}
		_ = response.Body.Close() // Nothing is lost with a connection.
	}
	return nil, tooManyRedirects(request)
}

func tooManyRedirects(last *http.Request) error {
	text := fmt.Sprintf("more than %d redirects, the last to %s", maxRedirects, last.URL)
	return answers.Error{Text: text, Unmatched: http.StatusTemporaryRedirect}
}

func (c *client) callMethod(r *Request, request *http.Request) (*http.Response, httpAnswer, error) {
	answer, err := c.system.grpc.exchange(c.web, r.grpc, request)
	if errors.As(err, new(*histories.HarnessError)) {
		err = fmt.Errorf("%s: %w: %w", r.where, declared.ErrUnfit, err)
		c.system.failure.note(err)
	}
	response := &http.Response{Status: answers.StatusName(answer.status), StatusCode: answer.status, Header: answer.header}
	return response, answer, err
}

// mayLackEnd reports whether nothing shows that a body is complete, although the meaning of the answer depends on it.
func (r *Request) mayLackEnd(response *http.Response, body []byte) bool {
	if !web.EndsWithConnection(response) {
		return false
	}
	body = bytes.TrimSpace(body)
	if bytes.ContainsAny(body[:min(len(body), 1)], `{["`) && json.Valid(body) { // Such a value shows where it ends.
		return false
	}
	for i := range r.Answers {
		if a := &r.Answers[i]; a.status == 0 || a.status == response.StatusCode {
			return a.Match+a.If+a.Value+a.Revision != "" || r.returnsBody
		}
	}
	return r.returnsBody
}

// redirected returns the request for another path of the same node, if an answer redirects there. Otherwise it returns
// nil, and [client.applyRules] takes a redirect to another node for a hint at the leader.
func (c *client) redirected(request *http.Request, response *http.Response) *http.Request {
	switch response.StatusCode {
	case http.StatusTemporaryRedirect, http.StatusPermanentRedirect:
	case http.StatusMovedPermanently, http.StatusFound:
		if request.Method != http.MethodGet { // Clients disagree on whether to repeat any other method.
			return nil
		}
	default:
		return nil
	}
	location := response.Header.Get("Location")
	target, err := request.URL.Parse(location)
	// A hint at the leader may be a bare name or address, which would parse as a relative path.
	if err != nil || !strings.Contains(location, "/") {
		return nil
	}
	isSameNode := target.Host == request.URL.Host || target.Host == request.Host || c.nodeAt(location) == c.node
	hasOtherPath := len(target.Path) > 1 && target.RequestURI() != request.URL.RequestURI()
	if !isSameNode || !hasOtherPath {
		return nil
	}
	next := request.Clone(request.Context())
	target.Scheme = request.URL.Scheme
	target.Host = request.URL.Host // Faults act only on this address of the node.
	next.URL = target
	if request.GetBody != nil {
		next.Body, _ = request.GetBody() // The body is in memory.
	}
	return next
}
