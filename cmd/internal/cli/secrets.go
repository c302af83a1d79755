package cli

import (
	"io"
	"regexp"
	"strings"
	"sync"

	"github.com/bucketbrigade/brigade/internal/leaf/redact"
)

// secretName matches the end of the name of a flag, option, job key or header whose value is a secret.
const secretName = `(?:secret|(?:secret|secret.?access|account|api|customer|sse.c|source|encrypt|azureblob|b2).?key(?:.base64)?|` +
	`token|pass|password|\bsig|signature|sas.url|connection.string|account.credentials|external.id|authorization|cookie)`

// secretForms match the secrets in a command line whose arguments each follow a NUL. The only group is the value.
var secretForms = sync.OnceValue(func() (all []*regexp.Regexp) {
	for _, form := range []string{
		`\x00--?[\w-]*` + secretName + `[\x00= ]([^\x00-][^\x00]*)`,
		`(?:` + secretName + `|,key)(?:=|: )["']?((?:env:|file:)?[^\x00&,;:"']+)`,
		`(?:` + secretName + `|,key)=["']([^\x00"']+)`,
		`://[^\x00/:@?]*:(\d*[^\x00/@\d][^\x00@]*|\d+)@`, // not HOST:PORT/a@b
	} {
		all = append(all, regexp.MustCompile(`(?i)`+form))
	}
	return all
})

// NoteSecrets makes the environment hide the secrets in a command line from its messages. An error that
// rejects an argument may quote it.
func (e *Env) NoteSecrets(args []string) {
	line := "\x00" + strings.Join(args, "\x00")
	// Most commands print no message, and need not compile secretForms.
	e.findSecrets = sync.OnceValue(func() *redact.Secrets { return secretsIn(line) })
}

// secrets returns the secrets in the command line, or nil if it has none.
func (e *Env) secrets() *redact.Secrets {
	if e.findSecrets == nil {
		return nil
	}
	return e.findSecrets()
}

// secretsIn returns the matches of secretForms in a line, or nil if there are none.
func secretsIn(line string) *redact.Secrets {
	var values []string
	for _, form := range secretForms() {
		for _, m := range form.FindAllStringSubmatch(line, -1) {
			isScheme := m[1] == "http" || m[1] == "https" // Other matches cover the rest of a SAS URL.
			if !isScheme && !strings.HasPrefix(m[1], "env:") && !strings.HasPrefix(m[1], "file:") {
				values = append(values, m[1])
			}
		}
	}
	if len(values) == 0 {
		return nil
	}
	return redact.New(values...)
}

// Hide returns a message without the secrets of the command line that NoteSecrets was given.
func (e *Env) Hide(message string) string {
	if e.secrets() == nil {
		return message
	}
	return e.secrets().HideText(message)
}

// hidingWriter applies Env.Hide to each write, which must be a whole message.
type hidingWriter struct {
	env *Env
	to  io.Writer
}

// Write implements io.Writer.
func (w hidingWriter) Write(p []byte) (int, error) {
	_, err := io.WriteString(w.to, w.env.Hide(string(p)))
	return len(p), err
}
