package page

import (
	"cmp"
	"crypto/rand"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"github.com/bucketbrigade/brigade/api/client"
)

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
	var made client.MadeInvitation
	wanted := map[string]int64{"uses": uses, "ttl_seconds": hours * 3600}
	if err := x.call(http.MethodPost, "/v1/invitations", wanted, &made); err != nil {
		return err
	}
	x.r.Header.Del("Accept-Encoding") // the compressed size could reveal something about the token
	return x.show("invitation.html", "Invitation created", &made)
}

// openInvitations returns the invitations that can still admit a node.
func (p *Page) openInvitations(r *http.Request, who *visitor) ([]client.Invitation, error) {
	var list client.InvitationList
	err := p.get(r, who, "/v1/invitations", &list)
	return slices.DeleteFunc(list.Invitations, func(v client.Invitation) bool { return v.State != client.InvitationOpen }), err
}

func askToRevokeInvitation(x *exchange) error {
	return x.confirm(&confirmation{
		Title: x.t("Revoke this invitation?"), Subject: x.r.PathValue("id"), Button: x.t("Revoke"), Danger: true,
		Lines:  []string{x.t("No more machines can join with it. The nodes that have joined stay in the cluster.")},
		Fields: map[string]string{onceField: rand.Text()}, Back: "/machines",
	})
}

func revokeInvitation(x *exchange) error {
	if err := x.callOnce(http.MethodDelete, "/v1/invitations/"+url.PathEscape(x.r.PathValue("id")), nil, nil); err != nil {
		return err
	}
	return x.redirect("/machines", "Invitation revoked.")
}
