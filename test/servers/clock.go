package servers

import (
	"net/http"
	"testing"
	"time"
)

// clockTimeout is how long AwaitAge waits for a server whose clock is behind.
const clockTimeout = 2 * time.Minute

// AwaitAge waits until all earlier writes have the given age, in whole seconds of the Date header at url.
// versitygw caches that header, so it can be more than a second behind.
func AwaitAge(t testing.TB, url string, age time.Duration) {
	t.Helper()
	want := time.Now().Truncate(time.Second).Add(age)
	for ; time.Since(want) < clockTimeout; time.Sleep(50 * time.Millisecond) {
		resp, err := http.Head(url)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		date, err := http.ParseTime(resp.Header.Get("Date"))
		if err != nil {
			t.Fatalf("read the server's clock: %v", err)
		}
		if !date.Before(want) {
			return
		}
	}
	t.Fatalf("the server's clock did not reach %v", want)
}
