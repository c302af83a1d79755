package page

import (
	"strconv"
	"strings"

	"github.com/bucketbrigade/brigade/api/settings"
)

const (
	// addedField holds lines of NAME=VALUE, for the settings that have no field yet.
	addedField = "added"
	// heldAddedField carries the secrets in those lines from one page to the next.
	heldAddedField = "held_added_secrets"
)

// mayBeSecretSetting reports whether a name is that of a secret, or could be one that is misspelled.
func mayBeSecretSetting(name string) bool {
	unknown := settings.CheckValue(name, "") != nil && !strings.HasPrefix(name, "endpoint.")
	return unknown || settings.IsSecret(name)
}

// replaceAddedValues replaces the value in each line of NAME=VALUE.
func replaceAddedValues(text string, replace func(name, value string) string) string {
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if name, value, ok := cutAddedLine(line); ok {
			lines[i] = name + "=" + replace(name, value)
		}
	}
	return strings.Join(lines, "\n")
}

// cutAddedLine splits a line of NAME=VALUE. ok is false unless the line has a value.
func cutAddedLine(line string) (name, value string, ok bool) {
	name, value, _ = strings.Cut(line, "=")
	name, value = strings.TrimSpace(name), strings.TrimSpace(value)
	return name, value, value != ""
}

// withoutSecretSettings removes the secret values from lines of NAME=VALUE.
func withoutSecretSettings(text string) string {
	return replaceAddedValues(text, func(name, value string) string {
		if mayBeSecretSetting(name) {
			return ""
		}
		return value
	})
}

// holdAddedSecrets replaces each secret with a numbered mask, which still stands for it after the
// user corrects the name. It also returns the secrets by their masks.
func holdAddedSecrets(text string) (shown string, held map[string]string) {
	held = map[string]string{}
	shown = replaceAddedValues(text, func(name, value string) string {
		if !mayBeSecretSetting(name) {
			return value
		}
		mask := secretMask + strconv.Itoa(len(held)+1)
		held[mask] = value
		return mask
	})
	return shown, held
}

// postedAddedLines returns the added lines with their secrets restored.
func (x *exchange) postedAddedLines() string {
	var held map[string]string
	x.openField(heldAddedField, &held)
	return replaceAddedValues(x.input(addedField), func(_, value string) string {
		if secret, ok := held[value]; ok {
			return secret
		}
		return value
	})
}
