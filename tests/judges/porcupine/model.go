package main

import (
	"fmt"

	"github.com/anishathalye/porcupine"
)

const keyCount = 8

// record is what a client can read of one key. The zero value stands for a missing key.
type record struct {
	valueHash                            uint64
	createRevision, modRevision, version int64
}

// store is the sequential specification. The history is not divided by key, so the order of operations on different keys counts too.
type store struct {
	revision int64
	records  [keyCount]record
}

type kind string

const (
	get          kind = "get"
	list         kind = "list"
	streamedList kind = "streamed list"
	put          kind = "put"
	remove       kind = "delete"
	transaction  kind = "transaction" // if the key has the expected revision, writes the key and its successor; otherwise reads the key
)

func (k kind) isRead() bool { return k == get || k == list || k == streamedList }

type request struct {
	kind             kind
	key              int
	valueHash        uint64
	expectedRevision int64
}

type response struct {
	revision int64
	hasWon   bool             // the comparison of a transaction has held
	records  [keyCount]record // what was read, overwritten or deleted
	isLost   bool             // the client got no response, and only the revision is known, from the witness
}

func successor(key int) int { return (key + 1) % keyCount }

// write stores a value at the current revision.
func (s *store) write(key int, valueHash uint64) {
	r := &s.records[key]
	if r.version == 0 {
		r.createRevision = s.revision
	}
	r.valueHash, r.modRevision = valueHash, s.revision
	r.version++
}

func (s *store) apply(in request) (out response) {
	old := s.records[in.key]
	switch {
	case in.kind == list || in.kind == streamedList:
		out.records = s.records
	case in.kind == transaction && old.modRevision == in.expectedRevision:
		s.revision++
		s.write(in.key, in.valueHash)
		s.write(successor(in.key), in.valueHash)
		out.hasWon = true
	case in.kind == put:
		s.revision++
		s.write(in.key, in.valueHash)
		out.records[in.key] = old
	case in.kind == remove && old.version != 0:
		s.revision++
		s.records[in.key] = record{}
		out.records[in.key] = old
	default:
		out.records[in.key] = old
	}
	out.revision = s.revision
	return out
}

var model = porcupine.Model{
	Init: func() any { return store{revision: 1} },
	Step: func(state, input, output any) (bool, any) {
		before, seen := state.(store), output.(response)
		after := before
		expected := after.apply(input.(request))
		if seen.isLost {
			return after.revision > before.revision && after.revision == seen.revision, after
		}
		return seen == expected, after
	},
	DescribeOperation: func(input, output any) string { return fmt.Sprintf("%v -> %v", input, output) },
	DescribeState:     func(state any) string { return fmt.Sprint(state) },
}
