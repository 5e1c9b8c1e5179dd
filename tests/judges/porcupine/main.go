// Records the history of etcd's Go client on a new cluster, and lets Porcupine check that the history is linearizable.
//
// tests/robustness/robustness.py injects the faults. It waits for the line "begins at", and writes a line when the faults are over.
// The program then prints a report in JSON. The exit status is 2 if the cluster does not serve, and 3 if the history is not linearizable.
package main

import (
	"bufio"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/anishathalye/porcupine"
)

const (
	clientsPerMember = 3
	calmRequests     = 40 // of each client, before and after the faults
	timeout          = time.Minute
)

var (
	endpoints    = flag.String("endpoints", "", "client addresses of the members, separated by commas")
	seed         = flag.Uint64("seed", 1, "seed of the requests")
	picture      = flag.String("picture", "history.html", "where Porcupine draws a history that is not linearizable")
	serializable = flag.Bool("serializable", false, "use serializable reads, which must make the check fail")
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func inParallel(clients []*client, work func(*client)) {
	var running sync.WaitGroup
	for _, c := range clients {
		running.Go(func() { work(c) })
	}
	running.Wait()
}

func requireService(c *client) {
	if !c.complete(calmRequests) {
		fmt.Printf("%s does not serve, although there are no faults\n", c.connection.Endpoints()[0])
		os.Exit(2)
	}
}

func check(clients []*client, account *witness) {
	var answered, lostWrites []porcupine.Operation
	loggedBytes := 0
	for _, c := range clients {
		answered, lostWrites = append(answered, c.answered...), append(lostWrites, c.lostWrites...)
		loggedBytes += c.loggedBytes
	}
	effective := account.effective(answered, lostWrites)
	history := append(answered, effective...)
	result := porcupine.CheckOperationsTimeout(model, history, 2*timeout)
	json.NewEncoder(os.Stdout).Encode(map[string]any{"result": result, "answered": len(answered), "lost_writes": len(lostWrites),
		"effective_lost_writes": len(effective), "logged_bytes": loggedBytes, "witnessed_revision": account.revision()})
	switch result {
	case porcupine.Illegal:
		_, details := porcupine.CheckOperationsVerbose(model, history, timeout)
		if err := porcupine.VisualizePath(model, details, *picture); err != nil {
			log.Print(err)
		}
		os.Exit(3)
	case porcupine.Unknown:
		log.Fatal("Porcupine has not finished in time")
	}
}

func main() {
	flag.Parse()
	members := strings.Split(*endpoints, ",")
	clients := make([]*client, clientsPerMember*len(members))
	for i := range clients {
		clients[i] = &client{id: i, connection: connect(members[i%len(members)]), random: rand.New(rand.NewPCG(*seed, uint64(i)))}
	}
	account := &witness{connection: connect(members...)}
	go account.watch()
	go account.compact()
	inParallel(clients, requireService)

	fmt.Println("begins at", now())
	var areFaultsOver atomic.Bool
	go func() {
		must(bufio.NewReader(os.Stdin).ReadString('\n'))
		areFaultsOver.Store(true)
	}()
	inParallel(clients, func(c *client) {
		for !areFaultsOver.Load() {
			c.step()
		}
		requireService(c)
	})
	check(clients, account)
}
