package silence

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"
)

// slowReader returns one byte after each pause.
type slowReader time.Duration

func (r slowReader) Read([]byte) (int, error) {
	time.Sleep(time.Duration(r))
	return 1, nil
}

func readSlowly(r io.Reader, pause time.Duration) {
	for range 5 {
		time.Sleep(pause)
		r.Read(make([]byte, 1))
	}
}

// pauses holds the delays of each party to a request.
type pauses struct{ source, upload, response, download, consumer time.Duration }

func (p pauses) RoundTrip(req *http.Request) (*http.Response, error) {
	readSlowly(req.Body, p.upload)
	time.Sleep(p.response)
	return &http.Response{ContentLength: -1, Body: io.NopCloser(slowReader(p.download))}, nil
}

func TestOnlyASilentServerIsReported(t *testing.T) {
	const short, long = Threshold - time.Second, Threshold + time.Second
	for p, want := range map[pauses]int{
		{upload: short, response: short, download: short}: 0,
		{source: long, consumer: long}:                    0,
		{upload: long}:                                    1,
		{response: long}:                                  1,
		{download: long}:                                  1,
	} {
		synctest.Test(t, func(t *testing.T) {
			var reported []string
			m := New(func(server string) { reported = append(reported, server) })
			req := httptest.NewRequest(http.MethodPut, "http://store.invalid/key", slowReader(p.source))
			req.ContentLength = 1 << 20
			resp, _ := m.Trace(p, req)
			readSlowly(resp.Body, p.consumer)
			time.Sleep(time.Minute)
			m.Stop()
			if len(reported) != want {
				t.Errorf("with %+v, reported %q, want %d reports", p, reported, want)
			}
		})
	}
}
