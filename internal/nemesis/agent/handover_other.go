//go:build !linux

package agent

import (
	"errors"
	"os"
)

func socketPair() (first, second *os.File, err error) { return nil, nil, errors.ErrUnsupported }
func encodeFile(*os.File) []byte                      { return nil }
func decodeFile([]byte) (*os.File, error)             { return nil, errors.ErrUnsupported }
