# Turns on every optional part of the chart.
credentialSecret: maille-credential
imagePullSecrets: [{name: registry}]
autoscaling: {enabled: true}
podMonitor: {enabled: true, labels: {release: prometheus}}
prometheusRule: {enabled: true}
zones: {spread: required}
serviceAccount: {create: true, annotations: {example.org/role: recordings}}
service: {type: LoadBalancer, annotations: {example.org/pool: public}}
ingress: {enabled: true, className: nginx, host: paris.example.org, tlsSecret: paris-tls, annotations: {example.org/timeout: "60"}}
storage: {whenScaled: Delete}
speech: {enabled: true, from: /prompts/speech}
minutes: {enabled: true, from: /prompts/minutes}
priorityClassName: media
podAnnotations: {example.org/owner: video}
affinity: {nodeAffinity: {}}
extraEnv: [{name: MAILLE_LOG_LEVEL, value: warn}]
extraEnvFrom: [{secretRef: {name: more}}]
extraVolumes: [{name: prompts, configMap: {name: prompts}}]
extraVolumeMounts: [{name: prompts, mountPath: /prompts}]
config:
  https: {domain: meet.example.org}
  turn: {tls_port: 443, udp_port: 3478}
  ingress: {rtmp_port: 1935, srt_port: 7886}
  sip: {port: 5060}
  record: {s3: {bucket: recordings, access_key: recorder, secret: the-s3-secret}}
