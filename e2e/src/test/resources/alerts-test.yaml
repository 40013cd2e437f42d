# AlertRulesTest runs these cases with `promtool test rules`. Each alert must fire in its case, with these labels, but not in
# similar harmless cases. A series has a value every 15 s, like a scrape. 1x8 is a value and eight repetitions, so two minutes.
rule_files:
  - ../../../../helm/holdfast/files/alerts.yaml

evaluation_interval: 15s

tests:
  - name: no pod acquires a released lock
    interval: 15s
    input_series:
      - series: 'holdfast_lock_held{namespace="shop", lock="payments", pod="a"}'
        values: '1x8 0x40'
      - series: 'holdfast_lock_held{namespace="shop", lock="payments", pod="b"}'
        values: '0x50'
      - series: 'holdfast_lock_valid_seconds{namespace="shop", lock="payments", pod="a"}'
        values: '8x8 0x40'
      - series: 'holdfast_lock_valid_seconds{namespace="shop", lock="payments", pod="b"}'
        values: '0x50'
      - series: 'holdfast_lock_state{namespace="shop", lock="payments", pod="a", state="NoQuorum"}'
        values: '0x50'
      - series: 'holdfast_lock_state{namespace="shop", lock="payments", pod="b", state="NoQuorum"}'
        values: '0x50'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastLockWithoutHolder", alertstate="firing"}'
        eval_time: 5m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastLockWithoutHolder", alertstate="firing", severity="critical", namespace="shop", lock="payments"}'
            value: 1

  - name: the lock is paused, and only one of its sidecars is new enough to say so
    interval: 15s
    input_series:
      - series: 'holdfast_lock_held{namespace="shop", lock="payments", pod="a"}'
        values: '1x8 0x40'
      - series: 'holdfast_lock_held{namespace="shop", lock="payments", pod="b"}'
        values: '0x50'
      - series: 'holdfast_lock_suspended{namespace="shop", lock="payments", pod="b"}'
        values: '0x8 1x40'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastLockWithoutHolder", alertstate="firing"}[2h])'
        eval_time: 10m

  - name: a follower acquires the lock 90 seconds after a crash
    interval: 15s
    input_series:
      - series: 'holdfast_lock_held{namespace="shop", lock="payments", pod="a"}'
        values: '1x8 stale'
      - series: 'holdfast_lock_held{namespace="shop", lock="payments", pod="b"}'
        values: '0x14 1x40'
      - series: 'holdfast_lock_valid_seconds{namespace="shop", lock="payments", pod="a"}'
        values: '60x8 stale'
      - series: 'holdfast_lock_valid_seconds{namespace="shop", lock="payments", pod="b"}'
        values: '0x14 60x40'
      - series: 'holdfast_lock_state{namespace="shop", lock="payments", pod="a", state="NoQuorum"}'
        values: '0x8 stale'
      - series: 'holdfast_lock_state{namespace="shop", lock="payments", pod="b", state="NoQuorum"}'
        values: '0x50'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastLockWithoutHolder", alertstate="firing"}[2h])'
        eval_time: 10m

  - name: the holder has crashed, but its long lease has not expired yet
    interval: 15s
    input_series:
      - series: 'holdfast_lock_held{namespace="shop", lock="payments", pod="a"}'
        values: '1x8 stale'
      - series: 'holdfast_lock_held{namespace="shop", lock="payments", pod="b"}'
        values: '0x50'
      - series: 'holdfast_lock_valid_seconds{namespace="shop", lock="payments", pod="a"}'
        values: '580x8 stale'
      - series: 'holdfast_lock_valid_seconds{namespace="shop", lock="payments", pod="b"}'
        values: '0x50'
      - series: 'holdfast_lock_state{namespace="shop", lock="payments", pod="a", state="NoQuorum"}'
        values: '0x8 stale'
      - series: 'holdfast_lock_state{namespace="shop", lock="payments", pod="b", state="NoQuorum"}'
        values: '0x50'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastLockWithoutHolder", alertstate="firing"}[2h])'
        eval_time: 10m

  - name: no pod holds the lock because there is no quorum, which is another alert
    interval: 15s
    input_series:
      - series: 'holdfast_lock_held{namespace="shop", lock="payments", pod="a"}'
        values: '1x8 0x40'
      - series: 'holdfast_lock_held{namespace="shop", lock="payments", pod="b"}'
        values: '0x50'
      - series: 'holdfast_lock_valid_seconds{namespace="shop", lock="payments", pod="a"}'
        values: '8x8 0x40'
      - series: 'holdfast_lock_valid_seconds{namespace="shop", lock="payments", pod="b"}'
        values: '0x50'
      - series: 'holdfast_lock_state{namespace="shop", lock="payments", pod="a", state="NoQuorum"}'
        values: '0x8 1x40'
      - series: 'holdfast_lock_state{namespace="shop", lock="payments", pod="b", state="NoQuorum"}'
        values: '0x8 1x40'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastLockWithoutHolder", alertstate="firing"}[2h])'
        eval_time: 10m

  - name: the workload is scaled to zero
    interval: 15s
    input_series:
      - series: 'holdfast_lock_held{namespace="shop", lock="payments", pod="a"}'
        values: '1x8 stale'
      - series: 'holdfast_lock_valid_seconds{namespace="shop", lock="payments", pod="a"}'
        values: '8x8 stale'
      - series: 'holdfast_lock_state{namespace="shop", lock="payments", pod="a", state="NoQuorum"}'
        values: '0x8 stale'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastLockWithoutHolder", alertstate="firing"}[2h])'
        eval_time: 10m

  - name: two pods hold the lock at every scrape
    interval: 15s
    input_series:
      - series: 'holdfast_lock_held{namespace="shop", lock="payments", pod="a"}'
        values: '1x50'
      - series: 'holdfast_lock_held{namespace="shop", lock="payments", pod="b"}'
        values: '0x4 1x50'
      - series: 'holdfast_lock_holders{namespace="shop", lock="payments", pod="b"}'
        values: '1x60'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastTooManyHolders", alertstate="firing"}'
        eval_time: 6m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastTooManyHolders", alertstate="firing", severity="critical", namespace="shop", lock="payments"}'
            value: 1

  - name: a hand-over to a new pod, which is scraped some time before the old holder
    interval: 15s
    input_series:
      - series: 'holdfast_lock_held{namespace="shop", lock="payments", pod="a"}'
        values: '1x12 0x40'
      - series: 'holdfast_lock_held{namespace="shop", lock="payments", pod="b"}'
        values: '_x8 1x40'
      - series: 'holdfast_lock_holders{namespace="shop", lock="payments", pod="b"}'
        values: '1x60'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastTooManyHolders", alertstate="firing"}[2h])'
        eval_time: 10m

  - name: the lock moves between two pods every minute
    interval: 15s
    input_series:
      - series: 'holdfast_lock_held{namespace="shop", lock="payments", pod="a"}'
        values: '1x3 0x3 1x3 0x3 1x3 0x3 1x3 0x30'
      - series: 'holdfast_lock_held{namespace="shop", lock="payments", pod="b"}'
        values: '0x2 1x3 0x3 1x3 0x3 1x3 0x3 1x30'
      - series: 'holdfast_lock_holders{namespace="shop", lock="payments", pod="b"}'
        values: '1x60'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastTooManyHolders", alertstate="firing"}[2h])'
        eval_time: 10m

  - name: a new pod replaces a crashed holder
    interval: 15s
    input_series:
      - series: 'holdfast_lock_held{namespace="shop", lock="payments", pod="a"}'
        values: '1x8 stale'
      - series: 'holdfast_lock_held{namespace="shop", lock="payments", pod="b"}'
        values: '_x9 1x40'
      - series: 'holdfast_lock_holders{namespace="shop", lock="payments", pod="b"}'
        values: '1x60'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastTooManyHolders", alertstate="firing"}[2h])'
        eval_time: 10m

  - name: two pods hold a lock that allows two holders
    interval: 15s
    input_series:
      - series: 'holdfast_lock_held{namespace="shop", lock="payments", pod="a"}'
        values: '1x50'
      - series: 'holdfast_lock_held{namespace="shop", lock="payments", pod="b"}'
        values: '1x50'
      - series: 'holdfast_lock_holders{namespace="shop", lock="payments", pod="a"}'
        values: '2x50'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastTooManyHolders", alertstate="firing"}[2h])'
        eval_time: 10m

  - name: two pods lose the lock three times by expiry within 15 minutes
    interval: 15s
    input_series:
      - series: 'holdfast_lock_transitions_total{namespace="shop", lock="payments", pod="a", event="lost", reason="lost"}'
        values: '0x8 1x15 2x60'
      - series: 'holdfast_lock_transitions_total{namespace="shop", lock="payments", pod="b", event="lost", reason="lost"}'
        values: '0x16 1x60'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastLeadershipFlaps", alertstate="firing"}'
        eval_time: 10m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastLeadershipFlaps", alertstate="firing", severity="critical", namespace="shop", lock="payments"}'
            value: 1

  - name: two losses by expiry, and many hand-overs
    interval: 15s
    input_series:
      - series: 'holdfast_lock_transitions_total{namespace="shop", lock="payments", pod="a", event="lost", reason="lost"}'
        values: '0x8 1x60'
      - series: 'holdfast_lock_transitions_total{namespace="shop", lock="payments", pod="b", event="lost", reason="lost"}'
        values: '0x16 1x60'
      - series: 'holdfast_lock_transitions_total{namespace="shop", lock="payments", pod="a", event="lost", reason="resigned"}'
        values: '0+1x60'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastLeadershipFlaps", alertstate="firing"}[2h])'
        eval_time: 15m

  - name: one lease is not renewed in time
    interval: 15s
    input_series:
      - series: 'holdfast_lock_transitions_total{namespace="shop", lock="payments", pod="a", event="lost", reason="lost"}'
        values: '0x8 1x30'
      - series: 'holdfast_lock_transitions_total{namespace="shop", lock="payments", pod="b", event="lost", reason="lost"}'
        values: '0x40'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastLeaseLost", alertstate="firing"}'
        eval_time: 5m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastLeaseLost", alertstate="firing", severity="warning", namespace="shop", lock="payments", pod="a"}'
            value: 1

  - name: a rollout with many hand-overs
    interval: 15s
    input_series:
      - series: 'holdfast_lock_transitions_total{namespace="shop", lock="payments", pod="a", event="lost", reason="lost"}'
        values: '0x40'
      - series: 'holdfast_lock_transitions_total{namespace="shop", lock="payments", pod="a", event="lost", reason="handed-over"}'
        values: '0+1x40'
      - series: 'holdfast_lock_transitions_total{namespace="shop", lock="payments", pod="a", event="lost", reason="stopped"}'
        values: '0+1x40'
      - series: 'holdfast_lock_transitions_total{namespace="shop", lock="payments", pod="b", event="acquired", reason=""}'
        values: '0+1x40'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastLeaseLost", alertstate="firing"}[2h])'
        eval_time: 10m

  - name: a pod restarts, so its counter starts at zero
    interval: 15s
    input_series:
      - series: 'holdfast_lock_transitions_total{namespace="shop", lock="payments", pod="a", event="lost", reason="lost"}'
        values: '1x10 0x40'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastLeaseLost", alertstate="firing"}[2h])'
        eval_time: 10m

  - name: one key is not renewed in time, and two others reach maxHold
    interval: 15s
    input_series:
      - series: 'holdfast_lock_leases_ended_total{namespace="shop", lock="reports", pod="a", reason="lost"}'
        values: '0x8 1x30'
      - series: 'holdfast_lock_leases_ended_total{namespace="shop", lock="reports", pod="a", reason="max-hold"}'
        values: '0x8 2x30'
      - series: 'holdfast_lock_leases_ended_total{namespace="shop", lock="reports", pod="a", reason="released"}'
        values: '0+5x40'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastMutexLeaseLost", alertstate="firing"}'
        eval_time: 5m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastMutexLeaseLost", alertstate="firing", severity="warning", namespace="shop", lock="reports", reason="lost"}'
            value: 1
          - labels: 'ALERTS{alertname="HoldfastMutexLeaseLost", alertstate="firing", severity="warning", namespace="shop", lock="reports", reason="max-hold"}'
            value: 1

  - name: keys are released, and a lock of mode Leader is lost, which is another alert
    interval: 15s
    input_series:
      - series: 'holdfast_lock_leases_ended_total{namespace="shop", lock="reports", pod="a", reason="lost"}'
        values: '0x40'
      - series: 'holdfast_lock_leases_ended_total{namespace="shop", lock="reports", pod="a", reason="released"}'
        values: '0+5x40'
      - series: 'holdfast_lock_leases_ended_total{namespace="shop", lock="payments", pod="a", reason="lost"}'
        values: '0x8 1x30'
      - series: 'holdfast_lock_held{namespace="shop", lock="payments", pod="a"}'
        values: '1x8 0x30'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastMutexLeaseLost", alertstate="firing"}[2h])'
        eval_time: 10m

  - name: the calls of two pods wait for one lease of a key, until it is revoked
    interval: 15s
    input_series:
      - series: 'holdfast_key_blocked_seconds{namespace="shop", lock="orders", pod="a"}'
        values: '0+15x20 0x20'
      - series: 'holdfast_key_blocked_seconds{namespace="shop", lock="orders", pod="b"}'
        values: '0 0+15x19 0x20'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastKeyStuck", alertstate="firing"}'
        eval_time: 3m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastKeyStuck", alertstate="firing", severity="warning", namespace="shop", lock="orders"}'
            value: 1
      - expr: 'ALERTS{alertname="HoldfastKeyStuck"}'
        eval_time: 7m

  - name: calls always wait for a key whose holders change, and nobody waits for a long job
    interval: 15s
    input_series:
      - series: 'holdfast_key_blocked_seconds{namespace="shop", lock="orders", pod="a"}'
        values: '0+15x3 0+15x3 0+15x3 0+15x5 0+15x3 0+15x3 0+15x3'
      - series: 'holdfast_lock_waiters{namespace="shop", lock="orders", pod="a"}'
        values: '20x29'
      - series: 'holdfast_key_blocked_seconds{namespace="shop", lock="reports", pod="a"}'
        values: '0x29'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastKeyStuck", alertstate="firing"}[2h])'
        eval_time: 7m

  - name: every tenth renewal is missed
    interval: 15s
    input_series:
      - series: 'holdfast_lock_renewals_total{namespace="shop", lock="payments", pod="a", outcome="renewed"}'
        values: '0+9x100'
      - series: 'holdfast_lock_renewals_total{namespace="shop", lock="payments", pod="a", outcome="missed"}'
        values: '0+1x100'
      - series: 'holdfast_lock_renewals_total{namespace="shop", lock="payments", pod="a", outcome="lost"}'
        values: '0x100'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastRenewalsMissed", alertstate="firing"}'
        eval_time: 22m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastRenewalsMissed", alertstate="firing", severity="warning", namespace="shop", lock="payments"}'
            value: 1

  - name: renewals are missed for six minutes on a busy machine
    interval: 15s
    input_series:
      - series: 'holdfast_lock_renewals_total{namespace="shop", lock="payments", pod="a", outcome="renewed"}'
        values: '0+88x160'
      - series: 'holdfast_lock_renewals_total{namespace="shop", lock="payments", pod="a", outcome="missed"}'
        values: '0x60 0+12x24 288x70'
      - series: 'holdfast_lock_renewals_total{namespace="shop", lock="payments", pod="a", outcome="lost"}'
        values: '0x160'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastRenewalsMissed", alertstate="firing"}[2h])'
        eval_time: 40m

  - name: two of three nodes do not vote
    interval: 15s
    input_series:
      - series: 'holdfast_nodes{namespace="shop", node_set="default", pod="a", state="Voting"}'
        values: '3x8 1x40'
      - series: 'holdfast_nodes{namespace="shop", node_set="default", pod="b", state="Voting"}'
        values: '3x8 0x40'
      - series: 'holdfast_nodes_needed{namespace="shop", node_set="default", pod="a"}'
        values: '2x50'
      - series: 'holdfast_nodes_needed{namespace="shop", node_set="default", pod="b"}'
        values: '2x50'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastNoQuorum", alertstate="firing"}'
        eval_time: 4m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastNoQuorum", alertstate="firing", severity="critical", namespace="shop", node_set="default"}'
            value: 1

  - name: one of two pods has no quorum
    interval: 15s
    input_series:
      - series: 'holdfast_nodes{namespace="shop", node_set="default", pod="a", state="Voting"}'
        values: '3x8 1x40'
      - series: 'holdfast_nodes{namespace="shop", node_set="default", pod="b", state="Voting"}'
        values: '3x50'
      - series: 'holdfast_nodes_needed{namespace="shop", node_set="default", pod="a"}'
        values: '2x50'
      - series: 'holdfast_nodes_needed{namespace="shop", node_set="default", pod="b"}'
        values: '2x50'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastNoQuorum", alertstate="firing"}[2h])'
        eval_time: 10m

  - name: no quorum for 30 seconds
    interval: 15s
    input_series:
      - series: 'holdfast_nodes{namespace="shop", node_set="default", pod="a", state="Voting"}'
        values: '3x8 1x2 3x40'
      - series: 'holdfast_nodes_needed{namespace="shop", node_set="default", pod="a"}'
        values: '2x50'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastNoQuorum", alertstate="firing"}[2h])'
        eval_time: 10m

  - name: one pod cannot reach the nodes
    interval: 15s
    input_series:
      - series: 'holdfast_nodes{namespace="shop", node_set="default", pod="a", state="Voting"}'
        values: '3x60'
      - series: 'holdfast_nodes{namespace="shop", node_set="default", pod="b", state="Voting"}'
        values: '3x8 1x60'
      - series: 'holdfast_nodes_needed{namespace="shop", node_set="default", pod="a"}'
        values: '2x60'
      - series: 'holdfast_nodes_needed{namespace="shop", node_set="default", pod="b"}'
        values: '2x60'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastPodWithoutQuorum", alertstate="firing"}'
        eval_time: 9m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastPodWithoutQuorum", alertstate="firing", severity="warning", namespace="shop", node_set="default", pod="b"}'
            value: 1

  - name: a starting pod has not connected to the nodes yet
    interval: 15s
    input_series:
      - series: 'holdfast_nodes{namespace="shop", node_set="default", pod="a", state="Voting"}'
        values: '3x60'
      - series: 'holdfast_nodes{namespace="shop", node_set="default", pod="b", state="Voting"}'
        values: '_x8 0x4 3x60'
      - series: 'holdfast_nodes_needed{namespace="shop", node_set="default", pod="a"}'
        values: '2x60'
      - series: 'holdfast_nodes_needed{namespace="shop", node_set="default", pod="b"}'
        values: '_x8 2x60'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastPodWithoutQuorum", alertstate="firing"}[2h])'
        eval_time: 12m

  - name: no pod has a quorum, which is another alert
    interval: 15s
    input_series:
      - series: 'holdfast_nodes{namespace="shop", node_set="default", pod="a", state="Voting"}'
        values: '3x8 1x60'
      - series: 'holdfast_nodes{namespace="shop", node_set="default", pod="b", state="Voting"}'
        values: '3x8 1x60'
      - series: 'holdfast_nodes_needed{namespace="shop", node_set="default", pod="a"}'
        values: '2x60'
      - series: 'holdfast_nodes_needed{namespace="shop", node_set="default", pod="b"}'
        values: '2x60'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastPodWithoutQuorum", alertstate="firing"}[2h])'
        eval_time: 12m

  - name: one of three nodes does not come back
    interval: 15s
    input_series:
      - series: 'holdfast_nodes{namespace="shop", node_set="default", pod="a", state="Voting"}'
        values: '3x8 2x60'
      - series: 'holdfast_nodes_needed{namespace="shop", node_set="default", pod="a"}'
        values: '2x60'
      - series: 'holdfast_node_state{namespace="shop", node_set="default", node="0", pod="a", state="Voting"}'
        values: '1x60'
      - series: 'holdfast_node_state{namespace="shop", node_set="default", node="1", pod="a", state="Voting"}'
        values: '1x60'
      - series: 'holdfast_node_state{namespace="shop", node_set="default", node="2", pod="a", state="Voting"}'
        values: '1x8 0x60'
      - series: 'holdfast_node_state{namespace="shop", node_set="default", node="2", pod="a", state="Unreachable"}'
        values: '0x8 1x60'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastNoSpareNode", alertstate="firing"}'
        eval_time: 9m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastNoSpareNode", alertstate="firing", severity="warning", namespace="shop", node_set="default", node="2"}'
            value: 1

  - name: one of three nodes is replaced, and is in quarantine for a while
    interval: 15s
    input_series:
      - series: 'holdfast_nodes{namespace="shop", node_set="default", pod="a", state="Voting"}'
        values: '3x8 2x10 3x40'
      - series: 'holdfast_nodes_needed{namespace="shop", node_set="default", pod="a"}'
        values: '2x60'
      - series: 'holdfast_node_state{namespace="shop", node_set="default", node="0", pod="a", state="Voting"}'
        values: '1x60'
      - series: 'holdfast_node_state{namespace="shop", node_set="default", node="1", pod="a", state="Voting"}'
        values: '1x60'
      - series: 'holdfast_node_state{namespace="shop", node_set="default", node="2", pod="a", state="Voting"}'
        values: '1x8 0x10 1x40'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastNoSpareNode", alertstate="firing"}[2h])'
        eval_time: 15m

  - name: one of five nodes does not vote, which is another alert
    interval: 15s
    input_series:
      - series: 'holdfast_nodes{namespace="shop", node_set="default", pod="a", state="Voting"}'
        values: '5x8 4x60'
      - series: 'holdfast_nodes_needed{namespace="shop", node_set="default", pod="a"}'
        values: '3x60'
      - series: 'holdfast_node_state{namespace="shop", node_set="default", node="4", pod="a", state="Voting"}'
        values: '1x8 0x60'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastNoSpareNode", alertstate="firing"}[2h])'
        eval_time: 15m

  - name: the only node of a set votes
    interval: 15s
    input_series:
      - series: 'holdfast_nodes{namespace="shop", node_set="default", pod="a", state="Voting"}'
        values: '1x60'
      - series: 'holdfast_nodes_needed{namespace="shop", node_set="default", pod="a"}'
        values: '1x60'
      - series: 'holdfast_node_state{namespace="shop", node_set="default", node="0", pod="a", state="Voting"}'
        values: '1x60'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastNoSpareNode", alertstate="firing"}[2h])'
        eval_time: 15m

  - name: one of five nodes does not come back
    interval: 15s
    input_series:
      - series: 'holdfast_nodes{namespace="shop", node_set="default", pod="a", state="Voting"}'
        values: '5x8 4x100'
      - series: 'holdfast_nodes_needed{namespace="shop", node_set="default", pod="a"}'
        values: '3x100'
      - series: 'holdfast_node_state{namespace="shop", node_set="default", node="0", pod="a", state="Voting"}'
        values: '1x100'
      - series: 'holdfast_node_state{namespace="shop", node_set="default", node="1", pod="a", state="Voting"}'
        values: '1x100'
      - series: 'holdfast_node_state{namespace="shop", node_set="default", node="2", pod="a", state="Voting"}'
        values: '1x100'
      - series: 'holdfast_node_state{namespace="shop", node_set="default", node="3", pod="a", state="Voting"}'
        values: '1x100'
      - series: 'holdfast_node_state{namespace="shop", node_set="default", node="4", pod="a", state="Voting"}'
        values: '1x8 0x100'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastNodeNotVoting", alertstate="firing"}'
        eval_time: 20m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastNodeNotVoting", alertstate="firing", severity="warning", namespace="shop", node_set="default", node="4"}'
            value: 1

  - name: one of five nodes is in quarantine for ten minutes
    interval: 15s
    input_series:
      - series: 'holdfast_nodes{namespace="shop", node_set="default", pod="a", state="Voting"}'
        values: '5x8 4x44 5x60'
      - series: 'holdfast_nodes_needed{namespace="shop", node_set="default", pod="a"}'
        values: '3x110'
      - series: 'holdfast_node_state{namespace="shop", node_set="default", node="0", pod="a", state="Voting"}'
        values: '1x100'
      - series: 'holdfast_node_state{namespace="shop", node_set="default", node="1", pod="a", state="Voting"}'
        values: '1x100'
      - series: 'holdfast_node_state{namespace="shop", node_set="default", node="2", pod="a", state="Voting"}'
        values: '1x100'
      - series: 'holdfast_node_state{namespace="shop", node_set="default", node="3", pod="a", state="Voting"}'
        values: '1x100'
      - series: 'holdfast_node_state{namespace="shop", node_set="default", node="4", pod="a", state="Voting"}'
        values: '1x8 0x44 1x60'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastNodeNotVoting", alertstate="firing"}[2h])'
        eval_time: 25m

  - name: one of three nodes does not vote, which is another alert
    interval: 15s
    input_series:
      - series: 'holdfast_nodes{namespace="shop", node_set="default", pod="a", state="Voting"}'
        values: '3x8 2x100'
      - series: 'holdfast_nodes_needed{namespace="shop", node_set="default", pod="a"}'
        values: '2x100'
      - series: 'holdfast_node_state{namespace="shop", node_set="default", node="0", pod="a", state="Voting"}'
        values: '1x100'
      - series: 'holdfast_node_state{namespace="shop", node_set="default", node="1", pod="a", state="Voting"}'
        values: '1x100'
      - series: 'holdfast_node_state{namespace="shop", node_set="default", node="2", pod="a", state="Voting"}'
        values: '1x8 0x100'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastNodeNotVoting", alertstate="firing"}[2h])'
        eval_time: 25m

  - name: a node votes again while a majority is lost
    interval: 15s
    input_series:
      - series: 'holdfast_node_clock_recoveries_total{namespace="shop", node_set="default", node="1", pod="a"}'
        values: '0x8 1x40'
      - series: 'holdfast_node_clock_recoveries_total{namespace="shop", node_set="default", node="1", pod="b"}'
        values: '0x50'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastClockRecovery", alertstate="firing"}'
        eval_time: 10m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastClockRecovery", alertstate="firing", severity="warning", namespace="shop", node_set="default", node="1"}'
            value: 1

  - name: the operator lets a node vote again while a majority is lost
    interval: 15s
    input_series:
      - series: 'holdfast_operator_clock_recoveries_total{namespace="holdfast-system", pod="a"}'
        values: '0x8 2x40'
      - series: 'holdfast_node_clock_recoveries_total{namespace="shop", node_set="cluster", node="1", pod="b"}'
        values: '0x50'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastClockRecovery", alertstate="firing"}'
        eval_time: 10m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastClockRecovery", alertstate="firing", severity="warning"}'
            value: 1

  - name: a node voted again some time ago
    interval: 15s
    input_series:
      - series: 'holdfast_node_clock_recoveries_total{namespace="shop", node_set="default", node="1", pod="a"}'
        values: '1x50'
      - series: 'holdfast_node_clock_recoveries_total{namespace="shop", node_set="default", node="1", pod="b"}'
        values: '0x50'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastClockRecovery", alertstate="firing"}[2h])'
        eval_time: 10m

  - name: two pods cannot write their conditions
    interval: 15s
    input_series:
      - series: 'holdfast_pod_condition_failures_total{namespace="shop", pod="a"}'
        values: '0+1x160'
      - series: 'holdfast_pod_condition_failures_total{namespace="shop", pod="b"}'
        values: '0+2x160'
      - series: 'holdfast_pod_condition_failures_total{namespace="shop", pod="c"}'
        values: '0x160'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastPodConditionsFail", alertstate="firing"}'
        eval_time: 30m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastPodConditionsFail", alertstate="firing", severity="warning", namespace="shop"}'
            value: 1

  - name: the API server is unavailable for three minutes
    interval: 15s
    input_series:
      - series: 'holdfast_pod_condition_failures_total{namespace="shop", pod="a"}'
        values: '0x20 0+1x12 12x150'
      - series: 'holdfast_pod_condition_failures_total{namespace="shop", pod="b"}'
        values: '0x180'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastPodConditionsFail", alertstate="firing"}[2h])'
        eval_time: 40m

  - name: no replica leads
    interval: 15s
    input_series:
      - series: 'holdfast_operator_leading{namespace="holdfast-system", pod="a"}'
        values: '1x8 0x40'
      - series: 'holdfast_operator_leading{namespace="holdfast-system", pod="b"}'
        values: '0x50'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastOperatorNotLeading", alertstate="firing"}'
        eval_time: 6m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastOperatorNotLeading", alertstate="firing", severity="critical"}'
            value: 1

  - name: one replica stays blind, and the other one recovers
    interval: 15s
    input_series:
      - series: 'holdfast_operator_caches_current{namespace="holdfast-system", pod="a"}'
        values: '1x8 0x8 1 0x30'
      - series: 'holdfast_operator_caches_current{namespace="holdfast-system", pod="b"}'
        values: '1x20 0x3 1x20'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastOperatorCachesStale", alertstate="firing"}'
        eval_time: 6m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastOperatorCachesStale", alertstate="firing", severity="warning", namespace="holdfast-system", pod="a"}'
            value: 1

  - name: the API server restarts
    interval: 15s
    input_series:
      - series: 'holdfast_operator_caches_current{namespace="holdfast-system", pod="a"}'
        values: '1x20 0x5 1x20'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastOperatorCachesStale", alertstate="firing"}[2h])'
        eval_time: 11m

  - name: no replica is scraped
    interval: 15s
    input_series:
      - series: 'holdfast_operator_leading{namespace="holdfast-system", pod="a"}'
        values: '1x8 stale'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastOperatorNotLeading", alertstate="firing"}'
        eval_time: 6m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastOperatorNotLeading", alertstate="firing", severity="critical"}'
            value: 1

  - name: the other replica leads after a crash
    interval: 15s
    input_series:
      - series: 'holdfast_operator_leading{namespace="holdfast-system", pod="a"}'
        values: '1x8 stale'
      - series: 'holdfast_operator_leading{namespace="holdfast-system", pod="b"}'
        values: '0x10 1x40'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastOperatorNotLeading", alertstate="firing"}[2h])'
        eval_time: 10m

  - name: both replicas are replaced
    interval: 15s
    input_series:
      - series: 'holdfast_operator_leading{namespace="holdfast-system", pod="a"}'
        values: '1x8 stale'
      - series: 'holdfast_operator_leading{namespace="holdfast-system", pod="b"}'
        values: '0x8 stale'
      - series: 'holdfast_operator_leading{namespace="holdfast-system", pod="c"}'
        values: '_x12 0x1 1x40'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastOperatorNotLeading", alertstate="firing"}[2h])'
        eval_time: 10m

  - name: a replica fails for the first time, so its counter is new
    interval: 15s
    input_series:
      - series: 'holdfast_admissions_total{namespace="holdfast-system", pod="a", decision="deny", reason="failure"}'
        values: '_x8 4x40'
      - series: 'holdfast_admissions_total{namespace="holdfast-system", pod="a", decision="inject", reason="injected"}'
        values: '7x50'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastAdmissionsFail", alertstate="firing"}'
        eval_time: 4m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastAdmissionsFail", alertstate="firing", severity="critical"}'
            value: 1

  - name: a replica that has failed before fails again
    interval: 15s
    input_series:
      - series: 'holdfast_admissions_total{namespace="holdfast-system", pod="a", decision="deny", reason="failure"}'
        values: '2x40 2+1x20 22x20'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastAdmissionsFail", alertstate="firing"}'
        eval_time: 12m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastAdmissionsFail", alertstate="firing", severity="critical"}'
            value: 1

  - name: one failure, and pods that are refused because of their own mistakes
    interval: 15s
    input_series:
      - series: 'holdfast_admissions_total{namespace="holdfast-system", pod="a", decision="deny", reason="failure"}'
        values: '_x8 1x40'
      - series: 'holdfast_admissions_total{namespace="holdfast-system", pod="a", decision="deny", reason="unknown-lock"}'
        values: '0+3x50'
      - series: 'holdfast_admissions_total{namespace="holdfast-system", pod="a", decision="skip", reason="already-injected"}'
        values: '0+3x50'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastAdmissionsFail", alertstate="firing"}[2h])'
        eval_time: 12m

  - name: a reconciliation fails every 30 seconds
    interval: 15s
    input_series:
      - series: 'operator_sdk_reconciliations_failed_total{namespace="holdfast-system", pod="a", kind="RedisNodeSet", exception="KubernetesClientException"}'
        values: '_x4 1+0.5x120'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastReconciliationsFail", alertstate="firing"}'
        eval_time: 25m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastReconciliationsFail", alertstate="firing", severity="warning", kind="RedisNodeSet", exception="KubernetesClientException"}'
            value: 1

  - name: the API server is unavailable for five minutes
    interval: 15s
    input_series:
      - series: 'operator_sdk_reconciliations_failed_total{namespace="holdfast-system", pod="a", kind="RedisNodeSet", exception="KubernetesClientException"}'
        values: '_x4 1+0.5x20 11x100'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastReconciliationsFail", alertstate="firing"}[2h])'
        eval_time: 30m

  - name: the reconcile queue of the locks is never empty
    interval: 15s
    input_series:
      - series: 'operator_sdk_reconciliations_queue_size_distributedlock{namespace="holdfast-system", pod="a", kind="DistributedLock"}'
        values: '3x100'
      - series: 'operator_sdk_reconciliations_queue_size_redisnodeset{namespace="holdfast-system", pod="a", kind="RedisNodeSet"}'
        values: '1 0 1 0x100'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastReconciliationsPileUp", alertstate="firing"}'
        eval_time: 18m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastReconciliationsPileUp", alertstate="firing", severity="warning", namespace="holdfast-system", pod="a", kind="DistributedLock"}'
            value: 1

  - name: the reconcile queue of the node sets is never empty
    interval: 15s
    input_series:
      - series: 'operator_sdk_reconciliations_queue_size_redisnodeset{namespace="holdfast-system", pod="a", kind="RedisNodeSet"}'
        values: '3x100'
      - series: 'operator_sdk_reconciliations_queue_size_distributedlock{namespace="holdfast-system", pod="a", kind="DistributedLock"}'
        values: '0x100'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastReconciliationsPileUp", alertstate="firing"}'
        eval_time: 18m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastReconciliationsPileUp", alertstate="firing", severity="warning", namespace="holdfast-system", pod="a", kind="RedisNodeSet"}'
            value: 1

  - name: the reconcile queue is long, but it is empty from time to time
    interval: 15s
    input_series:
      - series: 'operator_sdk_reconciliations_queue_size_distributedlock{namespace="holdfast-system", pod="a", kind="DistributedLock"}'
        values: '9x12 0 5x30 0 5x30 0 5x30'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastReconciliationsPileUp", alertstate="firing"}[2h])'
        eval_time: 25m

  - name: a majority of a set's nodes stays on one machine
    interval: 15s
    input_series:
      - series: 'holdfast_crowded_node_sets{namespace="holdfast-system", pod="leader"}'
        values: '0x4 1x140'
      - series: 'holdfast_crowded_node_sets{namespace="holdfast-system", pod="follower"}'
        values: '0x145'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastMajorityOnOneMachine", alertstate="firing"}'
        eval_time: 32m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastMajorityOnOneMachine", alertstate="firing", severity="warning"}'
            value: 1

  - name: a machine is drained for twenty minutes, and then the operator moves a node back
    interval: 15s
    input_series:
      - series: 'holdfast_crowded_node_sets{namespace="holdfast-system", pod="leader"}'
        values: '0x4 1x84 0x140'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastMajorityOnOneMachine", alertstate="firing"}[2h])'
        eval_time: 56m

  - name: a sidecar's heap is always nearly full
    interval: 15s
    input_series:
      - series: 'jvm_memory_used_bytes{namespace="shop", pod="a", instance="a:4041", area="heap"}'
        values: '95x100'
      - series: 'jvm_memory_max_bytes{namespace="shop", pod="a", instance="a:4041", area="heap"}'
        values: '100x100'
      - series: 'holdfast_nodes_needed{namespace="shop", pod="a", instance="a:4041", node_set="default"}'
        values: '2x100'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastHeapNearlyFull", alertstate="firing"}'
        eval_time: 21m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastHeapNearlyFull", alertstate="firing", severity="warning", namespace="shop", pod="a", instance="a:4041", area="heap"}'
            value: 1

  - name: a heap fills up, and the garbage collector frees it
    interval: 15s
    input_series:
      - series: 'jvm_memory_used_bytes{namespace="shop", pod="a", instance="a:4041", area="heap"}'
        values: '95x15 40 95x40 40 95x40'
      - series: 'jvm_memory_max_bytes{namespace="shop", pod="a", instance="a:4041", area="heap"}'
        values: '100x100'
      - series: 'holdfast_nodes_needed{namespace="shop", pod="a", instance="a:4041", node_set="default"}'
        values: '2x100'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastHeapNearlyFull", alertstate="firing"}[2h])'
        eval_time: 24m

  - name: another program's heap is full
    interval: 15s
    input_series:
      - series: 'jvm_memory_used_bytes{namespace="shop", pod="app", instance="app:4041", area="heap"}'
        values: '95x100'
      - series: 'jvm_memory_max_bytes{namespace="shop", pod="app", instance="app:4041", area="heap"}'
        values: '100x100'
      - series: 'holdfast_nodes_needed{namespace="shop", pod="a", instance="a:4041", node_set="default"}'
        values: '2x100'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastHeapNearlyFull", alertstate="firing"}[2h])'
        eval_time: 24m

  - name: another cluster holds the lock
    interval: 15s
    input_series:
      - series: 'holdfast_lock_held{cluster="dub", namespace="shop", lock="payments", pod="a"}'
        values: '0x50'
      - series: 'holdfast_lock_held_elsewhere{cluster="dub", namespace="shop", lock="payments", pod="a"}'
        values: '1x50'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastLockWithoutHolder", alertstate="firing"}[2h])'
        eval_time: 10m

  - name: the other cluster releases the lock, and no pod acquires it
    interval: 15s
    input_series:
      - series: 'holdfast_lock_held{cluster="dub", namespace="shop", lock="payments", pod="a"}'
        values: '0x50'
      - series: 'holdfast_lock_held_elsewhere{cluster="dub", namespace="shop", lock="payments", pod="a"}'
        values: '1x8 0x40'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastLockWithoutHolder", alertstate="firing"}'
        eval_time: 5m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastLockWithoutHolder", alertstate="firing", severity="critical", namespace="shop", lock="payments"}'
            value: 1

  - name: pods of the same name hold the lock in two clusters
    interval: 15s
    input_series:
      - series: 'holdfast_lock_held{cluster="fra", namespace="shop", lock="payments", pod="a"}'
        values: '1x50'
      - series: 'holdfast_lock_holders{cluster="fra", namespace="shop", lock="payments", pod="a"}'
        values: '1x50'
      - series: 'holdfast_lock_held{cluster="dub", namespace="shop", lock="payments", pod="a"}'
        values: '1x50'
      - series: 'holdfast_lock_holders{cluster="dub", namespace="shop", lock="payments", pod="a"}'
        values: '1x50'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastTooManyHolders", alertstate="firing"}'
        eval_time: 5m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastTooManyHolders", alertstate="firing", severity="critical", namespace="shop", lock="payments"}'
            value: 1

  - name: a pod loses the lock, and its namesake in another cluster does not
    interval: 15s
    input_series:
      - series: 'holdfast_lock_transitions_total{cluster="fra", namespace="shop", lock="payments", pod="a", event="lost", reason="lost"}'
        values: '0x8 1x40'
      - series: 'holdfast_lock_transitions_total{cluster="dub", namespace="shop", lock="payments", pod="a", event="lost", reason="lost"}'
        values: '0x50'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastLeaseLost", alertstate="firing"}'
        eval_time: 5m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastLeaseLost", alertstate="firing", severity="warning", namespace="shop", cluster="fra", lock="payments", pod="a"}'
            value: 1

  - name: one of two clusters is cut off
    interval: 15s
    input_series:
      - series: 'holdfast_nodes{cluster="fra", namespace="shop", node_set="eu", pod="a", state="Voting"}'
        values: '1x80'
      - series: 'holdfast_nodes_needed{cluster="fra", namespace="shop", node_set="eu", pod="a"}'
        values: '2x80'
      - series: 'holdfast_nodes{cluster="dub", namespace="shop", node_set="eu", pod="a", state="Voting"}'
        values: '2x80'
      - series: 'holdfast_nodes_needed{cluster="dub", namespace="shop", node_set="eu", pod="a"}'
        values: '2x80'
      - series: 'holdfast_node_state{cluster="fra", namespace="shop", node_set="eu", pod="a", node="0", state="Voting"}'
        values: '1x80'
      - series: 'holdfast_node_state{cluster="dub", namespace="shop", node_set="eu", pod="a", node="0", state="Voting"}'
        values: '0x80'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastNoQuorum", alertstate="firing"}'
        eval_time: 7m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastNoQuorum", alertstate="firing", severity="critical", namespace="shop", cluster="fra", node_set="eu"}'
            value: 1

  - name: the other cluster has no spare node while one is cut off
    interval: 15s
    input_series:
      - series: 'holdfast_nodes{cluster="fra", namespace="shop", node_set="eu", pod="a", state="Voting"}'
        values: '1x80'
      - series: 'holdfast_nodes_needed{cluster="fra", namespace="shop", node_set="eu", pod="a"}'
        values: '2x80'
      - series: 'holdfast_nodes{cluster="dub", namespace="shop", node_set="eu", pod="a", state="Voting"}'
        values: '2x80'
      - series: 'holdfast_nodes_needed{cluster="dub", namespace="shop", node_set="eu", pod="a"}'
        values: '2x80'
      - series: 'holdfast_node_state{cluster="fra", namespace="shop", node_set="eu", pod="a", node="0", state="Voting"}'
        values: '1x80'
      - series: 'holdfast_node_state{cluster="dub", namespace="shop", node_set="eu", pod="a", node="0", state="Voting"}'
        values: '0x80'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastNoSpareNode", alertstate="firing"}'
        eval_time: 7m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastNoSpareNode", alertstate="firing", severity="warning", namespace="shop", cluster="dub", node_set="eu", node="0"}'
            value: 1

  - name: a whole cluster is cut off, which is another alert
    interval: 15s
    input_series:
      - series: 'holdfast_nodes{cluster="fra", namespace="shop", node_set="eu", pod="a", state="Voting"}'
        values: '1x80'
      - series: 'holdfast_nodes_needed{cluster="fra", namespace="shop", node_set="eu", pod="a"}'
        values: '2x80'
      - series: 'holdfast_nodes{cluster="dub", namespace="shop", node_set="eu", pod="a", state="Voting"}'
        values: '2x80'
      - series: 'holdfast_nodes_needed{cluster="dub", namespace="shop", node_set="eu", pod="a"}'
        values: '2x80'
      - series: 'holdfast_node_state{cluster="fra", namespace="shop", node_set="eu", pod="a", node="0", state="Voting"}'
        values: '1x80'
      - series: 'holdfast_node_state{cluster="dub", namespace="shop", node_set="eu", pod="a", node="0", state="Voting"}'
        values: '0x80'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastPodWithoutQuorum", alertstate="firing"}[2h])'
        eval_time: 10m

  - name: a pod is cut off, and its namesake in another cluster is not
    interval: 15s
    input_series:
      - series: 'holdfast_nodes{cluster="fra", namespace="shop", node_set="eu", pod="a", state="Voting"}'
        values: '1x80'
      - series: 'holdfast_nodes_needed{cluster="fra", namespace="shop", node_set="eu", pod="a"}'
        values: '2x80'
      - series: 'holdfast_nodes{cluster="fra", namespace="shop", node_set="eu", pod="b", state="Voting"}'
        values: '3x80'
      - series: 'holdfast_nodes_needed{cluster="fra", namespace="shop", node_set="eu", pod="b"}'
        values: '2x80'
      - series: 'holdfast_nodes{cluster="dub", namespace="shop", node_set="eu", pod="a", state="Voting"}'
        values: '3x80'
      - series: 'holdfast_nodes_needed{cluster="dub", namespace="shop", node_set="eu", pod="a"}'
        values: '2x80'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastPodWithoutQuorum", alertstate="firing"}'
        eval_time: 7m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastPodWithoutQuorum", alertstate="firing", severity="warning", namespace="shop", cluster="fra", node_set="eu", pod="a"}'
            value: 1

  - name: one pod of a cluster is cut off, which is another alert
    interval: 15s
    input_series:
      - series: 'holdfast_nodes{cluster="fra", namespace="shop", node_set="eu", pod="a", state="Voting"}'
        values: '1x80'
      - series: 'holdfast_nodes_needed{cluster="fra", namespace="shop", node_set="eu", pod="a"}'
        values: '2x80'
      - series: 'holdfast_nodes{cluster="fra", namespace="shop", node_set="eu", pod="b", state="Voting"}'
        values: '3x80'
      - series: 'holdfast_nodes_needed{cluster="fra", namespace="shop", node_set="eu", pod="b"}'
        values: '2x80'
      - series: 'holdfast_nodes{cluster="dub", namespace="shop", node_set="eu", pod="a", state="Voting"}'
        values: '3x80'
      - series: 'holdfast_nodes_needed{cluster="dub", namespace="shop", node_set="eu", pod="a"}'
        values: '2x80'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastNoQuorum", alertstate="firing"}[2h])'
        eval_time: 10m

  - name: one cluster does not reach one of five shared nodes
    interval: 15s
    input_series:
      - series: 'holdfast_nodes{cluster="fra", namespace="shop", node_set="eu", pod="a", state="Voting"}'
        values: '4x80'
      - series: 'holdfast_nodes_needed{cluster="fra", namespace="shop", node_set="eu", pod="a"}'
        values: '3x80'
      - series: 'holdfast_nodes{cluster="dub", namespace="shop", node_set="eu", pod="a", state="Voting"}'
        values: '5x80'
      - series: 'holdfast_nodes_needed{cluster="dub", namespace="shop", node_set="eu", pod="a"}'
        values: '3x80'
      - series: 'holdfast_node_state{cluster="fra", namespace="shop", node_set="eu", pod="a", node="4", state="Voting"}'
        values: '0x80'
      - series: 'holdfast_node_state{cluster="dub", namespace="shop", node_set="eu", pod="a", node="4", state="Voting"}'
        values: '1x80'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastNodeNotVoting", alertstate="firing"}'
        eval_time: 17m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastNodeNotVoting", alertstate="firing", severity="warning", namespace="shop", cluster="fra", node_set="eu", node="4"}'
            value: 1

  - name: a pod still follows a holder that the other cluster does not have
    interval: 15s
    input_series:
      - series: 'holdfast_lock_held{cluster="dub", namespace="shop", lock="payments", pod="a"}'
        values: '0x50'
      - series: 'holdfast_lock_held_elsewhere{cluster="dub", namespace="shop", lock="payments", pod="a"}'
        values: '1x50'
      - series: 'holdfast_lock_held{cluster="fra", namespace="shop", lock="payments", pod="a"}'
        values: '0x50'
      - series: 'holdfast_lock_held_elsewhere{cluster="fra", namespace="shop", lock="payments", pod="a"}'
        values: '0x50'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastLockWithoutHolder", alertstate="firing"}'
        eval_time: 5m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastLockWithoutHolder", alertstate="firing", severity="critical", namespace="shop", lock="payments"}'
            value: 1

  - name: a pod has crashed, and the other one wants no more shards
    interval: 15s
    input_series:
      - series: 'holdfast_lock_shards{namespace="shop", lock="orders", pod="a"}'
        values: '2x8 stale'
      - series: 'holdfast_shard_held{namespace="shop", lock="orders", pod="a", shard="0"}'
        values: '1x8 stale'
      - series: 'holdfast_shard_held{namespace="shop", lock="orders", pod="a", shard="1"}'
        values: '0x8 stale'
      - series: 'holdfast_lock_shards{namespace="shop", lock="orders", pod="b"}'
        values: '2x40'
      - series: 'holdfast_shard_held{namespace="shop", lock="orders", pod="b", shard="0"}'
        values: '0x40'
      - series: 'holdfast_shard_held{namespace="shop", lock="orders", pod="b", shard="1"}'
        values: '1x40'
      - series: 'holdfast_lock_participation{namespace="shop", lock="orders", pod="b", state="NoQuorum"}'
        values: '0x40'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastShardsWithoutOwner", alertstate="firing"}'
        eval_time: 3m45s
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastShardsWithoutOwner", alertstate="firing", severity="critical", namespace="shop", lock="orders"}'
            value: 1

  - name: one shard after the other has no owner for a minute
    interval: 15s
    input_series:
      - series: 'holdfast_lock_shards{namespace="shop", lock="orders", pod="a"}'
        values: '3x40'
      - series: 'holdfast_shard_held{namespace="shop", lock="orders", pod="a", shard="0"}'
        values: '1x8 0x3 1x28'
      - series: 'holdfast_shard_held{namespace="shop", lock="orders", pod="a", shard="1"}'
        values: '1x11 0x3 1x25'
      - series: 'holdfast_shard_held{namespace="shop", lock="orders", pod="a", shard="2"}'
        values: '1x7 1x7 1 0x3 1x20'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastShardsWithoutOwner", alertstate="firing"}[2h])'
        eval_time: 10m

  - name: the first application asks for shards 75 seconds after its start
    interval: 15s
    input_series:
      - series: 'holdfast_lock_shards{namespace="shop", lock="orders", pod="a"}'
        values: '2x20'
      - series: 'holdfast_shard_held{namespace="shop", lock="orders", pod="a", shard="0"}'
        values: '0x4 1x15'
      - series: 'holdfast_shard_held{namespace="shop", lock="orders", pod="a", shard="1"}'
        values: '0x4 1x15'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastShardsWithoutOwner", alertstate="firing"}[2h])'
        eval_time: 5m

  - name: the workload with shards is scaled to zero
    interval: 15s
    input_series:
      - series: 'holdfast_lock_shards{namespace="shop", lock="orders", pod="a"}'
        values: '2x10 stale'
      - series: 'holdfast_shard_held{namespace="shop", lock="orders", pod="a", shard="0"}'
        values: '1x6 0x3 stale'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastShardsWithoutOwner", alertstate="firing"}[2h])'
        eval_time: 10m

  - name: shards have no owner because there is no quorum, which is another alert
    interval: 15s
    input_series:
      - series: 'holdfast_lock_shards{namespace="shop", lock="orders", pod="a"}'
        values: '2x20'
      - series: 'holdfast_shard_held{namespace="shop", lock="orders", pod="a", shard="0"}'
        values: '1x4 0x15'
      - series: 'holdfast_lock_participation{namespace="shop", lock="orders", pod="a", state="NoQuorum"}'
        values: '0x4 1x15'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastShardsWithoutOwner", alertstate="firing"}[2h])'
        eval_time: 5m

  - name: only a waiting pod with another number knows the shard, which is another alert
    interval: 15s
    input_series:
      - series: 'holdfast_lock_shards{namespace="shop", lock="orders", pod="a"}'
        values: '2x20'
      - series: 'holdfast_shard_held{namespace="shop", lock="orders", pod="a", shard="0"}'
        values: '1x20'
      - series: 'holdfast_shard_held{namespace="shop", lock="orders", pod="a", shard="1"}'
        values: '1x20'
      - series: 'holdfast_lock_shards{namespace="shop", lock="orders", pod="b"}'
        values: '3x20'
      - series: 'holdfast_shard_held{namespace="shop", lock="orders", pod="b", shard="0"}'
        values: '0x20'
      - series: 'holdfast_shard_held{namespace="shop", lock="orders", pod="b", shard="1"}'
        values: '0x20'
      - series: 'holdfast_shard_held{namespace="shop", lock="orders", pod="b", shard="2"}'
        values: '0x20'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastShardsWithoutOwner", alertstate="firing"}[2h])'
        eval_time: 5m

  - name: two pods pass one shard back and forth
    interval: 15s
    input_series:
      - series: 'holdfast_lock_shards{namespace="shop", lock="orders", pod="a"}'
        values: '16x90'
      - series: 'holdfast_lock_shards{namespace="shop", lock="orders", pod="b"}'
        values: '16x90'
      - series: 'holdfast_shard_acquisitions_total{namespace="shop", lock="orders", pod="a", shard="7"}'
        values: '1x49 2x3 3x3 4x30'
      - series: 'holdfast_shard_abandonments_total{namespace="shop", lock="orders", pod="a", shard="7"}'
        values: '0x90'
      - series: 'holdfast_shard_acquisitions_total{namespace="shop", lock="orders", pod="b", shard="7"}'
        values: '0x51 1x3 2x3 3x30'
      - series: 'holdfast_shard_abandonments_total{namespace="shop", lock="orders", pod="b", shard="7"}'
        values: '0x90'
      - series: 'holdfast_shard_acquisitions_total{namespace="shop", lock="orders", pod="a", shard="3"}'
        values: '1x90'
      - series: 'holdfast_shard_abandonments_total{namespace="shop", lock="orders", pod="a", shard="3"}'
        values: '0x90'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastShardChangesOwner", alertstate="firing"}'
        eval_time: 17m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastShardChangesOwner", alertstate="firing", severity="critical", namespace="shop", lock="orders", shard="7"}'
            value: 1

  - name: a shard changes its owner five times
    interval: 15s
    input_series:
      - series: 'holdfast_lock_shards{namespace="shop", lock="orders", pod="a"}'
        values: '16x90'
      - series: 'holdfast_lock_shards{namespace="shop", lock="orders", pod="b"}'
        values: '16x90'
      - series: 'holdfast_shard_acquisitions_total{namespace="shop", lock="orders", pod="a", shard="7"}'
        values: '1x49 2x3 3x3 4x32'
      - series: 'holdfast_shard_abandonments_total{namespace="shop", lock="orders", pod="a", shard="7"}'
        values: '0x51 1x3 2x34'
      - series: 'holdfast_shard_acquisitions_total{namespace="shop", lock="orders", pod="b", shard="7"}'
        values: '0x51 1x3 2x34'
      - series: 'holdfast_shard_abandonments_total{namespace="shop", lock="orders", pod="b", shard="7"}'
        values: '0x53 1x3 2x32'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastShardChangesOwner", alertstate="firing"}[2h])'
        eval_time: 22m

  - name: a poison message crashes applications while pods come and go, and each pod has the shard before its first scrape
    interval: 15s
    input_series:
      - series: 'holdfast_lock_shards{namespace="shop", lock="orders", pod="b"}'
        values: '_x44 16x7 stale'
      - series: 'process_start_time_seconds{namespace="shop", pod="b"}'
        values: '_x44 655x7 stale'
      - series: 'holdfast_shard_acquisitions_total{namespace="shop", lock="orders", pod="b", shard="7"}'
        values: '_x44 1x3 2x3 stale'
      - series: 'holdfast_shard_abandonments_total{namespace="shop", lock="orders", pod="b", shard="7"}'
        values: '_x44 0x1 1x5 stale'
      - series: 'holdfast_lock_shards{namespace="shop", lock="orders", pod="c"}'
        values: '_x52 16x7 stale'
      - series: 'process_start_time_seconds{namespace="shop", pod="c"}'
        values: '_x52 775x7 stale'
      - series: 'holdfast_shard_acquisitions_total{namespace="shop", lock="orders", pod="c", shard="7"}'
        values: '_x52 1x3 2x3 stale'
      - series: 'holdfast_shard_abandonments_total{namespace="shop", lock="orders", pod="c", shard="7"}'
        values: '_x52 0x1 1x5 stale'
      - series: 'holdfast_lock_shards{namespace="shop", lock="orders", pod="d"}'
        values: '_x60 16x30'
      - series: 'process_start_time_seconds{namespace="shop", pod="d"}'
        values: '_x60 895x30'
      - series: 'holdfast_shard_acquisitions_total{namespace="shop", lock="orders", pod="d", shard="7"}'
        values: '_x60 1x3 2x26'
      - series: 'holdfast_shard_abandonments_total{namespace="shop", lock="orders", pod="d", shard="7"}'
        values: '_x60 0x1 1x28'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastShardChangesOwner", alertstate="firing"}'
        eval_time: 17m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastShardChangesOwner", alertstate="firing", severity="critical", namespace="shop", lock="orders", shard="7"}'
            value: 1

  - name: a rollout moves a shard six times
    interval: 15s
    input_series:
      - series: 'holdfast_lock_shards{namespace="shop", lock="orders", pod="b"}'
        values: '_x44 16x7 stale'
      - series: 'process_start_time_seconds{namespace="shop", pod="b"}'
        values: '_x44 655x7 stale'
      - series: 'holdfast_shard_acquisitions_total{namespace="shop", lock="orders", pod="b", shard="7"}'
        values: '_x44 1x3 2x3 stale'
      - series: 'holdfast_shard_abandonments_total{namespace="shop", lock="orders", pod="b", shard="7"}'
        values: '_x44 0x7 stale'
      - series: 'holdfast_lock_shards{namespace="shop", lock="orders", pod="c"}'
        values: '_x52 16x7 stale'
      - series: 'process_start_time_seconds{namespace="shop", pod="c"}'
        values: '_x52 775x7 stale'
      - series: 'holdfast_shard_acquisitions_total{namespace="shop", lock="orders", pod="c", shard="7"}'
        values: '_x52 1x3 2x3 stale'
      - series: 'holdfast_shard_abandonments_total{namespace="shop", lock="orders", pod="c", shard="7"}'
        values: '_x52 0x7 stale'
      - series: 'holdfast_lock_shards{namespace="shop", lock="orders", pod="d"}'
        values: '_x60 16x30'
      - series: 'process_start_time_seconds{namespace="shop", pod="d"}'
        values: '_x60 895x30'
      - series: 'holdfast_shard_acquisitions_total{namespace="shop", lock="orders", pod="d", shard="7"}'
        values: '_x60 1x3 2x26'
      - series: 'holdfast_shard_abandonments_total{namespace="shop", lock="orders", pod="d", shard="7"}'
        values: '_x60 0x30'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastShardChangesOwner", alertstate="firing"}[2h])'
        eval_time: 22m

  - name: scaling down moves a shard six times
    interval: 15s
    input_series:
      - series: 'holdfast_lock_shards{namespace="shop", lock="orders", pod="a"}'
        values: '16x52 stale'
      - series: 'holdfast_shard_acquisitions_total{namespace="shop", lock="orders", pod="a", shard="7"}'
        values: '0x50 1x1 stale'
      - series: 'holdfast_shard_abandonments_total{namespace="shop", lock="orders", pod="a", shard="7"}'
        values: '0x52 stale'
      - series: 'holdfast_lock_shards{namespace="shop", lock="orders", pod="b"}'
        values: '16x54 stale'
      - series: 'holdfast_shard_acquisitions_total{namespace="shop", lock="orders", pod="b", shard="7"}'
        values: '0x52 1x1 stale'
      - series: 'holdfast_shard_abandonments_total{namespace="shop", lock="orders", pod="b", shard="7"}'
        values: '0x54 stale'
      - series: 'holdfast_lock_shards{namespace="shop", lock="orders", pod="c"}'
        values: '16x56 stale'
      - series: 'holdfast_shard_acquisitions_total{namespace="shop", lock="orders", pod="c", shard="7"}'
        values: '0x54 1x1 stale'
      - series: 'holdfast_shard_abandonments_total{namespace="shop", lock="orders", pod="c", shard="7"}'
        values: '0x56 stale'
      - series: 'holdfast_lock_shards{namespace="shop", lock="orders", pod="d"}'
        values: '16x58 stale'
      - series: 'holdfast_shard_acquisitions_total{namespace="shop", lock="orders", pod="d", shard="7"}'
        values: '0x56 1x1 stale'
      - series: 'holdfast_shard_abandonments_total{namespace="shop", lock="orders", pod="d", shard="7"}'
        values: '0x58 stale'
      - series: 'holdfast_lock_shards{namespace="shop", lock="orders", pod="e"}'
        values: '16x60 stale'
      - series: 'holdfast_shard_acquisitions_total{namespace="shop", lock="orders", pod="e", shard="7"}'
        values: '0x58 1x1 stale'
      - series: 'holdfast_shard_abandonments_total{namespace="shop", lock="orders", pod="e", shard="7"}'
        values: '0x60 stale'
      - series: 'holdfast_lock_shards{namespace="shop", lock="orders", pod="f"}'
        values: '16x62 stale'
      - series: 'holdfast_shard_acquisitions_total{namespace="shop", lock="orders", pod="f", shard="7"}'
        values: '0x60 1x1 stale'
      - series: 'holdfast_shard_abandonments_total{namespace="shop", lock="orders", pod="f", shard="7"}'
        values: '0x62 stale'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastShardChangesOwner", alertstate="firing"}[2h])'
        eval_time: 22m

  - name: a new Prometheus finds the old counters of a pod
    interval: 15s
    input_series:
      - series: 'holdfast_lock_shards{namespace="shop", lock="orders", pod="a"}'
        values: '_x50 16x40'
      - series: 'process_start_time_seconds{namespace="shop", pod="a"}'
        values: '_x50 0x40'
      - series: 'holdfast_shard_acquisitions_total{namespace="shop", lock="orders", pod="a", shard="7"}'
        values: '_x50 40x40'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastShardChangesOwner", alertstate="firing"}[2h])'
        eval_time: 22m

  - name: two pods own one shard
    interval: 15s
    input_series:
      - series: 'holdfast_shard_held{namespace="shop", lock="orders", pod="a", shard="7"}'
        values: '1x20'
      - series: 'holdfast_shard_held{namespace="shop", lock="orders", pod="b", shard="7"}'
        values: '0x2 1x18'
      - series: 'holdfast_shard_held{namespace="shop", lock="orders", pod="a", shard="3"}'
        values: '1x20'
      - series: 'holdfast_shard_held{namespace="shop", lock="orders", pod="b", shard="3"}'
        values: '0x20'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastShardHasTwoOwners", alertstate="firing"}'
        eval_time: 5m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastShardHasTwoOwners", alertstate="firing", severity="critical", namespace="shop", lock="orders", shard="7"}'
            value: 1

  - name: a shard moves to a new pod, which is scraped before the old one
    interval: 15s
    input_series:
      - series: 'holdfast_shard_held{namespace="shop", lock="orders", pod="a", shard="7"}'
        values: '1x9 0x10'
      - series: 'holdfast_shard_held{namespace="shop", lock="orders", pod="b", shard="7"}'
        values: '_x8 1x12'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastShardHasTwoOwners", alertstate="firing"}[2h])'
        eval_time: 5m

  - name: a new pod has more shards
    interval: 15s
    input_series:
      - series: 'holdfast_lock_shards{namespace="shop", lock="orders", pod="a"}'
        values: '16x40'
      - series: 'holdfast_lock_shards{namespace="shop", lock="orders", pod="b"}'
        values: '_x4 32x36'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastShardCountsDiffer", alertstate="firing"}'
        eval_time: 7m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastShardCountsDiffer", alertstate="firing", severity="warning", namespace="shop", lock="orders"}'
            value: 1

  - name: the last pod with the old number is still scraped for a moment
    interval: 15s
    input_series:
      - series: 'holdfast_lock_shards{namespace="shop", lock="orders", pod="a"}'
        values: '16x6 stale'
      - series: 'holdfast_lock_shards{namespace="shop", lock="orders", pod="b"}'
        values: '_x4 32x36'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastShardCountsDiffer", alertstate="firing"}[2h])'
        eval_time: 10m

  - name: one frozen pod loses six shards, and is then deleted
    interval: 15s
    input_series:
      - series: 'holdfast_lock_shards{namespace="shop", lock="orders", pod="a"}'
        values: '16x12 stale'
      - series: 'holdfast_lock_transitions_total{namespace="shop", lock="orders", pod="a", event="lost", reason="lost"}'
        values: '0x8 6x3 stale'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastLeadershipFlaps", alertstate="firing"}[2h])'
        eval_time: 20m

  - name: lost shards are no keys
    interval: 15s
    input_series:
      - series: 'holdfast_lock_shards{namespace="shop", lock="orders", pod="a"}'
        values: '16x12 stale'
      - series: 'holdfast_lock_leases_ended_total{namespace="shop", lock="orders", pod="a", reason="lost"}'
        values: '0x8 6x3 stale'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastMutexLeaseLost", alertstate="firing"}[2h])'
        eval_time: 15m

  - name: soon after a rollout, crashed owners hand the poisoned shard over as planned, and abandon another one
    interval: 15s
    input_series:
      - series: 'holdfast_lock_shards{namespace="shop", lock="orders", pod="a"}'
        values: '16x20'
      - series: 'process_start_time_seconds{namespace="shop", pod="a"}'
        values: '0x20'
      - series: 'holdfast_shard_acquisitions_total{namespace="shop", lock="orders", pod="a", shard="7"}'
        values: '0+1x6 6x13'
      - series: 'holdfast_shard_abandonments_total{namespace="shop", lock="orders", pod="a", shard="7"}'
        values: '0x20'
      - series: 'holdfast_shard_abandonments_total{namespace="shop", lock="orders", pod="a", shard="0"}'
        values: '0+1x3 3x16'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastShardChangesOwner", alertstate="firing"}'
        eval_time: 4m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastShardChangesOwner", alertstate="firing", severity="critical", namespace="shop", lock="orders", shard="7"}'
            value: 1

  - name: a holder stays without a worker
    interval: 15s
    input_series:
      - series: 'holdfast_locks_without_worker{pod="leading"}'
        values: '0x3 1x12'
      - series: 'holdfast_locks_without_worker{pod="waiting"}'
        values: '0x16'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastHolderWithoutWorker", alertstate="firing"}'
        eval_time: 3m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastHolderWithoutWorker", alertstate="firing", severity="critical"}'
            value: 1

  - name: a pod runs without its sidecar
    interval: 15s
    input_series:
      - series: 'holdfast_pods_without_sidecar{pod="leading"}'
        values: '0x3 2x12'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastPodWithoutSidecar", alertstate="firing"}'
        eval_time: 3m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastPodWithoutSidecar", alertstate="firing", severity="warning"}'
            value: 1

  - name: a sidecar restarts
    interval: 15s
    input_series:
      - series: 'holdfast_pods_without_sidecar{pod="leading"}'
        values: '0x10 1x1 0x4'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastPodWithoutSidecar", alertstate="firing"}'
        eval_time: 3m

  - name: the only worker restarts
    interval: 15s
    input_series:
      - series: 'holdfast_locks_without_worker{pod="leading"}'
        values: '0x8 1x4 0x4'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastHolderWithoutWorker", alertstate="firing"}'
        eval_time: 3m

  - name: the nodes are full
    interval: 15s
    input_series:
      - series: 'holdfast_exhausted_node_sets'
        values: '0x11 1x4'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastNodesExhausted", alertstate="firing"}'
        eval_time: 3m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastNodesExhausted", alertstate="firing", severity="critical"}'
            value: 1

  - name: the nodes have room again
    interval: 15s
    input_series:
      - series: 'holdfast_exhausted_node_sets'
        values: '1x4 0x11'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastNodesExhausted", alertstate="firing"}'
        eval_time: 3m

  - name: a hand-over that has waited for five minutes names its pod
    interval: 15s
    input_series:
      - series: 'holdfast_lock_handover_wait_seconds{namespace="shop", lock="orders", pod="a"}'
        values: '0+15x24'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastHandOverDelayed", alertstate="firing"}'
        eval_time: 6m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastHandOverDelayed", alertstate="firing", severity="warning", namespace="shop", lock="orders", pod="a"}'
            value: 1

  - name: two hand-overs wait for three minutes each
    interval: 15s
    input_series:
      - series: 'holdfast_lock_handover_wait_seconds{namespace="shop", lock="orders", pod="a"}'
        values: '0+15x11 0+15x12'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastHandOverDelayed", alertstate="firing"}'
        eval_time: 6m

  - name: keys outlive a container
    interval: 15s
    input_series:
      - series: 'holdfast_orphaned_keys{namespace="shop", lock="orders", pod="a"}'
        values: '0x10 2x5'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastOrphanedKeys", alertstate="firing"}'
        eval_time: 3m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastOrphanedKeys", alertstate="firing", severity="warning", namespace="shop", lock="orders", pod="a"}'
            value: 1

  - name: the restarted application uses its keys again
    interval: 15s
    input_series:
      - series: 'holdfast_orphaned_keys{namespace="shop", lock="orders", pod="a"}'
        values: '2x4 0x11'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastOrphanedKeys", alertstate="firing"}'
        eval_time: 3m

  - name: paused shards need no owner
    interval: 15s
    input_series:
      - series: 'holdfast_lock_shards{namespace="shop", lock="orders", pod="a"}'
        values: '2x16'
      - series: 'holdfast_shard_held{namespace="shop", lock="orders", pod="a", shard="0"}'
        values: '0x16'
      - series: 'holdfast_lock_participation{namespace="shop", lock="orders", pod="a", state="Suspended"}'
        values: '1x16'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastShardsWithoutOwner", alertstate="firing"}'
        eval_time: 3m

  - name: a lock stays not Ready, while the operator changes its leader
    interval: 15s
    input_series:
      - series: 'holdfast_lock_not_ready{namespace="holdfast-system", pod="a", resource_namespace="shop", lock="payments"}'
        values: '1x10 stale'
      - series: 'holdfast_lock_not_ready{namespace="holdfast-system", pod="b", resource_namespace="shop", lock="payments"}'
        values: '_x11 1x20'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastLockNotReady", alertstate="firing"}'
        eval_time: 6m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastLockNotReady", alertstate="firing", severity="critical", namespace="shop", lock="payments"}'
            value: 1

  - name: a new lock becomes Ready
    interval: 15s
    input_series:
      - series: 'holdfast_lock_not_ready{namespace="holdfast-system", pod="a", resource_namespace="shop", lock="payments"}'
        values: '1x16 stale'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastLockNotReady", alertstate="firing"}[2h])'
        eval_time: 15m

  - name: no pod of a lock starts
    interval: 15s
    input_series:
      - series: 'holdfast_lock_pods_pending{namespace="holdfast-system", pod="a", resource_namespace="shop", lock="payments"}'
        values: '1x50'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastPodsPending", alertstate="firing"}'
        eval_time: 11m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastPodsPending", alertstate="firing", severity="critical", namespace="shop", lock="payments"}'
            value: 1

  - name: the only pod of a lock waits nine minutes for a new Kubernetes node and its image
    interval: 15s
    input_series:
      - series: 'holdfast_lock_pods_pending{namespace="holdfast-system", pod="a", resource_namespace="shop", lock="payments"}'
        values: '1x36 stale'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastPodsPending", alertstate="firing"}[2h])'
        eval_time: 20m

  - name: a quota refuses a holder's replacement
    interval: 15s
    input_series:
      - series: 'holdfast_workload_pods_refused{namespace="holdfast-system", pod="a", resource_namespace="shop", workload="Deployment/reports"}'
        values: '1x30'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastPodsRefused", alertstate="firing"}'
        eval_time: 6m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastPodsRefused", alertstate="firing", severity="critical", namespace="shop", workload="Deployment/reports"}'
            value: 1

  - name: a quota delays a rollout
    interval: 15s
    input_series:
      - series: 'holdfast_workload_pods_refused{namespace="holdfast-system", pod="a", resource_namespace="shop", workload="Deployment/reports"}'
        values: '1x16 stale'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastPodsRefused", alertstate="firing"}[2h])'
        eval_time: 15m

  - name: the Redis nodes of a set do not start
    interval: 15s
    input_series:
      - series: 'holdfast_node_set_not_ready{namespace="holdfast-system", pod="a", resource_namespace="shop", node_set="own"}'
        values: '1x30'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastNodeSetNotReady", alertstate="firing"}'
        eval_time: 6m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastNodeSetNotReady", alertstate="firing", severity="critical", namespace="shop", node_set="own"}'
            value: 1

  - name: the Redis nodes of a new set start slowly
    interval: 15s
    input_series:
      - series: 'holdfast_node_set_not_ready{namespace="holdfast-system", pod="a", resource_namespace="shop", node_set="own"}'
        values: '1x16 stale'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastNodeSetNotReady", alertstate="firing"}[2h])'
        eval_time: 15m

  - name: a value of the chart is refused
    interval: 15s
    input_series:
      - series: 'holdfast_node_set_configuration_refused{namespace="holdfast-system", pod="a", resource_namespace="holdfast-system", node_set="cluster"}'
        values: '1x30'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastConfigurationRefused", alertstate="firing"}'
        eval_time: 6m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastConfigurationRefused", alertstate="firing", severity="warning", namespace="holdfast-system", node_set="cluster"}'
            value: 1

  - name: a refused value of the chart is rolled back
    interval: 15s
    input_series:
      - series: 'holdfast_node_set_configuration_refused{namespace="holdfast-system", pod="a", resource_namespace="holdfast-system", node_set="cluster"}'
        values: '1x16 stale'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastConfigurationRefused", alertstate="firing"}[2h])'
        eval_time: 15m

  - name: a lock of mode Leader is lost, and its workload is then scaled to zero
    interval: 15s
    input_series:
      - series: 'holdfast_lock_held{namespace="shop", lock="payments", pod="a"}'
        values: '1 1 0 0 stale'
      - series: 'holdfast_lock_leases_ended_total{namespace="shop", lock="payments", pod="a", reason="lost"}'
        values: '0 0 1 1 stale'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastMutexLeaseLost", alertstate="firing"}[2h])'
        eval_time: 15m

  - name: a replica is scraped once, during reconciliations, and is then rolled back
    interval: 15s
    input_series:
      - series: 'operator_sdk_reconciliations_queue_size_distributedlock{namespace="holdfast-system", pod="a", kind="DistributedLock"}'
        values: '1 stale'
      - series: 'operator_sdk_reconciliations_queue_size_redisnodeset{namespace="holdfast-system", pod="a", kind="RedisNodeSet"}'
        values: '1 stale'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastReconciliationsPileUp", alertstate="firing"}[2h])'
        eval_time: 15m

  - name: renewals are missed for two minutes, and succeed afterwards
    interval: 15s
    input_series:
      - series: 'holdfast_lock_renewals_total{namespace="shop", lock="payments", pod="a", outcome="missed"}'
        values: '0+10x8 80x80'
      - series: 'holdfast_lock_renewals_total{namespace="shop", lock="payments", pod="a", outcome="renewed"}'
        values: '0x8 5+5x80'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastRenewalsMissed", alertstate="firing"}[2h])'
        eval_time: 20m

  - name: renewals are missed for seven minutes, and the workload is then scaled to zero
    interval: 15s
    input_series:
      - series: 'holdfast_lock_renewals_total{namespace="shop", lock="payments", pod="a", outcome="missed"}'
        values: '0+1x28 stale'
      - series: 'holdfast_lock_renewals_total{namespace="shop", lock="payments", pod="a", outcome="renewed"}'
        values: '0+4x28 stale'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastRenewalsMissed", alertstate="firing"}[2h])'
        eval_time: 20m

  - name: a pod cannot write its conditions for seven minutes, and is then replaced
    interval: 15s
    input_series:
      - series: 'holdfast_pod_condition_failures_total{namespace="shop", pod="a"}'
        values: '0+1x28 stale'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastPodConditionsFail", alertstate="firing"}[2h])'
        eval_time: 25m

  - name: a replica failed to admit pods long ago, and Prometheus misses its first minutes and one later scrape
    interval: 15s
    input_series:
      - series: 'holdfast_admissions_total{namespace="holdfast-system", pod="a", decision="deny", reason="failure"}'
        values: '_x40 7x30 stale 7x40'
      - series: 'process_start_time_seconds{namespace="holdfast-system", pod="a"}'
        values: '_x40 0x30 stale 0x40'
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertname="HoldfastAdmissionsFail", alertstate="firing"}[2h])'
        eval_time: 27m

  - name: an old replica fails to admit its first pods between two scrapes
    interval: 15s
    input_series:
      - series: 'holdfast_admissions_total{namespace="holdfast-system", pod="a", decision="deny", reason="failure"}'
        values: '_x40 7x10'
      - series: 'process_start_time_seconds{namespace="holdfast-system", pod="a"}'
        values: '0x50'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastAdmissionsFail", alertstate="firing"}'
        eval_time: 11m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastAdmissionsFail", alertstate="firing", severity="critical"}'
            value: 1

  - name: a new replica fails to admit pods before its first scrape
    interval: 15s
    input_series:
      - series: 'holdfast_admissions_total{namespace="holdfast-system", pod="a", decision="deny", reason="failure"}'
        values: '_x40 7x10'
      - series: 'process_start_time_seconds{namespace="holdfast-system", pod="a"}'
        values: '_x40 590x10'
    promql_expr_test:
      - expr: 'ALERTS{alertname="HoldfastAdmissionsFail", alertstate="firing"}'
        eval_time: 11m
        exp_samples:
          - labels: 'ALERTS{alertname="HoldfastAdmissionsFail", alertstate="firing", severity="critical"}'
            value: 1
