package conf

import (
	"strings"
	"testing"
)

func parseMove(text string) (*Job, error) {
	j, err := Parse("job", []byte("source: {url: a}\ndestination: {url: b}\n"+text))
	if err != nil {
		return nil, err
	}
	return j, j.Validate()
}

func TestMoveRejectsUnsafeKeys(t *testing.T) {
	const move = "move: {enabled: true}\n"
	for text, key := range map[string]string{
		move + "delete: {mode: plan}":           "delete.mode",
		move + "versions: all":                  "versions",
		move + "at: 2026-01-01":                 "at",
		move + "verify: size":                   "verify",
		move + "type: verify":                   "type",
		move + "preset: migrate":                "preset",
		move + "preserve: {hard_links: true}":   "preserve.hard_links",
		move + "preserve: {dir_times: true}":    "preserve.dir_times",
		"move: {prune_dirs: true}":              "move.prune_dirs",
		"move: {enabled: true, min_age: 1h}":    "move.min_age",
		"move: {enabled: true, accept_loss: x}": "move.accept_loss",
		"move: {enabled: true, accept_loss: 7}": "move.accept_loss",
	} {
		if _, err := parseMove(text); err == nil || !strings.Contains(err.Error(), key) {
			t.Errorf("%q: error = %v, want one about %s", text, err, key)
		}
	}
}

func TestMoveSavesWhatItReplaces(t *testing.T) {
	for text, want := range map[string]string{
		"move: {enabled: true}":                  ReplacedDir,
		"move: {enabled: true}\nbackup_dir: old": "old/",
		"move: {enabled: true, overwrite: true}": "",
	} {
		j, err := parseMove(text)
		if err != nil || j.BackupDir != want {
			t.Errorf("%q: job = %+v, %v, want backup_dir %q", text, j, err, want)
		}
	}
}
