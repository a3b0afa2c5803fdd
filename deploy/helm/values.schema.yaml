# The source of maille/values.schema.json, which `make docs` writes. It is JSON Schema with these additions:
# - An object with properties refuses other keys.
# - Every type also accepts null, with which Helm removes a default.
# - The schema of config comes from the settings in node/config.
# Where a value is a Kubernetes object of many variants, such as a volume, the API server checks the rest.
type: object
properties:
  image: {type: string}
  imagePullSecrets: {type: array, items: {type: object, properties: {name: {type: string}}}}
  replicas: {$ref: "#/definitions/count"}
  autoscaling:
    type: object
    properties:
      enabled: {type: boolean}
      minReplicas: {$ref: "#/definitions/count"}
      maxReplicas: {$ref: "#/definitions/count"}
      utilisation: {$ref: "#/definitions/quantity"}
      adapterNamespace: {type: string}
      metrics:
        type: array
        items:
          type: object
          properties:
            type: {enum: [ContainerResource, External, Object, Pods, Resource]}
            containerResource: {type: object}
            external: {type: object}
            object: {type: object}
            pods: {type: object}
            resource: {type: object}
      behavior:
        type: object
        properties:
          scaleDown: {$ref: "#/definitions/scalingRules"}
          scaleUp: {$ref: "#/definitions/scalingRules"}
  seeds: {type: array, items: {type: string}}
  advertise: {type: string}
  credentialSecret: {type: string}
  certsSecret: {type: string}
  turnDomain: {type: string}
  turnSecret: {type: string}
  settingsSecret: {type: string}
  storage:
    type: object
    properties:
      className: {type: string}
      size: {$ref: "#/definitions/quantity"}
      whenScaled: {enum: ["", Delete, Retain, null]}
  speech: {$ref: "#/definitions/model"}
  minutes: {$ref: "#/definitions/model"}
  resources:
    type: object
    properties:
      requests: {$ref: "#/definitions/resourceList"}
      limits: {$ref: "#/definitions/resourceList"}
      claims: {type: array}
  zones:
    type: object
    properties:
      spread: {enum: [preferred, required, none, null]}
      label: {type: string, minLength: 1}
  nodeSelector: {$ref: "#/definitions/labels"}
  tolerations:
    type: array
    items:
      type: object
      properties:
        key: {type: string}
        operator: {type: string}
        value: {type: string}
        effect: {enum: ["", NoExecute, NoSchedule, PreferNoSchedule, null]}
        tolerationSeconds: {type: integer}
  affinity:
    type: object
    properties:
      nodeAffinity: {$ref: "#/definitions/affinity"}
      podAffinity: {$ref: "#/definitions/affinity"}
      podAntiAffinity: {$ref: "#/definitions/affinity"}
  priorityClassName: {type: string}
  podAnnotations: {type: object, additionalProperties: {type: [string, number, boolean]}}
  extraEnv:
    type: array
    items:
      type: object
      required: [name]
      properties:
        name: {type: string}
        value: {type: string}
        valueFrom:
          type: object
          properties:
            configMapKeyRef: {$ref: "#/definitions/keyReference"}
            secretKeyRef: {$ref: "#/definitions/keyReference"}
            fieldRef: {type: object}
            fileKeyRef: {type: object}
            resourceFieldRef: {type: object}
  extraEnvFrom:
    type: array
    items:
      type: object
      properties:
        prefix: {type: string}
        configMapRef: {$ref: "#/definitions/reference"}
        secretRef: {$ref: "#/definitions/reference"}
  extraVolumes: {type: array, items: {type: object, required: [name]}}
  extraVolumeMounts: {type: array, items: {type: object, required: [name, mountPath]}}
  serviceAccount:
    type: object
    properties:
      create: {type: boolean}
      name: {type: string}
      annotations: {$ref: "#/definitions/labels"}
  service:
    type: object
    properties:
      type: {enum: ["", ClusterIP, LoadBalancer, NodePort, null]}
      httpsOnly: {type: boolean}
      annotations: {$ref: "#/definitions/labels"}
  ingress:
    type: object
    properties:
      enabled: {type: boolean}
      className: {type: string}
      host: {type: string}
      tlsSecret: {type: string}
      annotations: {$ref: "#/definitions/labels"}
  podMonitor:
    type: object
    properties:
      enabled: {type: boolean}
      port: {$ref: "#/definitions/count"}
      labels: {$ref: "#/definitions/labels"}
  prometheusRule:
    type: object
    properties:
      enabled: {type: boolean}
      labels: {$ref: "#/definitions/labels"}
  # A parent chart passes these two to its dependencies.
  global: {type: object}
  enabled: {type: boolean}
definitions:
  count: {type: [integer, string], minimum: 0, pattern: "^[0-9]+$"}
  quantity: {type: [number, string], pattern: "^[+]?[0-9.]+([numkMGTPE]|[KMGTPE]i|[eE][-+]?[0-9]+)?$"}
  labels: {type: object, additionalProperties: {type: string}}
  model: {type: object, properties: {enabled: {type: boolean}, from: {type: string}}}
  reference: {type: object, properties: {name: {type: string}, optional: {type: boolean}}}
  keyReference: {type: object, properties: {name: {type: string}, key: {type: string}, optional: {type: boolean}}}
  resourceList:
    type: object
    properties:
      cpu: {$ref: "#/definitions/quantity"}
      memory: {$ref: "#/definitions/quantity"}
      ephemeral-storage: {$ref: "#/definitions/quantity"}
    patternProperties:
      "^hugepages-|/": {$ref: "#/definitions/quantity"}
  affinity:
    type: object
    properties:
      preferredDuringSchedulingIgnoredDuringExecution: {type: array}
      requiredDuringSchedulingIgnoredDuringExecution: {type: [array, object]}
  scalingRules:
    type: object
    properties:
      stabilizationWindowSeconds: {type: integer}
      selectPolicy: {enum: [Disabled, Max, Min, null]}
      tolerance: {$ref: "#/definitions/quantity"}
      policies:
        type: array
        items:
          type: object
          properties: {type: {enum: [Percent, Pods]}, value: {type: integer}, periodSeconds: {type: integer}}
