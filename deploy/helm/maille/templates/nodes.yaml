{{- $ports := .Values.config.ports }}
{{- $turn := .Values.config.turn | default dict }}
{{- $gossip := get $ports "gossip" | default 7946 }}
{{- if and .Release.IsInstall (not (get $ports "gossip")) (.Capabilities.APIVersions.Has "metallb.io/v1beta1") }}
{{- fail "MetalLB is installed in this cluster, and its speakers use port 7946 on their hosts. Choose another gossip port:  --set config.ports.gossip=7947  or set it to 7946 if the speakers run on other hosts" }}
{{- end }}
{{- /* Sections are read as (.Values.x).y, because they are absent after an upgrade with --reuse-values. */}}
{{- $config := .Values.config }}
{{- $https := and ($config.https).domain (($config.https).port | default 443) }}
{{- $metrics := and (.Values.podMonitor).enabled (.Values.podMonitor.port | default 6790) }}
{{- $turnOnHTTPS := eq (int $https) (int $turn.tls_port) }}
{{- /* With built-in HTTPS, TURN needs its own name and certificate only if turnDomain asks for them. */}}
{{- $turnName := and $turn.tls_port (or .Values.turnDomain (not $https)) }}
{{- $turnFiles := and $turnName (not $turn.external_tls) }}
{{- $tcp := dict "signal" $ports.signal "ice-tcp" $ports.ice_tcp "cluster" $ports.cluster "gossip" $gossip "https" $https
  "turn-tcp" $turn.tcp_port "turn-tls" (and (not $turnOnHTTPS) $turn.tls_port) "rtmp" ($config.ingress).rtmp_port
  "sip" ($config.sip).port "sip-tls" ($config.sip).tls_port "metrics" $metrics }}
{{- $udp := dict "media-udp" $ports.media_udp "link" $ports.link "gossip-udp" $gossip "turn-udp" $turn.udp_port
  "srt" ($config.ingress).srt_port "sip-udp" ($config.sip).port }}
{{- /* Chart 0.1.0, which has a ConfigMap, defaults to the region paris. An upgrade must not rename a region. */}}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- $paris := and $config.bootstrap_expect (not .Values.seeds) }}
{{- with $running }}
{{- $paris = lookup "v1" "ConfigMap" $.Release.Namespace $.Release.Name }}
{{- range .spec.template.spec.containers }}{{ range .env }}
{{- if and (eq .name "MAILLE_REGION") (eq (get . "value") "paris") }}{{ $paris = true }}{{ end }}
{{- end }}{{ end }}
{{- end }}
{{- $speechDir := and (.Values.speech).enabled "/var/lib/maille/speech" }}
{{- $minutesDir := and (.Values.minutes).enabled "/var/lib/maille/minutes" }}
{{- $low := false }}
{{- range list $tcp $udp }}{{ range . }}
{{- if and . (lt (int .) 1024) }}{{ $low = true }}{{ end }}
{{- end }}{{ end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
spec:
  serviceName: {{ .Release.Name }}-nodes
{{- if not (.Values.autoscaling).enabled }}
  replicas: {{ .Values.replicas }}
{{- else }}
{{- with $running }}
  # Removing the field from a running release would scale it to one node.
  replicas: {{ .spec.replicas }}
{{- end }}
{{- end }}
  # The first nodes of a new cluster only become ready once they have found each other, so start them in parallel.
  podManagementPolicy: Parallel
  # An upgrade replaces one node at a time, and continues once that node has been ready for this long.
  minReadySeconds: 15
  selector:
    matchLabels: {app: maille, release: {{ .Release.Name }}}
  template:
    metadata:
      labels: {app: maille, release: {{ .Release.Name }}}
      annotations:
        checksum/config: {{ toYaml .Values.config | sha256sum | quote }}
{{- range $name, $value := .Values.podAnnotations }}
        {{ $name }}: {{ $value | quote }}
{{- end }}
    spec:
{{- with (.Values.serviceAccount).name | default (and (.Values.serviceAccount).create .Release.Name) }}
      serviceAccountName: {{ . }}
{{- end }}
{{- range $field := list "imagePullSecrets" "affinity" "priorityClassName" }}{{ with get $.Values $field }}
      {{ $field }}: {{ toJson . }}
{{- end }}{{ end }}
{{- $spread := (.Values.zones).spread | default "preferred" }}
{{- if ne $spread "none" }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: {{ (.Values.zones).label | default "topology.kubernetes.io/zone" }}
          whenUnsatisfiable: {{ if eq $spread "required" }}DoNotSchedule{{ else }}ScheduleAnyway{{ end }}
          labelSelector:
            matchLabels: {app: maille, release: {{ .Release.Name }}}
{{- end }}
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      enableServiceLinks: false
      # On termination, a node takes up to drain_s to move its clients to other nodes, and then
      # up to 30 s to shut down.
      terminationGracePeriodSeconds: {{ add .Values.config.drain_s 30 }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 7880
        runAsGroup: 7880
        fsGroup: 7880
        seccompProfile: {type: RuntimeDefault}
{{- if or $speechDir $minutesDir }}
      initContainers:
{{- end }}
{{- range $name := list "speech" "minutes" }}
{{- $model := index $.Values $name }}
{{- if ($model).enabled }}
        - name: {{ $name }}
          image: {{ $.Values.image }}
          # Meetings must not depend on a download, so a failure does not stop the pod.
          command: [sh, -c, '"$0" "$@" || echo "The node starts anyway. Restart the pod to retry."', maille]
          args: [{{ $name }}, install, --dir, /var/lib/maille/{{ $name }}{{ with $model.from }}, --from, {{ quote . }}{{ end }}]
{{- with $.Values.extraEnv }}
          env: {{ toJson . }}
{{- end }}
{{- with $.Values.extraEnvFrom }}
          envFrom: {{ toJson . }}
{{- end }}
          resources: {{ toYaml $.Values.resources | nindent 12 }}
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/maille}
            - {name: tmp, mountPath: /tmp}
{{- range $.Values.extraVolumeMounts }}
            - {{ toJson . }}
{{- end }}
{{- end }}
{{- end }}
      containers:
        - name: maille
          image: {{ .Values.image }}
          args: [serve, -c, /etc/maille/node.yaml]
          env:
            - {name: MAILLE_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: HOST_IP, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}
            - {name: HOST_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            - {name: MAILLE_ADVERTISE, value: {{ .Values.advertise | quote }}}
            - {name: MAILLE_CERTS_DIR, value: /etc/maille/certs}
{{- if and $paris (not (or $config.region .Values.credentialSecret)) }}
            - {name: MAILLE_REGION, value: paris}
{{- end }}
{{- with $speechDir }}
            - {name: MAILLE_TRANSCRIBE_ENGINE_DIR, value: {{ . }}}
{{- end }}
{{- with $minutesDir }}
            - {name: MAILLE_TRANSCRIBE_MINUTES_MODEL_DIR, value: {{ . }}}
{{- end }}
{{- with $metrics }}
            - {name: MAILLE_METRICS, value: "[$(HOST_IP)]:{{ . }}"}
{{- end }}
            - name: MAILLE_SEEDS
              value: {{ .Release.Name }}-nodes:{{ $gossip }}{{ range .Values.seeds }},{{ . }}{{ end }}
            - {name: MAILLE_KEYS, valueFrom: {secretKeyRef: {name: {{ .Values.settingsSecret }}, key: keys}}}
            - {name: MAILLE_GOSSIP_KEYS, valueFrom: {secretKeyRef: {name: {{ .Values.settingsSecret }}, key: gossip_keys}}}
{{- if $turnName }}
            - {name: MAILLE_TURN_DOMAIN, value: {{ required "turnDomain is required for TURN over TLS. Set it to the host name of each node, for example:  --set 'turnDomain=$(HOST_NAME).nodes.example.org'" .Values.turnDomain | quote }}}
{{- end }}
{{- if $turnFiles }}
            - {name: MAILLE_TURN_CERT, value: /etc/maille/turn/tls.crt}
            - {name: MAILLE_TURN_KEY, value: /etc/maille/turn/tls.key}
{{- end }}
{{- range .Values.extraEnv }}
            - {{ toJson . }}
{{- end }}
{{- with .Values.extraEnvFrom }}
          envFrom: {{ toJson . }}
{{- end }}
          ports:
{{- range $name, $port := $tcp }}{{ if $port }}
            - {name: {{ $name }}, containerPort: {{ $port }}}
{{- end }}{{ end }}
{{- range $name, $port := $udp }}{{ if $port }}
            - {name: {{ $name }}, containerPort: {{ $port }}, protocol: UDP}
{{- end }}{{ end }}
          # Checks only the process itself: restarting a node because others are down would make an outage worse.
          livenessProbe:
            httpGet: {host: 127.0.0.1, port: {{ splitList ":" .Values.config.admin | last }}, path: /livez}
            periodSeconds: 10
            failureThreshold: 6
          # Checks whether the node accepts new clients.
          readinessProbe:
            httpGet: {port: signal, path: /readyz}
            periodSeconds: 5
          resources: {{ toYaml .Values.resources | nindent 12 }}
          securityContext:
            readOnlyRootFilesystem: true
{{- if $low }}
            # The binary in the image has a file capability for ports below 1024, and only binaries with it can use those ports.
            allowPrivilegeEscalation: true
            capabilities: {drop: [ALL], add: [NET_BIND_SERVICE]}
{{- else }}
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
{{- end }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/maille}
            - {name: config, mountPath: /etc/maille/node.yaml, subPath: node.yaml}
{{- if .Values.credentialSecret }}
            - {name: certs, mountPath: /etc/maille/certs}
{{- else }}
            # The container sees only its own key.
            - {name: certs, mountPath: /etc/maille/certs/ca.crt, subPath: ca.crt}
            - {name: certs, mountPath: /etc/maille/certs/node.crt, subPathExpr: $(MAILLE_NAME).crt}
            - {name: certs, mountPath: /etc/maille/certs/node.key, subPathExpr: $(MAILLE_NAME).key}
{{- end }}
{{- if $turnFiles }}
            - {name: turn, mountPath: /etc/maille/turn}
{{- end }}
            - {name: tmp, mountPath: /tmp}
{{- range .Values.extraVolumeMounts }}
            - {{ toJson . }}
{{- end }}
      nodeSelector: {{ toYaml .Values.nodeSelector | nindent 8 }}
      tolerations: {{ toYaml .Values.tolerations | nindent 8 }}
      volumes:
        - name: config
          secret: {secretName: {{ .Release.Name }}-config, defaultMode: 0440}
        - name: tmp
          emptyDir: {}
{{- if $turnFiles }}
        - name: turn
          secret: {secretName: {{ .Values.turnSecret }}, defaultMode: 0440}
{{- end }}
        - name: certs
          secret: {secretName: {{ .Values.credentialSecret | default .Values.certsSecret }}, defaultMode: 0440}
{{- range .Values.extraVolumes }}
        - {{ toJson . }}
{{- end }}
{{- with .Values.storage.whenScaled }}
  persistentVolumeClaimRetentionPolicy: {whenScaled: {{ . }}}
{{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
{{- if .Values.storage.className }}
        storageClassName: {{ .Values.storage.className }}
{{- end }}
        resources:
          requests: {storage: {{ .Values.storage.size }}}
