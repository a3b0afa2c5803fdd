# A secret, because many settings contain credentials: S3, SIP trunks, TURN servers and room presets.
apiVersion: v1
kind: Secret
metadata:
  name: {{ .Release.Name }}-config
stringData:
  node.yaml: |
{{ toYaml .Values.config | indent 4 }}
