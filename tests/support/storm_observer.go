// The well-behaved client of storm_clients.go, which measures how a storm affects other clients.

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

type observer struct {
	stop    chan struct{}
	running sync.WaitGroup

	mutex     sync.Mutex
	latencies []time.Duration

	failedRequests, failedProbes, lostLeases atomic.Int64
}

// every starts `action` at a fixed rate, even while earlier calls still wait, so that a stall gets its full weight.
func (o *observer) every(interval time.Duration, action func()) {
	o.running.Go(func() {
		for ticks := time.Tick(interval); ; {
			o.running.Go(action)
			select {
			case <-ticks:
			case <-o.stop:
				return
			}
		}
	})
}

func (o *observer) measure(what string, request func(ctx context.Context) error) {
	ctx, cancel := context.WithTimeout(background, *timeout)
	defer cancel()
	begin := time.Now()
	if err := request(ctx); err != nil {
		o.failedRequests.Add(1)
		failures.add(what + ": " + err.Error())
	}
	o.mutex.Lock()
	defer o.mutex.Unlock()
	o.latencies = append(o.latencies, time.Since(begin))
}

// use keeps a lease alive at one member, and reads and writes there.
func (o *observer) use(target string) {
	client := libraryClient(target, tlsConfig("observer"))
	key, value := observerPrefix+target, noise(256)
	lease := must(client.Grant(background, *leaseSeconds)).ID
	must(client.Put(background, key+"/holder", value, clientv3.WithLease(lease)))
	responses := must(client.KeepAlive(background, lease))
	var isLost atomic.Bool
	go func() {
		for range responses {
		}
		isLost.Store(true) // the lease has expired, or no renewal was acknowledged for a whole TTL
	}()
	o.every(50*time.Millisecond, func() {
		o.measure("get", func(ctx context.Context) error { return errorOf(client.Get(ctx, key)) })
	})
	o.every(50*time.Millisecond, func() {
		o.measure("put", func(ctx context.Context) error { return errorOf(client.Put(ctx, key, value)) })
	})
	o.running.Go(func() {
		<-o.stop
		// This check is a write, so that the lease must also survive the backlog that the storm leaves.
		o.measure("txn", func(ctx context.Context) error {
			isHeld := clientv3.Compare(clientv3.Version(key+"/holder"), ">", 0)
			response, err := client.Txn(ctx).If(isHeld).Then(clientv3.OpPut(key, value)).Commit()
			if err == nil && !response.Succeeded {
				isLost.Store(true)
			}
			return err
		})
		if isLost.Load() {
			o.lostLeases.Add(1)
		}
	})
}

// probe opens a new connection for each request, as the kubelet does.
func (o *observer) probe(target string) {
	client := http.Client{Timeout: *timeout, Transport: &http.Transport{DisableKeepAlives: true}}
	o.every(500*time.Millisecond, func() {
		response, err := client.Get("http://" + target + "/livez")
		if err == nil {
			response.Body.Close()
			if response.StatusCode != http.StatusOK {
				err = errors.New(response.Status)
			}
		}
		if err != nil {
			o.failedProbes.Add(1)
			failures.add("probe: " + err.Error())
		}
	})
}

func observe() {
	o := observer{stop: make(chan struct{})}
	for _, target := range strings.Split(*grpcTargets, ",") {
		o.use(target)
	}
	for _, target := range strings.Split(*probeTargets, ",") {
		o.probe(target)
	}
	fmt.Println("ready")
	io.Copy(io.Discard, os.Stdin)
	close(o.stop)
	o.running.Wait()
	slices.Sort(o.latencies)
	check(json.NewEncoder(os.Stdout).Encode(map[string]any{
		"requests": len(o.latencies), "p99_seconds": o.latencies[len(o.latencies)*99/100].Seconds(),
		"failed_requests": o.failedRequests.Load(), "failed_probes": o.failedProbes.Load(), "lost_leases": o.lostLeases.Load(),
		"failures": failures.list(),
	}))
}
