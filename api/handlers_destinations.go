package api

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"log/slog"
	"slices"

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
	}
}

func (h *destinationHandlers) all() (all []*fsm.Destination) {
	h.state.Read(func(s *fsm.State) { all = s.Destinations() })
	return all
}

func destinationID(d *fsm.Destination) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q", d.At.Server, d.At.Path, d.At.Machine))
	return hex.EncodeToString(sum[:6])
}

func (h *destinationHandlers) list(context.Context, *request) (*response, error) {
	list := &client.DestinationList{Destinations: []client.Destination{}}
	for _, d := range h.all() {
		shown := client.Destination{ID: destinationID(d), Location: jobstatus.Location(&d.At)}
		since := int64(0)
		for i := range d.Writers {
			w := &d.Writers[i]
			since = min(cmp.Or(since, w.Protected), cmp.Or(w.Protected, since))
			writer := client.Writer{
				Job: w.Job, Source: jobstatus.Location(&w.Source), Former: w.Left != 0 && w.Found == nil, Uncounted: w.Brought,
				Differences: w.Found != nil,
			}
			if !slices.Contains(shown.Writers, writer) {
				shown.Writers = append(shown.Writers, writer)
			}
		}
		shown.ProtectedSince = jobstatus.TimeOf(since)
		list.Destinations = append(list.Destinations, shown)
	}
	return &response{document: list}, nil
}

func (h *destinationHandlers) release(ctx context.Context, in *request) (*response, error) {
	id, all := in.PathValue("id"), h.all()
	released := &response{document: &client.Created{ID: id}}
	if in.replay != nil {
		return released, nil
	}
	i := slices.IndexFunc(all, func(d *fsm.Destination) bool { return destinationID(d) == id })
	if i < 0 {
		return nil, notFound("no destination has this ID; see brigade ctl destinations")
	}
	if err := h.proposer.propose(ctx, in, "destination-release", id, fsm.ReleaseDestination{At: all[i].At}); err != nil {
		return nil, err
	}
	h.log.Info("destination released", "destination", id, "by", in.caller)
	return released, nil
}
