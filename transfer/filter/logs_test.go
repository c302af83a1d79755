package filter

import "testing"

func TestLogs(t *testing.T) {
	for _, c := range []struct {
		logs Logs
		key  string
		want bool
	}{
		{Logs{}, "a/app.log", true},
		{Logs{}, "nohup.out", true},
		{Logs{}, "events.jsonl", true},
		{Logs{}, "log/syslog", true},
		{Logs{}, "app/logs/2026/access", true},
		{Logs{}, "blog/dump.sql", false},
		{Logs{}, "app.log.gz", false},
		{Logs{Root: "/var/log/"}, "syslog", true},
		{Logs{Root: "/var/backups/"}, "dump.bz2", false},
		{Logs{Patterns: []string{"metrics/*.csv"}, Root: "/srv/"}, "metrics/cpu.csv", true},
		{Logs{Patterns: []string{"metrics/*.csv"}}, "app.log", false},
		{Logs{Patterns: []string{}}, "app.log", false},
	} {
		if got := c.logs.Match(c.key); got != c.want {
			t.Errorf("%+v.Match(%q) = %t, want %t", c.logs, c.key, got, c.want)
		}
	}
}
