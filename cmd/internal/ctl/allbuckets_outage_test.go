//go:build integration

package ctl_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/fakes/fakehttp"
	"github.com/bucketbrigade/brigade/test/sink"
)

func TestUnavailableBucketDoesNotStopTheOthers(t *testing.T) {
	const broken, others = "syn100-1", 30
	regions := map[string]string{broken: "us-east-1"}
	for i := range others {
		regions[fmt.Sprint("syn2-", 50_000+i)] = "us-east-1"
	}
	from := fakehttp.Start(t, regionalSink(sink.New(sink.Options{}), regions))
	destination := sink.New(sink.Options{})
	var down atomic.Bool
	to := fakehttp.Start(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/"+broken) && (r.Method == http.MethodPut || down.Load()) {
			down.Store(true)
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		r.URL.Path = strings.Replace(r.URL.Path, "/syn", "/copy", 1) // Synthetic buckets are read-only.
		destination.ServeHTTP(w, r)
	}))
	// Without the option endpoint, each bucket has its own circuit breaker, as it does at Amazon.
	t.Setenv("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", "false")
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("AWS_ENDPOINT_URL_S3", to)
	b := treetest.NewBench(t)
	for _, side := range []string{"SRC", "DST"} {
		b.Env["BRIGADE_"+side+"_ACCESS_KEY"], b.Env["BRIGADE_"+side+"_SECRET_KEY"] = "key", "secret"
	}
	// At this bandwidth, the other buckets take longer than --patience.
	b.Run(exitcode.Fatal, "copy", "s3://?endpoint="+from, "s3://?region=us-east-1", "--all-buckets", "--create-bucket=false",
		"--bandwidth", "500K", "--patience", "3s")
	if n := destination.Stats().Objects; n != 2*others {
		t.Errorf("%d objects were copied, want all %d of the other buckets", n, 2*others)
	}
}
