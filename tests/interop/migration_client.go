// An application that stays connected while its cluster is migrated. The same source is built with each release of etcd's client.
//
// usage: migration_client CA_FILE USER:PASSWORD ENDPOINT...
//
// For each line of input, the program uses the cluster once, and prints "ok". The program holds one lease and follows one watch for
// its whole life, and exits with an error if the lease ends or an event is missing.
package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

const (
	attemptTimeout = 5 * time.Second
	roundTimeout   = time.Minute
	leaseSeconds   = 600
	key            = "ann/go"
)

type application struct {
	client  *clientv3.Client
	lease   clientv3.LeaseID
	events  clientv3.WatchChan
	seen    int64 // the watch has delivered all events up to this revision
	version int64 // of the key, in the last event
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

// follow reads the watch up to the revision. The watch is reopened if it ends, as after a restart or a compaction.
func (a *application) follow(ctx context.Context, revision int64) error {
	if a.events == nil {
		a.events = a.client.Watch(context.Background(), key, clientv3.WithRev(a.seen+1))
	}
	for a.seen < revision {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case response, isOpen := <-a.events:
			if !isOpen || response.Err() != nil {
				a.events, a.seen = nil, max(a.seen, response.CompactRevision-1)
				return fmt.Errorf("the watch has ended: %v", response.Err())
			}
			for _, event := range response.Events {
				if event.Kv.Version != a.version+1 {
					log.Fatalf("version %d follows version %d", event.Kv.Version, a.version)
				}
				a.seen, a.version = event.Kv.ModRevision, event.Kv.Version
			}
		}
	}
	return nil
}

func (a *application) lock(ctx context.Context) error {
	session, err := concurrency.NewSession(a.client, concurrency.WithLease(a.lease), concurrency.WithContext(ctx))
	if err != nil {
		return err
	}
	defer session.Orphan()
	mutex := concurrency.NewMutex(session, "ann/lock")
	if err := mutex.Lock(ctx); err != nil {
		return err
	}
	return mutex.Unlock(ctx)
}

func (a *application) attempt(value string) error {
	ctx, cancel := context.WithTimeout(context.Background(), attemptTimeout)
	defer cancel()
	if err := a.client.Sync(ctx); err != nil {
		return err
	}
	put, err := a.client.Put(ctx, key, value, clientv3.WithLease(a.lease))
	if err != nil {
		return err
	}
	got, err := a.client.Get(ctx, key)
	if err != nil {
		return err
	}
	if len(got.Kvs) != 1 || string(got.Kvs[0].Value) != value {
		return fmt.Errorf("read %v after writing %q", got.Kvs, value)
	}
	if _, err := a.client.KeepAliveOnce(ctx, a.lease); err != nil {
		return err
	}
	if err := a.follow(ctx, put.Header.Revision); err != nil {
		return err
	}
	return a.lock(ctx)
}

func main() {
	authorities := x509.NewCertPool()
	authorities.AppendCertsFromPEM(must(os.ReadFile(os.Args[1])))
	user, password, _ := strings.Cut(os.Args[2], ":")
	client := must(clientv3.New(clientv3.Config{
		Endpoints: os.Args[3:], Username: user, Password: password, TLS: &tls.Config{RootCAs: authorities}, DialTimeout: roundTimeout}))
	a := application{client: client, lease: must(client.Grant(context.Background(), leaseSeconds)).ID}
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		deadline := time.Now().Add(roundTimeout)
		for err := a.attempt(input.Text()); err != nil; err = a.attempt(input.Text()) {
			if time.Now().After(deadline) {
				log.Fatalf("%s: %v", input.Text(), err)
			}
			log.Printf("%s: retrying after: %v", input.Text(), err)
			time.Sleep(100 * time.Millisecond)
		}
		fmt.Println("ok")
	}
}
