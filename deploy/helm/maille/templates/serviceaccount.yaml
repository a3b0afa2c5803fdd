{{- if (.Values.serviceAccount).create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ .Values.serviceAccount.name | default .Release.Name }}
{{- with .Values.serviceAccount.annotations }}
  annotations: {{ toJson . }}
{{- end }}
automountServiceAccountToken: false
{{- end }}
