package schedule

import (
	"errors"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

func at(t *testing.T, text string) time.Time {
	t.Helper()
	when, err := time.Parse(time.RFC3339, text)
	if err != nil {
		t.Fatal(err)
	}
	return when
}

func TestTimes(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		line, zone, from string
		want             []string
	}{
		"UTC":                      {"0 2 * * *", "", "2026-05-01T02:00:00Z", []string{"2026-05-02T02:00:00Z", "2026-05-03T02:00:00Z"}},
		"another zone":             {"0 2 * * *", "Asia/Shanghai", "2026-05-01T00:00:00Z", []string{"2026-05-01T18:00:00Z", "2026-05-02T18:00:00Z"}},
		"an hour that is left out": {"30 2 * * *", "America/New_York", "2026-03-07T12:00:00Z", []string{"2026-03-08T07:30:00Z", "2026-03-09T06:30:00Z"}},
		"an hour that comes twice": {"30 1 * * *", "America/New_York", "2026-10-31T12:00:00Z", []string{"2026-11-01T05:30:00Z", "2026-11-02T06:30:00Z"}},
		"every hour comes twice":   {"0 * * * *", "America/New_York", "2026-11-01T05:00:00Z", []string{"2026-11-01T06:00:00Z", "2026-11-01T07:00:00Z"}},
		"half an hour comes twice": {"45 1 * * *", "Australia/Lord_Howe", "2026-04-04T00:00:00Z", []string{"2026-04-04T14:45:00Z", "2026-04-05T15:15:00Z"}},
		"Sunday is 7 as well":      {"0 0 * * 7", "", "2026-05-01T00:00:00Z", []string{"2026-05-03T00:00:00Z"}},
		"days of either kind":      {"0 0 13 * 5", "", "2026-05-02T00:00:00Z", []string{"2026-05-08T00:00:00Z", "2026-05-13T00:00:00Z"}},
		"a leap day":               {"0 0 29 2 *", "", "2026-05-02T00:00:00Z", []string{"2028-02-29T00:00:00Z"}},
	} {
		t.Run(name, func(t *testing.T) {
			times, err := Parse(test.line, test.zone)
			if err != nil {
				t.Fatal(err)
			}
			next := at(t, test.from)
			for _, want := range test.want {
				if next = times.After(next); !next.Equal(at(t, want)) {
					t.Fatalf("got %s, want %s", next.UTC().Format(time.RFC3339), want)
				}
			}
		})
	}
}

func TestParseRefuses(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		line, zone string
		want       error
	}{
		{"0 0 31 2 *", "", ErrNever}, {"0 0 30 2 *", "UTC", ErrNever},
		{"0 2 * * *", "Mars/Olympus", ErrZone}, {"0 2 * * *", "Local", ErrZone}, {"0 2 * * *", "../../etc/passwd", ErrZone},
		{"", "", ErrLine}, {"0 2 * *", "", ErrLine}, {"0 2 * * * *", "", ErrLine}, {"60 2 * * *", "", ErrLine}, {"@every 5s", "", ErrLine},
		{"@daily", "", ErrLine}, {"TZ=UTC 0 2 * * *", "", ErrLine}, {"*/0 * * * *", "", ErrLine}, {"two o'clock", "", ErrLine},
	} {
		if _, err := Parse(test.line, test.zone); !errors.Is(err, test.want) {
			t.Errorf("%q in %q: %v, want %v", test.line, test.zone, err, test.want)
		}
	}
}

func TestBelievable(t *testing.T) {
	t.Parallel()
	now := at(t, "2026-05-01T01:55:00Z")
	every, line := fsm.Schedule{Every: int64(24 * time.Hour)}, fsm.Schedule{Cron: "0 2 * * *"}
	for name, test := range map[string]struct {
		s    fsm.Schedule
		next string
		want bool
	}{
		"due":                            {every, "2026-04-30T00:00:00Z", true},
		"in a day":                       {every, "2026-05-02T01:55:00Z", true},
		"in a year":                      {every, "2027-05-02T01:55:00Z", false},
		"the clock was put back a bit":   {line, "2026-05-02T02:00:00Z", true},
		"the clock was a year ahead":     {line, "2027-05-01T02:00:00Z", false},
		"the clock was two days too far": {line, "2026-05-03T02:00:00Z", false},
	} {
		if got := Believable(test.s, at(t, test.next), now); got != test.want {
			t.Errorf("%s: %t, want %t", name, got, test.want)
		}
	}
}
