// Command outbox runs the GORM block of docs/reference/outbox-orms.md. See Writer in test/clients/orms/writers.ts.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"gorm.io/driver/postgres"
	"gorm.io/gorm"
	"gorm.io/gorm/clause"
	"gorm.io/gorm/logger"
)

type Wallet struct {
	ID      string
	Balance int64
}

type OutboxEvent struct {
	ID          int64
	Topic, Body string `gorm:"not null"`
	Stream      string
	NotBefore   *time.Time
}

func (OutboxEvent) TableName() string { return "events.outbox" }

func deposit(db *gorm.DB, id string, cents int64, note string) error {
	return db.Transaction(func(tx *gorm.DB) error {
		var wallet Wallet
		if err := tx.Clauses(clause.Locking{Strength: "UPDATE"}).Take(&wallet, "id = ?", id).Error; err != nil {
			return err
		}
		wallet.Balance += cents
		if err := tx.Save(&wallet).Error; err != nil {
			return err
		}
		body, err := json.Marshal(map[string]any{"balance": wallet.Balance, "note": note, "wallet": id})
		if err != nil {
			return err
		}
		return tx.Create(&OutboxEvent{Topic: "wallets", Stream: id, Body: string(body)}).Error
	})
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	db := must(gorm.Open(postgres.Open(""), &gorm.Config{Logger: logger.Discard}))
	must(db.DB()).SetMaxOpenConns(8)
	if os.Getenv("MIGRATE") != "" {
		if err := db.AutoMigrate(&OutboxEvent{}); err != nil {
			fmt.Println("failed:", err)
		}
	}
	var writers sync.WaitGroup
	for line := range strings.SplitSeq(string(must(os.ReadFile(os.Args[1]))), "\n") {
		fields := strings.Split(line, "\t")
		writers.Go(func() {
			if err := deposit(db, fields[0], must(strconv.ParseInt(fields[1], 10, 64)), fields[2]); err != nil {
				fmt.Println("failed:", err)
			}
		})
	}
	writers.Wait()
}
