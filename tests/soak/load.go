// Replays recorded Kubernetes objects as API servers do: guarded writes, events with leases, watches with previous values, lists and
// compactions. Prints a line after each checked list, and exits with status 1 if a write or an event is lost.
//
// usage: load CORPUS CERTIFICATE_FOLDER ENDPOINT...
package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"log"
	"maps"
	"os"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

const (
	prefix          = "/registry/"
	writers         = 16
	writesPerSecond = 200
	listInterval    = 10 * time.Second
	eventTTLSeconds = 150
	maxOutage       = time.Minute
)

type record struct{ key, value string }

type version struct {
	revision int64
	checksum uint32
}

func versionOf(revision int64, value []byte) version {
	return version{revision, crc32.ChecksumIEEE(value)}
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func retry[T any](request func(context.Context) (T, error)) T {
	for deadline := time.Now().Add(maxOutage); ; time.Sleep(50 * time.Millisecond) {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		response, err := request(ctx)
		cancel()
		if err == nil || time.Now().After(deadline) {
			return must(response, err)
		}
	}
}

// readCorpus gives all versions of a key to the same writer.
func readCorpus(path string) (shares [writers][]record) {
	data := must(os.ReadFile(path))
	next := func() string {
		field := data[4:][:binary.LittleEndian.Uint32(data)]
		data = data[4+len(field):]
		return string(field)
	}
	for len(data) > 0 {
		object := record{next(), next()}
		writer := crc32.ChecksumIEEE([]byte(object.key)) % writers
		shares[writer] = append(shares[writer], object)
	}
	return shares
}

// cache is an API server's copy of the store, which only a watch updates.
type cache struct {
	sync.Mutex
	revision int64
	versions map[string]version
}

func (c *cache) watch(client *clientv3.Client) {
	for response := range client.Watch(context.Background(), prefix, clientv3.WithPrefix(), clientv3.WithPrevKV(), clientv3.WithRev(1)) {
		must(0, response.Err())
		c.Lock()
		for _, event := range response.Events {
			key, previous := string(event.Kv.Key), version{}
			if event.PrevKv != nil {
				previous = versionOf(event.PrevKv.ModRevision, event.PrevKv.Value)
			}
			// An expired lease deletes several keys in one revision.
			if step := event.Kv.ModRevision - c.revision; step < 0 || step > 1 || previous != c.versions[key] {
				log.Fatalf("%s: event %d follows event %d, and replaces %v instead of %v", key, event.Kv.ModRevision, c.revision, previous, c.versions[key])
			}
			c.revision = event.Kv.ModRevision
			c.versions[key] = versionOf(c.revision, event.Kv.Value)
			if event.Type == clientv3.EventTypeDelete {
				delete(c.versions, key)
			}
		}
		c.Unlock()
	}
	log.Fatal("the watch has ended")
}

func (c *cache) await(key string, written version) {
	for deadline := time.Now().Add(maxOutage); ; time.Sleep(5 * time.Millisecond) {
		c.Lock()
		revision, watched := c.revision, c.versions[key]
		c.Unlock()
		if watched == written {
			return
		}
		if revision >= written.revision || time.Now().After(deadline) {
			log.Fatalf("%s: %v was acknowledged, but the watch has %v at revision %d", key, written, watched, revision)
		}
	}
}

// compareWithList returns the revision of the comparison.
func (c *cache) compareWithList(client *clientv3.Client) int64 {
	c.Lock()
	revision, watched := c.revision, maps.Clone(c.versions)
	c.Unlock()
	listed := map[string]version{}
	for from, more := prefix, true; more; {
		page := retry(func(ctx context.Context) (*clientv3.GetResponse, error) {
			return client.Get(ctx, from, clientv3.WithRange(clientv3.GetPrefixRangeEnd(prefix)), clientv3.WithRev(revision), clientv3.WithLimit(500))
		})
		for _, kv := range page.Kvs {
			listed[string(kv.Key)], from = versionOf(kv.ModRevision, kv.Value), string(kv.Key)+"\x00"
		}
		more = page.More
	}
	if !maps.Equal(listed, watched) {
		log.Fatalf("at revision %d, the list of %d keys differs from the %d watched keys", revision, len(listed), len(watched))
	}
	return revision
}

// update returns the revision of the write. The value must be unique.
func update(client *clientv3.Client, key, value string, previous int64, options ...clientv3.OpOption) int64 {
	response := retry(func(ctx context.Context) (*clientv3.TxnResponse, error) {
		return client.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(key), "=", previous)).
			Then(clientv3.OpPut(key, value, options...)).Else(clientv3.OpGet(key)).Commit()
	})
	if response.Succeeded {
		return response.Header.Revision
	}
	kvs := response.Responses[0].GetResponseRange().Kvs
	if len(kvs) == 0 || string(kvs[0].Value) != value { // otherwise an earlier attempt has succeeded
		log.Fatalf("%s: revision %d is lost", key, previous)
	}
	return kvs[0].ModRevision
}

func write(client *clientv3.Client, watched *cache, records []record, ticks <-chan time.Time) {
	revisions := map[string]int64{}
	var lease clientv3.LeaseID
	var grantedAt time.Time
	for count := 0; ; count++ {
		<-ticks
		object := records[count%len(records)]
		key, value := object.key, fmt.Sprint(object.value, count)
		if !strings.HasPrefix(key, prefix+"events/") {
			revisions[key] = update(client, key, value, revisions[key])
			watched.await(key, versionOf(revisions[key], []byte(value)))
			continue
		}
		if time.Since(grantedAt) > listInterval {
			grantedAt = time.Now()
			lease = retry(func(ctx context.Context) (*clientv3.LeaseGrantResponse, error) {
				return client.Grant(ctx, eventTTLSeconds)
			}).ID
		}
		key = fmt.Sprint(key, ".", count)
		watched.await(key, versionOf(update(client, key, value, 0, clientv3.WithLease(lease)), []byte(value)))
	}
}

func main() {
	folder := os.Args[2]
	files := transport.TLSInfo{CertFile: folder + "/apiserver.pem", KeyFile: folder + "/apiserver.key", TrustedCAFile: folder + "/ca.pem"}
	client := must(clientv3.New(clientv3.Config{Endpoints: os.Args[3:], TLS: must(files.ClientConfig()), Logger: zap.NewNop()}))
	watched := &cache{revision: 1, versions: map[string]version{}}
	go watched.watch(client)
	ticks := time.Tick(time.Second / writesPerSecond)
	for _, records := range readCorpus(os.Args[1]) {
		go write(client, watched, records, ticks)
	}
	for previous := int64(1); ; {
		time.Sleep(listInterval)
		revision := watched.compareWithList(client)
		retry(func(ctx context.Context) (*clientv3.CompactResponse, error) {
			response, err := client.Compact(ctx, previous)
			if err == rpctypes.ErrCompacted { // by an earlier attempt
				err = nil
			}
			return response, err
		})
		previous = revision
		fmt.Println("checked revision", revision)
	}
}
