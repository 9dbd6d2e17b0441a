package web

import (
	"bytes"
	"compress/zlib"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/compression"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
)

// This file reads an answer, and says why it cannot. An answer that is lost here never reaches a checker, so such an
// error must not look like an ordinary lost connection.

func readBody(ctx context.Context, response *http.Response) ([]byte, error) {
	defer func() { _ = response.Body.Close() }() // read to its end below
	return readAll(ctx, response.Body)
}

func readAll(ctx context.Context, body io.Reader) ([]byte, error) {
	return io.ReadAll(answers.NewReader(body).Allow(ValueAllowance(ctx)))
}

// EndsWithConnection reports whether only the end of its connection has ended the body of an answer. A client cannot
// tell such a body from one that a crash has cut (RFC 9112, section 6.3).
func EndsWithConnection(response *http.Response) bool {
	return response.Close && response.ContentLength < 0 && response.TransferEncoding == nil
}

// askForIdentity asks for an answer without compression, because a request that says nothing permits every coding (RFC
// 9110, section 12.5.3).
func askForIdentity(request *http.Request) {
	if request.Header.Get("Accept-Encoding") == "" {
		request.Header.Set("Accept-Encoding", "identity")
	}
}

// contentOf returns the content of a body, which some servers compress whatever the request accepts. A byte order mark
// is no part of it (RFC 8259, section 8.1).
func contentOf(ctx context.Context, response *http.Response, body []byte) ([]byte, error) {
	if len(body) > 0 && response.Header.Get("Content-Encoding") != "" {
		content, err := decompressor(response, bytes.NewReader(body))
		if err != nil {
			return nil, err
		}
		defer func() { _ = content.Close() }() // It is only read.
		if body, err = readAll(ctx, content); err != nil {
			return nil, err
		}
	}
	return bytes.TrimPrefix(body, []byte("\uFEFF")), nil
}

func decompressor(response *http.Response, body io.Reader) (io.ReadCloser, error) {
	switch coding := strings.ToLower(response.Header.Get("Content-Encoding")); coding {
	case "gzip", "x-gzip":
		return compression.Gzip.NewReader(body)
	case "zstd":
		return compression.Zstd.NewReader(body)
	case "deflate":
		return zlib.NewReader(body)
	case "br", "compress":
		return nil, fmt.Errorf("the coding %s is not supported", coding)
	}
	return io.NopCloser(body), nil // Some servers put their character set there, which other clients ignore too.
}

// streamedContent is the content of a body that is still arriving.
type streamedContent struct {
	io.ReadCloser
	body io.Closer
}

func (c streamedContent) Close() error { return errors.Join(c.body.Close(), c.ReadCloser.Close()) }

// statusOfFailure returns whether the error of a read shows an incomplete answer or a malformed one.
func statusOfFailure(ctx context.Context, err error) uint16 {
	hasEnded := errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
	if hasEnded || ctx.Err() != nil || errors.As(err, new(*net.OpError)) {
		return answers.Incomplete
	}
	return answers.Malformed
}

// unreadHeader returns the error of an answer whose header could not be read.
func unreadHeader(ctx context.Context, cause error) error {
	return answers.Unread{Status: statusOfFailure(ctx, cause), Err: fmt.Errorf("read the header of the answer: %w", cause)}
}

// unreadAnswer returns the error of an answer of which only the header could be read.
func unreadAnswer(request *http.Request, response *http.Response, status uint16, cause error) error {
	err := fmt.Errorf("%s %s: %s: read the answer: %w", request.Method, request.URL, response.Status, cause)
	if errors.Is(cause, answers.ErrTooLong) { // The history has a field of its own for that.
		return err
	}
	return answers.Unread{Status: status, Err: err}
}
