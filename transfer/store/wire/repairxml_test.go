package wire

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
)

// TestRepairXMLAcceptsAnyKey echoes random keys in each of the ways that servers do.
func TestRepairXMLAcceptsAnyKey(t *testing.T) {
	const seed = 33
	random := rand.New(rand.NewPCG(seed, seed))
	alphabet := []rune("\x00\x01\b\t\n\v\r\x1f a\x7fé\ufffd\ufffe\uffff😀")
	for range 500 {
		key := make([]rune, 1+random.IntN(8))
		for i := range key {
			key[i] = alphabet[random.IntN(len(alphabet))]
		}
		for _, format := range []string{"%c", "&#%d;", "&#x%X;"} {
			var echo strings.Builder
			for _, r := range key {
				fmt.Fprintf(&echo, format, r)
			}
			text := "<ListMultipartUploadsResult><Upload><Key>" + echo.String() + "</Key><UploadId>a&amp;#8;</UploadId></Upload></ListMultipartUploadsResult>"
			uploads, err := ListUploads("k", string(key), func(_, _ string) (*UploadsPage, error) {
				var doc XMLUploads
				err := UnmarshalXML([]byte(text), &doc)
				return doc.Page(), err
			})
			if err != nil || len(uploads) != 1 || uploads[0].ID != "a&#8;" {
				t.Fatalf("seed %d: ListUploads(%q) = %v, %v, want the one upload", seed, text, uploads, err)
			}
		}
	}
}

func TestErrorResponsesAreRepaired(t *testing.T) {
	const text = "<?xml version=\"1.0\"?><Error><Key>a&#x8;\b\xff</Key><Code>NoSuchUpload</Code></Error>"
	r := ReadResponseError(&http.Response{StatusCode: http.StatusNotFound, Body: io.NopCloser(strings.NewReader(text))})
	if want := "<Key>a\ufffd\ufffd\ufffd</Key>"; !strings.Contains(string(r.Body), want) {
		t.Errorf("Body = %q, want it to contain %q", r.Body, want)
	}
}

func TestSDKResponsesAreRepaired(t *testing.T) {
	body := RepairedXML(io.NopCloser(strings.NewReader("<Key>&#8;&#13;</Key>")))
	if got, err := io.ReadAll(body); string(got) != "<Key>\ufffd&#13;</Key>" || err != nil {
		t.Errorf("ReadAll() = %q, %v, want only the forbidden reference replaced", got, err)
	}
}
