{{- if (.Values.prometheusRule).enabled }}
{{- /* alerts.yaml is a symbolic link to deploy/alerts.yaml. A checkout without such links has a path in its place. */}}
{{- $rules := .Files.Get "alerts.yaml" }}
{{- if not (contains "groups:" $rules) }}
{{- fail "the chart's alerts.yaml has no rules; replace it with a copy of deploy/alerts.yaml" }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ .Release.Name }}
{{- with .Values.prometheusRule.labels | default (.Values.podMonitor).labels }}
  labels: {{ toJson . }}
{{- end }}
spec:
{{ indent 2 $rules }}
{{- end }}
