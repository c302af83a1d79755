package main

import (
	"strings"
	"testing"
	"time"
)

const events = `{"Action":"start","Package":"p/a"}
{"Action":"start","Package":"p/b"}
{"Action":"run","Package":"p/a","Test":"TestGood"}
{"Action":"output","Package":"p/a","Test":"TestGood","Output":"=== RUN   TestGood\n"}
{"Action":"output","Package":"p/b","Test":"TestBad","Output":"=== RUN   TestBad\n"}
{"Action":"output","Package":"p/a","Test":"TestGood","Output":"--- PASS: TestGood (0.50s)\n"}
{"Action":"pass","Package":"p/a","Test":"TestGood","Elapsed":0.5}
{"Action":"output","Package":"p/b","Test":"TestFine","Output":"    b_test.go:3: queued for idle CPU: 1m0.5s\n"}
{"Action":"output","Package":"p/b","Test":"TestFine","Output":"--- PASS: TestFine (62.50s)\n"}
{"Action":"pass","Package":"p/b","Test":"TestFine","Elapsed":62.5}
{"Action":"output","Package":"p/b","Test":"TestBad/part","Output":"    --- PASS: TestBad/part (1.00s)\n"}
{"Action":"pass","Package":"p/b","Test":"TestBad/part","Elapsed":1}
{"Action":"output","Package":"p/b","Test":"TestBad","Output":"    b_test.go:7: lost\n"}
{"Action":"output","Package":"p/b","Test":"TestBad","Output":"--- FAIL: TestBad (3.00s)\n"}
{"Action":"fail","Package":"p/b","Test":"TestBad","Elapsed":3}
{"Action":"output","Package":"p/a","Output":"PASS\n"}
{"Action":"output","Package":"p/a","Output":"ok  \tp/a\t0.512s\n"}
{"Action":"pass","Package":"p/a","Elapsed":0.512}
{"Action":"output","Package":"p/b","Output":"FAIL\n"}
{"Action":"output","Package":"p/b","Output":"FAIL\tp/b\t5.1s\n"}
{"Action":"fail","Package":"p/b","Elapsed":5.1}
{"ImportPath":"p/c","Action":"build-output","Output":"c.go:3: undefined: x\n"}
no event
`

// summaryOf returns the progress and the summary for some events, and the error of the summary.
func summaryOf(t *testing.T, r *report, events string) (progress, summary string, err error) {
	t.Helper()
	var out strings.Builder
	r.out = &out
	if err := r.read(strings.NewReader(events)); err != nil {
		t.Fatal(err)
	}
	progress = out.String()
	err = r.summarize(time.Minute)
	return progress, out.String()[len(progress):], err
}

func TestReportShowsProgressAndFailures(t *testing.T) {
	progress, summary, _ := summaryOf(t, &report{packages: 2}, events)
	want := "[  1/2] ok   p/a 0.5s\n" +
		"--- FAIL: TestBad (3.00s)\n    b_test.go:7: lost\nFAIL\nFAIL\tp/b\t5.1s\n[  2/2] FAIL p/b 5.1s\n" +
		"c.go:3: undefined: x\nno event\n"
	if progress != want {
		t.Errorf("read() printed\n%s\nwant\n%s", progress, want)
	}
	want = `
finished in 1m0s; the slowest tests:
    3.0s  p/b TestBad
    2.0s  p/b TestFine
    0.5s  p/a TestGood
failed:
  p/b TestBad
2 passed, 1 failed, 0 skipped
`
	if summary != want {
		t.Errorf("summarize() printed\n%s\nwant\n%s", summary, want)
	}
}

const skips = `{"Action":"output","Package":"p/a","Test":"TestA","Output":"    a_test.go:7: missing requirement: nginx\n"}
{"Action":"skip","Package":"p/a","Test":"TestA"}
{"Action":"output","Package":"p/a","Test":"TestB/urls","Output":"    a_test.go:9: missing requirement: nginx\n"}
{"Action":"skip","Package":"p/a","Test":"TestB/urls"}
{"Action":"pass","Package":"p/a","Test":"TestB"}
{"Action":"output","Package":"p/a","Test":"TestC","Output":"    a_test.go:11: not on Windows\n"}
{"Action":"skip","Package":"p/a","Test":"TestC"}
{"Action":"output","Package":"p/a","Test":"TestD","Output":"    a_test.go:13: left to make test-all\n"}
{"Action":"skip","Package":"p/a","Test":"TestD"}
`

func TestReportExplainsSkips(t *testing.T) {
	for _, noSkips := range []bool{false, true} {
		_, summary, err := summaryOf(t, &report{noSkips: noSkips}, skips)
		want := "      2  missing requirement: nginx\n      1  not on Windows\n1 passed, 0 failed, 3 skipped\n"
		if !strings.HasSuffix(summary, want) || !strings.Contains(summary, "make test-all: 1 tests") || (err != nil) != noSkips {
			t.Errorf("with noSkips %v, summarize() = %v and printed\n%s\nwant the end\n%s", noSkips, err, summary, want)
		}
	}
}

// go test attributes the report of a timeout to the last test that ended, even if that test passed.
const timeout = `{"Action":"output","Package":"p/a","Test":"TestGood","Output":"--- PASS: TestGood (0.10s)\n"}
{"Action":"output","Package":"p/a","Test":"TestGood","Output":"panic: test timed out after 2s\n"}
{"Action":"output","Package":"p/a","Test":"TestGood","Output":"\t\tTestHangs (2s)\n"}
{"Action":"pass","Package":"p/a","Test":"TestGood","Elapsed":0.1}
{"Action":"fail","Package":"p/a","Elapsed":2}
`

func TestTimeoutAfterAPassingTestIsAFailure(t *testing.T) {
	progress, summary, _ := summaryOf(t, &report{packages: 1}, timeout)
	want := "panic: test timed out after 2s\n\t\tTestHangs (2s)\n[  1/1] FAIL p/a 2.0s\n"
	if progress != want || !strings.HasSuffix(summary, "1 passed, 1 failed, 0 skipped\n") {
		t.Errorf("the report is %q and %q, want %q and one failure", progress, summary, want)
	}
}
