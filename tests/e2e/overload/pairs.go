// Pairs starts calls whose responses stay unread, and then makes every kind of call on the same connection, before
// and after a compaction. No call may wait for another. At the end, the unread responses must be whole.
//
//	pairs ADDRESS KIND    runs one row of the table `unread`; pairs_test.py lists them
//	pairs ADDRESS lost    needs a member that has no memory to keep a list across a compaction
package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"math"
	"os"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/proto"
)

const (
	keys       = 40_000
	valueBytes = 500
	leaseID    = 7
)

var (
	conn *grpc.ClientConn
	kv   pb.KVClient
	ctx  context.Context
	all  = &pb.RangeRequest{Key: []byte("d/"), RangeEnd: []byte("d0")}
)

func check(err error) {
	if err != nil {
		log.Panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func expect(what string, got, want int) {
	if got != want {
		log.Panicf("%s: %d instead of %d", what, got, want)
	}
}

func isCompacted(err error) bool { return errors.Is(rpctypes.Error(err), rpctypes.ErrCompacted) }

func put(key string, size int) int64 {
	return must(kv.Put(ctx, &pb.PutRequest{Key: []byte(key), Value: bytes.Repeat([]byte("v"), size)})).Header.Revision
}

func fill(count, size int) {
	const perTxn = 1000
	for first := 0; first < count; first += perTxn {
		txn := &pb.TxnRequest{}
		for i := first; i < first+perTxn; i++ {
			request := &pb.PutRequest{Key: fmt.Appendf(nil, "d/%08d", i), Value: bytes.Repeat([]byte("v"), size)}
			txn.Success = append(txn.Success, &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: request}})
		}
		must(kv.Txn(ctx, txn))
	}
}

func deleteAll() {
	must(kv.DeleteRange(ctx, &pb.DeleteRangeRequest{Key: all.Key, RangeEnd: all.RangeEnd}))
}

func compact() {
	must(kv.Compact(ctx, &pb.CompactionRequest{Revision: put("other", 1), Physical: true}))
}

func rangeTxn(request *pb.RangeRequest) *pb.TxnRequest {
	return &pb.TxnRequest{Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestRange{RequestRange: request}}}}
}

// begin sends a unary request, and returns once the response has begun.
func begin(method string, request proto.Message) grpc.ClientStream {
	stream := must(conn.NewStream(ctx, &grpc.StreamDesc{}, method))
	check(stream.SendMsg(request))
	must(stream.Header())
	return stream
}

func watch(create *pb.WatchCreateRequest) pb.Watch_WatchClient {
	stream := must(pb.NewWatchClient(conn).Watch(ctx))
	check(stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}}))
	must(stream.Recv())
	return stream
}

func requestProgress(stream pb.Watch_WatchClient) {
	check(stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{ProgressRequest: &pb.WatchProgressRequest{}}}))
}

func countStreamed(stream pb.KV_RangeStreamClient) (count int, err error) {
	for {
		chunk, err := stream.Recv()
		if err != nil {
			return count, err
		}
		count += len(chunk.RangeResponse.Kvs)
	}
}

// Each `start` begins one call, and returns the function that reads and checks the response.
var unread = map[string]struct {
	calls int
	start func() func()
	then  func()
}{
	"streamed-lists": {calls: 150, start: func() func() {
		stream := must(kv.RangeStream(ctx, all))
		must(stream.Header())
		return func() {
			if count, err := countStreamed(stream); !isCompacted(err) {
				log.Panicf("a streamed list has ended with %v after %d keys", err, count)
			}
		}
	}},
	"lists": {calls: 10, start: func() func() {
		stream := begin(pb.KV_Range_FullMethodName, all)
		return func() {
			response := &pb.RangeResponse{}
			check(stream.RecvMsg(response))
			expect("keys of a list", len(response.Kvs), keys)
		}
	}},
	"transactions": {calls: 3, start: func() func() {
		stream := begin(pb.KV_Txn_FullMethodName, rangeTxn(all))
		return func() {
			response := &pb.TxnResponse{}
			check(stream.RecvMsg(response))
			expect("keys of a transaction", len(response.Responses[0].GetResponseRange().Kvs), keys)
		}
	}},
	"delete": {calls: 1, then: func() { fill(keys, valueBytes) }, start: func() func() {
		stream := begin(pb.KV_DeleteRange_FullMethodName, &pb.DeleteRangeRequest{Key: all.Key, RangeEnd: all.RangeEnd, PrevKv: true})
		return func() {
			response := &pb.DeleteRangeResponse{}
			check(stream.RecvMsg(response))
			expect("previous values", len(response.PrevKvs), keys)
		}
	}},
	"past-watches": {calls: 20, start: func() func() {
		stream := watch(&pb.WatchCreateRequest{Key: all.Key, RangeEnd: all.RangeEnd, StartRevision: 1})
		return func() {
			for events := 0; events < keys; {
				response := must(stream.Recv())
				if response.CompactRevision != 0 {
					return
				}
				for _, event := range response.Events {
					if want := fmt.Sprintf("d/%08d", events); string(event.Kv.Key) != want {
						log.Panicf("the event of %s instead of %s", event.Kv.Key, want)
					}
					events++
				}
			}
		}
	}},
	"watched-delete": {calls: 20, then: func() { deleteAll(); fill(keys, valueBytes) }, start: func() func() {
		stream := watch(&pb.WatchCreateRequest{Key: all.Key, RangeEnd: all.RangeEnd, PrevKv: true,
			Filters: []pb.WatchCreateRequest_FilterType{pb.WatchCreateRequest_NOPUT}})
		return func() {
			requestProgress(stream)
			events := must(stream.Recv()).Events
			expect("events of the delete", len(events), keys)
			expect("bytes of the last previous value", len(events[keys-1].PrevKv.GetValue()), valueBytes)
			expect("events after the delete", len(must(stream.Recv()).Events), 0)
		}
	}},
	"snapshots": {calls: 2, start: func() func() {
		stream := must(pb.NewMaintenanceClient(conn).Snapshot(ctx, &pb.SnapshotRequest{}))
		must(stream.Recv())
		return func() {
			for _, err := stream.Recv(); err != io.EOF; _, err = stream.Recv() {
				check(err)
			}
		}
	}},
}

func makeOtherCalls() {
	one := &pb.RangeRequest{Key: []byte("large")}
	events := watch(&pb.WatchCreateRequest{Key: one.Key})
	put("small", 1)
	put("large", 1_000_000)
	expect("events of a put", len(must(events.Recv()).Events), 1)
	expect("keys of a get", len(must(kv.Range(ctx, one)).Kvs), 1)
	expect("keys of a transaction", len(must(kv.Txn(ctx, rangeTxn(one))).Responses[0].GetResponseRange().Kvs), 1)
	expect("keys of a list", len(must(kv.Range(ctx, all)).Kvs), keys)
	count, _ := countStreamed(must(kv.RangeStream(ctx, all)))
	expect("keys of a streamed list", count, keys)
	renewals := must(pb.NewLeaseClient(conn).LeaseKeepAlive(ctx))
	check(renewals.Send(&pb.LeaseKeepAliveRequest{ID: leaseID}))
	expect("ID of a renewed lease", int(must(renewals.Recv()).ID), leaseID)
}

// loseList checks that gRPC repeats a list that has lost its revision halfway, and so gets the real error.
func loseList() {
	fill(keys, 1400)
	request := proto.CloneOf(all)
	request.Revision = put("other", 1)
	stream := must(conn.NewStream(ctx, &grpc.StreamDesc{}, pb.KV_Range_FullMethodName))
	check(stream.SendMsg(request))
	fmt.Println("begun")
	must(fmt.Scanln()) // the member holds only a cursor now
	deleteAll()
	compact()
	if err := stream.RecvMsg(&pb.RangeResponse{}); !isCompacted(err) {
		log.Panicf("the list has ended with %v", err)
	}
}

func main() {
	var cancel context.CancelFunc
	ctx, cancel = context.WithTimeout(context.Background(), 4*time.Minute)
	defer cancel()
	// Fixed windows, so that an unread stream stops early.
	conn = must(grpc.NewClient("passthrough:///"+os.Args[1], grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithInitialWindowSize(1<<16), grpc.WithInitialConnWindowSize(1<<22),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(math.MaxInt32))))
	kv = pb.NewKVClient(conn)
	if os.Args[2] == "lost" {
		loseList()
		return
	}
	row, isKnown := unread[os.Args[2]]
	if !isKnown {
		log.Fatalf("unknown kind %q", os.Args[2])
	}
	must(pb.NewLeaseClient(conn).LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: leaseID, TTL: 10_000}))
	fill(keys, valueBytes)
	var finishers []func()
	for range row.calls {
		finishers = append(finishers, row.start())
		put("checkpoint", 1)
	}
	if row.then != nil {
		row.then()
	}
	makeOtherCalls()
	fill(keys, valueBytes)
	compact()
	makeOtherCalls()
	for _, finish := range finishers {
		finish()
	}
}
