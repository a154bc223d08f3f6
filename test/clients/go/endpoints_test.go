package client_test

import (
	"context"
	"net/http"
	"testing"

	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/labstack/echo/v4"
	"github.com/onceward/onceward/clients/go"
	"github.com/onceward/onceward/clients/go/oncewardecho"
	"github.com/onceward/onceward/clients/go/oncewardgin"
	"github.com/onceward/onceward/clients/go/oncewardgorm"
	"github.com/onceward/onceward/clients/go/oncewardhttp"
	"github.com/onceward/onceward/clients/go/oncewardpgx"
	"gorm.io/gorm"
)

// The README shows these two endpoints; program.ci.test.ts checks that it does.

type Payment struct {
	ID  uint
	Ref string
}

func ginEndpoint(client *onceward.Client, db *gorm.DB) http.Handler {
	r, auth := gin.New(), func(c *gin.Context) { c.Set("user", c.GetHeader("User")) }
	once := oncewardgin.IdempotencyKey(client, func(c *gin.Context) string { return c.GetString("user") },
		oncewardhttp.Required(), oncewardhttp.With(onceward.Repeatable(), onceward.RetryWindow(0)))
	r.POST("/orders/:ref/pay", auth, once, func(c *gin.Context) {
		payment := &Payment{Ref: c.Param("ref")}
		paid, err := oncewardgorm.InTx(c.Request.Context(), oncewardgin.Attempt(c), db,
			func(tx *gorm.DB) (*Payment, error) { return payment, tx.Create(payment).Error })
		if err != nil {
			c.AbortWithError(http.StatusInternalServerError, err)
			return
		}
		c.JSON(http.StatusCreated, paid)
	})
	return r
}

func echoEndpoint(client *onceward.Client, pool *pgxpool.Pool) http.Handler {
	e := echo.New()
	auth := func(next echo.HandlerFunc) echo.HandlerFunc {
		return func(c echo.Context) error {
			c.Set("user", c.Request().Header.Get("User"))
			return next(c)
		}
	}
	e.POST("/orders/:ref/pay", func(c echo.Context) error {
		paid, err := oncewardpgx.InTx(c.Request().Context(), oncewardecho.Attempt(c), pool,
			func(ctx context.Context, tx pgx.Tx) (Payment, error) {
				rows, _ := tx.Query(ctx, `INSERT INTO payments (ref) VALUES ($1) RETURNING id, ref`, c.Param("ref"))
				return pgx.CollectOneRow(rows, pgx.RowToStructByName[Payment])
			})
		if err != nil {
			return err
		}
		return c.JSON(http.StatusCreated, paid)
	}, auth, oncewardecho.IdempotencyKey(client, func(c echo.Context) string { return c.Get("user").(string) },
		oncewardhttp.Required(), oncewardhttp.With(onceward.Repeatable(), onceward.RetryWindow(0))))
	return e
}

func TestTheDocumentedEndpointsPayOnce(t *testing.T) {
	expectNoWarning(t)
	for name, endpoint := range map[string]func(*onceward.Client, ledger) http.Handler{
		"gin":  func(client *onceward.Client, l ledger) http.Handler { return ginEndpoint(client, l.gorm(false)) },
		"echo": func(client *onceward.Client, _ ledger) http.Handler { return echoEndpoint(client, openPool(t)) },
	} {
		l := postgresLedger(t)
		l.ref += name
		s, path := serve(t, endpoint(dial(t), l)), "/orders/"+l.ref+"/pay"
		need(l.Exec(`ALTER TABLE payments ADD CONSTRAINT broken CHECK (false) NOT VALID`))
		expect(t, s.send(t, path), "500 ")
		need(l.Exec(`ALTER TABLE payments DROP CONSTRAINT broken`))
		first := s.send(t, path)
		expect(t, first, `201 {"ID":`)
		equal(t, s.send(t, path), first)
		equal(t, l.rows(), 1)
		s.post(t, path, "another user", keyOf(t)+path, "")
		equal(t, l.rows(), 2)
	}
}
