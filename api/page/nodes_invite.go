package page

import (
	"cmp"
	"net/http"
	"strconv"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
)

// invitation is the response to POST /v1/invitations.
type invitation struct {
	Token     string    `json:"token"`
	Uses      int64     `json:"uses"`
	ExpiresAt time.Time `json:"expires_at"`
	Command   string    `json:"command"`
}

func askToInvite(x *exchange) error {
	return x.show("invite.html", "Add node", struct{ Uses, Hours string }{
		cmp.Or(x.form.Get("uses"), "1"), cmp.Or(x.form.Get("hours"), "1"),
	})
}

// invite shows the token in its response. A redirect would have to store it, or put it in a URL.
func invite(x *exchange) error {
	uses, usesErr := strconv.ParseInt(x.form.Get("uses"), 10, 32)
	hours, hoursErr := strconv.ParseInt(x.form.Get("hours"), 10, 32)
	if usesErr != nil || hoursErr != nil || uses < 1 || hours < 1 {
		return &client.Problem{
			Status: http.StatusBadRequest, Title: x.t("Enter a positive whole number in both fields."),
		}
	}
	var made invitation
	wanted := map[string]int64{"uses": uses, "ttl_seconds": hours * 3600}
	if err := x.call(http.MethodPost, "/v1/invitations", wanted, &made); err != nil {
		return err
	}
	x.r.Header.Del("Accept-Encoding") // the compressed size could reveal something about the token
	return x.show("invitation.html", "Invitation created", &made)
}
