// Matrix is the payment server of the fault matrix, on gin and GORM.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/onceward/onceward/clients/go"
	"github.com/onceward/onceward/clients/go/oncewardgin"
	"github.com/onceward/onceward/clients/go/oncewardgorm"
	"github.com/onceward/onceward/clients/go/oncewardhttp"
	"gorm.io/driver/postgres"
	"gorm.io/gorm"
)

type payment struct {
	ID    int64
	Ref   string
	Cents int
}

func (p payment) step(name string) error {
	response, err := http.Post(os.Getenv("MATRIX_URL")+"/step/"+name+"/"+p.Ref, "", nil)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("step %s: %s", name, response.Status)
	}
	return nil
}

func (p payment) write(tx *gorm.DB) (int64, error) {
	if err := p.step("before-write"); err != nil {
		return 0, err
	}
	if err := tx.Create(&p).Error; err != nil {
		return 0, err
	}
	return p.ID, p.step("after-write")
}

func (p payment) afterOnce(id int64, err error) (int64, error) {
	if err != nil {
		return 0, err
	}
	return id, p.step("after-once")
}

func (p payment) provider(method string) (id int64, found bool, err error) {
	request := must(http.NewRequest(method, os.Getenv("MATRIX_URL")+"/provider/"+p.Ref, nil))
	response, err := (&http.Client{Timeout: time.Second}).Do(request)
	if err != nil {
		return 0, false, err
	}
	defer response.Body.Close()
	if method == http.MethodGet && response.StatusCode == http.StatusNotFound {
		return 0, false, nil
	}
	if response.StatusCode != http.StatusOK {
		return 0, false, fmt.Errorf("provider: %s", response.Status)
	}
	err = json.NewDecoder(response.Body).Decode(&p)
	return p.ID, true, err
}

func endpoint(pay func(context.Context, payment) (int64, error)) gin.HandlerFunc {
	return func(c *gin.Context) {
		var p payment
		if c.BindJSON(&p) != nil {
			return
		}
		if id, err := pay(c.Request.Context(), p); err != nil {
			_ = c.AbortWithError(http.StatusInternalServerError, err)
		} else {
			c.JSON(http.StatusCreated, gin.H{"id": id})
		}
	}
}

func routes(client *onceward.Client, db *gorm.DB) http.Handler {
	r := gin.New()
	once := oncewardgin.IdempotencyKey(client, func(c *gin.Context) string { return c.GetHeader("X-User") },
		oncewardhttp.Required(), oncewardhttp.With(onceward.Repeatable()))
	r.POST("/payments", once, endpoint(func(ctx context.Context, p payment) (int64, error) {
		return p.afterOnce(oncewardgorm.InTx(ctx, onceward.AttemptFrom(ctx), db, p.write))
	}))
	r.POST("/nested", endpoint(func(ctx context.Context, p payment) (id int64, err error) {
		err = db.WithContext(ctx).Transaction(func(tx *gorm.DB) error {
			id, err = p.afterOnce(onceward.Once(ctx, client, "nested", p.Ref,
				func(ctx context.Context, attempt *onceward.Attempt) (int64, error) {
					return oncewardgorm.OnceIn(ctx, attempt, tx, p.write)
				}, onceward.Repeatable()))
			return err
		})
		return id, err
	}))
	r.POST("/provider", endpoint(func(ctx context.Context, p payment) (int64, error) {
		ask := func(context.Context, *onceward.Attempt) (int64, bool, error) { return p.provider(http.MethodGet) }
		return onceward.Once(ctx, client, "provider", p.Ref, func(context.Context, *onceward.Attempt) (int64, error) {
			id, _, err := p.provider(http.MethodPost)
			return id, err
		}, onceward.Ask(ask))
	}))
	r.POST("/control", endpoint(func(_ context.Context, p payment) (id int64, err error) {
		err = db.Transaction(func(tx *gorm.DB) error {
			id, err = p.write(tx)
			return err
		})
		return p.afterOnce(id, err)
	}))
	return r
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	gin.SetMode(gin.ReleaseMode)
	db := must(gorm.Open(postgres.Open(""))) // Configured by the PG* variables.
	must(db.DB()).SetMaxOpenConns(24)
	if err := db.Exec(onceward.Schema).Error; err != nil {
		log.Fatal(err)
	}
	client := must(onceward.Dial(context.Background()))
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	fmt.Println("listening", listener.Addr().(*net.TCPAddr).Port)
	log.Fatal(http.Serve(listener, routes(client, db)))
}
