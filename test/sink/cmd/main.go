// Command sink runs the server of package sink until it is interrupted. It prints the server's URL
// on the first line.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/bucketbrigade/brigade/test/sink"
)

func main() {
	addr := flag.String("addr", "127.0.0.1:0", "address to listen on")
	latency := flag.Duration("latency", 0, "delay before each response")
	keep := flag.Int64("keep", 0, "maximum bytes of content to keep for reads")
	order := flag.String("order", "bytes", "order of listings: bytes, utf16, nocase or shuffled")
	md5Only := flag.Bool("md5-only", false, "ignore all checksums other than MD5")
	minio := flag.Bool("minio", false, "list tags and metadata as MinIO does")
	flag.Parse()
	opts := sink.Options{Latency: *latency, Keep: *keep, Order: sink.OrderNamed(*order), MD5Only: *md5Only, MinIO: *minio}
	if err := run(*addr, opts); err != nil {
		fmt.Fprintln(os.Stderr, "sink:", err)
		os.Exit(1)
	}
}

func run(addr string, opts sink.Options) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return fmt.Errorf("listen: %w", err)
	}
	server := &http.Server{Handler: sink.New(opts), ReadHeaderTimeout: time.Minute}
	ended := make(chan error, 1)
	go func() { ended <- server.Serve(l) }()
	fmt.Printf("http://%s\n", l.Addr())
	select {
	case err := <-ended:
		return fmt.Errorf("serve: %w", err)
	case <-ctx.Done():
	}
	if err := server.Close(); err != nil {
		return fmt.Errorf("close: %w", err)
	}
	if err := <-ended; !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serve: %w", err)
	}
	return nil
}
