# Made from the types in crds/src/main/java; see CrdsTest.
---
apiVersion: "apiextensions.k8s.io/v1"
kind: "CustomResourceDefinition"
metadata:
  name: "distributedlocks.holdfast.dev"
spec:
  group: "holdfast.dev"
  names:
    kind: "DistributedLock"
    categories:
    - "holdfast"
    plural: "distributedlocks"
    shortNames:
    - "dlock"
    singular: "distributedlock"
  scope: "Namespaced"
  versions:
  - additionalPrinterColumns:
    - jsonPath: ".spec.mode"
      name: "Mode"
      type: "string"
    - jsonPath: ".status.heldBy"
      name: "Holder"
      type: "string"
    - jsonPath: ".status.holder.fencingToken"
      name: "Token"
      type: "integer"
    - jsonPath: ".status.holder.since"
      name: "Since"
      type: "date"
    - jsonPath: ".status.candidates"
      name: "Candidates"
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
              appHealth:
                description: "A health check of the application. A pod tries to get\
                  \ the lock only after the check has succeeded, and hands over when\
                  \ the check fails. A pod with holdfast.dev/start: WhenHeld tries\
                  \ to get the lock without waiting for the check, because its application\
                  \ starts only after that. If such a pod's application refuses the\
                  \ check's connection, failures are ignored until the check next\
                  \ succeeds. Only for mode Leader."
                properties:
                  failureThreshold:
                    default: 3
                    description: "How many failures in a row make the application\
                      \ unhealthy."
                    format: "int64"
                    maximum: 100.0
                    minimum: 1.0
                    type: "integer"
                  httpGet:
                    description: "The HTTP request of the check. A healthy application\
                      \ responds with a status from 200 to 399."
                    properties:
                      path:
                        description: "The path, such as /healthz."
                        maxLength: 1024
                        type: "string"
                        x-kubernetes-validations:
                        - message: "write only the path, in one line and with its\
                            \ first slash, such as /healthz"
                          rule: "self.matches('^/.*$')"
                      port:
                        description: "The application's port on 127.0.0.1."
                        format: "int64"
                        maximum: 65535.0
                        minimum: 1.0
                        type: "integer"
                    required:
                    - "path"
                    - "port"
                    type: "object"
                  periodSeconds:
                    default: 5
                    description: "Seconds from one request to the next."
                    format: "int64"
                    maximum: 3600.0
                    minimum: 1.0
                    type: "integer"
                  startupTimeout:
                    description: "How long a program that holdfast-run has started\
                      \ may take to pass the check for the first time. Failures are\
                      \ ignored until the program has passed the check or this time\
                      \ is over. The default is 1m."
                    maxLength: 24
                    type: "string"
                    x-kubernetes-validations:
                    - message: "not a duration; write numbers with the units h, m,\
                        \ s or ms and no spaces, such as 10s, 1.5s or 1m30s"
                      rule: "self.matches('^(0|(([0-9]+[.]?[0-9]*|[.][0-9]+)(ns|us|µ\
                        s|ms|s|m|h))+)$')"
                    - message: "startupTimeout must be at least 1s; leave it out for\
                        \ 1m"
                      rule: "!self.matches('^(0|(([0-9]+[.]?[0-9]*|[.][0-9]+)(ns|us|µ\
                        s|ms|s|m|h))+)$') || (duration(self) >= duration('1s'))"
                required:
                - "httpGet"
                type: "object"
              exposure:
                description: "How Kubernetes shows which pod holds the lock. Only\
                  \ for mode Leader."
                properties:
                  readinessGate:
                    default: "Disabled"
                    description: "Holder: pods get a readiness gate, and only holders\
                      \ are Ready. Disabled: pods get no readiness gate."
                    enum:
                    - "Disabled"
                    - "Holder"
                    - "Off"
                    type: "string"
                  service:
                    description: "A Service whose only endpoints are holders."
                    properties:
                      name:
                        description: "The Service's name. The default is the lock's\
                          \ name."
                        maxLength: 63
                        type: "string"
                        x-kubernetes-validations:
                        - message: "use lower-case letters, digits and '-'; begin\
                            \ with a letter, and do not end with '-'"
                          rule: "self.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')"
                      ports:
                        description: "The Service's ports."
                        items:
                          properties:
                            name:
                              description: "The port's name. Required if there are\
                                \ several ports."
                              maxLength: 63
                              type: "string"
                              x-kubernetes-validations:
                              - message: "use lower-case letters, digits and, between\
                                  \ them, '-'"
                                rule: "self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')"
                            port:
                              description: "The Service's port."
                              format: "int64"
                              maximum: 65535.0
                              minimum: 1.0
                              type: "integer"
                            targetPort:
                              anyOf:
                              - type: "integer"
                              - type: "string"
                              description: "The container's port or its name. The\
                                \ default is the Service's port."
                              maxLength: 15
                              x-kubernetes-int-or-string: true
                          required:
                          - "port"
                          type: "object"
                        maxItems: 20
                        minItems: 1
                        type: "array"
                        x-kubernetes-validations:
                        - message: "each port needs a name if there are several"
                          rule: "size(self) == 1 || self.all(port, has(port.name))"
                    required:
                    - "ports"
                    type: "object"
                type: "object"
              handOverTimeout:
                description: "Limits how long a hand-over or a pause waits for work\
                  \ that is still stopping, from 10s to 24h. The work then loses the\
                  \ lock, and its process exits. By default there is no limit, except\
                  \ 30s for a pod that is unready or unreachable, and the pod's termination\
                  \ grace period under holdfast-run. Only for mode Leader, and for\
                  \ applications with a client library or holdfast-run."
                maxLength: 24
                type: "string"
                x-kubernetes-validations:
                - message: "not a duration; write numbers with the units h, m, s or\
                    \ ms and no spaces, such as 10s, 1.5s or 1m30s"
                  rule: "self.matches('^(0|(([0-9]+[.]?[0-9]*|[.][0-9]+)(ns|us|µs|ms|s|m|h))+)$')"
                - message: "handOverTimeout must be from 10s to 24h; leave it out\
                    \ to wait for the work"
                  rule: "!self.matches('^(0|(([0-9]+[.]?[0-9]*|[.][0-9]+)(ns|us|µ\
                    s|ms|s|m|h))+)$') || (duration(self) >= duration('10s') && duration(self)\
                    \ <= duration('24h'))"
              holders:
                default: 1
                description: "How many pods may hold the lock at once. In mode Mutex,\
                  \ how many callers may hold each key at once. Each holder has a\
                  \ slot with its own lease and fencing tokens. If you lower the number,\
                  \ the surplus holders hand over when the change has reached their\
                  \ sidecars, which the condition SettingsApplied shows."
                format: "int64"
                maximum: 50.0
                minimum: 1.0
                type: "integer"
              keepIdleHolder:
                description: "Set true to disable two automatic hand-overs. In a lock\
                  \ without exposure, a holder whose application has never requested\
                  \ the lock hands over to a pod that is waiting for it. In a lock\
                  \ with exposure, a holder that is not ready hands over to a ready\
                  \ pod. Disable them if your pods work without requesting the lock,\
                  \ for example because you route traffic by the holder's label. Only\
                  \ for mode Leader."
                type: "boolean"
              leaseDuration:
                default: "10s"
                description: "How long the lock stays held without a renewal, for\
                  \ example after its holder has crashed. From 1s to 10m, and at most\
                  \ maxLeaseDuration of the node set. A holder renews its lease three\
                  \ times within this duration."
                maxLength: 24
                type: "string"
                x-kubernetes-validations:
                - message: "not a duration; write numbers with the units h, m, s or\
                    \ ms and no spaces, such as 10s, 1.5s or 1m30s"
                  rule: "self.matches('^(0|(([0-9]+[.]?[0-9]*|[.][0-9]+)(ns|us|µs|ms|s|m|h))+)$')"
                - message: "leaseDuration must be from 1s to 10m"
                  rule: "!self.matches('^(0|(([0-9]+[.]?[0-9]*|[.][0-9]+)(ns|us|µ\
                    s|ms|s|m|h))+)$') || (duration(self) >= duration('1s') && duration(self)\
                    \ <= duration('10m'))"
              lockDelay:
                default: "0s"
                description: "An extra wait before the next holder gets the lock,\
                  \ so that the previous holder's last queries can finish. It applies\
                  \ if the previous holder crashed, became unhealthy, or exited with\
                  \ its terminating pod before its validity had expired."
                maxLength: 24
                type: "string"
                x-kubernetes-validations:
                - message: "not a duration; write numbers with the units h, m, s or\
                    \ ms and no spaces, such as 10s, 1.5s or 1m30s"
                  rule: "self.matches('^(0|(([0-9]+[.]?[0-9]*|[.][0-9]+)(ns|us|µs|ms|s|m|h))+)$')"
                - message: "lockDelay must be at most 10m"
                  rule: "!self.matches('^(0|(([0-9]+[.]?[0-9]*|[.][0-9]+)(ns|us|µ\
                    s|ms|s|m|h))+)$') || (duration(self) <= duration('10m'))"
              maxHold:
                description: "The longest time for which a holder keeps the lock.\
                  \ In mode Leader, the holder hands over after this time. In mode\
                  \ Mutex, the sidecar releases a key after this time."
                maxLength: 24
                type: "string"
                x-kubernetes-validations:
                - message: "not a duration; write numbers with the units h, m, s or\
                    \ ms and no spaces, such as 10s, 1.5s or 1m30s"
                  rule: "self.matches('^(0|(([0-9]+[.]?[0-9]*|[.][0-9]+)(ns|us|µs|ms|s|m|h))+)$')"
                - message: "maxHold must be at least 1s; leave it out for no limit"
                  rule: "!self.matches('^(0|(([0-9]+[.]?[0-9]*|[.][0-9]+)(ns|us|µ\
                    s|ms|s|m|h))+)$') || (duration(self) >= duration('1s'))"
              maxLeaseDuration:
                description: "The longest lease that a caller gets for a key. The\
                  \ default is leaseDuration. If most nodes of the cluster's Redis\
                  \ restart empty, all locks of the namespace are unavailable for\
                  \ this long. So set it no higher than your callers need. Only for\
                  \ mode Mutex."
                maxLength: 24
                type: "string"
                x-kubernetes-validations:
                - message: "not a duration; write numbers with the units h, m, s or\
                    \ ms and no spaces, such as 10s, 1.5s or 1m30s"
                  rule: "self.matches('^(0|(([0-9]+[.]?[0-9]*|[.][0-9]+)(ns|us|µs|ms|s|m|h))+)$')"
                - message: "maxLeaseDuration must be at most 10m"
                  rule: "!self.matches('^(0|(([0-9]+[.]?[0-9]*|[.][0-9]+)(ns|us|µ\
                    s|ms|s|m|h))+)$') || (duration(self) <= duration('10m'))"
              mode:
                default: "Leader"
                description: "Leader: the sidecars campaign for the lock, and one\
                  \ pod holds it. Mutex: applications acquire keys of the lock on\
                  \ demand. Shards: the pods divide the lock's shards among them."
                enum:
                - "Leader"
                - "Mutex"
                - "Shards"
                type: "string"
                x-kubernetes-validations:
                - message: "mode never changes; make a new lock"
                  rule: "self == oldSelf"
              nodeSet:
                description: "The name of the RedisNodeSet whose Redis nodes vote\
                  \ on the lock. The set must be in the lock's namespace. Leave it\
                  \ out to use the cluster's Redis. It never changes. To move the\
                  \ lock to another set, delete the lock and apply it again."
                maxLength: 40
                minLength: 1
                type: "string"
                x-kubernetes-validations:
                - message: "nodeSet never changes, because running pods keep voting\
                    \ on the old Redis nodes; to move the lock, delete it and apply\
                    \ it again"
                  rule: "self == oldSelf"
                - message: "leave nodeSet out to use the cluster's Redis; it names\
                    \ a RedisNodeSet of the lock's own namespace"
                  rule: "self != 'cluster'"
                - message: "write the name of a RedisNodeSet, without a namespace;\
                    \ it has only lower-case letters, digits and '-'"
                  optionalOldSelf: true
                  rule: "oldSelf.hasValue() || self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')"
              prefer:
                description: "Which pods should hold the lock, as sets of pod labels\
                  \ in order of preference. A pod's rank is the first entry whose\
                  \ labels it all has. Pods that match no entry come last, but can\
                  \ still hold the lock. The lock moves to a pod with a better rank\
                  \ once that pod has been ready for 5 minutes. Only for mode Leader\
                  \ with one holder."
                items:
                  additionalProperties:
                    maxLength: 317
                    type: "string"
                  maxProperties: 50
                  type: "object"
                  x-kubernetes-validations:
                  - message: "a name has at most 317 characters"
                    rule: "self.all(name, size(name) <= 317)"
                maxItems: 4
                type: "array"
                x-kubernetes-validations:
                - message: "each entry of prefer needs a label, such as size: large"
                  rule: "self.all(labels, size(labels) > 0)"
                - message: "no pod can have a label of this name; write each label\
                    \ as name: value, such as topology.kubernetes.io/zone: eu-west-1a"
                  rule: "self.all(labels, labels.all(name, name.matches('^([a-z0-9]([-a-z0-9.]{0,251}[a-z0-9])?/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$')))"
                - message: "a label's value has at most 63 letters, digits and, between\
                    \ them, '-', '_' and '.'; write an entry for each value, without\
                    \ wildcards"
                  rule: "self.all(labels, labels.all(name, labels[name].matches('^([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?$')))"
              shardHandOverTimeout:
                description: "Limits how long the hand-over of a shard, or a pause,\
                  \ waits for the shard's current round, which is one call of your\
                  \ work function. From 10s to 24h. The round then loses the shard,\
                  \ and its process exits. By default there is no limit. Only for\
                  \ mode Shards, and for applications with a client library."
                maxLength: 24
                type: "string"
                x-kubernetes-validations:
                - message: "not a duration; write numbers with the units h, m, s or\
                    \ ms and no spaces, such as 10s, 1.5s or 1m30s"
                  rule: "self.matches('^(0|(([0-9]+[.]?[0-9]*|[.][0-9]+)(ns|us|µs|ms|s|m|h))+)$')"
                - message: "shardHandOverTimeout must be from 10s to 24h; leave it\
                    \ out to wait for the work"
                  rule: "!self.matches('^(0|(([0-9]+[.]?[0-9]*|[.][0-9]+)(ns|us|µ\
                    s|ms|s|m|h))+)$') || (duration(self) >= duration('10s') && duration(self)\
                    \ <= duration('24h'))"
              shards:
                description: "How many shards the pods divide among them. Choose about\
                  \ four for each pod. If you change the number, the lock pauses until\
                  \ the current work on all shards has finished. No pod restarts.\
                  \ Required in mode Shards, and not allowed in other modes."
                format: "int64"
                maximum: 64.0
                minimum: 2.0
                type: "integer"
              suspend:
                description: "Pauses the lock: its holders hand over, and no pod acquires\
                  \ it until you remove this field. The condition Suspended is True\
                  \ when it is certain that no pod holds the lock. Not for mode Mutex."
                type: "boolean"
            type: "object"
            x-kubernetes-validations:
            - message: "exposure is only for locks of mode Leader; in the other modes\
                \ all pods work, so use an ordinary Service and a readiness probe"
              rule: "self.mode == 'Leader' || !has(self.exposure) || (self.exposure.readinessGate\
                \ != 'Holder' && !has(self.exposure.service))"
            - message: "nodeSet cannot be added or removed, because running pods keep\
                \ voting on the old Redis nodes; to move the lock, delete it and apply\
                \ it again"
              rule: "has(self.nodeSet) == has(oldSelf.nodeSet)"
            - message: "appHealth is only for locks of mode Leader; against work that\
                \ hangs, set maxHold in mode Mutex, and give each round a timeout\
                \ in mode Shards"
              rule: "!has(self.appHealth) || self.mode == 'Leader'"
            - message: "suspend is only for locks of mode Leader or Shards; remove\
                \ it, and stop the callers of this lock instead"
              rule: "!has(self.suspend) || !self.suspend || self.mode != 'Mutex'"
            - message: "mode Shards needs shards; take 4 times as many shards as you\
                \ have pods, such as shards: 16"
              rule: "has(self.shards) || !has(self.mode) || self.mode != 'Shards'"
            - message: "shards is only for locks of mode Shards; set mode: Shards\
                \ in a new lock, or remove it"
              rule: "self.mode == 'Shards' || !has(self.shards)"
            - message: "each shard has one holder; remove holders, and raise shards\
                \ to let more pods work"
              rule: "!has(self.shards) || self.holders == 1"
            - message: "maxHold is not for locks of mode Shards, whose shards move\
                \ with their pods; against work that hangs, give each round a timeout"
              rule: "self.mode != 'Shards' || !has(self.maxHold)"
            - message: "prefer is only for locks of mode Leader with one holder; remove\
                \ it, and name the lock only in the pods that should hold it"
              rule: "!has(self.prefer) || size(self.prefer) == 0 || (self.mode ==\
                \ 'Leader' && self.holders == 1)"
            - message: "maxLeaseDuration is only for locks of mode Mutex, whose callers\
                \ choose their leases; set leaseDuration instead"
              rule: "!has(self.maxLeaseDuration) || self.mode == 'Mutex'"
            - message: "maxLeaseDuration is below leaseDuration, which is 10s by default;\
                \ raise it, or lower leaseDuration"
              rule: "!has(self.maxLeaseDuration) || !has(self.leaseDuration) || [self.maxLeaseDuration,\
                \ self.leaseDuration].exists(text, !text.matches('^(0|(([0-9]+[.]?[0-9]*|[.][0-9]+)(ns|us|µ\
                s|ms|s|m|h))+)$')) || duration(self.maxLeaseDuration) >= duration(self.leaseDuration)"
            - message: "keepIdleHolder is only for locks of mode Leader; remove it,\
                \ because only pods that ask get keys or shards"
              rule: "!has(self.keepIdleHolder) || !self.keepIdleHolder || self.mode\
                \ == 'Leader'"
            - message: "handOverTimeout is only for locks of mode Leader; use shardHandOverTimeout\
                \ in mode Shards, or set maxHold to limit how long a caller keeps\
                \ a key"
              rule: "!has(self.handOverTimeout) || self.mode == 'Leader'"
            - message: "shardHandOverTimeout is only for locks of mode Shards; use\
                \ handOverTimeout in mode Leader, or set maxHold to limit how long\
                \ a caller keeps a key"
              rule: "!has(self.shardHandOverTimeout) || self.mode == 'Shards'"
          status:
            default:
              observedGeneration: -1
            description: "The observed state, written by the operator."
            properties:
              barred:
                description: "Whether the Redis nodes may still have the lock's pause\
                  \ marker. True from the beginning of a pause until every Redis node\
                  \ has confirmed that the pause is over. Otherwise absent."
                type: "boolean"
              candidates:
                description: "How many pods of the lock have a running sidecar, including\
                  \ the holder."
                format: "int64"
                type: "integer"
              cluster:
                description: "The name of this cluster. Absent unless clusters share\
                  \ the lock."
                maxLength: 63
                type: "string"
              clusters:
                description: "The clusters that share the lock, as recorded on its\
                  \ Redis nodes. Absent while too few Redis nodes respond."
                items:
                  properties:
                    candidates:
                      description: "How many pods of that cluster hold the lock or\
                        \ could take it over."
                      format: "int64"
                      type: "integer"
                    name:
                      description: "The cluster's name."
                      maxLength: 63
                      type: "string"
                    suspended:
                      description: "True if the lock has spec.suspend in that cluster,\
                        \ which pauses it in all clusters."
                      type: "boolean"
                  type: "object"
                maxItems: 9
                type: "array"
              conditions:
                description: "Every lock has the conditions Ready, NodeSetReady, Held\
                  \ and SettingsApplied. Held is Unknown in mode Mutex. Degraded appears\
                  \ while a holder does not work or gets no traffic, a key is stuck,\
                  \ pods lack the readiness gate, or the Redis nodes contradict what\
                  \ a pod reports. Suspended appears with spec.suspend, and Preferred\
                  \ with spec.prefer. StandbyReady appears if clusters share the lock.\
                  \ HandedOver appears with the annotation holdfast.dev/hand-over.\
                  \ LeaseLimitInherited appears on a Mutex lock that has kept the\
                  \ maxLeaseDuration of its node set in an upgrade."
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
              degradedPods:
                description: "The pods that the condition Degraded is about, sorted\
                  \ by name. The condition's reason says what is wrong with them.\
                  \ Absent if that reason is NoHealthyPod."
                items:
                  maxLength: 317
                  type: "string"
                maxItems: 32
                type: "array"
              handOver:
                description: "The progress of the hand-over that was requested with\
                  \ the annotation holdfast.dev/hand-over."
                properties:
                  fencingToken:
                    description: "The fencing token of the holder that was asked to\
                      \ hand over. Absent until a holder has been asked."
                    format: "int64"
                    type: "integer"
                  request:
                    description: "The value of the annotation."
                    maxLength: 320
                    type: "string"
                type: "object"
              heldBy:
                description: "The names of the pods that hold the lock, for kubectl\
                  \ get. A pod of another cluster is written as pod.cluster. In mode\
                  \ Shards, each name comes with the pod's number of shards."
                maxLength: 2048
                type: "string"
              history:
                description: "The last 20 terms, newest last. A term is the time for\
                  \ which one pod held the lock with one fencing token. For a lock\
                  \ with many holders, the list has all current terms and at least\
                  \ the last 10 past terms. In mode Shards, it has all current terms\
                  \ and the last 32 past terms. Absent in mode Mutex."
                items:
                  properties:
                    ended:
                      description: "How the term ended: Released, HandedOver, Suspended,\
                        \ PodDeleted, Unhealthy, LostQuorum, Vanished or Unknown.\
                        \ Later versions may add values. Absent while the pod still\
                        \ holds the lock."
                      maxLength: 64
                      type: "string"
                    fencingToken:
                      description: "The term's fencing token."
                      format: "int64"
                      type: "integer"
                    message:
                      description: "A human-readable explanation of why the term ended."
                      maxLength: 256
                      type: "string"
                    pod:
                      description: "The pod that held the lock. A pod of another cluster\
                        \ is written as pod.cluster."
                      maxLength: 320
                      type: "string"
                    since:
                      description: "When the pod acquired the lock, by the clock of\
                        \ its Kubernetes node."
                      maxLength: 64
                      type: "string"
                    slot:
                      description: "The term's slot or shard, from 0. Absent if the\
                        \ lock had one holder."
                      format: "int64"
                      type: "integer"
                    until:
                      description: "When the term ended, or when the end was noticed.\
                        \ Absent while the pod still holds the lock."
                      maxLength: 64
                      type: "string"
                  type: "object"
                maxItems: 96
                type: "array"
              holder:
                description: "The first entry of holders, or the holder in another\
                  \ cluster. Absent if no pod holds the lock, and in mode Shards."
                properties:
                  cluster:
                    description: "The pod's cluster. Absent unless clusters share\
                      \ the lock."
                    maxLength: 63
                    type: "string"
                  fencingToken:
                    description: "The holder's fencing token. It is greater than every\
                      \ earlier token of the same slot."
                    format: "int64"
                    type: "integer"
                  pod:
                    description: "The holder's pod."
                    maxLength: 317
                    type: "string"
                  since:
                    description: "When the pod acquired the lock, by the clock of\
                      \ its Kubernetes node."
                    maxLength: 317
                    type: "string"
                  slot:
                    description: "The holder's slot or shard, from 0. Absent if the\
                      \ lock has one holder."
                    format: "int64"
                    type: "integer"
                  uid:
                    description: "The pod's uid. Absent for a pod of another cluster."
                    maxLength: 317
                    type: "string"
                type: "object"
              holders:
                description: "The pods of this cluster that hold the lock, by slot.\
                  \ In mode Shards, an entry for each shard that has an owner. Always\
                  \ empty in mode Mutex."
                items:
                  properties:
                    cluster:
                      description: "The pod's cluster. Absent unless clusters share\
                        \ the lock."
                      maxLength: 63
                      type: "string"
                    fencingToken:
                      description: "The holder's fencing token. It is greater than\
                        \ every earlier token of the same slot."
                      format: "int64"
                      type: "integer"
                    pod:
                      description: "The holder's pod."
                      maxLength: 317
                      type: "string"
                    since:
                      description: "When the pod acquired the lock, by the clock of\
                        \ its Kubernetes node."
                      maxLength: 317
                      type: "string"
                    slot:
                      description: "The holder's slot or shard, from 0. Absent if\
                        \ the lock has one holder."
                      format: "int64"
                      type: "integer"
                    uid:
                      description: "The pod's uid. Absent for a pod of another cluster."
                      maxLength: 317
                      type: "string"
                  type: "object"
                maxItems: 1000
                type: "array"
              observedGeneration:
                description: "The generation of the spec that this status describes.\
                  \ It is -1 until the operator has seen the lock."
                format: "int64"
                type: "integer"
              shards:
                description: "The number of shards that the pods divide. It differs\
                  \ from spec.shards while pods that use an earlier number still run.\
                  \ Only in mode Shards."
                format: "int64"
                type: "integer"
              successors:
                description: "The standbys of this cluster, in the order in which\
                  \ the operator would choose them for a hand-over. Only in mode Leader,\
                  \ and absent during a pause."
                items:
                  properties:
                    cause:
                      description: "Why the lock would move on: UNREADY, CORDON, ROLLOUT\
                        \ or PREFERENCE."
                      maxLength: 317
                      type: "string"
                    movesTo:
                      description: "The pod to which the operator would move the lock\
                        \ on. Absent if the lock would stay."
                      maxLength: 317
                      type: "string"
                    place:
                      description: "1 for the best pods, and the same for equally\
                        \ good ones. Absent if the pod cannot take over."
                      format: "int64"
                      type: "integer"
                    pod:
                      description: "The standby's pod."
                      maxLength: 317
                      type: "string"
                  type: "object"
                maxItems: 10
                type: "array"
              transitions:
                description: "How many times the lock, or one of its shards, has been\
                  \ acquired by any pod."
                format: "int64"
                type: "integer"
            type: "object"
        type: "object"
        x-kubernetes-validations:
        - message: "a lock's name is part of labels and conditions; use at most 63\
            \ lower-case letters, digits and '-'"
          rule: "self.metadata.name.matches('^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$')"
        - message: "pods would mistake a Service of this name for the API server;\
            \ set exposure.service.name to another"
          rule: "!has(self.spec.exposure) || !has(self.spec.exposure.service) || !(has(self.spec.exposure.service.name)\
            \ ? self.spec.exposure.service.name : self.metadata.name).matches('^kubernetes(-service)?$')"
    served: true
    storage: true
    subresources:
      status: {}
