// Command demo demonstrates a cluster. Three local nodes copy Go's source tree to an S3 server, a
// fourth node joins, the leader is killed, an independent client verifies the result, and the
// cluster's email is shown. It is run by make demo.
//
// With -serve, it runs only its S3 server and its mail server, for docs/getting-started.md.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// lasts is the duration of the copy at its bandwidth limit. The demo takes longer, because the
// killed leader keeps its share of the bandwidth until its lease expires.
const lasts = 15 * time.Second

// anyPort is the address of a free port on the loopback interface.
const anyPort = "127.0.0.1:0"

func main() {
	binary := flag.String("brigade", "bin/brigade", "path of the brigade binary")
	out := flag.String("out", "demo-out", "output directory, which is emptied first")
	serveOnly := flag.Bool("serve", false, "run only the S3 server and the mail server, and print each email")
	s3Address := flag.String("s3", "127.0.0.1:7070", "address of the S3 server for -serve")
	smtpAddress := flag.String("smtp", "127.0.0.1:7025", "address of the mail server for -serve")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	var err error
	if *serveOnly {
		err = serve(ctx, *s3Address, *smtpAddress)
	} else {
		err = run(ctx, *binary, *out)
	}
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "demo:", err)
		os.Exit(1)
	}
}

// run prepares the source and the destination, runs the demo, and stops everything it started.
func run(ctx context.Context, binary, out string) (err error) {
	source, err := goSource(ctx)
	if err != nil {
		return err
	}
	if binary, err = filepath.Abs(binary); err != nil {
		return err
	}
	if out, err = filepath.Abs(out); err != nil {
		return err
	}
	if err := emptyFolder(out); err != nil {
		return err
	}
	server, err := serveS3(anyPort, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, server.http.Close()) }()
	files, err := readTree(source)
	if err != nil {
		return err
	}
	d := &demo{binary: binary, out: out, source: source, files: files, server: server, began: time.Now()}
	if d.mail, err = serveMail(anyPort, d.receive); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, d.mail.smtp.Close()) }()
	defer d.stopAll()
	return d.tell(ctx)
}

// goSource returns the source directory of the Go standard library. It resolves symbolic links,
// which Debian uses here.
func goSource(ctx context.Context) (string, error) {
	root, err := exec.CommandContext(ctx, "go", "env", "GOROOT").Output()
	if err != nil {
		return "", fmt.Errorf("go env GOROOT: %w", err)
	}
	path, err := filepath.EvalSymlinks(filepath.Join(strings.TrimSpace(string(root)), "src"))
	if err != nil {
		return "", fmt.Errorf("find Go's source tree: %w", err)
	}
	return path, nil
}

// mark is the name of a file that identifies the demo's output directory. The demo never empties a
// directory without it.
const mark = "made-by-make-demo"

func emptyFolder(path string) error {
	entries, err := os.ReadDir(path)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	if len(entries) > 0 {
		if _, err := os.Stat(filepath.Join(path, mark)); err != nil {
			return fmt.Errorf("%s is not empty and was not created by this demo; move it or choose another -out", path)
		}
		if err := os.RemoveAll(path); err != nil {
			return err
		}
	}
	if err := os.MkdirAll(path, 0o755); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(path, mark), nil, 0o644)
}
