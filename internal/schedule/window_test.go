package schedule

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/seeds"
)

func TestWindowOpens(t *testing.T) {
	const layout = "2006-01-02 15:04"
	for name, c := range map[string]struct{ window, now, want string }{ // times in UTC; 2026-01-02 is a Friday
		"before":               {"22:00-06:00 UTC", "2026-01-02 21:59", "2026-01-02 22:00"},
		"past midnight":        {"Fri 22:00-06:00 UTC", "2026-01-03 05:59", "2026-01-03 05:59"},
		"the end is outside":   {"Fri 22:00-06:00 UTC", "2026-01-03 06:00", "2026-01-09 22:00"},
		"into the next week":   {"Sat 22:00-06:00 UTC", "2026-01-04 03:00", "2026-01-04 03:00"},
		"days around Sunday":   {"fri-MONDAY UTC", "2026-01-06 00:00", "2026-01-09 00:00"},
		"second rule":          {"Mon-Fri 22:00-06:00; Sat,Sun Asia/Shanghai", "2026-01-03 04:00", "2026-01-03 04:00"},
		"second hours":         {"Mon-Fri 12:00-13:00, 19:00-24:00 America/New_York", "2026-01-02 18:00", "2026-01-03 00:00"},
		"as people type":       {"Sat，Sun 9：00 – 17：00； Etc/GMT-8", "2026-01-02 00:00", "2026-01-03 01:00"},
		"start is skipped":     {"02:30-04:00 Europe/Berlin", "2026-03-29 00:00", "2026-03-29 01:00"},
		"all of it is skipped": {"Sun 02:00-03:00 Europe/Berlin", "2026-03-22 02:00", "2026-04-05 00:00"},
		"an hour comes twice":  {"02:00-02:30 Europe/Berlin", "2026-10-25 00:30", "2026-10-25 01:00"},
	} {
		w, err := ParseWindow(c.window)
		if err != nil {
			t.Fatalf("%s: ParseWindow() error = %v, want nil", name, err)
		}
		now, _ := time.Parse(layout, c.now)
		if got := w.Opens(now).UTC().Format(layout); got != c.want {
			t.Errorf("%s: opens at %s, want %s", name, got, c.want)
		}
	}
}

func TestWindowsRefused(t *testing.T) {
	for text, want := range map[string]string{
		"": "empty", "22:00-06:00": "time zone", "22:00-06:00 Local": "time zone", "UTC": "no days or hours", "; UTC": "no days or hours",
		"22-6 UTC": "time range", "22:00 UTC": "time range", "10:00-10:00 UTC": "whole day", "24:00-06:00 UTC": "invalid time of day",
		"Mo UTC": "not a day", "Mon- UTC": "not a day", "22:00-06:00 Sat UTC": "put the days first", strings.Repeat("Mon,", 99) + " UTC": "longer",
	} {
		if _, err := ParseWindow(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}

// TestWindowProperties: hours and their reverse divide all time between them, and damaged text is refused or opens some time.
func TestWindowProperties(t *testing.T) {
	seed := seeds.For(t)
	r := rand.New(rand.NewPCG(seed, 0))
	clock := func(m int) string { return fmt.Sprintf("%d:%02d", m/60%24, m%60) }
	for range 200 {
		from := r.IntN(minutesOfDay)
		a, b := clock(from), clock(from+1+r.IntN(minutesOfDay-1))
		w, err1 := ParseWindow(a + "-" + b + " Australia/Lord_Howe")
		rest, err2 := ParseWindow(b + "-" + a + " Australia/Lord_Howe")
		at := time.Unix(r.Int64N(1<<31), 0)
		if err1 != nil || err2 != nil || w.Open(at) == rest.Open(at) {
			t.Fatalf("window %s-%s and its complement at %v: errors = %v, %v; want none, and exactly one window open", a, b, at, err1, err2)
		}
		text := []byte("Mon-Fri " + a + "-" + b + "; Sun UTC")
		text[r.IntN(len(text))] = " -:;,09\xff"[r.IntN(8)]
		if w, err := ParseWindow(string(text)); err == nil && w.Opens(at).IsZero() {
			t.Fatalf("%q never opens", text)
		}
	}
}
