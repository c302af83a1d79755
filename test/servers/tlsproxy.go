package servers

import (
	"fmt"
	"strings"
	"testing"
)

// StartTLSProxy starts nginx as a reverse proxy with TLS for the nodes of one S3 server, which must
// have http:// URLs. It returns the proxy's URL. As in most installations, nginx keeps the Host
// header, buffers nothing, and replaces the Server header.
func StartTLSProxy(t testing.TB, certFile, keyFile string, upstreamURLs ...string) string {
	t.Helper()
	nginx := FindNginx(t)
	s := newSite(t)
	var upstreams strings.Builder
	for _, url := range upstreamURLs {
		fmt.Fprintf(&upstreams, "server %s; ", strings.TrimPrefix(url, "http://"))
	}
	conf := s.write("nginx.conf", `daemon off; master_process off; pid pid; error_log stderr warn;
events { worker_connections 1024; }
http {
  access_log off;
  client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
  upstream s3 { %s}
  server {
    listen %s ssl;
    ssl_certificate %q;
    ssl_certificate_key %q;
    ignore_invalid_headers off;
    client_max_body_size 0;
    proxy_buffering off;
    proxy_request_buffering off;
    location = /_healthy { return 200 ok; }
    location / {
      proxy_http_version 1.1;
      proxy_set_header Host $http_host;
      proxy_set_header X-Forwarded-Proto $scheme;
      proxy_pass http://s3;
    }
  }
}
`, &upstreams, s.address(), certFile, keyFile)
	s.start(nil, nginx, "-p", s.Dir, "-c", conf, "-e", "stderr")
	url := "https://" + s.address()
	if err := s.process.waitHealthy(url + "/_healthy"); err != nil {
		t.Fatalf("start nginx: %v", err)
	}
	return url
}
