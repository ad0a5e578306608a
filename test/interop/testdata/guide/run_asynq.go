// Usage: run_asynq produce|work
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"

	"github.com/hibiken/asynq"
)

func main() {
	redis, err := asynq.ParseRedisURI(os.Getenv("REDIS_URL"))
	if err != nil {
		log.Fatal(err)
	}
	if os.Args[1] == "work" {
		server := asynq.NewServer(redis, asynq.Config{})
		log.Fatal(server.Run(asynq.HandlerFunc(func(_ context.Context, task *asynq.Task) error {
			fmt.Println(string(task.Payload()))
			return nil
		})))
	}
	client := asynq.NewClient(redis)
	for names := bufio.NewScanner(os.Stdin); names.Scan(); {
		if _, err := client.Enqueue(asynq.NewTask("print", names.Bytes())); err != nil {
			log.Fatal(err)
		}
	}
}
