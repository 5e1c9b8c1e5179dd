package main

import (
	"context"
	"fmt"
	"hash/fnv"
	"log"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"golang.org/x/sys/unix"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
)

const prefix = "/judged/"

func keyName(key int) string { return prefix + strconv.Itoa(key) }

func keyNumber(name []byte) int {
	return must(strconv.Atoi(strings.TrimPrefix(string(name), prefix)))
}

func hashOf(value []byte) uint64 {
	hash := fnv.New64a()
	hash.Write(value)
	return hash.Sum64()
}

// now uses the clock of the log of faults.
func now() int64 {
	var moment unix.Timespec
	unix.ClockGettime(unix.CLOCK_MONOTONIC, &moment)
	return moment.Nano()
}

// connect returns a client that finds a restarted member quickly.
func connect(endpoints ...string) *clientv3.Client {
	retries := grpc.ConnectParams{MinConnectTimeout: 10 * time.Second,
		Backoff: backoff.Config{BaseDelay: 50 * time.Millisecond, Multiplier: 2, MaxDelay: 200 * time.Millisecond}}
	return must(clientv3.New(clientv3.Config{Endpoints: endpoints, Logger: zap.NewNop(), DialOptions: []grpc.DialOption{grpc.WithConnectParams(retries)}}))
}

// client sends one request at a time to one member, and records its history.
type client struct {
	id         int
	connection *clientv3.Client
	random     *rand.Rand
	lastSeen   [keyCount]int64 // the revision of each key

	answered    []porcupine.Operation
	lostWrites  []porcupine.Operation // these may have taken effect
	loggedBytes int                   // of the values in answered requests, which are all in the Raft log
}

// newValue returns a unique value of 1 to 8 KB that compresses well.
func (c *client) newValue() string {
	var value strings.Builder
	fmt.Fprintf(&value, "writer: %d, nonce: %d\n", c.id, c.random.Uint64())
	for size := 1000 + c.random.IntN(7000); value.Len() < size; {
		fmt.Fprintf(&value, "- {name: container-%d, image: service, state: running, policy: always, ready: true}\n", c.random.IntN(100))
	}
	return value.String()
}

func responseOf(revision int64, found ...*mvccpb.KeyValue) response {
	out := response{revision: revision}
	for _, kv := range found {
		if kv == nil {
			continue
		}
		slot := &out.records[keyNumber(kv.Key)]
		if slot.version != 0 {
			log.Fatalf("a response has the key %s twice", kv.Key)
		}
		*slot = record{hashOf(kv.Value), kv.CreateRevision, kv.ModRevision, kv.Version}
	}
	return out
}

func (c *client) read(ctx context.Context, in request) (response, error) {
	key, options := prefix, []clientv3.OpOption{clientv3.WithPrefix()}
	if in.kind == get {
		key, options = keyName(in.key), nil
	}
	if *serializable {
		options = append(options, clientv3.WithSerializable())
	}
	var answer *clientv3.GetResponse
	var err error
	if in.kind == streamedList {
		var stream clientv3.GetStreamChan
		if stream, err = c.connection.GetStream(ctx, key, options...); err == nil {
			answer, err = clientv3.GetStreamToGetResponse(stream)
		}
	} else {
		answer, err = c.connection.Get(ctx, key, options...)
	}
	if err != nil {
		return response{}, err
	}
	return responseOf(answer.Header.Revision, answer.Kvs...), nil
}

func (c *client) send(ctx context.Context, in request, value string) (response, error) {
	key := keyName(in.key)
	switch in.kind {
	case put:
		answer, err := c.connection.Put(ctx, key, value, clientv3.WithPrevKV())
		if err != nil {
			return response{}, err
		}
		return responseOf(answer.Header.Revision, answer.PrevKv), nil
	case remove:
		answer, err := c.connection.Delete(ctx, key, clientv3.WithPrevKV())
		if err != nil {
			return response{}, err
		}
		return responseOf(answer.Header.Revision, answer.PrevKvs...), nil
	case transaction:
		answer, err := c.connection.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(key), "=", in.expectedRevision)).
			Then(clientv3.OpPut(key, value), clientv3.OpPut(keyName(successor(in.key)), value)).Else(clientv3.OpGet(key)).Commit()
		if err != nil {
			return response{}, err
		}
		out := responseOf(answer.Header.Revision, answer.Responses[0].GetResponseRange().GetKvs()...)
		out.hasWon = answer.Succeeded
		return out, nil
	default:
		return c.read(ctx, in)
	}
}

var valuesPerRequest = map[kind]int{put: 1, transaction: 2}

var mix = []kind{get, get, get, list, streamedList, put, put, put, remove, transaction, transaction}

// step makes one request, and returns whether a response came. Some timeouts are long enough to outlast a pause or a partition.
func (c *client) step() bool {
	time.Sleep(time.Duration(c.random.Int64N(int64(20 * time.Millisecond))))
	key, value := c.random.IntN(keyCount), c.newValue()
	in := request{mix[c.random.IntN(len(mix))], key, hashOf([]byte(value)), c.lastSeen[key]}
	ctx, cancel := context.WithTimeout(context.Background(), 300*time.Millisecond<<c.random.IntN(5))
	defer cancel()
	operation := porcupine.Operation{ClientId: c.id, Input: in, Call: now()}
	out, err := c.send(ctx, in, value)
	if err != nil {
		if !in.kind.isRead() {
			c.lostWrites = append(c.lostWrites, operation)
		}
		return false
	}
	operation.Output, operation.Return = out, now()
	c.answered = append(c.answered, operation)
	c.loggedBytes += valuesPerRequest[in.kind] * len(value)
	if in.kind == put || out.hasWon {
		c.lastSeen[key] = out.revision
	} else {
		c.lastSeen[key] = out.records[key].modRevision
	}
	return true
}

// complete makes requests until `count` have been answered. Returns false if that takes longer than the timeout.
func (c *client) complete(count int) bool {
	for deadline := time.Now().Add(timeout); count > 0 && time.Now().Before(deadline); {
		if c.step() {
			count--
		}
	}
	return count == 0
}
