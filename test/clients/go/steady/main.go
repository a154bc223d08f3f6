// Steady is the Go caller of test/network/callers.ts, which describes its input and output.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/onceward/onceward/clients/go"
)

func main() {
	clients := map[string]*onceward.Client{}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		address, key, _ := strings.Cut(lines.Text(), " ")
		if clients[address] == nil {
			client, err := onceward.Dial(context.Background(), onceward.Address(address))
			if err != nil {
				log.Fatal(err)
			}
			clients[address] = client
		}
		go charge(clients[address], key)
	}
}

func charge(client *onceward.Client, key string) {
	effect := func(context.Context, *onceward.Attempt) (string, error) {
		fmt.Println("ran", key)
		time.Sleep(1500 * time.Millisecond)
		return key, nil
	}
	if _, err := onceward.Once(context.Background(), client, "charge", key, effect); err != nil {
		fmt.Printf("failed %s %q\n", key, err)
		return
	}
	fmt.Println("ok", key)
}
