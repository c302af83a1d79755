package catalog_test

import (
	"errors"
	"regexp"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/settings"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/leaf/catalog"
	"github.com/bucketbrigade/brigade/notify"
	"github.com/bucketbrigade/brigade/test/chinese"
)

func TestErrorsOfInputAndDeliveryAreTranslated(t *testing.T) {
	errs := []error{
		&notify.DeliveryError{To: "a@example.com", Err: errors.New("dial failed: dial tcp 127.0.0.1:25: connect: connection refused")},
		&notify.HookError{Name: "w1", Err: errors.New("status 403: " + chinese.Denied)},
	}
	for _, line := range []string{
		"id: a/b", "delete: {max: 0}", "delete: {max_share: 200%}", "filter: {min_age: 3x}", "filter: {min_size: 1x}",
		"schedule: {every: 1s}",
	} {
		_, err := conf.Parse("job.yaml", []byte("source: {url: /a}\ndestination: {url: /b}\n"+line))
		if err == nil {
			t.Fatalf("%q is valid, want an error", line)
		}
		errs = append(errs, err)
	}
	for _, err := range errs {
		chinese.WantText(t, err.Error(), catalog.Translate(catalog.Chinese, err.Error()), "id", "off", "never")
	}
}

// The code assembles these errors from a problem, its cause and the allowed values.
func TestErrorsOfEveryJobKeyAreTranslated(t *testing.T) {
	const job = "source: {url: /a}\ndestination: {url: /b}\n"
	values := []string{"", "X1", "-1", "[X1]", "[[X1]]", "{X1: X2}", "true", "99999999999999999999", `"X1: X2; X3"`, "'[X1'"}
	others := []string{"", "type: list\n", "type: verify\n", "versions: all\n", "watch: true\n", "buckets: {all: true}\n", "move: {enabled: true}\n"}
	seen := map[string]bool{}
	for _, help := range conf.KeyHelps() {
		for _, value := range append(values, help.Example) {
			line := strings.ReplaceAll(help.Key, ".", ": {") + ": " + value + strings.Repeat("}", strings.Count(help.Key, "."))
			for _, other := range others {
				if _, err := conf.Parse("job.yaml", []byte(job+other+line)); err != nil {
					seen[err.Error()] = true
				}
			}
		}
	}
	choices := regexp.MustCompile(`allowed: (?:any of: .*|[\w:%]+(?:, [\w:%]+)+)(\)?)$`) // Users type these words.
	for text := range seen {
		text = choices.ReplaceAllString(text, "allowed: X$1")
		if words := catalog.EnglishIn(text); words != nil {
			t.Errorf("Translate(%q) = %q, want it without the English words %q", text, catalog.Translate(catalog.Chinese, text), words)
		}
	}
	if len(seen) < 500 {
		t.Errorf("checked %d errors, want at least 500", len(seen))
	}
}

// The allowed values of a setting are a text of the help.
func TestErrorsOfEverySettingAreTranslated(t *testing.T) {
	choices := regexp.MustCompile(`^\w+(, \w+)+$`) // Users type these words.
	for _, help := range settings.Helps() {
		name := strings.Replace(help.Name, "NAME", "a1", 1)
		err := settings.Check(map[string]string{name: "\n"})
		if err == nil || choices.MatchString(help.Allowed) {
			continue
		}
		got, want := catalog.Translate(catalog.Chinese, err.Error()), "允许的值："+catalog.Help.Text(catalog.Chinese, help.Allowed)
		if !strings.HasSuffix(got, want) || strings.HasSuffix(got, help.Allowed) {
			t.Errorf("Translate(%q) = %q, want it to end with %q in Chinese", err, got, want)
		}
	}
}
