package agent

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"strings"
)

// Lines asks for complete lines that a process has logged.
type Lines struct {
	Process string `json:"process"`
	From    int64  `json:"from"` // an offset, as the LinesReply before has it; negative: where the log ends now
}

// LinesReply answers Lines.
type LinesReply struct {
	Lines []string `json:"lines,omitempty"`
	Next  int64    `json:"next"`           // the offset of the line after these
	Size  int64    `json:"size,omitempty"` // of the log when the lines were read; 0 without lines
}

// maxLines is the number of bytes that one reply has at most. A longer line is cut into several.
const maxLines = 64 << 10

func (l Lines) handle(a *agent, _ uint64) (LinesReply, error) {
	p, err := a.supervisor.find(l.Process, false)
	if err != nil {
		return LinesReply{}, err
	}
	return readLines(p.lastSpec().Log, l.From)
}

func readLines(path string, from int64) (LinesReply, error) {
	file, err := os.Open(path)
	if err != nil {
		return LinesReply{}, fmt.Errorf("read a log: %w", err)
	}
	defer func() { _ = file.Close() }() // read only
	end, err := file.Seek(0, io.SeekEnd)
	if from < 0 || err != nil {
		return LinesReply{Next: end}, err
	}
	data := make([]byte, min(max(end-from, 0), maxLines)) // most polls find nothing
	n, err := file.ReadAt(data, from)
	if err != nil && err != io.EOF {
		return LinesReply{}, fmt.Errorf("read a log: %w", err)
	}
	complete := bytes.LastIndexByte(data[:n], '\n') + 1
	if complete == 0 && n == maxLines {
		complete = n
	}
	if complete == 0 {
		return LinesReply{Next: from}, nil
	}
	text := strings.TrimSuffix(strings.ToValidUTF8(string(data[:complete]), "\uFFFD"), "\n")
	size, err := file.Seek(0, io.SeekEnd)
	return LinesReply{Lines: strings.Split(text, "\n"), Next: from + int64(complete), Size: size}, err
}
