package console

import (
	"context"
	"net/http"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
)

// maxQuery limits a history query, in bytes. It contains a few names and a page token.
const maxQuery = 16 << 10

// historyQuery serves a query about sessions, users or usage. The parameter q contains the request as JSON.
func historyQuery[Q, A proto.Message](call func(context.Context, Q) (A, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var req Q
		req = req.ProtoReflect().Type().New().Interface().(Q)
		if len(r.URL.RawQuery) > maxQuery {
			refuse(w, http.StatusRequestURITooLong, "the query is too long")
		} else if err := protojson.Unmarshal([]byte(r.FormValue("q")), req); err != nil {
			refuse(w, http.StatusBadRequest, "invalid query: "+err.Error())
		} else {
			callAdmin(w, r, call, req)
		}
	}
}
