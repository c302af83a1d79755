package api

import (
	"cmp"
	"fmt"
)

// mailServer is where the password of the mail server is sent, and what protects it on the way: set or guessed.
type mailServer struct{ host, port, security, authority string }

func mailServerOf(set map[string]string) mailServer {
	guessed := guesses(set)
	p := mailServer{authority: set[MailCA]}
	for name, part := range map[string]*string{MailHost: &p.host, MailPort: &p.port, MailSecurity: &p.security} {
		*part = cmp.Or(set[name], guessed[name])
	}
	return p
}

// keepMailPassword refuses a change that would send the stored password to another place than it was given for, unless it is given anew.
// Without a mail server it is forgotten: a server that is set afterwards is another place as well.
func keepMailPassword(before, after, change map[string]string) error {
	if _, given := change[MailPassword]; given || before[MailPassword] == "" {
		return nil
	}
	was, is := mailServerOf(before), mailServerOf(after)
	switch {
	case was == is, was.host == "":
		return nil
	case is.host == "":
		change[MailPassword] = ""
		return nil
	}
	what := MailFrom
	for _, name := range []string{MailHost, MailPort, MailSecurity, MailCA} {
		if _, ok := change[name]; ok {
			what = name
			break
		}
	}
	return fmt.Errorf("setting %s: it changes where %s is sent; give that anew in the same change", what, MailPassword)
}
