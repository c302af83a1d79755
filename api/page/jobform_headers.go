package page

import (
	"maps"
	"net/url"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

const (
	// heldHeadersField is like heldField, for the header options of a URL list.
	heldHeadersField = "held_headers"
	// secretHeader precedes the name of a header that is sent only to the hosts in auth_host.
	secretHeader = "secret:"
)

// headerOption matches an option of a URL list that sets a header. It also works on an invalid location.
var headerOption = lazyre.New(`([?&]header(?:\.|%2[eE]))([^=&]+)=([^&]*)`)

// replaceHeaders replaces the value of each header option in the text of a location's field. A name
// that replace receives may begin with secretHeader.
func replaceHeaders(text string, replace func(name, value string) string) string {
	location := display.DecodeField(text)
	replaced := headerOption.ReplaceAllStringFunc(location, func(option string) string {
		parts := headerOption.FindStringSubmatch(option)
		name, err := url.QueryUnescape(parts[2])
		if err != nil {
			name = parts[2]
		}
		return parts[1] + parts[2] + "=" + replace(name, parts[3])
	})
	if replaced == location {
		return text
	}
	return display.EncodeField(replaced)
}

// withoutHeaders returns a location without the values of its header options.
func withoutHeaders(location string) string {
	return headerOption.ReplaceAllString(location, "${1}${2}="+secretMask)
}

// maskHeaders masks the values of a location's header options, and returns them by name. The rest stays
// as it was typed, so that the user can correct it.
func maskHeaders(text string) (masked string, values map[string]string) {
	values = map[string]string{}
	masked = replaceHeaders(text, func(name, value string) string {
		looksLikeReference := strings.HasPrefix(value, "env:") || strings.HasPrefix(value, "file:")
		isReference := looksLikeReference && !strings.HasPrefix(name, secretHeader)
		if isReference || value == "" || value == secretMask {
			return value
		}
		values[name] = value
		return secretMask
	})
	return masked, values
}

// holdHeaders is like holdSecrets, for the header options of the source.
func (f *jobForm) holdHeaders(values map[string]string) (shown map[string]string, held string) {
	masked, headers := maskHeaders(values["source.url"])
	shown = maps.Clone(values)
	shown["source.url"] = masked
	return shown, f.sealField(heldHeadersField, headers)
}

// restoreHeaders is the inverse of holdHeaders. A header keeps its value if the user makes it secret, but
// not the other way, which would send the value to every host.
func (f *jobForm) restoreHeaders() {
	var held map[string]string
	if !f.openField(heldHeadersField, &held) {
		return
	}
	f.values["source.url"] = replaceHeaders(f.values["source.url"], func(name, value string) string {
		typed, isHeld := held[name]
		if !isHeld {
			typed, isHeld = held[strings.TrimPrefix(name, secretHeader)]
		}
		switch {
		case value != secretMask: // A new secret may have been pasted behind the mask.
			return strings.TrimPrefix(value, secretMask)
		case isHeld:
			return typed
		}
		return value
	})
}
