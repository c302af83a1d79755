//go:build linux

package main

import (
	"context"
	"fmt"
	"iter"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/bucketbrigade/brigade/test/ports"
	"github.com/bucketbrigade/brigade/tools/bench/bare"
)

const (
	webHosts = 200
	// Every slowHostEvery-th host responds slowHostFactor times as slowly as the others.
	slowHostEvery, slowHostFactor = 10, 10
	// A dead link follows every liveLinks objects, so 5% of the links are dead.
	liveLinks = 19
	// echoModule delays the responses. Debian's package is libnginx-mod-http-echo.
	echoModule = "/usr/lib/nginx/modules/ngx_http_echo_module.so"
)

// webAddress returns the loopback address of host i.
func webAddress(i int, port string) string { return fmt.Sprintf("127.0.1.%d:%s", i+1, port) }

// startWeb starts nginx on a dataset. The Endpoint of the result is the port of all hosts.
func startWeb(ctx context.Context, w workload, d *dataset) (*store, error) {
	address, err := ports.Address()
	if err != nil {
		return nil, err
	}
	_, port, _ := strings.Cut(address, ":")
	dir := d.dir + "-nginx"
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	if err := os.WriteFile(filepath.Join(dir, "nginx.conf"), []byte(webConfig(w, d.dir, port)), 0o600); err != nil {
		return nil, err
	}
	server, err := startDaemon(exec.Command("nginx", "-p", dir, "-c", "nginx.conf", "-e", "stderr"))
	if err != nil {
		return nil, err
	}
	err = poll(ctx, startTimeout, func() error {
		conn, err := net.Dial("tcp", webAddress(0, port))
		if err != nil {
			return err
		}
		return conn.Close()
	})
	if err != nil {
		server.kill()
		return nil, fmt.Errorf("start nginx: %w\n%s", err, server.output)
	}
	return &store{Location: bare.Location{Endpoint: port}, close: func() error {
		server.kill()
		return nil
	}}, nil
}

func webConfig(w workload, root, port string) string {
	var c strings.Builder
	fmt.Fprintf(&c, "load_module %s; daemon off; master_process off; pid nginx.pid;\n", echoModule)
	c.WriteString("events { worker_connections 4096; }\nhttp { access_log off; log_not_found off; sendfile on;\n")
	for _, kind := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
		fmt.Fprintf(&c, "%s_temp_path %[1]s;\n", kind)
	}
	for i := range webHosts {
		delay := w.latency
		if i%slowHostEvery == 0 {
			delay *= slowHostFactor
		}
		fmt.Fprintf(&c, "server { listen %s; location / { echo_sleep %.3f; echo_exec @file; } location @file { root %s; } }\n",
			webAddress(i, port), delay.Seconds(), root)
	}
	return c.String() + "}\n"
}

// webURLs yields the URLs of a dataset, sorted by host, with their keys.
func webURLs(s *store, d *dataset) iter.Seq2[string, string] {
	return func(yield func(url, key string) bool) {
		for i, o := range d.objects {
			site := "http://" + webAddress(i*webHosts/len(d.objects), s.Endpoint) + "/"
			if !yield(site+o.Key, o.Key) {
				return
			}
			if dead := o.Key + "-dead"; i%liveLinks == 0 && !yield(site+dead, dead) {
				return
			}
		}
	}
}
