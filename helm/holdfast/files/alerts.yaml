# Alert rules for any Prometheus. The chart's PrometheusRule contains them too. docs/runbook.md says what to do about each
# alert. Scrape at least once a minute.
# Only pods with a shared lock have the label cluster. Alerts about a lock count all clusters together. Alerts about pods and
# nodes keep them apart, because pods have equal names, and one cluster may be cut off.
# The operator's series have the operator's own namespace, so rules about single resources copy theirs from resource_namespace.
groups:
  - name: holdfast-locks
    rules:
      - alert: HoldfastLockWithoutHolder
        # After a crash, a long lease may not have expired yet. Without a quorum, HoldfastNoQuorum or HoldfastPodWithoutQuorum fires instead.
        # A holder in another cluster counts only if this Prometheus does not see that cluster itself.
        expr: |-
          sum by (namespace, lock) (holdfast_lock_held) == 0
          unless on (namespace, lock)
          max by (namespace, lock) (max_over_time(holdfast_lock_valid_seconds[15m])) > 60
          unless on (namespace, lock)
          min by (namespace, lock) (holdfast_lock_state{state="NoQuorum"}) == 1
          unless on (namespace, lock)
          max by (namespace, lock) (holdfast_lock_suspended) == 1
          unless on (namespace, lock)
          min by (namespace, lock) (max by (cluster, namespace, lock) (holdfast_lock_held_elsewhere)) == 1
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: No pod holds lock {{ $labels.namespace }}/{{ $labels.lock }}
          description: >-
            Pods campaign for lock {{ $labels.lock }} in namespace {{ $labels.namespace }}, and a quorum of its Redis nodes votes, but no pod has
            held the lock for two minutes. The work of the holder has stopped. The conditions holdfast.dev/{{ $labels.lock }} of the pods
            say why they do not hold the lock, for example because the application is not healthy.
          runbook_url: https://github.com/holdfast-dev/holdfast/blob/main/docs/runbook.md#holdfastlockwithoutholder
      - alert: HoldfastLockNotReady
        # A new lock becomes Ready in less time. If its node set is not Ready, HoldfastNodeSetNotReady fires instead.
        expr: |-
          max by (cluster, namespace, lock) (
            label_replace(holdfast_lock_not_ready, "namespace", "$1", "resource_namespace", "(.+)")
          )
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: Lock {{ $labels.namespace }}/{{ $labels.lock }} is not Ready{{ with $labels.cluster }} in cluster {{ . }}{{ end }}
          description: >-
            Lock {{ $labels.lock }} in namespace {{ $labels.namespace }} has not been Ready for five minutes. New pods may wait for it or be
            refused, and changes to it may have no effect. The condition Ready of the lock says why.
          runbook_url: https://github.com/holdfast-dev/holdfast/blob/main/docs/runbook.md#holdfastlocknotready
      - alert: HoldfastPodsRefused
        # A quota may refuse pods for a moment in a rollout, and so may the webhook while a new lock starts.
        expr: |-
          max by (cluster, namespace, workload) (
            label_replace(holdfast_workload_pods_refused, "namespace", "$1", "resource_namespace", "(.+)")
          )
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: New pods of {{ $labels.workload }} in namespace {{ $labels.namespace }} are refused{{ with $labels.cluster }} in cluster {{ . }}{{ end }}
          description: >-
            For five minutes, {{ $labels.workload }} in namespace {{ $labels.namespace }} has lacked pods, because a quota, a policy or a webhook
            refused them. Its work stops when its last pod ends. kubectl holdfast check shows the reason.
          runbook_url: https://github.com/holdfast-dev/holdfast/blob/main/docs/runbook.md#holdfastpodsrefused
      - alert: HoldfastPodsPending
        # Adding a Kubernetes node and pulling the images takes less time.
        expr: |-
          max by (cluster, namespace, lock) (
            label_replace(holdfast_lock_pods_pending, "namespace", "$1", "resource_namespace", "(.+)")
          )
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: No pod of lock {{ $labels.namespace }}/{{ $labels.lock }} starts{{ with $labels.cluster }} in cluster {{ . }}{{ end }}
          description: >-
            All pods of lock {{ $labels.lock }} in namespace {{ $labels.namespace }} have been Pending for ten minutes, so none of them does its
            work, even if a sidecar holds the lock. Their Events say why, for example that an image cannot be pulled or no Kubernetes node fits.
          runbook_url: https://github.com/holdfast-dev/holdfast/blob/main/docs/runbook.md#holdfastpodspending
      - alert: HoldfastHolderWithoutWorker
        # A restart of the application takes less time.
        expr: |-
          max(holdfast_locks_without_worker) > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: '{{ $value }} locks are held by a pod without a worker'
          description: >-
            All workers in the holders of {{ $value }} locks have ended or are silent, and no other pod takes over, so their work has
            stopped. The condition Degraded of each lock names the pod, and so does kubectl holdfast why -A. Read the log of its
            application, and then delete the pod.
          runbook_url: https://github.com/holdfast-dev/holdfast/blob/main/docs/runbook.md#holdfastholderwithoutworker
      - alert: HoldfastPodWithoutSidecar
        # A restart of the sidecar takes less time.
        expr: |-
          max(holdfast_pods_without_sidecar) > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: '{{ $value }} pods run without their sidecar'
          description: >-
            {{ $value }} pods name locks, but their sidecar is missing or does not run. They can hold no lock, and an application that
            does not ask its sidecar works without a lock. kubectl holdfast check names the pods. Read the log of the sidecar, or recreate the pod.
          runbook_url: https://github.com/holdfast-dev/holdfast/blob/main/docs/runbook.md#holdfastpodwithoutsidecar
      - alert: HoldfastTooManyHolders
        # After a hand-over, two pods may report the lock for one scrape. This counts pods that do so for a minute.
        expr: |-
          count by (namespace, lock) (
            min_over_time(holdfast_lock_held[1m]) == 1 and holdfast_lock_held == 1
          ) > on (namespace, lock) max by (namespace, lock) (holdfast_lock_holders)
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: '{{ $value }} pods report that they hold lock {{ $labels.namespace }}/{{ $labels.lock }}'
          description: >-
            {{ $value }} pods report at every scrape that they hold lock {{ $labels.lock }} in namespace {{ $labels.namespace }}, which is
            more than the lock allows. The pods use different Redis nodes, or Redis nodes have lost data. Scale the workload of the lock to one pod.
            Then compare the Redis nodes that its pods use.
          runbook_url: https://github.com/holdfast-dev/holdfast/blob/main/docs/runbook.md#holdfasttoomanyholders
      - alert: HoldfastLeadershipFlaps
        # One frozen pod loses many shards at once. Locks of mode Shards have HoldfastShardChangesOwner instead.
        expr: |-
          sum by (namespace, lock) (increase(holdfast_lock_transitions_total{event="lost", reason="lost"}[15m])) >= 3
          unless on (namespace, lock) max_over_time(holdfast_lock_shards[15m])
        labels:
          severity: critical
        annotations:
          summary: Lock {{ $labels.namespace }}/{{ $labels.lock }} is lost repeatedly
          description: >-
            Holders of lock {{ $labels.lock }} in namespace {{ $labels.namespace }} have lost it {{ $value | printf "%.0f" }} times in 15
            minutes, because it was not renewed in time. Check the round trips of its Redis nodes and the CPU of its pods. A longer leaseDuration
            tolerates longer delays.
          runbook_url: https://github.com/holdfast-dev/holdfast/blob/main/docs/runbook.md#holdfastleadershipflaps
      - alert: HoldfastLeaseLost
        expr: |-
          sum by (cluster, namespace, lock, pod) (increase(holdfast_lock_transitions_total{event="lost", reason="lost"}[10m])) > 0
        labels:
          severity: warning
        annotations:
          summary: Pod {{ $labels.namespace }}/{{ $labels.pod }}{{ with $labels.cluster }} in cluster {{ . }}{{ end }} lost lock {{ $labels.lock }} without releasing it
          description: >-
            Pod {{ $labels.pod }} in namespace {{ $labels.namespace }} held lock {{ $labels.lock }} and could not renew it in time. The pod
            was frozen or had too little CPU, or too few Redis nodes answered. Its last work may overlap with that of the next holder, unless the
            resource checks fencing tokens. Check the pod's log and its Kubernetes node at that time.
          runbook_url: https://github.com/holdfast-dev/holdfast/blob/main/docs/runbook.md#holdfastleaselost
      - alert: HoldfastHandOverDelayed
        expr: |-
          max by (cluster, namespace, lock, pod) (holdfast_lock_handover_wait_seconds) > 300
        labels:
          severity: warning
        annotations:
          summary: Pod {{ $labels.namespace }}/{{ $labels.pod }}{{ with $labels.cluster }} in cluster {{ . }}{{ end }} delays a hand-over of lock {{ $labels.lock }}
          description: >-
            Pod {{ $labels.pod }} in namespace {{ $labels.namespace }} has been asked to give up lock {{ $labels.lock }}, or a shard of it,
            over five minutes ago. Its work has not stopped, so no other pod can start. If the work hangs, delete the pod.
          runbook_url: https://github.com/holdfast-dev/holdfast/blob/main/docs/runbook.md#holdfasthandoverdelayed
      - alert: HoldfastMutexLeaseLost
        # Locks of modes Leader and Shards have the alert above. The mode is read over the same ten minutes, because the pods may be gone.
        expr: |-
          sum by (namespace, lock, reason) (increase(holdfast_lock_leases_ended_total{reason=~"lost|max-hold"}[10m])) > 0
          unless on (namespace, lock) max_over_time(holdfast_lock_held[10m])
          unless on (namespace, lock) max_over_time(holdfast_lock_shards[10m])
        labels:
          severity: warning
        annotations:
          summary: Keys of lock {{ $labels.namespace }}/{{ $labels.lock }} were lost or held too long
          description: >-
            {{ $value | printf "%.0f" }} leases on keys of lock {{ $labels.lock }} in namespace {{ $labels.namespace }} have ended in 10
            minutes with the reason {{ $labels.reason }}. The reason is lost if too few Redis nodes renewed a key in time, and max-hold if it was
            held longer than maxHold. The callers may have continued their work without the lock. The logs of the sidecars name the keys.
          runbook_url: https://github.com/holdfast-dev/holdfast/blob/main/docs/runbook.md#holdfastmutexleaselost
      - alert: HoldfastRenewalsMissed
        # The ratio stays high for ten minutes after a short outage, and after the pods are gone. The last two lines exclude that.
        expr: |-
          sum by (namespace, lock) (rate(holdfast_lock_renewals_total{outcome="missed"}[10m]))
          / sum by (namespace, lock) (rate(holdfast_lock_renewals_total[10m])) > 0.05
          and on (namespace, lock) rate(holdfast_lock_renewals_total{outcome="missed"}[5m]) > 0
          and on (namespace, lock) holdfast_lock_renewals_total
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: '{{ $value | humanizePercentage }} of the renewals of lock {{ $labels.namespace }}/{{ $labels.lock }} miss a quorum'
          description: >-
            {{ $value | humanizePercentage }} of the renewals of lock {{ $labels.lock }} in namespace {{ $labels.namespace }} had no
            quorum. A lease is at risk when a renewal has failed and less than half of the lease is left. It is lost if no renewal succeeds
            before it ends. Compare the round trips of the Redis nodes with the time-out, which is a tenth of leaseDuration and at most 0.5 s.
          runbook_url: https://github.com/holdfast-dev/holdfast/blob/main/docs/runbook.md#holdfastrenewalsmissed
  - name: holdfast-shards
    rules:
      - alert: HoldfastShardsWithoutOwner
        # Counts shards that have had no owner for a minute. In a rollout, each scrape may miss the new owner of another shard.
        # Only shards that all pods know count, in case their numbers differ. Without a quorum, HoldfastNoQuorum fires instead.
        expr: |-
          count by (namespace, lock) (
            max by (namespace, lock, shard) (max_over_time(holdfast_shard_held[1m])) == 0
            and on (namespace, lock, shard) holdfast_shard_held offset 1m
            and on (namespace, lock, shard) (
              count by (namespace, lock, shard) (holdfast_shard_held)
              == on (namespace, lock) group_left () count by (namespace, lock) (holdfast_lock_shards)
            )
          )
          unless on (namespace, lock)
          min by (namespace, lock) (holdfast_lock_participation{state="NoQuorum"}) == 1
          unless on (namespace, lock)
          max by (namespace, lock) (max_over_time(holdfast_lock_participation{state="Suspended"}[1m])) == 1
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: '{{ $value }} shards of lock {{ $labels.namespace }}/{{ $labels.lock }} have no owner'
          description: >-
            {{ $value }} shards of lock {{ $labels.lock }} in namespace {{ $labels.namespace }} have had no owner for more than a minute, so
            their work has stopped. The condition Held of the lock names them. No application asks for shards, or all that ask want no more.
          runbook_url: https://github.com/holdfast-dev/holdfast/blob/main/docs/runbook.md#holdfastshardswithoutowner
      - alert: HoldfastShardChangesOwner
        # increase() misses what a new pod acquired before its first scrape, so the whole count of a new pod is taken.
        # Rollouts and scaling move shards too. While pods come or go, owners must also have abandoned a shard three times.
        # That may be another one: a pod whose application has just crashed still hands its surplus over as planned.
        expr: |-
          floor(sum by (namespace, lock, shard) (
            (
              (max_over_time(holdfast_shard_acquisitions_total[10m]) unless holdfast_shard_acquisitions_total offset 10m)
              and on (namespace, pod) max_over_time(process_start_time_seconds[10m]) > time() - 600
            )
            or increase(holdfast_shard_acquisitions_total[10m])
          )) > 5
          unless on (namespace, lock)
          (
            max by (namespace, lock) (sum by (namespace, lock, shard) (floor(increase(holdfast_shard_abandonments_total[10m])))) < 3
            and on (namespace, lock) (
              (max_over_time(holdfast_lock_shards[10m]) unless holdfast_lock_shards)
              or (holdfast_lock_shards unless holdfast_lock_shards offset 10m)
            )
          )
        labels:
          severity: critical
        annotations:
          summary: Shard {{ $labels.shard }} of lock {{ $labels.namespace }}/{{ $labels.lock }} changes its owner again and again
          description: >-
            Shard {{ $labels.shard }} of lock {{ $labels.lock }} in namespace {{ $labels.namespace }} has changed its owner {{ $value }} times in 10
            minutes. Probably a poison message in it crashes one owner after the other. The other shards of those pods move too, so let
            kubectl holdfast why name the shard. The logs of the crashed applications show their last work.
          runbook_url: https://github.com/holdfast-dev/holdfast/blob/main/docs/runbook.md#holdfastshardchangesowner
      - alert: HoldfastShardHasTwoOwners
        # As HoldfastTooManyHolders.
        expr: |-
          count by (namespace, lock, shard) (
            min_over_time(holdfast_shard_held[1m]) == 1 and holdfast_shard_held == 1
          ) > 1
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: '{{ $value }} pods report that they own shard {{ $labels.shard }} of lock {{ $labels.namespace }}/{{ $labels.lock }}'
          description: >-
            {{ $value }} pods report at every scrape that they own shard {{ $labels.shard }} of lock {{ $labels.lock }} in namespace
            {{ $labels.namespace }}. The pods use different Redis nodes, or Redis nodes have lost data. Scale the workload of the lock to one pod. Then
            compare the Redis nodes that its pods use.
          runbook_url: https://github.com/holdfast-dev/holdfast/blob/main/docs/runbook.md#holdfastshardhastwoowners
      - alert: HoldfastShardCountsDiffer
        expr: |-
          max by (namespace, lock) (holdfast_lock_shards) != min by (namespace, lock) (holdfast_lock_shards)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The pods of lock {{ $labels.namespace }}/{{ $labels.lock }} have different numbers of shards
          description: >-
            Some pods divide lock {{ $labels.lock }} in namespace {{ $labels.namespace }} into {{ $value }} shards, and others into fewer. Only
            the pods that came first get shards, and the others do no work. Delete the pods whose number is not that of the lock.
          runbook_url: https://github.com/holdfast-dev/holdfast/blob/main/docs/runbook.md#holdfastshardcountsdiffer
  - name: holdfast-keys
    rules:
      - alert: HoldfastOrphanedKeys
        expr: |-
          sum by (cluster, namespace, pod, lock) (holdfast_orphaned_keys) > 0
        labels:
          severity: warning
        annotations:
          summary: Pod {{ $labels.namespace }}/{{ $labels.pod }} may hold keys of lock {{ $labels.lock }} for a dead process
          description: >-
            A container of pod {{ $labels.pod }} has restarted, and {{ $value }} keys with autoRenew were not used since. The sidecar keeps
            them, because another container may rely on them. If none does, delete the pod.
          runbook_url: https://github.com/holdfast-dev/holdfast/blob/main/docs/runbook.md#holdfastorphanedkeys
      - alert: HoldfastKeyStuck
        # The gauge starts again with each new holder, and is 0 if nobody waits. So neither a busy key nor a long job alone fires this.
        expr: |-
          max by (namespace, lock) (holdfast_key_blocked_seconds) >= 60
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: A key of lock {{ $labels.namespace }}/{{ $labels.lock }} is stuck
          description: >-
            Calls for a key of lock {{ $labels.lock }} in namespace {{ $labels.namespace }} have been waiting or timing out for
            {{ $value | humanizeDuration }}, and the key has had no new holder. kubectl holdfast keys names the key and its holder. If
            that work hangs, end its database transaction, and run kubectl holdfast revoke.
          runbook_url: https://github.com/holdfast-dev/holdfast/blob/main/docs/runbook.md#holdfastkeystuck
  - name: holdfast-nodes
    rules:
      - alert: HoldfastNoQuorum
        # Uses the pod that reaches the most nodes.
        expr: |-
          max by (cluster, namespace, node_set) (holdfast_nodes{state="Voting"})
          < max by (cluster, namespace, node_set) (holdfast_nodes_needed)
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: Node set {{ $labels.namespace }}/{{ $labels.node_set }} has no quorum{{ with $labels.cluster }} in cluster {{ . }}{{ end }}
          description: >-
            No pod reaches more than {{ $value }} voting Redis nodes of node set {{ $labels.node_set }} in namespace {{ $labels.namespace }},
            which is less than a quorum. No lock on this node set can be acquired or renewed. status.nodes of the RedisNodeSet has the
            reason for each Redis node. Do not restart Redis nodes that still vote.{{ with $labels.cluster }} This is the view of cluster {{ . }}.
            Other clusters that share the node set may still have a quorum.{{ end }}
          runbook_url: https://github.com/holdfast-dev/holdfast/blob/main/docs/runbook.md#holdfastnoquorum
      - alert: HoldfastNodeSetNotReady
        # The Redis nodes of a new set start in less time. Unlike HoldfastNoQuorum, this needs no running sidecar.
        expr: |-
          max by (cluster, namespace, node_set) (
            label_replace(holdfast_node_set_not_ready, "namespace", "$1", "resource_namespace", "(.+)")
          )
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: Node set {{ $labels.namespace }}/{{ $labels.node_set }} is not Ready{{ with $labels.cluster }} in cluster {{ . }}{{ end }}
          description: >-
            Node set {{ $labels.node_set }} in namespace {{ $labels.namespace }} has not been Ready for five minutes. Its Redis nodes do not start,
            or too few of them vote, so its locks cannot be acquired. The condition Ready of the RedisNodeSet says why.
          runbook_url: https://github.com/holdfast-dev/holdfast/blob/main/docs/runbook.md#holdfastnodesetnotready
      - alert: HoldfastConfigurationRefused
        # A rollback of the refused value takes less time.
        expr: |-
          max by (cluster, namespace, node_set) (
            label_replace(holdfast_node_set_configuration_refused, "namespace", "$1", "resource_namespace", "(.+)")
          )
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The configuration of node set {{ $labels.namespace }}/{{ $labels.node_set }} is refused{{ with $labels.cluster }} in cluster {{ . }}{{ end }}
          description: >-
            A change has not taken effect on node set {{ $labels.node_set }} in namespace {{ $labels.namespace }}. The set has refused a value under
            clusterNodeSet in the chart, or the API server refuses one of its objects. Locks keep working with the old configuration. The
            condition Configured or UpToDate of the RedisNodeSet says what was refused.
          runbook_url: https://github.com/holdfast-dev/holdfast/blob/main/docs/runbook.md#holdfastconfigurationrefused
      - alert: HoldfastPodWithoutQuorum
        expr: |-
          (
            sum by (cluster, namespace, node_set, pod) (holdfast_nodes{state="Voting"})
            < sum by (cluster, namespace, node_set, pod) (holdfast_nodes_needed)
          )
          and on (cluster, namespace, node_set)
          (
            max by (cluster, namespace, node_set) (holdfast_nodes{state="Voting"})
            >= max by (cluster, namespace, node_set) (holdfast_nodes_needed)
          )
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Pod {{ $labels.namespace }}/{{ $labels.pod }}{{ with $labels.cluster }} in cluster {{ . }}{{ end }} reaches no quorum of node set {{ $labels.node_set }}
          description: >-
            Pod {{ $labels.pod }} in namespace {{ $labels.namespace }} reaches only {{ $value }} voting Redis nodes of node set
            {{ $labels.node_set }}, while another pod reaches a quorum. This pod cannot hold locks on the node set. Check the network of
            its Kubernetes node, and the NetworkPolicies between the pod and the Redis nodes.
          runbook_url: https://github.com/holdfast-dev/holdfast/blob/main/docs/runbook.md#holdfastpodwithoutquorum
      - alert: HoldfastNoSpareNode
        # The first line excludes sets of one node, which never have a spare node.
        expr: |-
          max by (cluster, namespace, node_set, node) (holdfast_node_state{state="Voting"}) == 0
          and on (cluster, namespace, node_set)
          (
            max by (cluster, namespace, node_set) (holdfast_nodes{state="Voting"})
            == max by (cluster, namespace, node_set) (holdfast_nodes_needed)
          )
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Redis node {{ $labels.node }} of {{ $labels.namespace }}/{{ $labels.node_set }} does not vote{{ with $labels.cluster }} in cluster {{ . }}{{ end }}, and no other may fail
          description: >-
            Redis node {{ $labels.node }} of node set {{ $labels.node_set }} in namespace {{ $labels.namespace }} does not vote, and the other
            Redis nodes are exactly a quorum. Locks keep working, but they stop if another Redis node fails. Repair this Redis node before you drain Kubernetes nodes
            or change the node set.
          runbook_url: https://github.com/holdfast-dev/holdfast/blob/main/docs/runbook.md#holdfastnosparenode
      - alert: HoldfastNodeNotVoting
        # Replacing a node takes less time, even with the longest quarantine.
        expr: |-
          max by (cluster, namespace, node_set, node) (holdfast_node_state{state="Voting"}) == 0
          and on (cluster, namespace, node_set)
          (
            max by (cluster, namespace, node_set) (holdfast_nodes{state="Voting"})
            > max by (cluster, namespace, node_set) (holdfast_nodes_needed)
          )
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Redis node {{ $labels.node }} of {{ $labels.namespace }}/{{ $labels.node_set }} does not vote{{ with $labels.cluster }} in cluster {{ . }}{{ end }}
          description: >-
            Redis node {{ $labels.node }} of node set {{ $labels.node_set }} in namespace {{ $labels.namespace }} has not voted for 15 minutes.
            Another Redis node may still fail without harm. status.nodes of the RedisNodeSet says whether this Redis node is unreachable or repeatedly
            loses its data.
          runbook_url: https://github.com/holdfast-dev/holdfast/blob/main/docs/runbook.md#holdfastnodenotvoting
      - alert: HoldfastMajorityOnOneMachine
        # Sets of one node and clusters of one machine do not count. A drain and the move after it take less time.
        expr: |-
          max(holdfast_crowded_node_sets) > 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: The quorum of {{ $value }} node sets depends on one Kubernetes node
          description: >-
            For 30 minutes, one Kubernetes node has run a majority of the Redis nodes of a node set, and the operator could not move them apart. If this
            Kubernetes node fails, all holders of the set lose their locks. The condition NodesSpread of the RedisNodeSet names the Kubernetes node and the
            Redis nodes, and says why they stay.
          runbook_url: https://github.com/holdfast-dev/holdfast/blob/main/docs/runbook.md#holdfastmajorityononemachine
      - alert: HoldfastNodesExhausted
        expr: |-
          max(holdfast_exhausted_node_sets) > 0
        labels:
          severity: critical
        annotations:
          summary: The memory or the connections of the cluster's Redis are used up
          description: >-
            The namespace at fault may acquire no lock, and others depend on a small reserve. The condition CapacitySufficient of the
            RedisNodeSet cluster names that namespace. Stop its application, or make the Redis nodes larger.
          runbook_url: https://github.com/holdfast-dev/holdfast/blob/main/docs/runbook.md#holdfastnodesexhausted
      - alert: HoldfastClockRecovery
        # Only the process that ends a quarantine counts it. On the cluster's Redis that is usually the operator, whose counter has no labels.
        expr: |-
          sum by (namespace, node_set, node) (increase(holdfast_node_clock_recoveries_total[1h])) > 0
          or sum(increase(holdfast_operator_clock_recoveries_total[1h])) > 0
        labels:
          severity: warning
        annotations:
          summary: '{{ if $labels.node }}Redis node {{ $labels.node }} of {{ $labels.namespace }}/{{ $labels.node_set }}{{ else }}A Redis node{{ end }} votes again after the loss of a majority'
          description: >-
            {{ if $labels.node }}Redis node {{ $labels.node }} of node set {{ $labels.node_set }} in namespace {{ $labels.namespace }}{{ else }}A
            Redis node that the operator runs{{ end }} votes again after a majority of
            Redis nodes had lost their data or were unreachable. Locks stayed exclusive, but fencing tokens rise only if the wall clocks were
            right. Find out why a majority failed at once, and compare the tokens if a clock was wrong.
          runbook_url: https://github.com/holdfast-dev/holdfast/blob/main/docs/runbook.md#holdfastclockrecovery
      - alert: HoldfastPodConditionsFail
        # Counts only pods that still exist.
        expr: |-
          count by (cluster, namespace) (
            increase(holdfast_pod_condition_failures_total[10m]) > 0 and holdfast_pod_condition_failures_total
          )
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: '{{ $value }} pods in namespace {{ $labels.namespace }}{{ with $labels.cluster }} in cluster {{ . }}{{ end }} cannot show which locks they hold'
          description: >-
            The sidecars of {{ $value }} pods in namespace {{ $labels.namespace }} cannot write the conditions of their pods. Locks keep
            working, but Services, status and Events follow the holder late or not at all. The API server is unreachable, or the
            RoleBinding that the operator creates is missing.
          runbook_url: https://github.com/holdfast-dev/holdfast/blob/main/docs/runbook.md#holdfastpodconditionsfail
  - name: holdfast-operator
    rules:
      - alert: HoldfastOperatorNotLeading
        expr: |-
          sum(holdfast_operator_leading) == 0 or absent(holdfast_operator_leading)
        for: 3m
        labels:
          severity: critical
        annotations:
          summary: No replica of the operator reconciles
          description: >-
            For three minutes, no replica of the operator has reconciled, or Prometheus has reached none. Pods still acquire locks and hand
            them over, but Services do not follow the holders, and new locks and node sets do not become Ready. Check the pods of the
            operator, and the Lease holdfast-operator in its namespace.
          runbook_url: https://github.com/holdfast-dev/holdfast/blob/main/docs/runbook.md#holdfastoperatornotleading
      - alert: HoldfastOperatorCachesStale
        # Watches that recover for a moment must not reset the alert.
        expr: |-
          avg_over_time(holdfast_operator_caches_current[2m]) < 0.5 and holdfast_operator_caches_current
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: The operator's replica {{ $labels.pod }} does not see changes in the cluster
          description: >-
            For minutes, a watch of this replica has mostly been down, and its log names it. Pods still acquire locks and hand them
            over. If all replicas are affected, changes take no effect, and Services may not follow the holders. Check the API server, and the
            network between it and this pod.
          runbook_url: https://github.com/holdfast-dev/holdfast/blob/main/docs/runbook.md#holdfastoperatorcachesstale
      - alert: HoldfastAdmissionsFail
        # A replica's counter starts at 1, so increase() misses the first failure. Fewer than three are harmless.
        # An old counter only looks new if its replica ran five minutes ago, but was not scraped.
        expr: |-
          sum(
            (
              holdfast_admissions_total{decision="deny", reason="failure"}
              unless holdfast_admissions_total offset 5m
              unless on (namespace, pod) (process_start_time_seconds < time() - 300 unless process_start_time_seconds offset 5m)
            )
            or increase(holdfast_admissions_total{decision="deny", reason="failure"}[5m])
          ) >= 3
        labels:
          severity: critical
        annotations:
          summary: The operator fails to admit pods
          description: >-
            In five minutes, {{ $value | printf "%.0f" }} pods that need a sidecar were denied because the operator failed to decide. Their
            workloads get no new pods. The log of the operator has the reason.
          runbook_url: https://github.com/holdfast-dev/holdfast/blob/main/docs/runbook.md#holdfastadmissionsfail
      - alert: HoldfastReconciliationsFail
        # Failed reconciliations are repeated at least every 30 seconds.
        expr: |-
          sum by (kind, exception) (rate(operator_sdk_reconciliations_failed_total[5m])) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Reconciliations of {{ $labels.kind }} fail with {{ $labels.exception }}
          description: >-
            For 15 minutes, reconciliations of a {{ $labels.kind }} have ended with {{ $labels.exception }}. The operator keeps trying, but
            changes to the resource have no effect. The log of the operator names the resource.
          runbook_url: https://github.com/holdfast-dev/holdfast/blob/main/docs/runbook.md#holdfastreconciliationsfail
      - alert: HoldfastReconciliationsPileUp
        # The replica must still exist, because its last samples stay in the range for ten minutes.
        expr: |-
          min_over_time(operator_sdk_reconciliations_queue_size_distributedlock[10m]) > 0
          and operator_sdk_reconciliations_queue_size_distributedlock
          or min_over_time(operator_sdk_reconciliations_queue_size_redisnodeset[10m]) > 0
          and operator_sdk_reconciliations_queue_size_redisnodeset
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The reconcile queue of {{ $labels.kind }} is never empty
          description: >-
            The reconcile queue of kind {{ $labels.kind }} has not been empty for 15 minutes. It always had at least {{ $value }}
            resources. Changes take effect late. Check the CPU of the operator, the duration of reconciliations, and the API server.
          runbook_url: https://github.com/holdfast-dev/holdfast/blob/main/docs/runbook.md#holdfastreconciliationspileup
      - alert: HoldfastHeapNearlyFull
        # The last line excludes other programs with the same metrics.
        expr: |-
          min_over_time(jvm_memory_used_bytes{area="heap"}[15m]) / jvm_memory_max_bytes{area="heap"} > 0.9
          and on (instance) (holdfast_nodes_needed or holdfast_operator_leading)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The heap of {{ $labels.namespace }}/{{ $labels.pod }} is nearly full
          description: >-
            The heap in pod {{ $labels.pod }} of namespace {{ $labels.namespace }} has been at least {{ $value | humanizePercentage }} full
            for 15 minutes. For the operator, raise the memory limit, of which the heap is a third. For a sidecar, close event streams that
            no client reads.
          runbook_url: https://github.com/holdfast-dev/holdfast/blob/main/docs/runbook.md#holdfastheapnearlyfull
