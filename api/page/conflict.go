package page

import "strings"

// wasPrefix begins the name of the hidden field that holds the stored value for which a field was
// shown. It distinguishes the user's edits from those that someone else has saved since.
const wasPrefix = "was:"

// normalized returns a stored value as exchange.input would return it from a field.
func normalized(value string) string {
	return strings.TrimSpace(strings.ReplaceAll(value, "\r\n", "\n"))
}

// describeConflict says that someone else has given the named field a new value.
func describeConflict(lang, name, value string) string {
	switch value {
	case "":
		return translate(lang, "Someone else has cleared %s.", name)
	case secretMask:
		return translate(lang, "Someone else has set %s.", name)
	}
	return translate(lang, "Someone else has changed %s to: %s", name, abbreviate(value))
}
