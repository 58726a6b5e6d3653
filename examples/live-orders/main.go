// Command live-orders runs the service of service.go, beside a playground with the job of orders.sql.
// Start it in the root of the repository:
//
//	go run ./examples/live-orders
package main

import (
	"context"
	"embed"
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weirstream/weir"
)

const maxRequestBytes = 4 << 10

//go:embed index.html
var page embed.FS

func main() {
	port := flag.String("port", "8080", "port of the shop")
	brokerPort := flag.String("broker-port", "19092", "port of the embedded broker")
	weirPort := flag.String("weir-port", "8470", "port of Weir's web page and HTTP API")
	flag.Parse()

	ctx, stop := context.WithCancel(context.Background())
	go func() {
		defer stop()
		err := serve("127.0.0.1:"+*port, "127.0.0.1:"+*brokerPort, "http://127.0.0.1:"+*weirPort)
		fmt.Fprintln(os.Stderr, "the shop has failed:", err)
	}()

	status := weir.Run(ctx, []string{
		"playground", "examples/live-orders/orders.sql", "--rate=0", "--port", *brokerPort, "--web-port", *weirPort,
	}, os.Stdout, os.Stderr)
	// Only a failure of the shop cancels ctx.
	if ctx.Err() != nil {
		status = 1
	}
	os.Exit(status)
}

// serve runs the shop until it fails.
func serve(listen, broker, weirURL string) error {
	kafka, err := kgo.NewClient(kgo.SeedBrokers(broker))
	if err != nil {
		return err
	}
	defer kafka.Close()
	s := shop{kafka, weir.NewView[json.RawMessage]("totals", weir.ViewOptions{URL: weirURL})}

	mux := http.NewServeMux()
	mux.Handle("GET /", http.FileServerFS(page))
	mux.HandleFunc("POST /orders", s.order)
	mux.HandleFunc("GET /totals", s.list)
	handler := http.NewCrossOriginProtection().Handler(http.MaxBytesHandler(mux, maxRequestBytes))

	fmt.Printf("shop      http://%s/\n", listen)
	server := http.Server{Addr: listen, Handler: handler, ReadHeaderTimeout: 5 * time.Second}
	return server.ListenAndServe()
}
