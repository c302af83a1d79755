package conf

import (
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

// watchingJob parses and validates a job file with the space-separated assignments in set.
func watchingJob(text, set string) (*Job, error) {
	j, err := Parse("job.yaml", []byte(scheduledSides+text))
	if err != nil {
		return nil, err
	}
	for assignment := range strings.FieldsSeq(set) {
		if err := j.Assign(assignment); err != nil {
			return nil, err
		}
	}
	return j, j.Validate()
}

func TestWatchKeys(t *testing.T) {
	t.Parallel()
	const minute = int64(time.Minute)
	auto := fsm.WatchSpec{Source: fsm.WatchAuto}
	for _, test := range []struct {
		text, set string
		want      fsm.WatchSpec
	}{
		{"watch: true", "", auto},
		{"watch: {}", "", auto},
		{"watch: false", "", fsm.WatchSpec{}},
		{"watch: {source: off}", "watch=true", auto},
		{"watch: {source: files}", "watch=true", fsm.WatchSpec{Source: fsm.WatchFiles}},
		{"watch: {source: poll, interval: 1m}", "watch=false", fsm.WatchSpec{}},
		{"watch: {source: off, interval: 1m}", "", fsm.WatchSpec{Interval: minute}},
		{"watch: {interval: 1m, source: off}", "", fsm.WatchSpec{Interval: minute}},
		{"", "watch.max_lag=1m", fsm.WatchSpec{Source: fsm.WatchAuto, MaxLag: minute}},
		{"", "watch.queue=https://q.example/1/q", fsm.WatchSpec{Source: fsm.WatchAuto, Queue: "https://q.example/1/q"}},
		{"watch: true", "filter.min_age=1h schedule.every=1h", auto},
		{"watch: true", "filter.min_age=2020-01-01", auto},
	} {
		j, err := watchingJob(test.text, test.set)
		if err != nil {
			t.Errorf("%q with %q: error = %v, want nil", test.text, test.set, err)
		} else if j.Watch != test.want {
			t.Errorf("%q with %q: Watch = %+v, want %+v", test.text, test.set, j.Watch, test.want)
		}
	}
}

func TestWatchRejectsWhatCannotWork(t *testing.T) {
	t.Parallel()
	for set, want := range map[string]string{
		"watch=minio":                               "watch.source",
		"watch.sorce=poll":                          `did you mean "source"`,
		"watch.interval=4s":                         "from 5s",
		"watch.max_lag=0s":                          "from 1s",
		"watch.source=sqs":                          "requires watch.queue",
		"watch.queue=arn:aws:sqs:r:1:q":             "is an ARN",
		"watch.queue=events":                        "not a valid queue URL",
		"watch.queue=https://u:SECRET@h/q":          "must not contain credentials",
		"watch.queue=https://h/q?token=SECRET":      "must not contain credentials",
		"watch.queue=" + strings.Repeat("q", 1025):  "longer than 1024",
		"watch.queue=https://h/q watch.source=poll": "cannot be used with watch.source poll",
		"type=verify":                               "type: cannot be used with watch",
		"at=2020-01-01":                             "at: cannot be used with watch",
		"source.url=urllist:urls.txt":               "a URL list",
		"filter.keys_from=keys.txt":                 "keys_from: cannot be used with watch",
		"stop_after.duration=1h":                    "has no end",
		"schedule.until_settled=true":               "until_settled: cannot be used with watch",
		"filter.min_age=1h":                         "add a schedule",
	} {
		_, err := watchingJob("watch: true", set)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "SECRET") {
			t.Errorf("--set %.60s: error = %v, want %q and no secret", set, err, want)
		}
	}
}
