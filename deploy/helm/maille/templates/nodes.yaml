{{- $ports := .Values.config.ports }}
{{- $turn := .Values.config.turn | default dict }}
{{- $gossip := get $ports "gossip" | default 7946 }}
{{- if and .Release.IsInstall (not (get $ports "gossip")) (.Capabilities.APIVersions.Has "metallb.io/v1beta1") }}
{{- fail "MetalLB is installed in this cluster, and its speakers use port 7946 on their hosts. Choose another gossip port:  --set config.ports.gossip=7947  or set it to 7946 if the speakers run on other hosts" }}
{{- end }}
{{- $low := false }}
{{- range list $ports.signal $ports.ice_tcp $ports.media_udp (get $turn "udp_port") (get $turn "tcp_port") (get $turn "tls_port") }}
{{- if and . (lt (int .) 1024) }}{{ $low = true }}{{ end }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
spec:
  serviceName: {{ .Release.Name }}-nodes
  replicas: {{ .Values.replicas }}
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
    spec:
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
      containers:
        - name: maille
          image: {{ .Values.image }}
          args: [serve, -c, /etc/maille/node.yaml]
          env:
            - {name: MAILLE_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: HOST_IP, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}
            - {name: HOST_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            - {name: MAILLE_ADVERTISE, value: {{ .Values.advertise | quote }}}
            - {name: MAILLE_CERTS_DIR, value: /etc/maille/certs/$(MAILLE_NAME)}
            - name: MAILLE_SEEDS
              value: {{ .Release.Name }}-nodes:{{ $gossip }}{{ range .Values.seeds }},{{ . }}{{ end }}
            - {name: MAILLE_KEYS, valueFrom: {secretKeyRef: {name: {{ .Values.settingsSecret }}, key: keys}}}
            - {name: MAILLE_GOSSIP_KEYS, valueFrom: {secretKeyRef: {name: {{ .Values.settingsSecret }}, key: gossip_keys}}}
{{- if get $turn "tls_port" }}
            - {name: MAILLE_TURN_DOMAIN, value: {{ required "turnDomain is required for TURN over TLS. Set it to the host name of each node, for example:  --set 'turnDomain=$(HOST_NAME).nodes.example.org'" .Values.turnDomain | quote }}}
            - {name: MAILLE_TURN_CERT, value: /etc/maille/turn/tls.crt}
            - {name: MAILLE_TURN_KEY, value: /etc/maille/turn/tls.key}
{{- end }}
          ports:
            - {name: signal, containerPort: {{ .Values.config.ports.signal }}}
            - {name: ice-tcp, containerPort: {{ .Values.config.ports.ice_tcp }}}
            - {name: media-udp, containerPort: {{ .Values.config.ports.media_udp }}, protocol: UDP}
            - {name: link, containerPort: {{ .Values.config.ports.link }}, protocol: UDP}
            - {name: cluster, containerPort: {{ .Values.config.ports.cluster }}}
            - {name: gossip, containerPort: {{ $gossip }}}
            - {name: gossip-udp, containerPort: {{ $gossip }}, protocol: UDP}
{{- range $name, $protocol := dict "udp" "UDP" "tcp" "TCP" "tls" "TCP" }}
{{- with get $turn (printf "%s_port" $name) }}
            - {name: turn-{{ $name }}, containerPort: {{ . }}, protocol: {{ $protocol }}}
{{- end }}
{{- end }}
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
            - {name: certs, mountPath: /etc/maille/certs}
{{- if get $turn "tls_port" }}
            - {name: turn, mountPath: /etc/maille/turn}
{{- end }}
            - {name: tmp, mountPath: /tmp}
      nodeSelector: {{ toYaml .Values.nodeSelector | nindent 8 }}
      tolerations: {{ toYaml .Values.tolerations | nindent 8 }}
      volumes:
        - name: config
          configMap: {name: {{ .Release.Name }}}
        - name: tmp
          emptyDir: {}
{{- if get $turn "tls_port" }}
        - name: turn
          secret: {secretName: {{ .Values.turnSecret }}, defaultMode: 0440}
{{- end }}
        - name: certs
          secret:
            secretName: {{ .Values.certsSecret }}
            defaultMode: 0440
            items:
{{- range $i := until (int .Values.replicas) }}
{{- $node := printf "%s-%d" $.Release.Name $i }}
              - {key: ca.crt, path: {{ $node }}/ca.crt}
              - {key: {{ $node }}.crt, path: {{ $node }}/node.crt}
              - {key: {{ $node }}.key, path: {{ $node }}/node.key}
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
