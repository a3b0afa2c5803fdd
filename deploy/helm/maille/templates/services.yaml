# For an Ingress or a load balancer: signalling and the meeting page, on nodes that are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
{{- with (.Values.service).annotations }}
  annotations: {{ toJson . }}
{{- end }}
spec:
{{- with (.Values.service).type }}
  type: {{ . }}
{{- end }}
  selector: {app: maille, release: {{ .Release.Name }}}
  ports:
{{- if not (.Values.service).httpsOnly }}
    - {name: signal, port: {{ .Values.config.ports.signal }}, targetPort: signal}
{{- else if or (.Values.ingress).enabled (not (.Values.config.https).domain) }}
{{- fail "service.httpsOnly requires config.https.domain, and cannot be combined with ingress.enabled" }}
{{- end }}
{{- if (.Values.config.https).domain }}
    - {name: https, port: {{ .Values.config.https.port | default 443 }}, targetPort: https}
{{- end }}
{{- with (.Values.config.ingress).rtmp_port }}
    - {name: rtmp, port: {{ . }}, targetPort: rtmp}
{{- end }}
{{- with (.Values.config.ingress).srt_port }}
    - {name: srt, port: {{ . }}, targetPort: srt, protocol: UDP}
{{- end }}
---
# Headless service through which the nodes discover each other before any of them is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: maille, release: {{ .Release.Name }}}
  ports:
    - {name: gossip, port: {{ get .Values.config.ports "gossip" | default 7946 }}, targetPort: gossip}
---
# Evict only one node at a time when machines are drained.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Release.Name }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: maille, release: {{ .Release.Name }}}
