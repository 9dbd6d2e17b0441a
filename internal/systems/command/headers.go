package command

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/secrets"
)

// header is a header of one request, whose value is a template.
type header struct {
	name  string
	value textTemplate
}

// token matches a token of RFC 9110, 5.1.
var token = lazy.Compile("^[-!#$%&'*+.^_`|~0-9A-Za-z]+$")

// compileHeaders parses the headers of the request at the key where.
func (r *Request) compileHeaders(where string, parse func(where, s string) (textTemplate, error)) error {
	r.headers = nil
	for _, name := range slices.Sorted(maps.Keys(r.Headers)) {
		if !token.MatchString(name) {
			return fmt.Errorf("%s.headers: %q: want the name of a header, such as Content-Type", where, name)
		}
		value, err := parse(where+".headers."+name, r.Headers[name])
		if err != nil {
			return err
		}
		r.headers = append(r.headers, header{name, value})
	}
	return nil
}

// compileHeaders parses those headers of all requests that use kept values. The other ones are no templates.
func (c *Requests) compileHeaders() error {
	c.headers = nil
	for _, name := range slices.Sorted(maps.Keys(c.Headers)) {
		if !usesKept(c.Headers[name]) {
			continue
		}
		value, err := parseTemplate("client.headers."+name, c.Headers[name])
		if err != nil {
			return err
		}
		if err := value.try(commonView{}); err != nil {
			return err
		}
		c.headers = append(c.headers, header{name, value})
	}
	return nil
}

// commonView is the data of the templates among the headers of all requests.
type commonView struct{ *kept }

// setHeaders sets the headers of all requests. It leaves out those whose values are not kept yet, so that a request can
// fetch the token for the later ones.
func (c *Requests) setHeaders(request *http.Request, values *kept) error {
	for name, value := range c.Headers {
		request.Header.Set(name, secrets.Expand(value))
	}
	for _, h := range c.headers {
		request.Header.Del(h.name)
		value, err := h.value.fill(commonView{values})
		if err == nil {
			request.Header.Set(h.name, strings.TrimSpace(value))
		} else if !errors.As(err, new(*notKept)) {
			return err
		}
	}
	return nil
}

// setHeaders sets the headers of all requests, and then those of this one. An empty value removes a header.
func (r *Request) setHeaders(request *http.Request, common *Requests, view any) error {
	if err := common.setHeaders(request, view.(interface{ keptValues() *kept }).keptValues()); err != nil {
		return err
	}
	for _, h := range r.headers {
		value, err := h.value.fill(view)
		if err != nil {
			return err
		}
		request.Header.Del(h.name)
		if value = strings.TrimSpace(value); value != "" {
			request.Header.Set(h.name, value)
		}
	}
	if host := request.Header.Get("Host"); host != "" { // net/http ignores the header
		request.Host = host
	}
	return nil
}
