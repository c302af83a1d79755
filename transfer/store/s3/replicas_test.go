package s3

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// standby is a server with the keys in/a, in/b+ and in/c, one on each page. Its documents have the
// form in which MinIO RELEASE.2025-01-20T14-49-07Z returns them; test/feeds has the tests with that
// server.
type standby struct {
	software          string
	versioning, rules string // "denied" refuses the request
	status            string // the X-Amz-Replication-Status of in/b+
	requests          int
}

// versionPages holds the pages of a version listing by their key marker. The first page ends
// between the delete marker of in/d and its replica, and the history of in/e fills a page.
var versionPages = map[string]string{
	"": versionPage(true, "<Version><Key>in/a</Key></Version><DeleteMarker><Key>in/d</Key></DeleteMarker>"),
	"in/a": versionPage(true, "<DeleteMarker><Key>in/d</Key></DeleteMarker>"+replicaVersion+
		"<Version><Key>in/e</Key></Version>"),
	"in/d": versionPage(true, "<Version><Key>in/e</Key></Version><Version><Key>in/e</Key></Version>"),
	"in/e": versionPage(false, ""),
}

const replicaVersion = "<Version><Key>in/d</Key>" +
	"<UserMetadata><X-Amz-Replication-Status>REPLICA</X-Amz-Replication-Status></UserMetadata></Version>"

func versionPage(truncated bool, entries string) string {
	return fmt.Sprintf("<ListVersionsResult><IsTruncated>%t</IsTruncated>%s</ListVersionsResult>", truncated, entries)
}

func (s *standby) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.requests++
	w.Header().Set("Server", s.software)
	setting := func(root, content string) {
		if content == "denied" {
			refuse(w, http.StatusForbidden, "AccessDenied", "Access Denied.")
			return
		}
		fmt.Fprintf(w, "<%s>%s</%[1]s>", root, content)
	}
	query := r.URL.Query()
	switch {
	case query.Has("versioning"):
		setting("VersioningConfiguration", s.versioning)
	case query.Has("replication"):
		setting("ReplicationConfiguration", s.rules)
	case query.Has("versions"):
		io.WriteString(w, versionPages[query.Get("key-marker")])
	default:
		key, headers := map[string]string{"": "in/a", "in/a": "in/b%2B", "in/b+": "in/c"}[query.Get("start-after")], ""
		if key == "in/b%2B" && query.Has("metadata") {
			headers = "<X-Amz-Replication-Status>" + s.status + "</X-Amz-Replication-Status>"
		}
		io.WriteString(w, listing(fmt.Sprintf("<EncodingType>url</EncodingType><IsTruncated>%t</IsTruncated>"+
			"<NextContinuationToken>t</NextContinuationToken><Contents><Key>%s</Key><Size>1</Size>"+
			"<LastModified>2026-01-02T03:04:05.678Z</LastModified><UserMetadata>%s</UserMetadata></Contents>", key != "in/c", key, headers)))
	}
}

func TestSearchReplicas(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*standby, *ReplicaQuery)
		want   string
	}{
		"standby":          {func(*standby, *ReplicaQuery) {}, `replica "b+", next "", 5 requests`},
		"primary":          {func(s *standby, _ *ReplicaQuery) { s.status = "COMPLETED" }, `replica "", next "", 5 requests`},
		"no versioning":    {func(s *standby, _ *ReplicaQuery) { s.versioning = "" }, "impossible, 1 requests"},
		"other software":   {func(s *standby, _ *ReplicaQuery) { s.software = "Ceph" }, "impossible, 1 requests"},
		"unknown software": {func(s *standby, _ *ReplicaQuery) { s.software = "nginx" }, `replica "b+", next "", 5 requests`},
		"site":             {func(s *standby, _ *ReplicaQuery) { s.rules = "<Rule><ID>site-repl-1</ID></Rule>" }, "site, 2 requests"},
		"denied settings": {
			func(s *standby, _ *ReplicaQuery) { s.versioning, s.rules = "denied", "denied" }, `replica "b+", next "", 5 requests`,
		},
		"first page": {func(_ *standby, q *ReplicaQuery) { *q = ReplicaQuery{Pages: 1} }, `replica "", next "a", 1 requests`},
		"next page":  {func(_ *standby, q *ReplicaQuery) { *q = ReplicaQuery{After: "a", Pages: 1} }, `replica "b+", next "b+", 1 requests`},
		"versions":   {func(_ *standby, q *ReplicaQuery) { q.Versions = true }, `replica "d", next "", 6 requests`},
		"excluded": {
			func(_ *standby, q *ReplicaQuery) {
				q.Ignores = func(key string) bool { return strings.HasPrefix(key, "b") }
			},
			`replica "", next "", 5 requests`,
		},
	} {
		s := &standby{
			software: store.SoftwareMinIO, versioning: "<Status>Enabled</Status>", rules: "<Rule><ID>backup</ID></Rule>", status: "REPLICA",
		}
		q := ReplicaQuery{Settings: true, Pages: 9}
		c.change(s, &q)
		server := httptest.NewServer(s)
		found, err := SearchReplicas(t.Context(), fakeConfig(server.URL, "in/"), q)
		server.Close()
		got := fmt.Sprintf("replica %q, next %q", found.Replica, found.Next)
		if found.Impossible {
			got = "impossible"
		} else if found.Site {
			got = "site"
		}
		if got += fmt.Sprintf(", %d requests", s.requests); got != c.want || err != nil {
			t.Errorf("%s: SearchReplicas() = %s, error %v; want %s", name, got, err, c.want)
		}
	}
}
