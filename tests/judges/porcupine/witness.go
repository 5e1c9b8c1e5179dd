package main

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// witness watches all changes, to find out which writes without a response have taken effect. Porcupine would otherwise try
// every subset and order of these writes. A wrong account cannot hide a violation: the witness only narrows the explanations
// that the model accepts.
type witness struct {
	connection *clientv3.Client

	mutex   sync.Mutex
	changes []change // the first of each revision
}

type change struct {
	revision  int64
	key       int
	isDelete  bool
	valueHash uint64
}

func (c change) matches(in request) bool {
	if in.kind == remove {
		return c.isDelete && c.key == in.key
	}
	return !c.isDelete && c.valueHash == in.valueHash
}

func (w *witness) revision() int64 {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	if len(w.changes) == 0 {
		return 1
	}
	return w.changes[len(w.changes)-1].revision
}

func (w *witness) watch() {
	for batch := range w.connection.Watch(context.Background(), prefix, clientv3.WithPrefix(), clientv3.WithRev(2)) {
		for _, event := range batch.Events {
			if kv := event.Kv; kv.ModRevision > w.revision() {
				w.mutex.Lock()
				w.changes = append(w.changes, change{kv.ModRevision, keyNumber(kv.Key), event.Type == mvccpb.DELETE, hashOf(kv.Value)})
				w.mutex.Unlock()
			}
		}
	}
}

// compact keeps the members compacting the revisions that the witness has seen. Compactions may fail like any other request.
func (w *witness) compact() {
	for range time.Tick(2 * time.Second) {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		w.connection.Compact(ctx, w.revision())
		cancel()
	}
}

// effective returns the lost writes that have taken effect, each with its revision and with a return after all other operations.
func (w *witness) effective(answered, lostWrites []porcupine.Operation) (found []porcupine.Operation) {
	var lastRevision int64
	isExplained := map[int64]bool{}
	for _, operation := range answered {
		in, out := operation.Input.(request), operation.Output.(response)
		lastRevision = max(lastRevision, out.revision)
		if in.kind == put || out.hasWon || (in.kind == remove && out.records[in.key].version != 0) {
			isExplained[out.revision] = true
		}
	}
	for deadline := time.Now().Add(timeout); w.revision() < lastRevision && time.Now().Before(deadline); {
		time.Sleep(10 * time.Millisecond)
	}
	// Deletes of one key look alike. The earliest call can take effect wherever a later one can.
	slices.SortFunc(lostWrites, func(a, b porcupine.Operation) int { return cmp.Compare(a.Call, b.Call) })
	w.mutex.Lock()
	defer w.mutex.Unlock()
	for _, change := range w.changes {
		if isExplained[change.revision] || change.revision > lastRevision {
			continue
		}
		if i := slices.IndexFunc(lostWrites, func(write porcupine.Operation) bool { return change.matches(write.Input.(request)) }); i >= 0 {
			write := lostWrites[i]
			write.Output, write.Return = response{revision: change.revision, isLost: true}, now()
			found = append(found, write)
			lostWrites = slices.Delete(lostWrites, i, i+1)
		}
	}
	return found
}
