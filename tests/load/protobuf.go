package main

import (
	"bytes"
	"encoding/binary"
	"errors"
	"iter"
	"strings"
)

// magic starts every object and list in Kubernetes' protobuf encoding. An envelope with the type and the message follows.
const magic = "k8s\x00"

// field encodes a string, or a message from its encoded fields.
func field(number int, content ...string) string {
	joined := strings.Join(content, "")
	return string(binary.AppendUvarint(binary.AppendUvarint(nil, uint64(number<<3|2)), uint64(len(joined)))) + joined
}

func integer(number, value int) string {
	return string(binary.AppendUvarint(binary.AppendUvarint(nil, uint64(number<<3)), uint64(value)))
}

// entries encodes a map from keys and values in turn.
func entries(number int, pairs ...string) (encoded string) {
	for index := 0; index < len(pairs); index += 2 {
		encoded += field(number, field(1, pairs[index]), field(2, pairs[index+1]))
	}
	return encoded
}

func envelope(kind string, fields ...string) string {
	return magic + field(1, field(1, "v1"), field(2, kind)) + field(2, fields...)
}

// fields yields the strings and messages that have this number. It stops at anything that it cannot read.
func fields(message []byte, number int) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for len(message) > 0 {
			tag, tagLength := binary.Uvarint(message)
			if tagLength <= 0 {
				return
			}
			value, valueLength := binary.Uvarint(message[tagLength:])
			if valueLength <= 0 {
				return
			}
			message = message[tagLength+valueLength:]
			if tag&7 == 0 {
				continue
			}
			if tag&7 != 2 || value > uint64(len(message)) || (int(tag>>3) == number && !yield(message[:value])) {
				return
			}
			message = message[value:]
		}
	}
}

// at follows field numbers into nested messages, and returns nil if one is missing.
func at(message []byte, path ...int) []byte {
	for _, number := range path {
		outer := message
		message = nil
		for message = range fields(outer, number) {
			break
		}
	}
	return message
}

// unwrap returns the message in an envelope.
func unwrap(body []byte) ([]byte, error) {
	inner, isProtobuf := bytes.CutPrefix(body, []byte(magic))
	if !isProtobuf {
		return nil, errors.New("the response is not protobuf")
	}
	return at(inner, 2), nil
}
