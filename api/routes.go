package api

import (
	"embed"
	"net/http"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/internal/openapi"
	"github.com/bucketbrigade/brigade/api/internal/wire"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/change"
)

// Paths that need no token.
const (
	healthPath = "/healthz"
	readyPath  = "/readyz"
)

// metricsPath requires a token unless Config.MetricsOpen is set.
const metricsPath = "/metrics"

const (
	missing              = http.StatusNotFound
	conflict             = http.StatusConflict
	unavailable          = http.StatusServiceUnavailable
	preconditionFailed   = http.StatusPreconditionFailed
	preconditionRequired = http.StatusPreconditionRequired
)

// handlers holds the groups of handlers that the route table refers to.
type handlers struct {
	jobs         jobHandlers
	changes      changeHandlers
	preview      previewHandler
	drafts       draftHandlers
	reports      reportHandlers
	rates        rateHandlers
	machines     machineHandlers
	node         nodeHandlers
	snapshot     snapshotHandler
	profile      profileHandler
	settings     settingHandlers
	keys         keyHandlers
	tokens       tokenHandlers
	invitations  invitationHandlers
	remotes      remoteHandlers
	destinations destinationHandlers
	history      historyHandlers
	watcher      *watcher
}

// routes returns the route table. Each entry gives the pattern, the node that serves it, the
// minimum role, the handler and the OpenAPI description.
func (h *handlers) routes(metricsOpen bool) []route {
	metricsRole := fsm.Viewer
	if metricsOpen {
		metricsRole = roleAnyone
	}
	op := openapi.New
	routes := []route{
		{"GET " + healthPath, atNode, roleAnyone, h.node.health, op("health", "Check that the process is alive").Returns(client.Health{})},
		{"GET " + readyPath, atNode, roleAnyone, h.node.ready, op("ready", "Check that the node is ready: it knows the leader and has caught up since it started").
			Returns(client.Health{}).Errors(unavailable)},
		{"GET " + metricsPath, atNode, metricsRole, h.node.showMetrics, op("metrics", "Get the node's metrics in Prometheus format").
			Streams(wire.MediaText, "").Errors(missing)},
		{"GET /openapi.json", atNode, fsm.Viewer, h.node.showDocument, op("openAPI", "Get this OpenAPI document").Returns(Document{})},
		{"GET /v1/events", atNode, fsm.Viewer, h.watcher.followEvents, op("followEvents", "Stream job, node and leader changes as server-sent events (reset, job, node, leader)").
			Param(resumeHeader, "header", "integer", "ID of the last event received. The stream resumes after it or, if it cannot, starts with a reset event.").
			Streams(wire.MediaEvents, "")},
		{"POST /v1/jobs", atLeader, fsm.Operator, h.jobs.add, op("addJob", "Submit a job, which starts immediately").
			Body(JobDescription{}, wire.MediaJSON, wire.MediaYAML).Returns(client.Created{}, "Location").Status(http.StatusCreated).Errors(conflict)},
		{"GET /v1/jobs", preferLeader, fsm.Viewer, h.jobs.list, op("listJobs", "List jobs, ordered by ID").
			Param("locations", "query", "boolean", "Whether to include the source and destination of each job.").
			PagedByKey("string").LongPoll().Returns(client.JobList{})},
		{"GET /v1/jobs/{id}", preferLeader, fsm.Viewer, h.jobs.show, op("showJob", "Get a job's status").LongPoll().
			Param("phase", "query", "string", "Wait while the job is in this phase: STATE/PASS, or STATE/PASS/STAGE during a cutover.").
			Returns(client.Job{}).Errors(missing)},
		{"DELETE /v1/jobs/{id}", atLeader, fsm.Operator, h.jobs.remove, withInstance(op("removeJob", "Remove a job that is not running; no objects are deleted")).
			OptionalBody(client.Reason{}).Returns(client.Removed{}).Errors(missing, conflict)},
		{"GET /v1/jobs/{id}/errors", atCurrentNode, fsm.Viewer, h.reports.listErrors, op("listErrors", "List a job's failed keys").
			PagedByToken().Returns(client.ErrorList{}).Errors(missing, conflict, unavailable)},
		{"GET /v1/jobs/{id}/failed-urls", atCurrentNode, fsm.Admin, h.reports.listFailedURLs,
			op("listFailedURLs", "Export a job's dead links and other failed URLs as a URL list, with their secrets").
				PagedByToken().Returns(client.URLList{}).Errors(missing, conflict, unavailable)},
		{"GET /v1/jobs/{id}/records", atCurrentNode, fsm.Viewer, h.reports.listRecords, op("listRecords", "List the outcome of each object, collected from all nodes").
			Param("histories", "query", "boolean", "Whether to list instead what all stored passes and changes have "+
				"recorded about versions, also in the buckets that the last pass did not include.").
			PagedByToken().Returns(client.RecordList{}).Errors(missing, conflict, unavailable)},
		{"GET /v1/jobs/{id}/report", atCurrentNode, fsm.Viewer, h.reports.showTotals,
			op("showReport", "Get a job's totals and the verification counts for one page of records; add up the counts of all pages").
				PagedByToken().Returns(client.Totals{}).Errors(missing, conflict, unavailable)},
		{"GET /v1/jobs/{id}/proof", atCurrentNode, fsm.Viewer, h.reports.showProof,
			op("showProof", "Get the signed statement for a finished job; poll until all records have been read and "+
				"the statement is present").
				Param("summary", "query", "boolean", "Whether a large pass may be summarized from stored totals, without a root hash.").
				Returns(client.Proof{}).Errors(missing, conflict, unavailable)},
		{"GET /v1/jobs/{id}/why", atCurrentNode, fsm.Viewer, h.reports.traceKey, op("traceKey", "Look up the status and records of one object").
			Param("key", "query", "string", "The object key, relative to the source.").
			Param("key_base64", "query", "string", "The object key in base64, for keys that are not valid UTF-8.").
			PagedByToken().Returns(client.Trace{}).Errors(missing, conflict, unavailable)},
		{"GET /v1/jobs/{id}/rates", atNode, fsm.Viewer, h.rates.showJob, withRateParams(op("showJobRates", "Get a job's throughput history, summed over all nodes")).
			Returns(client.JobRates{}).Errors(missing)},
		{"GET /v1/jobs/{id}/ranges", preferLeader, fsm.Viewer, h.reports.showKeySpace, op("showKeySpace", "Get a job's progress by key range, in key order").
			Returns(client.KeySpace{}).Errors(missing)},
		{"GET /v1/jobs/{id}/timeline", preferLeader, fsm.Viewer, h.reports.showTimeline,
			op("showTimeline", "List a job's recorded events, oldest first").Returns(client.Timeline{}).Errors(missing)},
		{"GET /v1/jobs/{id}/buckets", preferLeader, fsm.Viewer, h.reports.listBuckets,
			op("listBuckets", "List a job's buckets with their states and settings, ordered by name").
				PagedByKey("string").Returns(client.BucketList{}).Errors(missing)},
		{"GET /v1/jobs/{id}/spec", preferLeader, fsm.Viewer, h.jobs.showSpec, withInstance(op("showSpec", "Get a job's configuration, with secrets masked")).
			Returns(JobDescription{}, "Etag").Errors(missing, conflict)},
		{"PUT /v1/jobs/{id}/spec", atLeader, fsm.Operator, h.jobs.edit, withInstance(op("editJob", "Replace a job's configuration; masked secrets keep their current values")).
			Body(JobDescription{}, wire.MediaJSON, wire.MediaYAML).
			Param("If-Match", "header", "string", "The ETag of the configuration that this edit is based on, or * to overwrite any revision.").
			Returns(client.Edited{}).Errors(missing, conflict, preconditionFailed, preconditionRequired)},
		{"POST /v1/preview", atNode, fsm.Operator, h.preview.preview, op("previewJob", "Check a job and list the objects already at its destination, without submitting it").
			Param("edit", "query", "string", "The ID of an existing job. The body is then its edited configuration, which may have masked secrets.").
			Param("source", "query", "boolean", "Check whether the source bucket exists, instead of listing the destination.").
			Body(JobDescription{}, wire.MediaJSON, wire.MediaYAML).Returns(client.Preview{})},
		{segmentsPattern, atNode, fsm.Operator, h.jobs.putSegment, op("putSegment", "Upload part of a list; it is deleted unless a job refers to it within an hour").
			Body(openapi.Binary(""), wire.MediaBytes).Returns(client.Stored{}).Errors(missing)},
		{"GET /v1/machines", preferLeader, fsm.Viewer, h.machines.list, op("listNodes", "List the cluster's nodes").Returns(client.Machines{})},
		{"GET /v1/machines/{id}/tasks", preferLeader, fsm.Viewer, h.machines.listTasks, op("listTasks",
			"List the tasks assigned to a node").Returns(client.MachineTasks{}).Errors(missing)},
		{"POST /v1/machines/{id}/drain", atLeader, fsm.Operator, h.machines.drain("drain", true),
			op("drainNode", "Drain a node, so that it gets no new tasks").Returns(client.Machines{}).Errors(missing)},
		{"POST /v1/machines/{id}/undrain", atLeader, fsm.Operator, h.machines.drain("undrain", false),
			op("undrainNode", "Let a drained node accept tasks again").Returns(client.Machines{}).Errors(missing)},
		{"DELETE /v1/machines/{id}", atLeader, fsm.Admin, h.machines.remove, op("removeNode", "Remove a permanently lost node from the cluster").
			Returns(client.Machines{}).Errors(missing, conflict).WithTimeout(removeTimeout)},
		{"GET /v1/rates", atNode, fsm.Viewer, h.rates.showEndpoints, withRateParams(op("showRates", "Get the throughput history of each endpoint")).
			Param("node", "query", "string", "Include only the traffic of the node with this ID. The default is all nodes.").Returns(client.EndpointRates{}).Errors(missing)},
		{"GET /v1/node", atNode, fsm.Viewer, h.node.show, op("showNode", "Identify the node that handles this request").Returns(client.Self{})},
		{"GET " + profilePath, atNode, fsm.Admin, h.profile.show, op("showProfile", "Download a profile of this node's process, for go tool pprof").
			Param("kind", "query", "string", "One of cpu, heap, allocs and goroutine (the default).").
			Param("seconds", "query", "integer", "Duration of a CPU profile, from 1 to 300 (default 30).").
			Streams(wire.MediaBytes, openapi.Binary("")).Errors(conflict)},
		{"POST /v1/node/stop", atNode, fsm.Admin, h.node.stop, op("stopNode", "Stop this node; it remains a member of the cluster").Returns(client.Self{}).Status(http.StatusAccepted)},
		{"POST /v1/node/leave", atNode, fsm.Admin, h.node.leave, op("leaveNode", "Make this node leave the cluster and stop").
			OptionalBody(client.LeaveOptions{}).Returns(client.Self{}).Status(http.StatusAccepted).Errors(conflict)},
		{"GET /v1/settings", atNode, fsm.Viewer, h.settings.list, op("showSettings", "List the cluster settings").Returns(client.SettingList{})},
		{"GET /v1/state", atNode, fsm.Viewer, h.node.hashState, op("hashState", "Get a hash of this node's copy of the cluster state").Returns(client.StateHash{})},
		{"GET " + snapshotPath, atNode, fsm.Admin, h.snapshot.save, op("saveSnapshot", "Download a backup of the state and all records, encrypted with the cluster key").
			Param("stale", "query", "boolean", "If there is no leader, send this node's copy of the state instead of failing.").
			Streams(wire.MediaBytes, openapi.Binary("")).Errors(missing, conflict)},
		{"PUT /v1/settings", atLeader, fsm.Admin, h.settings.change, op("changeSettings", "Change cluster settings").Body(client.SettingChange{}).Returns(client.SettingList{})},
		{"GET /v1/notices", preferLeader, fsm.Viewer, h.settings.showNotices,
			op("showNotices", "Get the notification settings, recipients and queue length").Returns(client.NoticeStatus{})},
		{"POST /v1/notices/test", atLeader, fsm.Admin, h.settings.testNotices, op("testNotices", "Send a test notification by email or to a webhook").
			OptionalBody(client.NoticeTest{}).Returns(client.NoticeTests{}).WithTimeout(noticeTestTimeout)},
		{"GET /v1/token", atNode, fsm.Viewer, h.tokens.showOwn, op("showToken", "Get the name, role and expiration time of the request's token").Returns(client.OwnToken{})},
		{"DELETE /v1/token", atLeader, fsm.Viewer, h.tokens.endOwn, op("endToken", "Revoke the request's token").
			Returns(client.Created{}).Errors(missing, conflict)},
		{"POST /v1/links", atNode, fsm.Viewer, h.tokens.addLink, op("addLink", "Create a single-use link that signs a browser in to this node").
			OptionalBody(client.NewLink{}).Returns(client.Link{}).Status(http.StatusCreated)},
		{"GET /v1/tokens", preferLeader, fsm.Admin, h.tokens.list, op("listTokens", "List tokens, ordered by name").PagedByKey("string").Returns(client.TokenList{})},
		{"POST " + tokensPath, atLeader, fsm.Admin, h.tokens.add, op("addToken", "Create a token; its secret is returned only once").
			Body(client.NewToken{}).Returns(client.MadeToken{}).Status(http.StatusCreated).Errors(missing, conflict)},
		{"DELETE /v1/tokens/{name}", atLeader, fsm.Admin, h.tokens.remove, op("removeToken", "Revoke a token").Returns(client.Created{}).Errors(missing)},
		{"GET /v1/history", preferLeader, fsm.Operator, h.history.list, op("showHistory", "List the audit history, oldest event first").PagedByKey("integer").Returns(client.History{})},
		{"POST /v1/history", atLeader, rolePeer, h.history.add, op("addEvent", "Record an action on another node in the history").Body(eventRequest{}).Returns(client.Created{})},
		{"GET " + keysPath, preferLeader, fsm.Admin, h.keys.show,
			op("showKey", "Get the status of a key rotation and the cluster keys on each node").Returns(client.KeyStatus{}).Errors(conflict)},
		{"GET " + indexPath, atLeader, rolePeer, h.node.showIndex, op("showIndex", "Get the leader's current log index").Returns(client.Freshness{})},
	}
	routes = append(routes, h.remotes.routes()...)
	routes = append(routes, h.drafts.routes()...)
	routes = append(routes, h.invitations.routes()...)
	routes = append(routes, h.watchRoutes()...)
	for _, step := range keySteps() {
		routes = append(routes, route{"POST " + keysPath + "/" + step.name, atLeader, fsm.Admin, h.keys.step(step),
			op(step.name+"Key", step.summary).OptionalBody(client.KeyStep{}).Returns(client.KeyStatus{}).Errors(conflict).WithTimeout(step.timeout)})
	}
	routes = append(routes, h.jobs.deletionRoutes()...)
	routes = append(routes, h.jobs.deriveRoute())
	routes = append(routes, h.destinations.routes()...)
	for _, v := range verbs() {
		described := withInstance(op(v.name+"Job", v.summary)).OptionalBody(client.Reason{}).Returns(client.Job{}).Errors(missing, conflict)
		if v.name == "pause" {
			described = described.WithTimeout(pauseTimeout)
		}
		routes = append(routes, route{"POST /v1/jobs/{id}/" + v.name, atLeader, fsm.Operator, h.jobs.verb(v), described})
	}
	return routes
}

// routes returns the part of the route table that concerns remotes. Operators can read and test
// remotes, because they write the jobs that use them.
func (h *remoteHandlers) routes() []route {
	op, one := openapi.New, remotesPath+"/{name}"
	return []route{
		{"GET " + remotesPath, preferLeader, fsm.Operator, h.ifSupported(h.list), op("listRemotes", "List remotes, ordered by name, with secrets masked").
			Returns(client.RemoteList{}).Errors(missing)},
		{"GET " + one, preferLeader, fsm.Operator, h.ifSupported(h.show), op("showRemote", "Get a remote, with secrets masked, and the jobs that use it").
			Returns(client.Remote{}, "Etag").Errors(missing)},
		{"POST " + remotesPath, atLeader, fsm.Admin, h.ifSupported(h.add), op("addRemote", "Create a remote").
			Body(client.RemoteDefinition{}).Returns(client.Remote{}, "Location", "Etag").Status(http.StatusCreated).Errors(missing, conflict)},
		{"PUT " + one, atLeader, fsm.Admin, h.ifSupported(h.edit), op("editRemote", "Replace a remote and update its jobs; masked secrets keep their current values").
			Param("If-Match", "header", "string", "The ETag of the remote that this edit is based on, or * to overwrite any revision.").
			Body(client.RemoteDefinition{}).Returns(client.Remote{}, "Etag").Errors(missing, conflict, preconditionFailed, preconditionRequired)},
		{"DELETE " + one, atLeader, fsm.Admin, h.ifSupported(h.remove), op("removeRemote", "Remove a remote that no unfinished job uses").
			Returns(client.Created{}).Errors(missing, conflict)},
		{"POST " + one + "/test", atLeader, fsm.Operator, h.ifSupported(h.test), op("testRemote", "Check a remote's connection, credentials and permissions from the leader").
			OptionalBody(client.RemoteTest{}).Returns(client.RemoteTestResult{}).Errors(missing).WithTimeout(remoteTestTimeout)},
		{"POST /v1/remote-test", atLeader, fsm.Admin, h.ifSupported(h.testUnsaved), op("testUnsavedRemote", "Check the connection and credentials of a remote without storing it").
			Body(client.RemoteDefinition{}).Returns(client.RemoteTestResult{}).Errors(missing).WithTimeout(remoteTestTimeout)},
	}
}

// watchRoutes returns the part of the route table that concerns watching jobs.
func (h *handlers) watchRoutes() []route {
	op := openapi.New
	webhook := func(id, summary string) openapi.Operation {
		return op(id, summary).Returns(client.Receipt{}).
			Param("sender", "query", "string", "The kind of store, which determines how keys are decoded: "+joinOr(change.Senders())+".").
			Param(tokenParam, "query", "string", "A token with the role events, for a sender that cannot set headers. "+
				"It can also be the password of Basic authentication.")
	}
	return []route{
		{"POST /v1/jobs/{id}/changes", atLeader, fsm.EventSender, h.changes.addKeys,
			op("submitChanges", "Report changed keys to a watching job").Body(client.Changes{}).Returns(client.Receipt{}).Errors(missing, conflict)},
		{eventsPattern, atLeader, fsm.EventSender, h.changes.addEvent,
			webhook("submitEvent", "Pass a store's event notification, in the body, to a watching job").Errors(missing, conflict)},
		{"GET /v1/jobs/{id}/events", atNode, fsm.EventSender, h.changes.probe, webhook("probeWebhook", "Check that a job's webhook is reachable")},
		{"POST /v1/jobs/{id}/losses", atLeader, rolePeer, h.changes.addLoss,
			op("addLoss", "Record the events that another node has lost").Body(loss{}).Returns(client.Receipt{})},
		{"POST /v1/jobs/{id}/cutover", atLeader, fsm.Operator, h.jobs.cutover,
			withInstance(op("stepCutover", "Take one step of a watching job's cutover")).Body(client.CutoverStep{}).Returns(client.Job{}).Errors(missing, conflict)},
		{"POST /v1/jobs/{id}/gate", atLeader, fsm.Operator, h.jobs.stepGate,
			withInstance(op("stepGate", "Record one step of a switch through a gate")).
				Body(client.GateStep{}).Returns(client.Job{}).Errors(missing, conflict)},
		{"POST /v1/jobs/{id}/gate/inspection", atLeader, fsm.Operator, h.jobs.inspectGate,
			withInstance(op("inspectGate", "Examine a job's servers for a switch through a gate")).
				Body(client.GateQuery{}).Returns(client.GateFindings{}).Errors(missing, conflict).WithTimeout(inspectionTimeout)},
	}
}

// withRateParams adds the query parameters that select a period of throughput history.
func withRateParams(o openapi.Operation) openapi.Operation {
	return o.Param("since", "query", "string", "Start of the period: a time, or a duration before now such as 90m. At most two weeks are kept.").
		Param("step", "query", "string", "A multiple of 10s, up to 24h. 10s steps are kept for an hour and 1m steps "+
			"for a day. The default is the finest resolution that covers the period.")
}

// Document is an OpenAPI document.
type Document map[string]any

// JobDescription is a job file in JSON or YAML. The manual's job file reference lists its keys.
type JobDescription map[string]any

// documentSource holds the files that declare the JSON documents. The comments in them are the
// descriptions in the OpenAPI document.
//
//go:embed client/actions.go client/halt.go client/health.go
//go:embed client/invitations.go client/gate.go client/timeline.go
//go:embed client/access.go client/events.go client/jobs.go client/nodes.go client/problem.go client/protocol.go
//go:embed client/buckets.go client/evidence.go client/rates.go client/records.go client/remotes.go client/settings.go
//go:embed client/changes.go client/destinations.go client/drafts.go client/leftovers.go client/verdict.go client/watch.go
var documentSource embed.FS

// openAPI returns the OpenAPI document of routes. It omits those that only other nodes may call.
func openAPI(routes []route, version string) ([]byte, error) {
	var public []openapi.Route
	for _, rt := range routes {
		switch rt.role {
		case rolePeer:
		case roleAnyone:
			public = append(public, openapi.Route{Pattern: rt.pattern, Operation: rt.op})
		default:
			public = append(public, openapi.Route{Pattern: rt.pattern, Role: rt.role, Operation: rt.op})
		}
	}
	return openapi.Generate(public, version, documentSource)
}
