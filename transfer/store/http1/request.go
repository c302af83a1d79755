package http1

import (
	"fmt"
	"io"
	"net/http"
	"net/textproto"
	"slices"
	"strconv"
	"strings"
)

// isSimple reports whether the method, URL and body of req need no special treatment.
func isSimple(req *http.Request) bool {
	u := req.URL
	if u.Scheme != "http" && u.Scheme != "https" || u.Opaque != "" || req.Host != u.Host || !isWord(u.Host, "-._:[]") {
		return false
	}
	if req.Close || len(req.Trailer)+len(req.TransferEncoding) > 0 {
		return false
	}
	if req.Body == nil || req.Body == http.NoBody {
		return req.ContentLength == 0 && (isRead(req) || req.Method == http.MethodPut)
	}
	inMemory := req.GetBody != nil
	return req.Method == http.MethodPut && inMemory && req.ContentLength > 0 && req.ContentLength <= MaxBody
}

func isRead(req *http.Request) bool {
	return req.Method == http.MethodGet || req.Method == http.MethodHead
}

// appendHead appends the request line and the headers of a simple request. It returns false if
// net/http might reject, rewrite or act on any of them.
func appendHead(b []byte, req *http.Request) ([]byte, bool) {
	target, agent := req.URL.RequestURI(), req.Header["User-Agent"]
	if hasControl(target) || strings.Contains(target, " ") || len(agent) != 1 || agent[0] == "" {
		return nil, false
	}
	b = append(append(b, req.Method...), ' ')
	b = append(append(b, target...), " HTTP/1.1\r\n"...)
	b = appendField(b, "Host", req.Host)
	if req.Method == http.MethodPut {
		b = appendField(b, "Content-Length", strconv.FormatInt(req.ContentLength, 10))
	}
	for name, values := range req.Header {
		if isReserved(name) || !isWord(name, "-._") || slices.ContainsFunc(values, hasControl) {
			return nil, false
		}
		for _, value := range values {
			b = appendField(b, name, textproto.TrimString(value))
		}
	}
	return append(b, "\r\n"...), true
}

func appendField(b []byte, name, value string) []byte {
	b = append(append(b, name...), ": "...)
	return append(append(b, value...), "\r\n"...)
}

// appendBody appends the body of a simple request, and closes it.
func appendBody(b []byte, req *http.Request) ([]byte, error) {
	if req.ContentLength == 0 {
		return b, nil
	}
	defer req.Body.Close()
	size := int(req.ContentLength)
	b = slices.Grow(b, size+1) // the extra byte detects a body that is too long
	n, err := io.ReadFull(req.Body, b[len(b):len(b)+size+1])
	if err != nil && err != io.EOF && err != io.ErrUnexpectedEOF {
		return nil, err
	}
	if n != size {
		return nil, fmt.Errorf("the request body does not have its declared length of %d bytes", size)
	}
	return b[:len(b)+size], nil
}

// isReserved reports whether a header controls the connection or the framing of the message.
func isReserved(name string) bool {
	switch name {
	case "Host", "Content-Length", "Transfer-Encoding", "Trailer", "Connection", "Upgrade", "Expect":
		return true
	}
	return false
}

// isWord reports whether s is not empty and has only ASCII letters, digits and the given punctuation.
func isWord(s, punctuation string) bool {
	for _, c := range []byte(s) {
		alphanumeric := 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9'
		if !alphanumeric && strings.IndexByte(punctuation, c) < 0 {
			return false
		}
	}
	return s != ""
}

// hasControl reports whether s has an ASCII control character.
func hasControl(s string) bool {
	for _, c := range []byte(s) {
		if c < ' ' || c == 0x7f {
			return true
		}
	}
	return false
}
