package page

import (
	"errors"
	"net/http"
	"net/url"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

func remoteScreens() []screen {
	form := func(pattern string) screen {
		return screen{
			pattern: pattern, role: fsm.Admin, maxForm: maxDraftForm, secret: isRemoteSecret,
			get: withRemoteForm((*remoteForm).showForm), post: withRemoteForm((*remoteForm).post),
		}
	}
	return []screen{
		{pattern: "/remotes", role: fsm.Operator, get: listRemotes},
		{pattern: "/remotes/{name}", role: fsm.Operator, get: func(x *exchange) error { return showRemote(x, nil) }, post: testRemote},
		{pattern: "/remotes/{name}/remove", role: fsm.Admin, get: confirmRemoveRemote, post: removeRemote},
		form("/new-remote"), form("/remotes/{name}/edit"),
	}
}

// remotePage returns the path of a remote's page. The API has the same path under /v1.
func remotePage(name string) string { return "/remotes/" + url.PathEscape(name) }

// callRemote sends a request for the remote in the page's path. suffix follows the remote's API path.
func (x *exchange) callRemote(method, suffix string, body, into any) error {
	return x.rewordRemoteProblem(x.call(method, "/v1"+remotePage(x.r.PathValue("name"))+suffix, body, into))
}

// rewordRemoteProblem replaces the API's messages that advise a command.
func (x *exchange) rewordRemoteProblem(err error) error {
	problem, ok := errors.AsType[*client.Problem](err)
	if !ok {
		return err
	}
	reworded := &client.Problem{Type: problem.Type, Status: problem.Status}
	switch problem.Code() {
	case client.CodeNoRemote:
		reworded.Title = x.t("There is no such remote. Someone may have removed it.")
	case client.CodeRemoteExists:
		reworded.Title = x.t("A remote with this name already exists. Choose another name.")
	case client.CodeRemoteInUse:
		reworded.Type = "" // In Chinese, the code would add a heading that says the same.
		reworded.Title = x.t("Unfinished jobs use this remote, and its page lists them. Wait for them to finish, or remove them first.")
	default:
		return err
	}
	return reworded
}

func listRemotes(x *exchange) error {
	data := struct {
		client.RemoteList
		vendorNames
		Admin bool
	}{Admin: x.who.Rules()}
	if err := x.get("/v1/remotes", &data.RemoteList); err != nil {
		return err
	}
	return x.show("remotes.html", x.t("Remotes"), data)
}

func postedRemoteTest(x *exchange) client.RemoteTest {
	return client.RemoteTest{Bucket: x.input("bucket"), Prefix: x.input("prefix"), Write: x.form.Has("write")}
}

// showRemote shows a remote and the result of a test, which may be nil.
func showRemote(x *exchange, result *client.RemoteTestResult) error {
	data := struct {
		client.Remote
		vendorNames
		Admin  bool
		Test   client.RemoteTest
		Result *client.RemoteTestResult
		Checks []checkRow
	}{Admin: x.who.Rules(), Test: postedRemoteTest(x), Result: result}
	if result != nil {
		data.Checks = checkRows(x.lang, result.Checks)
	}
	if err := x.callRemote(http.MethodGet, "", nil, &data.Remote); err != nil {
		return err
	}
	return x.show("remote.html", x.t("Remote %s", data.Definition.Name), data)
}

func testRemote(x *exchange) error {
	var result client.RemoteTestResult
	if err := x.callRemote(http.MethodPost, "/test", postedRemoteTest(x), &result); err != nil {
		return err
	}
	x.notice = &notice{Text: x.t("The test passed.")}
	if !result.OK {
		x.notice = &notice{Bad: true, Text: x.t("The test failed.")}
	}
	return showRemote(x, &result)
}

func confirmRemoveRemote(x *exchange) error {
	name := x.r.PathValue("name")
	if err := x.callRemote(http.MethodGet, "", nil, nil); err != nil {
		return err
	}
	return x.confirm(&confirmation{
		Title: x.t("Remove this remote?"), Subject: name, Button: x.t("Remove"), Danger: true, Back: remotePage(name),
		Lines: []string{x.t("Its settings and credentials will be lost, and finished jobs that use it cannot run again. No objects are deleted.")},
	})
}

func removeRemote(x *exchange) error {
	if err := x.callRemote(http.MethodDelete, "", nil, nil); err != nil {
		return err
	}
	return x.redirect("/remotes", "Remote removed.")
}
