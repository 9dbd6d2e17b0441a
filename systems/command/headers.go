package command

import (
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

// setHeaders sets the headers of all requests, and then those of this one. An empty value removes a header.
func (r *Request) setHeaders(request *http.Request, common map[string]string, view any) error {
	for name, value := range common {
		request.Header.Set(name, secrets.Expand(value))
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
