package change

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"encoding/xml"
)

// maxLayers limits the nesting of envelopes and encodings, including the notification itself.
const maxLayers = 4

// unwrap returns the notification in body, without the envelopes of message services.
//
// Amazon SNS puts it in the string Message of a JSON object. OSS publishes through SMQ. We believe
// that SMQ posts it in Base64: alone, or as Message in a JSON or XML document.
func unwrap(body []byte) (*document, error) {
	for range maxLayers {
		body = bytes.TrimSpace(body)
		switch {
		case bytes.HasPrefix(body, []byte("{")):
			var doc document
			if json.Unmarshal(body, &doc) != nil {
				return nil, errFormat
			}
			if doc.Message == "" {
				return &doc, nil
			}
			body = []byte(doc.Message)
		case bytes.HasPrefix(body, []byte("<")):
			var envelope struct{ Message string }
			if xml.Unmarshal(body, &envelope) != nil {
				return nil, errFormat
			}
			body = []byte(envelope.Message)
		default:
			decoded, err := base64.StdEncoding.AppendDecode(nil, body)
			if err != nil {
				return nil, errFormat
			}
			body = decoded
		}
	}
	return nil, errFormat
}
