// Uses a queue through the recipe of etcd's Go client. usage: queue_client ENDPOINTS NAME [VALUE...]
// The program pushes the values. Without values, the program prints the values of the queue forever.
package main

import (
	"fmt"
	"log"
	"os"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
	recipe "go.etcd.io/etcd/client/v3/experimental/recipes"
)

func main() {
	client, err := clientv3.New(clientv3.Config{Endpoints: strings.Split(os.Args[1], ",")})
	if err != nil {
		log.Fatal(err)
	}
	queue := recipe.NewQueue(client, os.Args[2])
	for _, value := range os.Args[3:] {
		if err := queue.Enqueue(value); err != nil {
			log.Fatal(err)
		}
	}
	for len(os.Args) == 3 {
		value, err := queue.Dequeue()
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(value)
	}
}
