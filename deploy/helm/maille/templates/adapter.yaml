{{- if and (.Values.autoscaling).enabled (not .Values.autoscaling.metrics) }}
# Makes prometheus-adapter serve the autoscaler's metric, for the pods of all releases.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-adapter
{{- with .Values.autoscaling.adapterNamespace }}
  namespace: {{ . }}
{{- end }}
data:
  # The average ignores a burst of joins. A pod can have two series, for example just after it has moved.
  config.yaml: |
    rules:
      - seriesQuery: maille_utilisation_ratio{namespace!="",pod!=""}
        resources:
          overrides:
            namespace: {resource: namespace}
            pod: {resource: pod}
        metricsQuery: max by (<<.GroupBy>>) (avg_over_time(<<.Series>>{<<.LabelMatchers>>}[2m]))
{{- end }}
