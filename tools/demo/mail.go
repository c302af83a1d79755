package main

import (
	"errors"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"net"
	"net/mail"
	"os"
	"strings"
	"time"

	"github.com/emersion/go-smtp"
)

// maxMessageBytes limits the size of an email that the mail server accepts.
const maxMessageBytes = 16 << 20

// email is a message as a mail client would show it.
type email struct {
	to, subject, text string
}

func (e email) String() string {
	return fmt.Sprintf("To: %s\nSubject: %s\n\n%s\n", e.to, e.subject, e.text)
}

// mailServer is an in-process SMTP server without TLS or authentication. It relays nothing.
type mailServer struct {
	Address *net.TCPAddr

	smtp *smtp.Server
}

// serveMail starts a server that calls deliver for each message. The calls may be concurrent.
func serveMail(address string, deliver func(email)) (*mailServer, error) {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return nil, fmt.Errorf("serve SMTP: %w", err)
	}
	server := smtp.NewServer(smtp.BackendFunc(func(*smtp.Conn) (smtp.Session, error) {
		return mailSession(deliver), nil
	}))
	server.Domain, server.MaxMessageBytes, server.ReadTimeout = "localhost", maxMessageBytes, time.Minute
	go func() {
		if err := server.Serve(listener); err != nil {
			fmt.Fprintln(os.Stderr, "the mail server failed:", err)
		}
	}()
	return &mailServer{Address: listener.Addr().(*net.TCPAddr), smtp: server}, nil
}

// mailSession implements smtp.Session. It accepts every sender and recipient.
type mailSession func(email)

func (mailSession) Mail(string, *smtp.MailOptions) error { return nil }
func (mailSession) Rcpt(string, *smtp.RcptOptions) error { return nil }
func (mailSession) Reset()                               {}
func (mailSession) Logout() error                        { return nil }

func (deliver mailSession) Data(r io.Reader) error {
	message, err := readEmail(r)
	if err != nil {
		return err
	}
	deliver(message)
	return nil
}

// readEmail decodes a message from Brigade, which has a plain text part and an HTML part.
func readEmail(r io.Reader) (email, error) {
	message, err := mail.ReadMessage(r)
	if err != nil {
		return email{}, err
	}
	subject, err := new(mime.WordDecoder).DecodeHeader(message.Header.Get("Subject"))
	if err != nil {
		return email{}, err
	}
	text, err := plainText(message.Header.Get("Content-Type"), message.Body)
	return email{to: message.Header.Get("To"), subject: subject, text: text}, err
}

var errNoText = errors.New("the message has no plain text part")

// plainText returns the first plain text part of a body, which may be nested.
func plainText(contentType string, body io.Reader) (string, error) {
	mediaType, params, err := mime.ParseMediaType(contentType)
	if err != nil {
		return "", err
	}
	if mediaType == "text/plain" {
		text, err := io.ReadAll(body)
		return strings.TrimSpace(strings.ReplaceAll(string(text), "\r\n", "\n")), err
	}
	if !strings.HasPrefix(mediaType, "multipart/") {
		return "", errNoText
	}
	parts := multipart.NewReader(body, params["boundary"])
	for {
		part, err := parts.NextPart() // It decodes quoted-printable text.
		if errors.Is(err, io.EOF) {
			return "", errNoText
		}
		if err != nil {
			return "", err
		}
		text, err := plainText(part.Header.Get("Content-Type"), part)
		if !errors.Is(err, errNoText) {
			return text, err
		}
	}
}
