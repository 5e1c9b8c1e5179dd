// Tests a user's permissions with etcd's Go client. Prints each outcome to stdout, and retries to stderr.
// usage: users CA ENDPOINT…
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"
)

var trusted = x509.NewCertPool()

func login(name, password string) (*clientv3.Client, error) {
	return clientv3.New(clientv3.Config{
		Endpoints: os.Args[2:], Username: name, Password: password, DialTimeout: 20 * time.Second,
		TLS: &tls.Config{RootCAs: trusted}, Logger: zap.NewNop(),
	})
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

// watched returns an accepted watch, or the refusal. An etcd member that has not applied the login yet refuses the
// token, and clientv3 retries only other calls.
func watched(within context.Context, client *clientv3.Client, key string) (clientv3.WatchChan, error) {
	for {
		events := client.Watch(within, key, clientv3.WithCreatedNotify())
		created := <-events
		if err := created.Err(); err == nil || !strings.HasSuffix(err.Error(), rpctypes.ErrInvalidAuthToken.Error()) {
			return events, created.Err()
		}
		fmt.Fprintln(os.Stderr, "watch", key, created.Err())
	}
}

func main() {
	authority, err := os.ReadFile(os.Args[1])
	must(err)
	trusted.AppendCertsFromPEM(authority)
	within, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	_, err = login("pat", "wrong")
	fmt.Println("wrong password:", err)
	_, err = login("nobody", "pw")
	fmt.Println("no such user:", err)
	root, err := login("root", "rootpw")
	must(err)
	pat, err := login("pat", "pw")
	must(err)

	_, err = pat.Put(within, "/service/a", "1")
	fmt.Println("put:", err)
	_, err = pat.Put(within, "/other", "1")
	fmt.Println("put elsewhere:", err)
	_, err = pat.Get(within, "", clientv3.WithPrefix())
	fmt.Println("everything:", err)
	txn, err := pat.Txn(within).If(clientv3.Compare(clientv3.Value("/service/a"), "=", "1")).
		Then(clientv3.OpPut("/service/a", "2"), clientv3.OpGet("/service/a")).Commit()
	must(err)
	fmt.Println("transaction:", txn.Succeeded, string(txn.Responses[1].GetResponseRange().Kvs[0].Value))
	_, err = pat.Txn(within).Then(clientv3.OpTxn(nil, []clientv3.Op{clientv3.OpGet("/other")}, nil)).Commit()
	fmt.Println("a transaction within one:", err)
	_, err = pat.UserList(within)
	fmt.Println("users:", err)

	// A change of permissions outdates the client's token, and the client gets a new token by itself.
	_, err = root.RoleGrantPermission(within, "pat", "/more", "/more0", clientv3.PermissionType(clientv3.PermReadWrite))
	must(err)
	_, err = pat.Put(within, "/more", "1")
	fmt.Println("put what was granted:", err)
	_, err = root.UserChangePassword(within, "pat", "pw2")
	must(err)
	again, err := login("pat", "pw2")
	must(err)
	_, err = again.Get(within, "/more")
	fmt.Println("the new password:", err)

	watch, err := watched(within, again, "/service/w")
	must(err)
	_, err = watched(within, again, "/other")
	fmt.Println("watch elsewhere:", err)
	_, err = again.Put(within, "/service/w", "seen")
	must(err)
	fmt.Println("watch:", string((<-watch).Events[0].Kv.Value))

	session, err := concurrency.NewSession(again, concurrency.WithTTL(10))
	must(err)
	mutex := concurrency.NewMutex(session, "/service/lock")
	must(mutex.Lock(within))
	fmt.Println("locked")
	must(mutex.Unlock(within))
	election := concurrency.NewElection(session, "/service/leader")
	must(election.Campaign(within, "me"))
	leader, err := election.Leader(within)
	must(err)
	fmt.Println("leads:", string(leader.Kvs[0].Value))
	must(session.Close())
	left, err := again.Get(within, "/service/leader", clientv3.WithPrefix())
	must(err)
	fmt.Println("after the session:", left.Count)
}
