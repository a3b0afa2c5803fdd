package admin

import (
	"encoding/json"
	"net/http"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/admin/console"
)

// ReloadPath is the route at which a POST reloads the node's configuration. The response is config.Changes as JSON.
const ReloadPath = "/reload"

func (s *Service) reload(w http.ResponseWriter, r *http.Request) {
	changes, err := s.call(r.Context(), "Reload", nil, func() (any, error) {
		changes, err := s.cfg.Reload(r.Context())
		if err != nil {
			return nil, status.Error(codes.InvalidArgument, err.Error())
		}
		return changes, nil
	})
	if err != nil {
		http.Error(w, status.Convert(err).Message(), console.HTTPStatus(status.Code(err)))
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(changes)
}
