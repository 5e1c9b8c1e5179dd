// Keeps 64 gets in flight with etcd's Go client. The output matches client_gets.cc. usage: client_gets ENDPOINT COUNT
package main

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func main() {
	count, err := strconv.Atoi(os.Args[2])
	check(err)
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{os.Args[1]}})
	check(err)
	_, err = client.Put(context.Background(), "key", "value")
	check(err)
	var left atomic.Int64
	left.Store(int64(count))
	var workers sync.WaitGroup
	begin := time.Now()
	for i := 0; i < 64; i++ {
		workers.Add(1)
		go func() {
			defer workers.Done()
			for left.Add(-1) >= 0 {
				_, err := client.Get(context.Background(), "key")
				check(err)
			}
		}()
	}
	workers.Wait()
	seconds := time.Since(begin).Seconds()
	var usage syscall.Rusage
	check(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	micros := float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1000
	fmt.Printf("{\"per_second\": %.0f, \"cpu_us\": %.2f}\n", float64(count)/seconds, micros/float64(count))
}
