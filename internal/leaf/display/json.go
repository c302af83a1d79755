package display

import (
	"encoding/json"
	"fmt"
	"io"
	"unicode/utf8"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// NewJSONEncoder returns a JSON encoder whose output is safe to print on a terminal. Package
// encoding/json does not escape DEL or the Latin-1 control characters, which some terminals
// interpret as the start of an escape sequence.
func NewJSONEncoder(w io.Writer) *json.Encoder {
	enc := json.NewEncoder(escaping{w})
	enc.SetEscapeHTML(false)
	return enc
}

// control matches the control characters that encoding/json leaves unescaped. They can only occur
// inside strings.
var control = lazyre.New("[\x7f\u0080-\u009f]")

// escaping is a writer that escapes control characters. It relies on the encoder writing each JSON
// document in a single call.
type escaping struct{ io.Writer }

// Write writes p with its control characters escaped.
func (e escaping) Write(p []byte) (int, error) {
	shown := control.ReplaceAllFunc(p, func(c []byte) []byte {
		r, _ := utf8.DecodeRune(c)
		return fmt.Appendf(nil, `\u%04x`, r)
	})
	if _, err := e.Writer.Write(shown); err != nil {
		return 0, err
	}
	return len(p), nil
}
