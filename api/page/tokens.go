package page

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

const maxTokenDays = 3650

func tokenScreens() []screen {
	return []screen{
		{pattern: "/tokens", role: fsm.Admin, get: showTokens, post: addToken},
		{pattern: "/tokens/revoke", role: fsm.Admin, get: askToRevoke, post: revokeToken},
	}
}

func showTokens(x *exchange) error {
	var list client.TokenList
	if err := x.get("/v1/tokens?limit=200&after="+url.QueryEscape(x.r.URL.Query().Get("after")), &list); err != nil {
		return err
	}
	return x.show("tokens.html", "Tokens", struct {
		client.TokenList
		Form  url.Values
		Roles []fsm.Role
		Once  string
	}{list, x.form, []fsm.Role{fsm.Viewer, fsm.Operator, fsm.Admin, fsm.EventSender}, rand.Text()})
}

// addToken shows the secret in its response. A redirect would have to store it, or put it in a URL.
func addToken(x *exchange) error {
	days, err := strconv.ParseInt(cmp.Or(x.form.Get("days"), "0"), 10, 64)
	if err != nil || days < 0 || days > maxTokenDays {
		return &client.Problem{Status: http.StatusBadRequest, Title: x.t("The lifetime must be a number of days, at most %d.", maxTokenDays)}
	}
	wanted := client.NewToken{
		Name: strings.TrimSpace(x.form.Get("name")), Role: fsm.Role(x.form.Get("role")),
		Job: strings.TrimSpace(x.form.Get("job")), ExpiresIn: days * 24 * 3600,
	}
	// The Back button restores the form with its used key. Another name makes it another request.
	x.form.Set(onceField, fmt.Sprintf("%s-%x", cmp.Or(x.form.Get(onceField), rand.Text()), sha256.Sum256([]byte(wanted.Name))))
	var made client.MadeToken
	if err := x.callOnce(http.MethodPost, "/v1/tokens", wanted, &made); err != nil {
		return err
	}
	x.r.Header.Del("Accept-Encoding") // the compressed size could reveal something about the secret
	return x.show("token.html", "Token created", &made)
}

func askToRevoke(x *exchange) error {
	name := x.r.URL.Query().Get("name")
	lines := []string{x.t("Programs and browsers that use this token lose access immediately.")}
	if name == x.who.Name {
		lines = append(lines, x.t("You are signed in with this token, and will be signed out."))
	}
	return x.confirm(&confirmation{
		Title: x.t("Revoke this token?"), Subject: name, Lines: lines, Button: x.t("Revoke"), Danger: true,
		Fields: map[string]string{onceField: rand.Text()}, Back: "/tokens",
	})
}

func revokeToken(x *exchange) error {
	if err := x.callOnce(http.MethodDelete, "/v1/tokens/"+url.PathEscape(x.r.URL.Query().Get("name")), nil, nil); err != nil {
		return err
	}
	return x.redirect("/tokens", "Token revoked.")
}
