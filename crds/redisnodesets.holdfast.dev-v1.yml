# Made from the types in crds/src/main/java; see CrdsTest.
---
apiVersion: "apiextensions.k8s.io/v1"
kind: "CustomResourceDefinition"
metadata:
  name: "redisnodesets.holdfast.dev"
spec:
  group: "holdfast.dev"
  names:
    kind: "RedisNodeSet"
    categories:
    - "holdfast"
    plural: "redisnodesets"
    shortNames:
    - "rns"
    singular: "redisnodeset"
  scope: "Namespaced"
  versions:
  - additionalPrinterColumns:
    - jsonPath: ".spec.nodes"
      name: "Nodes"
      type: "integer"
    - jsonPath: ".status.voting"
      name: "Voting"
      type: "integer"
    - jsonPath: ".status.quorum"
      name: "Quorum"
      type: "integer"
    - jsonPath: ".status.conditions[?(@.type==\"Ready\")].status"
      name: "Ready"
      type: "string"
    - jsonPath: ".metadata.creationTimestamp"
      name: "Age"
      type: "date"
    name: "v1alpha1"
    schema:
      openAPIV3Schema:
        properties:
          spec:
            default: {}
            description: "The desired state. Every field has a default."
            properties:
              external:
                description: "Redis nodes that exist already, or that several clusters\
                  \ share."
                properties:
                  clusters:
                    description: "The clusters that share the locks of this set, each\
                      \ named by the clusterName value of its Helm release. Apply\
                      \ the same set in each cluster, with the same namespace and\
                      \ name. Do not list a witness, which is a site that only runs\
                      \ a Redis node. Remove a cluster that has been shut down permanently."
                    items:
                      maxLength: 317
                      type: "string"
                    maxItems: 9
                    minItems: 1
                    type: "array"
                    x-kubernetes-validations:
                    - message: "a cluster's name has at most 63 lower-case letters,\
                        \ digits and, between them, '-'"
                      rule: "self.all(name, name.matches('^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$'))"
                    - message: "a cluster is listed twice"
                      rule: "self.all(name, self.exists_one(other, other == name))"
                  credentialsSecret:
                    description: "A Secret with the keys username, password and, for\
                      \ TLS, ca.crt. If the operator runs a Redis node with TLS, the\
                      \ Secret also needs ca.key."
                    maxLength: 253
                    minLength: 1
                    type: "string"
                  durable:
                    description: "Whether each Redis node keeps all its data through\
                      \ a restart. That requires appendonly yes, appendfsync always,\
                      \ and a persistent volume. A durable Redis node votes again\
                      \ at once after a restart. Holdfast can check only appendonly.\
                      \ A set with storage is always durable if all its Redis nodes\
                      \ are run by Holdfast's operators."
                    type: "boolean"
                  endpoints:
                    description: "The Redis nodes as host:port, without redis://.\
                      \ List 1, 3, 5, 7 or 9. Each must be a separate server. Set\
                      \ either endpoints or nodes."
                    items:
                      maxLength: 317
                      type: "string"
                    maxItems: 9
                    minItems: 1
                    type: "array"
                    x-kubernetes-validations:
                    - message: "list 1, 3, 5, 7 or 9 endpoints"
                      rule: "size(self) in [1, 3, 5, 7, 9]"
                    - message: "endpoints never changes, because running sidecars\
                        \ stay on the old Redis nodes; make a new node set"
                      rule: "self == oldSelf"
                    - message: "write an endpoint as host:port, without redis://;\
                        \ instead of rediss://, set external.tls to Enabled"
                      optionalOldSelf: true
                      rule: "oldSelf.hasValue() || self.all(e, !e.contains('://'))"
                    - message: "write an endpoint as host:port; user and password\
                        \ belong in the Secret that credentialsSecret names"
                      optionalOldSelf: true
                      rule: "oldSelf.hasValue() || self.all(e, !e.contains('@'))"
                    - message: "write one host:port in each entry of the list, without\
                        \ commas, semicolons and options"
                      optionalOldSelf: true
                      rule: "oldSelf.hasValue() || self.all(e, !e.matches('[,;]'))"
                    - message: "write one host:port in each entry of the list, without\
                        \ spaces and line breaks"
                      optionalOldSelf: true
                      rule: "oldSelf.hasValue() || self.all(e, !e.matches('[[:space:]]'))"
                    - message: "write an endpoint as host:port, such as redis-a.example.com:6379\
                        \ or [fd00::1]:6379, with a port from 1 to 65535 and no database"
                      optionalOldSelf: true
                      rule: "oldSelf.hasValue() || self.all(e, e.matches('://|[@,;[:space:]]')\
                        \ || e.matches(r'^([A-Za-z0-9._-]+|\\[[A-Za-z0-9.:%_-]+\\\
                        ]|[0-9A-Fa-f]*:[0-9A-Fa-f:]*:[0-9A-Fa-f.]+):0*([1-9][0-9]{0,3}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5])$'))"
                    - message: "an endpoint is listed twice; each Redis node must\
                        \ be a separate server"
                      optionalOldSelf: true
                      rule: "oldSelf.hasValue() || self.all(e, self.exists_one(other,\
                        \ other == e))"
                  nodes:
                    additionalProperties:
                      properties:
                        address:
                          description: "The address at which all clusters reach the\
                            \ Redis node, as host:port."
                          maxLength: 317
                          type: "string"
                          x-kubernetes-validations:
                          - message: "an address never changes, because running sidecars\
                              \ stay on the old Redis nodes; make a new node set"
                            rule: "self == oldSelf"
                          - message: "write an address as host:port, without redis://;\
                              \ instead of rediss://, set external.tls to Enabled"
                            rule: "!self.contains('://')"
                          - message: "write an address as host:port; user and password\
                              \ belong in the Secret that credentialsSecret names"
                            rule: "!self.contains('@')"
                          - message: "write one address as host:port, such as redis.fra.example.com:6379\
                              \ or [fd00::1]:6379, with a port from 1 to 65535 and\
                              \ no database"
                            rule: "self.matches('://|@') || self.matches(r'^([A-Za-z0-9._-]+|\\\
                              [[A-Za-z0-9.:%_-]+\\]|[0-9A-Fa-f]*:[0-9A-Fa-f:]*:[0-9A-Fa-f.]+):0*([1-9][0-9]{0,3}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5])$')"
                        run:
                          default: false
                          description: "Whether Holdfast's operator runs the Redis\
                            \ node, in the cluster that this entry is named after.\
                            \ If false, you run it yourself."
                          type: "boolean"
                          x-kubernetes-validations:
                          - message: "run never changes; make a new node set"
                            rule: "self == oldSelf"
                        serviceAnnotations:
                          additionalProperties:
                            maxLength: 317
                            type: "string"
                          description: "Annotations of the Redis node's Service, for\
                            \ a cloud's load balancer or for ExternalDNS."
                          maxProperties: 20
                          type: "object"
                          x-kubernetes-validations:
                          - message: "a name has at most 317 characters"
                            rule: "self.all(name, size(name) <= 317)"
                        serviceType:
                          default: "LoadBalancer"
                          description: "The type of the Redis node's Service. The\
                            \ port in address becomes the port of a LoadBalancer,\
                            \ or the nodePort of a NodePort."
                          enum:
                          - "LoadBalancer"
                          - "NodePort"
                          type: "string"
                      required:
                      - "address"
                      type: "object"
                      x-kubernetes-validations:
                      - message: "only a Redis node that the operator runs has a Service;\
                          \ add run: true, or remove serviceType and serviceAnnotations"
                        rule: "self.run || !has(self.serviceAnnotations) && self.serviceType\
                          \ == 'LoadBalancer'"
                    description: "An alternative to endpoints: a map of 1, 3, 5, 7\
                      \ or 9 Redis nodes. Each key is the clusterName of the cluster\
                      \ in which that Redis node runs. Each Redis node must be a separate\
                      \ server. If you set nodes, also set clusters."
                    maxProperties: 9
                    minProperties: 1
                    type: "object"
                    x-kubernetes-validations:
                    - message: "list 1, 3, 5, 7 or 9 Redis nodes"
                      rule: "size(self) in [1, 3, 5, 7, 9]"
                    - message: "a Redis node has the name of its cluster: at most\
                        \ 63 lower-case letters, digits and, between them, '-'"
                      rule: "self.all(name, name.matches('^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$'))"
                    - message: "the names of Redis nodes never change; make a new\
                        \ node set"
                      rule: "size(self) == size(oldSelf) && self.all(name, name in\
                        \ oldSelf)"
                    - message: "an address is listed twice; each Redis node must be\
                        \ a separate server"
                      rule: "self.all(a, self.exists_one(b, self[a].address == self[b].address))"
                    - message: "a name has at most 317 characters"
                      rule: "self.all(name, size(name) <= 317)"
                  tls:
                    description: "Whether connections to the Redis nodes use TLS:\
                      \ Enabled or Disabled. Absent means Disabled. A new set must\
                      \ have this field if an operator runs one of its Redis nodes."
                    enum:
                    - "Disabled"
                    - "Enabled"
                    - "Off"
                    - "On"
                    type: "string"
                type: "object"
                x-kubernetes-validations:
                - message: "write either endpoints or nodes"
                  rule: "has(self.endpoints) != has(self.nodes)"
                - message: "endpoints and nodes cannot replace each other; make a\
                    \ new node set"
                  rule: "has(self.nodes) == has(oldSelf.nodes)"
                - message: "external.nodes needs external.clusters; list the clusters\
                    \ whose pods use the locks"
                  rule: "!has(self.nodes) || has(self.clusters)"
                - message: "a Redis node that the operator runs needs credentialsSecret;\
                    \ name a Secret with username and password"
                  rule: "has(self.credentialsSecret) || !(has(self.nodes) && self.nodes.exists(n,\
                    \ self.nodes[n].run))"
                - message: "a Redis node with run: true is open to other networks;\
                    \ set external.tls: Enabled, and add ca.crt and ca.key to credentialsSecret.\
                    \ To restore or join a set without TLS, set external.tls: Disabled"
                  optionalOldSelf: true
                  rule: "oldSelf.hasValue() || has(self.tls) || !(has(self.nodes)\
                    \ && self.nodes.exists(n, self.nodes[n].run))"
                - message: "tls never changes if the operator runs a Redis node; make\
                    \ a new node set"
                  rule: "(has(self.tls) && self.tls in ['Enabled', 'On']) == (has(oldSelf.tls)\
                    \ && oldSelf.tls in ['Enabled', 'On']) || !(has(self.nodes) &&\
                    \ self.nodes.exists(n, self.nodes[n].run))"
                - message: "clusters cannot be added or removed, because a shared\
                    \ set has other keys; make a new node set"
                  rule: "has(self.clusters) == has(oldSelf.clusters)"
                - message: "durable never changes; make a new node set"
                  rule: "(has(self.durable) && self.durable) == (has(oldSelf.durable)\
                    \ && oldSelf.durable)"
              image:
                default: "docker.io/valkey/valkey:8.1-alpine"
                description: "The image of the Redis nodes. Valkey, or Redis 6.2 or\
                  \ later. If you use Redis for the default node set, named cluster,\
                  \ it must be version 7 or later."
                maxLength: 512
                minLength: 1
                type: "string"
              imagePullSecrets:
                description: "Pull secrets for the image. By default, those of the\
                  \ namespace's default ServiceAccount."
                items:
                  properties:
                    name:
                      description: "The Secret's name."
                      maxLength: 253
                      minLength: 1
                      type: "string"
                  required:
                  - "name"
                  type: "object"
                maxItems: 20
                type: "array"
              maxLeaseDuration:
                default: "1m"
                description: "The longest lease on this node set, from 1s to 10m.\
                  \ A Redis node that may have lost data cannot vote for at least\
                  \ this long."
                maxLength: 24
                type: "string"
                x-kubernetes-validations:
                - message: "not a duration; write numbers with the units h, m, s or\
                    \ ms and no spaces, such as 10s, 1.5s or 1m30s"
                  rule: "self.matches('^(0|(([0-9]+[.]?[0-9]*|[.][0-9]+)(ns|us|µs|ms|s|m|h))+)$')"
                - message: "maxLeaseDuration must be from 1s to 10m"
                  rule: "!self.matches('^(0|(([0-9]+[.]?[0-9]*|[.][0-9]+)(ns|us|µ\
                    s|ms|s|m|h))+)$') || (duration(self) >= duration('1s') && duration(self)\
                    \ <= duration('10m'))"
                - message: "maxLeaseDuration never changes; make a new node set"
                  rule: "!self.matches('^(0|(([0-9]+[.]?[0-9]*|[.][0-9]+)(ns|us|µ\
                    s|ms|s|m|h))+)$') || (duration(self) == duration(oldSelf))"
              nodes:
                default: 3
                description: "How many Redis nodes the set has: 1, 3, 5, 7 or 9. Each\
                  \ is an independent master. A set of one tolerates no failure, and\
                  \ a set of three tolerates one."
                format: "int64"
                type: "integer"
                x-kubernetes-validations:
                - message: "nodes must be 1, 3, 5, 7 or 9"
                  rule: "self in [1, 3, 5, 7, 9]"
                - message: "nodes never changes; make a new node set"
                  rule: "self == oldSelf"
              podAnnotations:
                additionalProperties:
                  maxLength: 8192
                  type: "string"
                description: "Additional annotations of the Redis pods, with at most\
                  \ 8192 characters in all. A change replaces the pods, one at a time."
                maxProperties: 50
                type: "object"
                x-kubernetes-validations:
                - message: "write a key such as team or example.com/team: an optional\
                    \ DNS name and '/', then at most 63 letters, digits and, between\
                    \ them, '-', '_' and '.'"
                  rule: "self.all(key, key.matches('^([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$')\
                    \ && key.indexOf('/') <= 253)"
                - message: "the keys of holdfast.dev belong to the operator; remove\
                    \ them"
                  rule: "!self.exists(key, key.matches('(^|[.])holdfast[.]dev/'))"
                - message: "keys and values have at most 8192 characters in all"
                  rule: "self.map(key, size(key) + size(self[key])).sum() <= 8192"
                - message: "Redis pods stay out of service meshes; remove linkerd.io/inject"
                  rule: "self[?'linkerd.io/inject'].orValue('disabled') == 'disabled'"
                - message: "a name has at most 317 characters"
                  rule: "self.all(name, size(name) <= 317)"
              podDisruptionBudget:
                description: "Whether a PodDisruptionBudget lets drains evict only\
                  \ one Redis node at a time. Absent means true. With false, a drain\
                  \ can evict a majority of the Redis nodes, which stops all locks."
                type: "boolean"
              podLabels:
                additionalProperties:
                  maxLength: 317
                  type: "string"
                description: "Additional labels of the Redis pods and their StatefulSets.\
                  \ A change replaces the pods, one at a time."
                maxProperties: 50
                type: "object"
                x-kubernetes-validations:
                - message: "write a key such as team or example.com/team: an optional\
                    \ DNS name and '/', then at most 63 letters, digits and, between\
                    \ them, '-', '_' and '.'"
                  rule: "self.all(key, key.matches('^([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$')\
                    \ && key.indexOf('/') <= 253)"
                - message: "the keys of holdfast.dev belong to the operator; remove\
                    \ them"
                  rule: "!self.exists(key, key.matches('(^|[.])holdfast[.]dev/'))"
                - message: "a label's value has at most 63 letters, digits and, between\
                    \ them, '-', '_' and '.'"
                  rule: "self.all(key, self[key].matches('^([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?$'))"
                - message: "the operator selects Redis pods by app.kubernetes.io/name,\
                    \ /instance and /managed-by; remove these labels"
                  rule: "!self.exists(key, key in ['app.kubernetes.io/name', 'app.kubernetes.io/instance',\
                    \ 'app.kubernetes.io/managed-by'])"
                - message: "Kubernetes sets controller-revision-hash, statefulset.kubernetes.io/pod-name\
                    \ and apps.kubernetes.io/pod-index; remove these labels"
                  rule: "!self.exists(key, key in ['controller-revision-hash', 'statefulset.kubernetes.io/pod-name',\
                    \ 'apps.kubernetes.io/pod-index'])"
                - message: "Redis pods stay out of service meshes; remove istio.io/dataplane-mode\
                    \ and sidecar.istio.io/inject"
                  rule: "self[?'istio.io/dataplane-mode'].orValue('none') == 'none'\
                    \ && self[?'sidecar.istio.io/inject'].orValue('false') == 'false'"
                - message: "a Redis node must never be restored from a backup; remove\
                    \ velero.io/exclude-from-backup"
                  rule: "self[?'velero.io/exclude-from-backup'].orValue('true') ==\
                    \ 'true'"
                - message: "a name has at most 317 characters"
                  rule: "self.all(name, size(name) <= 317)"
              pods:
                default: 1000
                description: "How many pods may use the locks of this node set. This\
                  \ number sets each Redis node's connection limit. It also sets the\
                  \ memory limit, unless you set one in resources."
                format: "int64"
                maximum: 100000.0
                minimum: 1.0
                type: "integer"
              resources:
                description: "Requests and limits of each Redis node's container."
                properties:
                  limits:
                    additionalProperties:
                      maxLength: 317
                      type: "string"
                    description: "The resource limits of each Redis node."
                    maxProperties: 50
                    type: "object"
                    x-kubernetes-validations:
                    - message: "write amounts such as 100m for cpu and 128Mi for memory"
                      rule: "self.all(name, self[name].matches('^[0-9.]{1,16}([eE][-+]?[0-9]{1,2}|[a-zA-Z]{0,2})$')\
                        \ && isQuantity(self[name]))"
                    - message: "a name has at most 317 characters"
                      rule: "self.all(name, size(name) <= 317)"
                  requests:
                    additionalProperties:
                      maxLength: 317
                      type: "string"
                    description: "The resource requests of each Redis node."
                    maxProperties: 50
                    type: "object"
                    x-kubernetes-validations:
                    - message: "write amounts such as 100m for cpu and 128Mi for memory"
                      rule: "self.all(name, self[name].matches('^[0-9.]{1,16}([eE][-+]?[0-9]{1,2}|[a-zA-Z]{0,2})$')\
                        \ && isQuantity(self[name]))"
                    - message: "a name has at most 317 characters"
                      rule: "self.all(name, size(name) <= 317)"
                type: "object"
              scheduling:
                description: "Where Redis nodes may run."
                properties:
                  nodeSelector:
                    additionalProperties:
                      maxLength: 317
                      type: "string"
                    description: "Labels that a Kubernetes node must have, in addition\
                      \ to kubernetes.io/os: linux."
                    maxProperties: 50
                    type: "object"
                    x-kubernetes-validations:
                    - message: "a name has at most 317 characters"
                      rule: "self.all(name, size(name) <= 317)"
                  priorityClassName:
                    description: "The PriorityClass of the Redis pods. If absent,\
                      \ the cluster's default applies."
                    maxLength: 253
                    minLength: 1
                    type: "string"
                  spread:
                    default: "Preferred"
                    description: "Whether the Redis nodes must run on different Kubernetes\
                      \ nodes. Preferred: the scheduler tries to separate them, and\
                      \ the operator moves Redis nodes that share a Kubernetes node.\
                      \ Required: a Redis pod stays Pending until it can have a Kubernetes\
                      \ node of its own."
                    enum:
                    - "Preferred"
                    - "Required"
                    type: "string"
                  tolerations:
                    description: "Tolerations of the Redis pods."
                    items:
                      properties:
                        effect:
                          description: "NoSchedule, PreferNoSchedule or NoExecute."
                          maxLength: 317
                          type: "string"
                        key:
                          description: "The taint's key. Every key matches if it is\
                            \ left out."
                          maxLength: 317
                          type: "string"
                        operator:
                          description: "Equal or Exists."
                          maxLength: 317
                          type: "string"
                        tolerationSeconds:
                          description: "Seconds a pod stays on a Kubernetes node after\
                            \ a NoExecute taint is added."
                          format: "int64"
                          type: "integer"
                        value:
                          description: "The taint's value."
                          maxLength: 317
                          type: "string"
                      type: "object"
                    maxItems: 20
                    type: "array"
                type: "object"
              storage:
                description: "A volume for each Redis node. Without it, a Redis node\
                  \ that restarts loses its data and goes into quarantine, during\
                  \ which it cannot vote."
                properties:
                  size:
                    description: "The volume's size, such as 1Gi."
                    maxLength: 20
                    minLength: 1
                    type: "string"
                    x-kubernetes-validations:
                    - message: "size is an amount of bytes, such as 1Gi"
                      rule: "self.matches('^[0-9.]{1,16}([eE][-+]?[0-9]{1,2}|[a-zA-Z]{0,2})$')\
                        \ && isQuantity(self)"
                  storageClassName:
                    description: "The volume's StorageClass. If absent, the cluster's\
                      \ default applies."
                    maxLength: 253
                    minLength: 1
                    type: "string"
                    x-kubernetes-validations:
                    - message: "write the name of a StorageClass; it has only lower-case\
                        \ letters, digits, '-' and '.'"
                      optionalOldSelf: true
                      rule: "oldSelf.hasValue() || self.matches('^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$')"
                required:
                - "size"
                type: "object"
                x-kubernetes-validations:
                - message: "storage never changes; make a new node set"
                  rule: "self == oldSelf"
              tls:
                default: "Enabled"
                description: "Whether connections to the Redis nodes use TLS: Enabled\
                  \ or Disabled. A set with external ignores this field, and uses\
                  \ external.tls. Never changes."
                enum:
                - "Disabled"
                - "Enabled"
                - "Off"
                - "On"
                type: "string"
            type: "object"
            x-kubernetes-validations:
            - message: "storage never changes; make a new node set"
              rule: "has(self.storage) == has(oldSelf.storage)"
            - message: "tls never changes, because running pods could not reach the\
                \ Redis nodes; write the set's current value, such as tls: Disabled,\
                \ or make a new node set"
              rule: "has(self.external) || !has(self.tls) || (self.tls in ['Enabled',\
                \ 'On']) == (oldSelf.tls in ['Enabled', 'On'])"
            - message: "external cannot be added or removed; make a new node set"
              rule: "has(self.external) == has(oldSelf.external)"
            - message: "external Redis nodes bring their own storage; remove storage"
              rule: "!has(self.external) || !has(self.storage) || (has(self.external.nodes)\
                \ && self.external.nodes.exists(n, self.external.nodes[n].run))"
            - message: "a Redis node that the operator runs is durable only with a\
                \ volume; add storage, or remove external.durable"
              rule: "!has(self.external) || !has(self.external.durable) || !self.external.durable\
                \ || has(self.storage) || !(has(self.external.nodes) && self.external.nodes.exists(n,\
                \ self.external.nodes[n].run))"
            - message: "Redis nodes that the operators run with storage are durable;\
                \ remove external.durable"
              rule: "!has(self.external) || !has(self.external.durable) || self.external.durable\
                \ || !has(self.storage) || !has(self.external.nodes) || self.external.nodes.exists(n,\
                \ !self.external.nodes[n].run)"
            - message: "with external.clusters, maxLeaseDuration must be at least\
                \ 15s"
              rule: "!has(self.external) || !has(self.external.clusters) || duration(self.maxLeaseDuration)\
                \ >= duration('15s')"
          status:
            description: "The observed state, written by the operator."
            properties:
              conditions:
                description: "Ready, Bootstrapped, QuorumAvailable, AllNodesVoting,\
                  \ UpToDate, KeptKeysCopied, NodesSpread and InUse. The cluster's\
                  \ Redis also has CapacitySufficient and Configured, and a set with\
                  \ external.clusters has ClustersAgree. If this cluster's operator\
                  \ runs an entry of external.nodes, the set also has LocalNodeReady."
                items:
                  properties:
                    lastTransitionTime:
                      maxLength: 317
                      type: "string"
                    message:
                      maxLength: 32768
                      type: "string"
                    observedGeneration:
                      format: "int64"
                      type: "integer"
                    reason:
                      maxLength: 1024
                      type: "string"
                    status:
                      maxLength: 317
                      type: "string"
                    type:
                      maxLength: 317
                      type: "string"
                  required:
                  - "type"
                  - "status"
                  - "lastTransitionTime"
                  - "reason"
                  - "message"
                  type: "object"
                maxItems: 32
                type: "array"
                x-kubernetes-list-map-keys:
                - "type"
                x-kubernetes-list-type: "map"
              nodes:
                description: "The Redis nodes, in order."
                items:
                  properties:
                    address:
                      description: "The address that sidecars connect to."
                      maxLength: 317
                      type: "string"
                    clusterIP:
                      description: "The IP address that sidecars use while DNS does\
                        \ not respond. Absent for external Redis nodes."
                      maxLength: 317
                      type: "string"
                    name:
                      description: "The name of the Redis node's StatefulSet. For\
                        \ an external Redis node, its position in endpoints, from\
                        \ 0."
                      maxLength: 317
                      type: "string"
                    reason:
                      description: "Why the Redis node does not vote."
                      maxLength: 32768
                      type: "string"
                    state:
                      description: "Whether the Redis node votes."
                      enum:
                      - "Quarantined"
                      - "Unreachable"
                      - "Voting"
                      type: "string"
                  type: "object"
                maxItems: 9
                type: "array"
              observedGeneration:
                description: "The generation of the spec that this status describes."
                format: "int64"
                type: "integer"
              quorum:
                description: "How many votes a lease needs."
                format: "int64"
                type: "integer"
              quorumExpectedAt:
                description: "When all locks will probably have a quorum again. Present\
                  \ only while locks wait for a quarantine, and never for external\
                  \ Redis nodes."
                maxLength: 317
                type: "string"
              voting:
                description: "How many Redis nodes vote now."
                format: "int64"
                type: "integer"
            type: "object"
        type: "object"
        x-kubernetes-validations:
        - message: "a node set's name is part of its pods' names; use at most 40 lower-case\
            \ letters, digits and '-'"
          rule: "self.metadata.name.matches('^[a-z0-9]([-a-z0-9]{0,38}[a-z0-9])?$')"
    served: true
    storage: true
    subresources:
      status: {}
