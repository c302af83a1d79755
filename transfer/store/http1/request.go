package http1

import (
	"cmp"
	"io"
	"net/http"
	"net/textproto"
	"slices"
	"strconv"
	"strings"
)

// isSupported reports whether the method, URL and body of req need no special treatment.
func isSupported(req *http.Request) bool {
	const inHost = "-._:[]"
	u := req.URL
	if u.Scheme != "http" && u.Scheme != "https" || u.Opaque != "" || !isWord(u.Host, inHost) || !isWord(hostOf(req), inHost) {
		return false
	}
	if req.Close || len(req.Trailer)+len(req.TransferEncoding) > 0 {
		return false
	}
	if req.Body == nil || req.Body == http.NoBody {
		return req.ContentLength == 0 && (isRead(req) || takesBody(req) || req.Method == http.MethodDelete)
	}
	return takesBody(req) && req.ContentLength > 0
}

// fitsOneWrite reports whether a supported request can be written without waiting for anything.
func fitsOneWrite(req *http.Request) bool {
	inMemory := req.GetBody != nil
	return req.ContentLength == 0 || inMemory && req.ContentLength <= MaxInlineBody && !expectsContinue(req)
}

func expectsContinue(req *http.Request) bool {
	return strings.EqualFold(req.Header.Get("Expect"), "100-continue")
}

func hostOf(req *http.Request) string { return cmp.Or(req.Host, req.URL.Host) }

func takesBody(req *http.Request) bool {
	return req.Method == http.MethodPut || req.Method == http.MethodPost
}

func isRead(req *http.Request) bool {
	return req.Method == http.MethodGet || req.Method == http.MethodHead
}

// appendHead appends the request line and the headers of a supported request. It returns false if
// net/http might reject, rewrite or act on any of them.
func appendHead(b []byte, req *http.Request) ([]byte, bool) {
	target, agent := req.URL.RequestURI(), req.Header["User-Agent"]
	if hasControl(target) || strings.ContainsAny(target, " \t") || len(agent) != 1 || agent[0] == "" {
		return nil, false
	}
	b = append(append(b, req.Method...), ' ')
	b = append(append(b, target...), " HTTP/1.1\r\n"...)
	b = appendField(b, "Host", hostOf(req))
	if takesBody(req) {
		b = appendField(b, "Content-Length", strconv.FormatInt(req.ContentLength, 10))
	}
	for name, values := range req.Header {
		if isReserved(name) || !isWord(name, "-._!#$%&'*+^`|~") || slices.ContainsFunc(values, hasControl) {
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

// appendBody appends the body of a request that fits in one write, and closes it.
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
		return nil, lengthError(req.ContentLength)
	}
	return b[:len(b)+size], nil
}

// isReserved reports whether a header controls the connection or the framing of the message.
func isReserved(name string) bool {
	switch name {
	case "Host", "Content-Length", "Transfer-Encoding", "Trailer", "Connection", "Upgrade":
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

// hasControl reports whether s has an ASCII control character other than a tab.
func hasControl(s string) bool {
	for _, c := range []byte(s) {
		if c < ' ' && c != '\t' || c == 0x7f {
			return true
		}
	}
	return false
}
