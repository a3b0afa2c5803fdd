package keys

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/mesh/identity"
	"maille/node/store"
	adminpb "maille/proto/admin"
	linkpb "maille/proto/link"
)

func (s Set) revokedCredentials() []string { return slices.Sorted(maps.Keys(s.Revoked)) }

// describeCredentials lists the enrolment credential that this node uses, and the revoked ones.
func (k *Keyring) describeCredentials(set Set) (out []*adminpb.Key) {
	if id := k.cfg.Identity.Self().Credential; id != "" && set.Revoked[id] == nil {
		out = append(out, &adminpb.Key{Kind: credentialKind, Id: id, State: "valid"})
	}
	for _, id := range set.revokedCredentials() {
		out = append(out, &adminpb.Key{Kind: credentialKind, Id: id, State: "withdrawn", SinceMs: set.Revoked[id].SinceMs})
	}
	return out
}

// revokeCredential revokes an enrolment credential for good. It expels running nodes only with req.Now.
func (k *Keyring) revokeCredential(ctx context.Context, tx *store.Tx, req *adminpb.ChangeKeyRequest, allNodes func() []*adminpb.NodeKeys) (*adminpb.ChangeKeyResponse, error) {
	if !identity.ValidCredentialID(req.Id) {
		return nil, status.Errorf(codes.InvalidArgument, "%.80q is not the ID of an enrolment credential; list those in use with:  maille keys list", req.Id)
	}
	var users []string
	for _, n := range allNodes() {
		uses := slices.ContainsFunc(n.Keys, func(k *adminpb.Key) bool { return k.Kind == credentialKind && k.Id == req.Id && k.State == "valid" })
		if uses || n.Missing != "" && identity.MayBeEnrolled(n.Node) && k.cfg.Mesh.Cluster().Health(n.Node).Linked() {
			users = append(users, n.Node)
		}
	}
	out := &adminpb.ChangeKeyResponse{Id: req.Id}
	if len(users) > 0 {
		names := strings.Join(users, ", ")
		if !req.Now {
			return nil, status.Errorf(codes.FailedPrecondition,
				"these nodes use %s or did not answer: %s; give them a new credential first, or add --now to expel them even if the cluster loses its quorum", req.Id, names)
		}
		out.Warning = "stop these nodes, or give them a new credential: " + names
	}
	if err := k.commit(ctx, tx, Revoked+req.Id, &linkpb.MeshKey{SinceMs: time.Now().UnixMilli()}); err != nil {
		return nil, err
	}
	return out, nil
}
