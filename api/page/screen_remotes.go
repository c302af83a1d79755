package page

import (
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
	}{Admin: x.who.Rules(), Test: postedRemoteTest(x), Result: result}
	if err := x.get("/v1"+remotePage(x.r.PathValue("name")), &data.Remote); err != nil {
		return err
	}
	return x.show("remote.html", x.t("Remote %s", data.Definition.Name), data)
}

func testRemote(x *exchange) error {
	var result client.RemoteTestResult
	if err := x.call(http.MethodPost, "/v1"+remotePage(x.r.PathValue("name"))+"/test", postedRemoteTest(x), &result); err != nil {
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
	if err := x.get("/v1"+remotePage(name), nil); err != nil {
		return err
	}
	return x.confirm(&confirmation{
		Title: x.t("Remove this remote?"), Subject: name, Button: x.t("Remove"), Danger: true, Back: remotePage(name),
		Lines: []string{x.t("Its settings and credentials will be lost, and finished jobs that use it cannot run again. No objects are deleted.")},
	})
}

func removeRemote(x *exchange) error {
	if err := x.call(http.MethodDelete, "/v1"+remotePage(x.r.PathValue("name")), nil, nil); err != nil {
		return err
	}
	return x.redirect("/remotes", "Remote removed.")
}
