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
	client, server, err := connect()
	if err != nil {
		log.Fatal(err)
	}
	if os.Args[1] == "work" {
		log.Fatal(server.Run(asynq.HandlerFunc(func(_ context.Context, task *asynq.Task) error {
			fmt.Println(string(task.Payload()))
			return nil
		})))
	}
	for names := bufio.NewScanner(os.Stdin); names.Scan(); {
		for {
			if _, err := client.Enqueue(asynq.NewTask("print", names.Bytes())); err == nil {
				break
			}
		}
		fmt.Println(names.Text())
	}
}
