package command

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"

	"github.com/capsize-raft/capsize/internal/base/usertext"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
)

// message is one part of an answer that a node sends piece by piece.
type message struct {
	data      []byte
	fields    any    // of a gRPC error, whose data is its message
	event, id string // the fields of a server-sent event
}

// messagesOf returns a function that reads the next message of an answer, or returns [io.EOF] after the last one. A
// message is a server-sent event if the answer has that type, and otherwise a JSON value. The answer to a request that
// has failed is one message. No message is longer than [answers.MaxBytes], and none is returned in part.
func messagesOf(response *http.Response) func() (message, error) {
	limited := answers.NewReader(response.Body)
	mediaType, _, _ := mime.ParseMediaType(response.Header.Get("Content-Type")) // many servers send none
	switch {
	case response.StatusCode/100 != 2 || response.StatusCode == http.StatusNoContent:
		return (&wholeBody{from: limited}).next
	case mediaType == "text/event-stream":
		return (&eventStream{limited: limited}).next
	}
	return (&jsonStream{limited: limited}).next
}

// wholeBody is an answer with one message.
type wholeBody struct {
	from io.Reader
	read bool
}

func (b *wholeBody) next() (message, error) {
	if b.read {
		return message{}, io.EOF
	}
	b.read = true
	data, err := io.ReadAll(b.from)
	return message{data: data}, err
}

// jsonStream has JSON values, with or without white space between them.
type jsonStream struct {
	limited *answers.Reader
	decoder *json.Decoder // nil before the first message
}

func (s *jsonStream) next() (message, error) {
	if s.decoder == nil {
		s.decoder = json.NewDecoder(usertext.NewReader(s.limited))
	}
	s.limited.Reset()
	var data json.RawMessage
	err := s.decoder.Decode(&data)
	if errors.As(err, new(*json.SyntaxError)) {
		err = fmt.Errorf("the answer is neither JSON nor of the type text/event-stream: %w", err)
	}
	if len(data) > answers.MaxBytes { // the decoder reads ahead
		return message{}, answers.ErrTooLong
	}
	return message{data: data}, err
}

// eventStream has server-sent events, as the HTML standard defines them.
type eventStream struct {
	limited *answers.Reader
	from    *bufio.Reader // nil before the first message
	afterCR bool          // the last line ended with a carriage return, which a line feed may follow
	id      string        // an event without an ID has that of the one before
}

func (s *eventStream) next() (message, error) {
	if s.from == nil {
		s.from = usertext.NewReader(s.limited)
	}
	var data []byte // each line with a line feed
	event := ""
	for {
		if data == nil {
			s.limited.Reset() // comments may keep a connection alive for any time
		}
		line, err := s.line()
		if errors.Is(err, io.EOF) && len(data)+len(line) > 0 {
			return message{}, io.ErrUnexpectedEOF
		}
		if err != nil {
			return message{}, err
		}
		field, value, _ := bytes.Cut(line, []byte(":"))
		value = bytes.TrimPrefix(value, []byte(" "))
		switch {
		case len(data) > answers.MaxBytes: // the buffer reads ahead
			return message{}, answers.ErrTooLong
		case len(line) == 0 && data != nil:
			return message{data: data[:len(data)-1], event: event, id: s.id}, nil
		case len(line) == 0:
			event = ""
		case string(field) == "data":
			data = append(data, value...)
			data = append(data, '\n')
		case string(field) == "event":
			event = string(value)
		case string(field) == "id":
			s.id = string(value)
		}
	}
}

// line returns the next line without its end, which is a carriage return, a line feed, or both.
func (s *eventStream) line() (line []byte, err error) {
	for {
		b, err := s.from.ReadByte()
		if err != nil {
			return line, err
		}
		endsLastLine := s.afterCR && b == '\n'
		s.afterCR = b == '\r'
		switch {
		case endsLastLine:
		case b == '\r' || b == '\n':
			return line, nil
		default:
			line = append(line, b)
		}
	}
}
