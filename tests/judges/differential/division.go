package main

import (
	"cmp"
	"context"
	"slices"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// The burst's responses fit into the 128 that etcd buffers for a stream, so no watcher is behind.
const (
	burstWriters    = 4
	writesPerWriter = 8
)

// toggle changes two keys in turn. All writers send this request, so every order gives the same history.
func toggle(a, b []byte) *pb.TxnRequest {
	return &pb.TxnRequest{
		Compare: []*pb.Compare{{Key: a, Result: pb.Compare_GREATER, Target: pb.Compare_VERSION, TargetUnion: &pb.Compare_Version{}}},
		Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: &pb.DeleteRangeRequest{Key: a}}}},
		Failure: []*pb.RequestOp{putOp(&pb.PutRequest{Key: a}), putOp(&pb.PutRequest{Key: b})}}
}

func (r *run) burst(ctx context.Context, txn *pb.TxnRequest) {
	var writers sync.WaitGroup
	for side, m := range r.members {
		for range burstWriters {
			writers.Go(func() {
				for range writesPerWriter {
					_, err := pb.NewKVClient(m.conn).Txn(r.root.context(ctx, side), txn)
					must(err)
				}
			})
		}
	}
	writers.Wait()
}

// responsesUntil returns the responses before the one that the anchor's watcher gets for `revision`.
func responsesUntil(stream pb.Watch_WatchClient, revision int64) (responses []*pb.WatchResponse, err error) {
	for {
		response, err := stream.Recv()
		if err != nil || response.WatchId == anchorID && response.Header.Revision >= revision {
			return responses, err
		}
		responses = append(responses, response)
	}
}

// compareDivision compares how the events of watchers that keep up are divided into responses, and their order.
func (r *run) compareDivision() {
	ctx, cancel := context.WithTimeout(context.Background(), *timeout)
	defer cancel()
	a, b, anchor := []byte("toggled/a"), []byte("toggled/b"), []byte("toggled/anchor")
	creates := []*pb.WatchCreateRequest{
		{Key: a, PrevKv: r.oneIn(2)},
		{Key: b},
		{Key: []byte{0}, RangeEnd: a, PrevKv: r.oneIn(2)},
		{Key: anchor, WatchId: anchorID}}
	var streams [2]pb.Watch_WatchClient
	for side, m := range r.members {
		stream, err := pb.NewWatchClient(m.conn).Watch(r.root.context(ctx, side))
		must(err)
		for _, create := range creates {
			must(stream.Send(createRequest(create)))
			_, err = stream.Recv()
			must(err)
		}
		streams[side] = stream
	}
	for _, write := range []func(){
		func() { r.burst(ctx, toggle(a, b)) },
		func() { r.txn(r.newTxn()) },
		func() { r.delete(r.newDelete()) },
	} {
		write()
		r.put(&pb.PutRequest{Key: anchor})
		var responses [2][]*pb.WatchResponse
		for side, stream := range streams {
			var err error
			if responses[side], err = responsesUntil(stream, r.revision); err != nil {
				r.differ(nil, "the watch stream of %s ended: %v", r.members[side].address, err)
			}
		}
		r.compareResponses(responses)
	}
}

func (r *run) compareResponses(responses [2][]*pb.WatchResponse) {
	byRevision := func(a, b *pb.WatchResponse) int { return cmp.Compare(a.Header.Revision, b.Header.Revision) }
	for side, list := range responses {
		if !slices.IsSortedFunc(list, byRevision) {
			r.differ(nil, "the watchers of one stream of %s have overtaken each other", r.members[side].address)
		}
		// The watchers of one revision have no order.
		slices.SortFunc(list, func(a, b *pb.WatchResponse) int { return cmp.Or(byRevision(a, b), cmp.Compare(a.WatchId, b.WatchId)) })
		for _, response := range list {
			response.Header = &pb.ResponseHeader{Revision: response.Header.Revision}
		}
	}
	r.counts["watch responses compared"] += len(responses[etcd])
	if problem := firstDifference(responses[kvorum], responses[etcd]); problem != "" {
		r.differ(nil, "watch responses: %s", problem)
	}
}
