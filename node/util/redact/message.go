package redact

import (
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"maille/proto/livekit"
)

// Message returns a copy of m without the secrets of the egress requests in it: storage credentials, and the secret
// parts of stream and webhook URLs. As in LiveKit's server, a credential is replaced by its field name in braces.
func Message[M proto.Message](m M) M {
	out := proto.CloneOf(m)
	walk(out.ProtoReflect(), func(m proto.Message) {
		redactOutput(m)
		if w, ok := m.(*livekit.WebhookConfig); ok {
			w.Url, w.SigningKey = URL(w.Url), placeholder(w.SigningKey, "signing_key")
		}
	})
	return out
}

// ExceptWebhooks is like Message, but keeps the request's own webhooks, which are needed to deliver an event.
func ExceptWebhooks[M proto.Message](m M) M {
	out := proto.CloneOf(m)
	walk(out.ProtoReflect(), redactOutput)
	return out
}

func redactOutput(m proto.Message) {
	// Clients send fields that our schema omits, such as the password of an S3 proxy and the keys of other clouds.
	m.ProtoReflect().SetUnknown(nil)
	switch m := m.(type) {
	case *livekit.S3Upload:
		m.AccessKey, m.Secret = placeholder(m.AccessKey, "access_key"), placeholder(m.Secret, "secret")
		m.SessionToken = placeholder(m.SessionToken, "session_token")
		m.AssumeRoleExternalId = placeholder(m.AssumeRoleExternalId, "assume_role_external_id")
		if strings.ContainsAny(m.Endpoint, "@?#") { // the rest is part of every file's location
			m.Endpoint = URL(m.Endpoint)
		}
	case *livekit.StreamOutput:
		for i, u := range m.Urls {
			m.Urls[i] = URL(u)
		}
	case *livekit.StreamInfo: // a stored URL may hide less
		m.Url = URL(m.Url)
	case *livekit.TrackEgressRequest:
		if socket, ok := m.Output.(*livekit.TrackEgressRequest_WebsocketUrl); ok {
			socket.WebsocketUrl = URL(socket.WebsocketUrl)
		}
	}
}

func placeholder(value, field string) string {
	if value == "" {
		return ""
	}
	return "{" + field + "}"
}

// walk calls visit for m and for each message in it, except map values.
func walk(m protoreflect.Message, visit func(proto.Message)) {
	if !m.IsValid() {
		return
	}
	visit(m.Interface())
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch {
		case f.Message() == nil || f.IsMap():
		case f.IsList():
			for i := range v.List().Len() {
				walk(v.List().Get(i).Message(), visit)
			}
		default:
			walk(v.Message(), visit)
		}
		return true
	})
}
