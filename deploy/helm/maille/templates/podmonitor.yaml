{{- if (.Values.podMonitor).enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ .Release.Name }}
{{- with .Values.podMonitor.labels }}
  labels: {{ toJson . }}
{{- end }}
spec:
  # The alert rules and the dashboard expect the job name maille, which is the value of this pod label.
  jobLabel: app
  selector:
    matchLabels: {app: maille, release: {{ .Release.Name }}}
  podMetricsEndpoints:
    - port: metrics
      relabelings:
        - {sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}
{{- end }}
