package shelf

import (
	"bytes"
	"compress/gzip"
	"compress/zlib"
	"encoding/gob"
	"encoding/json"
	"io"
	"maps"
	"os"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/structpb"
)

const stateFile = "data/shelf"

// Open returns the state machine of a node, and the last entry that it has on disk.
func Open(node string) (*Shelf, uint64) {
	s := &Shelf{state: emptyState(), local: local{Node: node, Cache: make(map[string]book)}}
	data, err := os.ReadFile(stateFile)
	if !os.IsNotExist(err) {
		Check(err)
		Check(json.Unmarshal(data, &s.state))
	}
	return s, s.state.Index
}

// store replaces the state on disk, together with its index.
func (s *Shelf) store() {
	if !Has("disk") {
		return
	}
	flush := func(path string) {
		file := Must(os.Open(path))
		Check(file.Sync())
		Check(file.Close())
	}
	Check(os.WriteFile(stateFile+".next", Must(json.Marshal(s.state)), 0o600))
	flush(stateFile + ".next")
	Check(os.Rename(stateFile+".next", stateFile))
	flush("data")
}

// Snapshot returns the function that writes the present state.
func (s *Shelf) Snapshot() func(io.Writer) error {
	data := s.encode()
	return func(to io.Writer) error {
		if Has("bug-live-snapshot") {
			data = s.encode()
		}
		_, err := to.Write(compress(data))
		return err
	}
}

func (s *Shelf) savedState() state {
	saved := s.state
	if Has("saves-time") {
		saved.Local.Saved = time.Now().UnixNano()
	}
	if Has("node-name") {
		saved.Local.Node = s.local.Node
	}
	if Has("lists-keys") {
		saved.Local.Keys = slices.Collect(maps.Keys(s.state.Books))
	}
	if Has("saves-reads") {
		saved.Local.Reads = s.local.Reads
	}
	if Has("saves-batches") {
		saved.Local.Batches = s.local.Batches
	}
	if Has("saves-cache") {
		saved.Local.Cache = s.local.Cache
	}
	if Has("saves-unexpired") {
		saved.Loans = s.runningLoans()
	}
	if Has("bug-omits-table") {
		saved.Notes = make(map[string]string)
	}
	return saved
}

func (s *Shelf) encode() []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	if Has("gob") {
		var data bytes.Buffer
		Check(gob.NewEncoder(&data).Encode(s.savedState()))
		return data.Bytes()
	}
	data := Must(json.Marshal(s.savedState()))
	if Has("protobuf") {
		var message structpb.Struct
		Check(message.UnmarshalJSON(data))
		return Must(proto.Marshal(&message))
	}
	return data
}

func compress(data []byte) []byte {
	var compressed bytes.Buffer
	var to io.WriteCloser
	switch {
	case Has("gzip"):
		to = Must(gzip.NewWriterLevel(&compressed, gzip.HuffmanOnly))
	case Has("zlib"):
		to = Must(zlib.NewWriterLevel(&compressed, zlib.HuffmanOnly))
	default:
		return data
	}
	Must(to.Write(data))
	Check(to.Close())
	return compressed.Bytes()
}

// Load replaces the state with a snapshot.
func (s *Shelf) Load(from io.Reader) error {
	data, err := io.ReadAll(from)
	if err != nil {
		return err
	}
	switch {
	case Has("gzip"):
		data = Must(io.ReadAll(Must(gzip.NewReader(bytes.NewReader(data)))))
	case Has("zlib"):
		data = Must(io.ReadAll(Must(zlib.NewReader(bytes.NewReader(data)))))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !Has("bug-keeps-old-data") {
		s.state = emptyState()
	}
	if !Has("bug-keeps-cache") {
		clear(s.local.Cache)
	}
	switch {
	case Has("gob"):
		Check(gob.NewDecoder(bytes.NewReader(data)).Decode(&s.state))
	case Has("protobuf"):
		var message structpb.Struct
		Check(proto.Unmarshal(data, &message))
		Check(json.Unmarshal(Must(message.MarshalJSON()), &s.state))
	default:
		Check(json.Unmarshal(data, &s.state))
	}
	s.state.Local = local{}
	s.store()
	return nil
}
