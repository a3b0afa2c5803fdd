{{- if (.Values.autoscaling).enabled }}
{{- if not .Values.credentialSecret }}
{{- fail "autoscaling requires credentialSecret, because new pods have no certificate in certsSecret. See:  maille cert credential --help" }}
{{- end }}
{{- with .Values.autoscaling }}
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: {{ $.Release.Name }}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: StatefulSet, name: {{ $.Release.Name }}}
  minReplicas: {{ required "autoscaling.minReplicas is not set; upgrade with --reset-then-reuse-values" .minReplicas }}
  maxReplicas: {{ .maxReplicas }}
  behavior: {{ toJson .behavior }}
  metrics:
{{- range .metrics }}
    - {{ toJson . }}
{{- else }}
    - type: Pods
      pods:
        metric: {name: maille_utilisation_ratio}
        target: {type: AverageValue, averageValue: {{ .utilisation | quote }}}
{{- end }}
{{- end }}
{{- end }}
