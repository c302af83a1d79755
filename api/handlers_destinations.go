package api

import (
	"context"
	"log/slog"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/internal/openapi"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
)

// destinationHandlers serves the records of destinations.
type destinationHandlers struct {
	state    *localState
	proposer *proposer
	log      *slog.Logger
}

func (h *destinationHandlers) routes() []route {
	return []route{
		{"GET /v1/destinations", preferLeader, fsm.Viewer, h.list,
			openapi.New("listDestinations", "List the destinations that jobs write to, with their protection").Returns(client.DestinationList{})},
		{"DELETE /v1/destinations/{id}", atLeader, fsm.Operator, h.release,
			openapi.New("releaseDestination", "End the protection of a destination, and forget its former writers").
				Returns(client.Created{}).Errors(missing)},
		{"DELETE /v1/destinations/{id}/part", atLeader, fsm.Operator, h.release,
			openapi.New("releaseDestinationPart", "Release a path within a destination, or the objects that were moved there").
				Param("path", "query", "string", "A key, or a prefix that ends in a slash. The default is the whole destination.").
				Param("moved", "query", "boolean", "Give up the moved objects, instead of the protection of cutovers.").
				Returns(client.Created{}).Errors(missing)},
		{"DELETE /v1/destinations/{id}/jobs/{name}", atLeader, fsm.Operator, h.release,
			openapi.New("releaseDestinationJob", "Release one job that wrote to a destination before its cutover").
				Returns(client.Created{}).Errors(missing)},
	}
}

func (h *destinationHandlers) list(context.Context, *request) (*response, error) {
	var list *client.DestinationList
	h.state.Read(func(s *fsm.State) { list = jobstatus.Destinations(s.Destinations(), s.Complete) })
	return &response{document: list}, nil
}

func (h *destinationHandlers) release(ctx context.Context, in *request) (*response, error) {
	id, query := in.PathValue("id"), in.URL.Query()
	released := &response{document: &client.Created{ID: id}}
	if in.replay != nil {
		return released, nil
	}
	var records []*fsm.Destination
	h.state.Read(func(s *fsm.State) { records = s.Destinations() })
	scope := client.ReleaseScope{Path: query.Get("path"), Moved: query.Get("moved") == "true", Job: in.PathValue("name")}
	command, found := jobstatus.Release(records, id, scope)
	if !found {
		return nil, notFound("no destination has this ID; see brigade ctl destinations")
	}
	if err := h.proposer.propose(ctx, in, "destination-release", id, command); err != nil {
		return nil, err
	}
	h.log.Info("destination released", "destination", id, "path", scope.Path, "moved", scope.Moved, "job", scope.Job, "by", in.caller)
	return released, nil
}
