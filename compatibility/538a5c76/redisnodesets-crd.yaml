---
# Source: holdfast/templates/crds.yaml
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    helm.sh/resource-policy: keep
  labels:
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/version: 0.1.0-SNAPSHOT
    helm.sh/chart: holdfast-0.1.0-SNAPSHOT
  name: redisnodesets.holdfast.dev
spec:
  group: holdfast.dev
  names:
    categories:
    - holdfast
    kind: RedisNodeSet
    plural: redisnodesets
    shortNames:
    - rns
    singular: redisnodeset
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.nodes
      name: Nodes
      priority: 0
      type: integer
    - jsonPath: .status.voting
      name: Voting
      priority: 0
      type: integer
    - jsonPath: .status.quorum
      name: Quorum
      priority: 0
      type: integer
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      priority: 0
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      priority: 0
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        properties:
          spec:
            default: {}
            description: The desired state. Every field has a default.
            properties:
              external:
                description: Redis nodes that exist already, or that several clusters
                  share.
                properties:
                  clusters:
                    description: The clusters that share the locks of this set, by
                      the chart's clusterName. Apply the same set in each, with the
                      same namespace and name. A place that only has a node is no
                      cluster. Remove a cluster that is gone for good.
                    items:
                      maxLength: 317
                      type: string
                    maxItems: 9
                    minItems: 1
                    type: array
                    x-kubernetes-validations:
                    - message: a cluster's name has at most 63 lower-case letters,
                        digits and, between them, '-'
                      rule: self.all(name, name.matches('^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$'))
                    - message: a cluster is listed twice
                      rule: self.all(name, self.exists_one(other, other == name))
                  credentialsSecret:
                    description: A Secret with the keys username, password and, for
                      TLS, ca.crt. To run a node with TLS, the operator also needs
                      ca.key.
                    maxLength: 253
                    minLength: 1
                    type: string
                  durable:
                    description: 'Whether each node keeps everything through a restart:
                      appendonly yes, appendfsync always, and a volume. It then votes
                      again at once. Holdfast can check only appendonly. A set with
                      storage is durable anyway if the operators run all its nodes.'
                    type: boolean
                  endpoints:
                    description: The nodes as host:port, without redis://. List 1,
                      3, 5, 7 or 9. Write either this or nodes.
                    items:
                      maxLength: 317
                      type: string
                    maxItems: 9
                    minItems: 1
                    type: array
                    x-kubernetes-validations:
                    - message: list 1, 3, 5, 7 or 9 endpoints
                      rule: size(self) in [1, 3, 5, 7, 9]
                    - message: endpoints never changes, because running sidecars stay
                        on the old nodes; make a new node set
                      rule: self == oldSelf
                    - message: write an endpoint as host:port, without redis://; instead
                        of rediss://, set external.tls to Enabled
                      optionalOldSelf: true
                      rule: oldSelf.hasValue() || self.all(e, !e.contains('://'))
                    - message: write an endpoint as host:port; user and password belong
                        in the Secret that credentialsSecret names
                      optionalOldSelf: true
                      rule: oldSelf.hasValue() || self.all(e, !e.contains('@'))
                    - message: write one host:port in each entry of the list, without
                        commas, semicolons and options
                      optionalOldSelf: true
                      rule: oldSelf.hasValue() || self.all(e, !e.matches('[,;]'))
                    - message: write one host:port in each entry of the list, without
                        spaces and line breaks
                      optionalOldSelf: true
                      rule: oldSelf.hasValue() || self.all(e, !e.matches('[[:space:]]'))
                    - message: write an endpoint as host:port, such as redis-a.example.com:6379
                        or [fd00::1]:6379, with a port from 1 to 65535 and no database
                      optionalOldSelf: true
                      rule: oldSelf.hasValue() || self.all(e, e.matches('://|[@,;[:space:]]')
                        || e.matches(r'^([A-Za-z0-9._-]+|\[[A-Za-z0-9.:%_-]+\]|[0-9A-Fa-f]*:[0-9A-Fa-f:]*:[0-9A-Fa-f.]+):0*([1-9][0-9]{0,3}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5])$'))
                    - message: an endpoint is listed twice; each node must be a server
                        of its own
                      optionalOldSelf: true
                      rule: oldSelf.hasValue() || self.all(e, self.exists_one(other,
                        other == e))
                  nodes:
                    additionalProperties:
                      properties:
                        address:
                          description: Where all clusters reach the node, as host:port.
                          maxLength: 317
                          type: string
                          x-kubernetes-validations:
                          - message: an address never changes, because running sidecars
                              stay on the old nodes; make a new node set
                            rule: self == oldSelf
                          - message: write an address as host:port, without redis://;
                              instead of rediss://, set external.tls to Enabled
                            rule: '!self.contains(''://'')'
                          - message: write an address as host:port; user and password
                              belong in the Secret that credentialsSecret names
                            rule: '!self.contains(''@'')'
                          - message: write one address as host:port, such as redis.fra.example.com:6379
                              or [fd00::1]:6379, with a port from 1 to 65535 and no
                              database
                            rule: self.matches('://|@') || self.matches(r'^([A-Za-z0-9._-]+|\[[A-Za-z0-9.:%_-]+\]|[0-9A-Fa-f]*:[0-9A-Fa-f:]*:[0-9A-Fa-f.]+):0*([1-9][0-9]{0,3}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5])$')
                        run:
                          default: false
                          description: Whether the operator of the cluster with this
                            name runs the node. Otherwise somebody else does.
                          type: boolean
                          x-kubernetes-validations:
                          - message: run never changes; make a new node set
                            rule: self == oldSelf
                        serviceAnnotations:
                          additionalProperties:
                            maxLength: 317
                            type: string
                          description: Annotations of the node's Service, for a cloud's
                            load balancer or for ExternalDNS.
                          maxProperties: 20
                          type: object
                          x-kubernetes-validations:
                          - message: a name has at most 317 characters
                            rule: self.all(name, size(name) <= 317)
                        serviceType:
                          default: LoadBalancer
                          description: The type of the node's Service. The address
                            has the port of a LoadBalancer, or the nodePort of a NodePort.
                          enum:
                          - LoadBalancer
                          - NodePort
                          type: string
                      required:
                      - address
                      type: object
                      x-kubernetes-validations:
                      - message: 'only a node that the operator runs has a Service;
                          add run: true, or remove serviceType and serviceAnnotations'
                        rule: self.run || !has(self.serviceAnnotations) && self.serviceType
                          == 'LoadBalancer'
                    description: 'Instead of endpoints: 1, 3, 5, 7 or 9 nodes, each
                      under the clusterName of its cluster. It needs clusters.'
                    maxProperties: 9
                    minProperties: 1
                    type: object
                    x-kubernetes-validations:
                    - message: list 1, 3, 5, 7 or 9 nodes
                      rule: size(self) in [1, 3, 5, 7, 9]
                    - message: 'a node has its cluster''s name: at most 63 lower-case
                        letters, digits and, between them, ''-'''
                      rule: self.all(name, name.matches('^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$'))
                    - message: the names of nodes never change; make a new node set
                      rule: size(self) == size(oldSelf) && self.all(name, name in
                        oldSelf)
                    - message: an address is listed twice; each node must be a server
                        of its own
                      rule: self.all(a, self.exists_one(b, self[a].address == self[b].address))
                    - message: a name has at most 317 characters
                      rule: self.all(name, size(name) <= 317)
                  tls:
                    default: "Off"
                    description: 'Whether connections to the nodes use TLS: Enabled
                      or Disabled. "On" and "Off" are their older names.'
                    enum:
                    - Disabled
                    - Enabled
                    - "Off"
                    - "On"
                    type: string
                type: object
                x-kubernetes-validations:
                - message: write either endpoints or nodes
                  rule: has(self.endpoints) != has(self.nodes)
                - message: endpoints and nodes cannot replace each other; make a new
                    node set
                  rule: has(self.nodes) == has(oldSelf.nodes)
                - message: nodes needs clusters; list the clusters whose pods use
                    the locks
                  rule: '!has(self.nodes) || has(self.clusters)'
                - message: a node that the operator runs needs credentialsSecret;
                    name a Secret with username and password
                  rule: has(self.credentialsSecret) || !(has(self.nodes) && self.nodes.exists(n,
                    self.nodes[n].run))
                - message: tls never changes if the operator runs a node; make a new
                    node set
                  rule: (self.tls in ['Enabled', 'On']) == (oldSelf.tls in ['Enabled',
                    'On']) || !(has(self.nodes) && self.nodes.exists(n, self.nodes[n].run))
                - message: clusters cannot be added or removed, because a shared set
                    has other keys; make a new node set
                  rule: has(self.clusters) == has(oldSelf.clusters)
                - message: durable never changes; make a new node set
                  rule: (has(self.durable) && self.durable) == (has(oldSelf.durable)
                    && oldSelf.durable)
              image:
                default: valkey/valkey:8.1-alpine
                description: The nodes' image. Valkey, or Redis 6.2 or later. The
                  cluster's Redis needs Redis 7 or later.
                maxLength: 512
                minLength: 1
                type: string
              imagePullSecrets:
                description: Secrets to pull the image. By default, those of the namespace's
                  default ServiceAccount.
                items:
                  properties:
                    name:
                      description: The Secret's name.
                      maxLength: 253
                      minLength: 1
                      type: string
                  required:
                  - name
                  type: object
                maxItems: 20
                type: array
              maxLeaseDuration:
                default: 1m
                description: The longest lease on this node set, from 1s to 10m. A
                  node that may have lost data cannot vote for at least this long.
                maxLength: 24
                type: string
                x-kubernetes-validations:
                - message: not a duration; write numbers with the units h, m, s or
                    ms and no spaces, such as 10s, 1.5s or 1m30s
                  rule: self.matches('^(0|(([0-9]+[.]?[0-9]*|[.][0-9]+)(ns|us|µs|ms|s|m|h))+)$')
                - message: maxLeaseDuration must be from 1s to 10m
                  rule: '!self.matches(''^(0|(([0-9]+[.]?[0-9]*|[.][0-9]+)(ns|us|µs|ms|s|m|h))+)$'')
                    || (duration(self) >= duration(''1s'') && duration(self) <= duration(''10m''))'
                - message: maxLeaseDuration never changes; make a new node set
                  rule: '!self.matches(''^(0|(([0-9]+[.]?[0-9]*|[.][0-9]+)(ns|us|µs|ms|s|m|h))+)$'')
                    || (duration(self) == duration(oldSelf))'
              nodes:
                default: 3
                description: 'How many independent masters: 1, 3, 5, 7 or 9. One tolerates
                  no failure, three tolerate one.'
                format: int64
                type: integer
                x-kubernetes-validations:
                - message: nodes must be 1, 3, 5, 7 or 9
                  rule: self in [1, 3, 5, 7, 9]
                - message: nodes never changes; make a new node set
                  rule: self == oldSelf
              pods:
                default: 1000
                description: How many pods may use the locks of this node set. This
                  number sets each node's connection limit, and its memory limit unless
                  resources has one.
                format: int64
                maximum: 100000
                minimum: 1
                type: integer
              resources:
                description: Requests and limits of each node's container.
                properties:
                  limits:
                    additionalProperties:
                      maxLength: 317
                      type: string
                    description: The most that each node may use.
                    maxProperties: 50
                    type: object
                    x-kubernetes-validations:
                    - message: write amounts such as 100m for cpu and 128Mi for memory
                      rule: self.all(name, self[name].matches('^[0-9.]{1,16}([eE][-+]?[0-9]{1,2}|[a-zA-Z]{0,2})$')
                        && isQuantity(self[name]))
                    - message: a name has at most 317 characters
                      rule: self.all(name, size(name) <= 317)
                  requests:
                    additionalProperties:
                      maxLength: 317
                      type: string
                    description: What each node requests.
                    maxProperties: 50
                    type: object
                    x-kubernetes-validations:
                    - message: write amounts such as 100m for cpu and 128Mi for memory
                      rule: self.all(name, self[name].matches('^[0-9.]{1,16}([eE][-+]?[0-9]{1,2}|[a-zA-Z]{0,2})$')
                        && isQuantity(self[name]))
                    - message: a name has at most 317 characters
                      rule: self.all(name, size(name) <= 317)
                type: object
              scheduling:
                description: Where nodes may run.
                properties:
                  nodeSelector:
                    additionalProperties:
                      maxLength: 317
                      type: string
                    description: 'Labels that a machine must have, in addition to
                      kubernetes.io/os: linux.'
                    maxProperties: 50
                    type: object
                    x-kubernetes-validations:
                    - message: a name has at most 317 characters
                      rule: self.all(name, size(name) <= 317)
                  priorityClassName:
                    description: The PriorityClass of the node pods. The default is
                      that of the cluster.
                    maxLength: 253
                    minLength: 1
                    type: string
                  spread:
                    default: Preferred
                    description: 'Preferred: Kubernetes tries to use different machines,
                      and the operator moves nodes that share one. Required: a node
                      waits for a machine of its own. Nodes that share one already
                      are moved first.'
                    enum:
                    - Preferred
                    - Required
                    type: string
                  tolerations:
                    description: Tolerations of the node pods.
                    items:
                      properties:
                        effect:
                          description: NoSchedule, PreferNoSchedule or NoExecute.
                          maxLength: 317
                          type: string
                        key:
                          description: The taint's key. Every key matches if it is
                            left out.
                          maxLength: 317
                          type: string
                        operator:
                          description: Equal or Exists.
                          maxLength: 317
                          type: string
                        tolerationSeconds:
                          description: Seconds a pod stays on a machine after a NoExecute
                            taint is added.
                          format: int64
                          type: integer
                        value:
                          description: The taint's value.
                          maxLength: 317
                          type: string
                      type: object
                    maxItems: 20
                    type: array
                type: object
              storage:
                description: A volume for each node. Without it, a node that restarts
                  loses its data and goes into quarantine.
                properties:
                  size:
                    description: The volume's size, such as 1Gi.
                    maxLength: 20
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: size is an amount of bytes, such as 1Gi
                      rule: self.matches('^[0-9.]{1,16}([eE][-+]?[0-9]{1,2}|[a-zA-Z]{0,2})$')
                        && isQuantity(self)
                  storageClassName:
                    description: The volume's StorageClass. The default is that of
                      the cluster.
                    maxLength: 253
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: write the name of a StorageClass; it has only lower-case
                        letters, digits, '-' and '.'
                      optionalOldSelf: true
                      rule: oldSelf.hasValue() || self.matches('^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$')
                required:
                - size
                type: object
                x-kubernetes-validations:
                - message: storage never changes; make a new node set
                  rule: self == oldSelf
              tls:
                default: "Off"
                description: 'Whether connections to the nodes use TLS: Enabled or
                  Disabled. "On" and "Off" are their older names.'
                enum:
                - Disabled
                - Enabled
                - "Off"
                - "On"
                type: string
                x-kubernetes-validations:
                - message: tls never changes, because running pods could not reach
                    the nodes; make a new node set
                  rule: (self in ['Enabled', 'On']) == (oldSelf in ['Enabled', 'On'])
            type: object
            x-kubernetes-validations:
            - message: storage never changes; make a new node set
              rule: has(self.storage) == has(oldSelf.storage)
            - message: external cannot be added or removed; make a new node set
              rule: has(self.external) == has(oldSelf.external)
            - message: external nodes bring their own storage; remove storage
              rule: '!has(self.external) || !has(self.storage) || (has(self.external.nodes)
                && self.external.nodes.exists(n, self.external.nodes[n].run))'
            - message: a node that the operator runs is durable only with a volume;
                add storage, or remove external.durable
              rule: '!has(self.external) || !has(self.external.durable) || !self.external.durable
                || has(self.storage) || !(has(self.external.nodes) && self.external.nodes.exists(n,
                self.external.nodes[n].run))'
            - message: nodes that the operators run with storage are durable; remove
                external.durable
              rule: '!has(self.external) || !has(self.external.durable) || self.external.durable
                || !has(self.storage) || !has(self.external.nodes) || self.external.nodes.exists(n,
                !self.external.nodes[n].run)'
            - message: with external.clusters, maxLeaseDuration must be at least 15s
              rule: '!has(self.external) || !has(self.external.clusters) || duration(self.maxLeaseDuration)
                >= duration(''15s'')'
          status:
            description: The observed state, written by the operator.
            properties:
              conditions:
                description: Ready, Bootstrapped, QuorumAvailable, AllNodesVoting,
                  UpToDate, NodesSpread and InUse. The cluster's Redis also has CapacitySufficient,
                  and a set with external.clusters has ClustersAgree.
                items:
                  properties:
                    lastTransitionTime:
                      maxLength: 317
                      type: string
                    message:
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      format: int64
                      type: integer
                    reason:
                      maxLength: 1024
                      type: string
                    status:
                      maxLength: 317
                      type: string
                    type:
                      maxLength: 317
                      type: string
                  required:
                  - type
                  - status
                  - lastTransitionTime
                  - reason
                  - message
                  type: object
                maxItems: 32
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              nodes:
                description: The nodes, in order.
                items:
                  properties:
                    address:
                      description: The address that sidecars connect to.
                      maxLength: 317
                      type: string
                    name:
                      description: The node's StatefulSet. For an external node, its
                        position in endpoints, from 0.
                      maxLength: 317
                      type: string
                    reason:
                      description: Why the node does not vote.
                      maxLength: 32768
                      type: string
                    state:
                      description: Whether the node votes.
                      enum:
                      - Quarantined
                      - Unreachable
                      - Voting
                      type: string
                  type: object
                maxItems: 9
                type: array
              observedGeneration:
                description: The generation of the spec that this status describes.
                format: int64
                type: integer
              quorum:
                description: How many votes a lease needs.
                format: int64
                type: integer
              voting:
                description: How many nodes vote now.
                format: int64
                type: integer
            type: object
        type: object
        x-kubernetes-validations:
        - message: a node set's name is part of its pods' names; use at most 40 lower-case
            letters, digits and '-'
          rule: self.metadata.name.matches('^[a-z0-9]([-a-z0-9]{0,38}[a-z0-9])?$')
    served: true
    storage: true
    subresources:
      status: {}

