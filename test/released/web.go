package released

import (
	"net/http"
)

// WebHost serves the objects of Buckets as plain URLs, to requests that have WebToken.
const WebHost = "web.example.test"

// WebToken is the value that WebHost requires in the header X-Token.
const WebToken = "not-a-secret-5"

// LinkTable is the URL list of the recorded job "links". Its source bucket lacks the object "dead".
const LinkTable = "url,key\n" +
	"http://" + WebHost + "/links-old/a,first\n" +
	"http://" + WebHost + "/links-old/dead,second\n" +
	"http://" + WebHost + "/links-old/c,third\n"

// serveWeb serves a request for WebHost.
func (b *Buckets) serveWeb(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("X-Token") != WebToken {
		w.WriteHeader(http.StatusForbidden)
		return
	}
	r.Header.Set("Authorization", "AWS4-HMAC-SHA256 unverified")
	b.sink.ServeHTTP(w, r)
}

// LinksArgs returns the source, the destination and the ID of the job "links". Its list is at a URL,
// because a job would store the path of a file. The variable WEB_TOKEN must hold WebToken.
func (b *Buckets) LinksArgs() []string {
	const list = "urllist:http://" + WebHost + "/links-old/links.csv?header.X-Token=env:WEB_TOKEN&auth_host=" + WebHost
	_, to := b.Ends("links")
	return []string{list, to.URL(""), "--id", "links", "--yes"}
}
