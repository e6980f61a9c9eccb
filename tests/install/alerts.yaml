# For `promtool test rules`. Each case has a healthy series, and a time at which the fault is too young to fire.
rule_files: [../../tools/package/monitoring/alerts.yaml]
tests:
  - name: a disk is low before it is full
    interval: 1m
    input_series:
      - {series: 'wheelhouse_host_disk_free_bytes{instance="low"}', values: 140x10}
      - {series: 'wheelhouse_host_disk_size_bytes{instance="low"}', values: 1000x10}
      - {series: 'wheelhouse_host_disk_reserve_bytes{instance="low"}', values: 50x10}
      - {series: 'wheelhouse_host_disk_free_bytes{instance="fine"}', values: 160x10}
      - {series: 'wheelhouse_host_disk_size_bytes{instance="fine"}', values: 1000x10}
      - {series: 'wheelhouse_host_disk_reserve_bytes{instance="fine"}', values: 50x10}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 4m, exp_samples: []}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="WheelhouseDiskLow", instance="low"}', value: 1}
  - name: a disk that fills fires a day ahead
    interval: 1m
    input_series:
      - {series: 'wheelhouse_host_disk_free_bytes{instance="fills"}', values: 490-1x60}
      - {series: 'wheelhouse_host_disk_size_bytes{instance="fills"}', values: 1000x60}
      - {series: 'wheelhouse_host_disk_reserve_bytes{instance="fills"}', values: 50x60}
      - {series: 'wheelhouse_host_disk_free_bytes{instance="roomy"}', values: 990-1x60}
      - {series: 'wheelhouse_host_disk_size_bytes{instance="roomy"}', values: 1000x60}
      - {series: 'wheelhouse_host_disk_reserve_bytes{instance="roomy"}', values: 50x60}
      - {series: 'wheelhouse_host_disk_free_bytes{instance="steady"}', values: 400x60}
      - {series: 'wheelhouse_host_disk_size_bytes{instance="steady"}', values: 1000x60}
      - {series: 'wheelhouse_host_disk_reserve_bytes{instance="steady"}', values: 50x60}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m, exp_samples: []}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="WheelhouseDiskFillingUp", instance="fills"}', value: 1}
  - name: a clock that is behind
    interval: 1m
    input_series:
      - {series: 'wheelhouse_host_clock_skew_seconds{instance="behind"}', values: -6x10}
      - {series: 'wheelhouse_host_clock_skew_seconds{instance="fine"}', values: 1x10}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 4m, exp_samples: []}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="WheelhouseClockSkew", instance="behind"}', value: 1}
  - name: slow syncs
    interval: 1m
    input_series:
      - {series: 'wheelhouse_host_disk_sync_duration_seconds_bucket{instance="slow", le="0.1"}', values: 0+90x20}
      - {series: 'wheelhouse_host_disk_sync_duration_seconds_bucket{instance="slow", le="1"}', values: 0+100x20}
      - {series: 'wheelhouse_host_disk_sync_duration_seconds_bucket{instance="slow", le="+Inf"}', values: 0+100x20}
      - {series: 'wheelhouse_host_disk_sync_duration_seconds_bucket{instance="fast", le="0.1"}', values: 0+100x20}
      - {series: 'wheelhouse_host_disk_sync_duration_seconds_bucket{instance="fast", le="1"}', values: 0+100x20}
      - {series: 'wheelhouse_host_disk_sync_duration_seconds_bucket{instance="fast", le="+Inf"}', values: 0+100x20}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 9m, exp_samples: []}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="WheelhouseDiskSlow", instance="slow"}', value: 1}
  - name: a certificate with 13 days left, and one that is due for renewal with 29
    interval: 1m
    input_series:
      - {series: 'wheelhouse_certificate_expiration_timestamp_seconds{certificate="api"}', values: 1123200x10}
      - {series: 'wheelhouse_certificate_expiration_timestamp_seconds{certificate="host"}', values: 2505600x10}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 4m, exp_samples: []}
      - expr: count by (alertname, certificate) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="WheelhouseCertificateExpiring", certificate="api"}', value: 1}
  - name: a CA with 89 days left, and one with 91
    interval: 1m
    input_series:
      - {series: 'wheelhouse_cluster_ca_expiration_timestamp_seconds{cluster="old"}', values: 7689600x10}
      - {series: 'wheelhouse_cluster_ca_expiration_timestamp_seconds{cluster="new"}', values: 7862400x10}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 4m, exp_samples: []}
      - expr: count by (alertname, cluster) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="WheelhouseClusterCaExpiring", cluster="old"}', value: 1}
  - name: one replica is behind with its audit events
    interval: 1m
    input_series:
      - {series: 'wheelhouse_audit_lag_seconds{cluster="late", instance="a"}', values: 0+60x10}
      - {series: 'wheelhouse_audit_lag_seconds{cluster="late", instance="b"}', values: 0x10}
      - {series: 'wheelhouse_audit_lag_seconds{cluster="busy", instance="a"}', values: 6x10}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 5m, exp_samples: []}
      - expr: count by (alertname, cluster) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="WheelhouseAuditBehind", cluster="late"}', value: 1}
  - name: a host and a tenant API lose events
    interval: 1m
    input_series:
      - {series: 'wheelhouse_audit_events_lost_total{instance="host"}', values: 0x4 3x5}
      - {series: 'wheelhouse_api_audit_events_lost_total{instance="api"}', values: 0x4 1x5}
      - {series: 'wheelhouse_audit_events_lost_total{instance="long-ago"}', values: 9x10}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 4m, exp_samples: []}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="WheelhouseAuditEventsLost", instance="host"}', value: 1}
          - {labels: '{alertname="WheelhouseAuditEventsLost", instance="api"}', value: 1}
  - name: a tenant API is down
    interval: 1m
    input_series:
      - {series: 'up{job="wheelhouse-api", instance="down"}', values: 0x5}
      - {series: 'up{job="wheelhouse-api", instance="up"}', values: 1x5}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 1m, exp_samples: []}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="WheelhouseTenantApiDown", instance="down"}', value: 1}
  - name: server errors of the tenant API count, and refusals do not
    interval: 1m
    input_series:
      - {series: 'wheelhouse_api_requests_total{instance="fails", code="200"}', values: 0+90x20}
      - {series: 'wheelhouse_api_requests_total{instance="fails", code="503"}', values: 0+10x20}
      - {series: 'wheelhouse_api_requests_total{instance="refuses", code="200"}', values: 0+10x20}
      - {series: 'wheelhouse_api_requests_total{instance="refuses", code="401"}', values: 0+90x20}
      - {series: 'wheelhouse_api_requests_total{instance="refuses", code="500"}', values: 0+1x20}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 9m, exp_samples: []}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="WheelhouseTenantApiErrors", instance="fails"}', value: 1}
  - name: a cluster is not ready, also across a change of the leader
    interval: 1m
    input_series:
      - {series: 'wheelhouse_fleet_cluster_fault_seconds{cluster="down", condition="Ready", reason="NoQuorum", instance="a"}', values: 30 90 stale}
      - {series: 'wheelhouse_fleet_cluster_fault_seconds{cluster="down", condition="Ready", reason="NoQuorum", instance="b"}', values: _ _ _ 210 270 stale}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 2m, exp_samples: []}
      - expr: count without (alertstate, severity, job) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples:
          - {labels: '{alertname="WheelhouseClusterNotReady", cluster="down", reason="NoQuorum"}', value: 1}
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 7m, exp_samples: []}
  - name: each fault of a cluster has its own alert
    interval: 1m
    input_series:
      - {series: 'wheelhouse_fleet_cluster_fault_seconds{cluster="c", condition="Placed", reason="NoHost"}', values: 30+60x40}
      - {series: 'wheelhouse_fleet_cluster_fault_seconds{cluster="c", condition="Degraded", reason="ReplicaDown"}', values: 30+60x40}
      - {series: 'wheelhouse_fleet_cluster_fault_seconds{cluster="c", condition="Deleting", reason="LastUpload"}', values: 30+60x40}
      - {series: 'wheelhouse_fleet_cluster_fault_seconds{cluster="c", condition="Progressing", reason="MembersChanging"}', values: 30+60x40}
      - {series: 'wheelhouse_fleet_cluster_fault_seconds{cluster="c", condition="Ready", reason="RestoreFailed"}', values: 30+60x40}
      - {series: 'wheelhouse_fleet_cluster_fault_seconds{cluster="c", condition="Archived", reason="Missing"}', values: 30+60x40}
      - {series: 'wheelhouse_fleet_cluster_fault_seconds{cluster="c", condition="ControllersHeld", reason="Runaway"}', values: _x10 30+60x30}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 4m, exp_samples: []}
      - expr: count without (alertstate, severity, job) (ALERTS{alertstate="firing"})
        eval_time: 31m
        exp_samples:
          - {labels: '{alertname="WheelhouseControllersHeld", cluster="c", reason="Runaway"}', value: 1}
          - {labels: '{alertname="WheelhouseClusterNotPlaced", cluster="c", reason="NoHost"}', value: 1}
          - {labels: '{alertname="WheelhouseClusterDegraded", cluster="c", reason="ReplicaDown"}', value: 1}
          - {labels: '{alertname="WheelhouseClusterDeletionStuck", cluster="c", reason="LastUpload"}', value: 1}
          - {labels: '{alertname="WheelhouseClusterMoveStuck", cluster="c", reason="MembersChanging"}', value: 1}
          - {labels: '{alertname="WheelhouseRestoreStuck", cluster="c", reason="RestoreFailed"}', value: 1}
          - {labels: '{alertname="WheelhouseClusterNotArchived", cluster="c", reason="Missing"}', value: 1}
  - name: a dead host with 2,000 clusters and no spare host
    interval: 1m
    input_series:
      - {series: 'up{job="wheelhouse-host", instance="c"}', values: 1 0x30}
      - {series: 'wheelhouse_host_replicas{job="wheelhouse-host", instance="c"}', values: 2000 stale}
      - {series: 'wheelhouse_fleet_clusters{state="Ready", instance="a"}', values: 0x31}
      - {series: 'wheelhouse_fleet_host_fault_seconds{host="c", condition="Ready", reason="HeartbeatMissed"}', values: _ 30+60x30}
      - {series: 'wheelhouse_fleet_faulty_clusters{condition="Degraded", reason="ReplicaDown", host="c"}', values: _ 2000x30}
      - {series: 'wheelhouse_fleet_faulty_clusters{condition="Placed", reason="NoHost", host="c"}', values: _x11 2000x20}
      - {series: 'wheelhouse_peer_round_trip_seconds{instance="a", peer="c"}', values: 5x31}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 2m, exp_samples: []}
      - expr: count without (alertstate, severity, job) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="WheelhouseHostDown", instance="c"}', value: 1}
          - {labels: '{alertname="WheelhouseHostNotReady", host="c", reason="HeartbeatMissed"}', value: 1}
          - {labels: '{alertname="WheelhouseReplicasCannotMove", host="c"}', value: 1}
  - name: a host lacks the archive
    interval: 1m
    input_series:
      - {series: 'wheelhouse_fleet_host_fault_seconds{host="c", condition="ArchiveMissing", reason="SettingsDiffer"}', values: 30+60x10}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 4m, exp_samples: []}
      - expr: count without (alertstate, severity, job) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="WheelhouseHostWithoutArchive", host="c", reason="SettingsDiffer"}', value: 1}
  - name: more clusters have a fault than are named
    interval: 1m
    input_series:
      - {series: 'wheelhouse_fleet_faulty_clusters{condition="Deleting", reason="Replicas"}', values: 500x20}
      - {series: 'wheelhouse_fleet_cluster_fault_seconds{cluster="c", condition="Deleting", reason="Replicas"}', values: 30+60x20}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 9m, exp_samples: []}
      - expr: count without (alertstate, severity, job) (ALERTS{alertstate="firing"})
        eval_time: 11m
        exp_samples:
          - {labels: '{alertname="WheelhouseManyClustersAffected", condition="Deleting", reason="Replicas"}', value: 1}
  - name: the offered agent has failed in a window
    interval: 1m
    input_series:
      - {series: 'wheelhouse_fleet_agent_failures{instance="a"}', values: 0 0 1x10}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 6m, exp_samples: []}
      - expr: count without (alertstate, severity, job) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="WheelhouseAgentHeld"}', value: 1}
  - name: the system cluster has no leader
    interval: 1m
    input_series:
      - {series: 'up{job="wheelhouse-host", instance="a"}', values: 1x10}
      - {series: 'wheelhouse_fleet_clusters{state="Ready", instance="a"}', values: 1 1 stale 1 stale}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 5m, exp_samples: []}
      - expr: count without (alertstate, severity, job) (ALERTS{alertstate="firing"})
        eval_time: 7m
        exp_samples:
          - {labels: '{alertname="WheelhouseSystemClusterNoLeader"}', value: 1}
  - name: an hour of churn, in which a host is retired and another joins
    interval: 1m
    input_series:
      - {series: 'up{job="wheelhouse-host", instance="a"}', values: 1x60}
      - {series: 'up{job="wheelhouse-host", instance="retired"}', values: 1x10 0x49}
      - {series: 'wheelhouse_host_replicas{job="wheelhouse-host", instance="retired"}', values: 50-5x10 stale}
      - {series: 'up{job="wheelhouse-host", instance="joins"}', values: _x20 0 1x39}
      - {series: 'wheelhouse_fleet_clusters{state="Ready", instance="a"}', values: 20x60}
      - {series: 'wheelhouse_host_leaders', values: 20x60}
      - {series: 'wheelhouse_consensus_elections_won_total', values: 0+250x60}
      - {series: 'wheelhouse_fleet_cluster_operations_total', values: 0+166x60}
      - {series: 'wheelhouse_endpoint_unready_connections_total', values: 0+50x60}
      - {series: 'wheelhouse_endpoint_connections_total{result="no_replica"}', values: 0+50x60}
      - {series: 'wheelhouse_clusters_not_archived', values: 1x60}
      - {series: 'wheelhouse_fleet_faulty_clusters{condition="Ready", reason="NotProven"}', values: 15x60}
      - {series: 'wheelhouse_fleet_cluster_fault_seconds{cluster="slow-start", condition="Ready", reason="NotProven"}', values: _x30 45 stale}
      - {series: 'wheelhouse_fleet_host_fault_seconds{host="rebooted", condition="Ready", reason="Draining"}', values: _x40 45 stale}
      - {series: 'wheelhouse_host_replica_faults_total', values: 0x20 1x39}
    promql_expr_test:
      - {expr: 'max_over_time(ALERTS{alertstate="firing"}[1h])', eval_time: 60m, exp_samples: []}
  - name: elections that no operation explains
    interval: 1m
    input_series:
      - {series: 'wheelhouse_host_leaders', values: 20x30}
      - {series: 'wheelhouse_consensus_elections_won_total', values: 0+250x30}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 10m, exp_samples: []}
      - expr: count without (alertstate, severity, job) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="WheelhouseFrequentElections"}', value: 1}
  - name: an endpoint cannot reach a cluster
    interval: 1m
    input_series:
      - {series: 'wheelhouse_endpoint_unreachable_seconds{cluster="c"}', values: 30+60x10}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 4m, exp_samples: []}
      - expr: count without (alertstate, severity, job) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="WheelhouseClusterUnreachable", cluster="c"}', value: 1}
  - name: replicas keep failing
    interval: 1m
    input_series:
      - {series: 'wheelhouse_host_replica_faults_total{instance="a"}', values: 0 6 7 8 8 9x10}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 4m, exp_samples: []}
      - expr: count without (alertstate, severity, job) (ALERTS{alertstate="firing"})
        eval_time: 7m
        exp_samples:
          - {labels: '{alertname="WheelhouseReplicaFaults", instance="a"}', value: 1}
  - name: a disk hangs or crawls
    interval: 1m
    input_series:
      - {series: 'wheelhouse_host_disk_sync_outstanding_seconds{instance="hangs"}', values: 0+60x5}
      - {series: 'wheelhouse_host_disk_stalled{instance="hangs"}', values: 0 1x4}
      - {series: 'wheelhouse_host_disk_stalled{instance="crawls"}', values: 0 1x4}
      - {series: 'wheelhouse_host_disk_sync_outstanding_seconds{instance="fine"}', values: 0 12 0x3}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 1m, exp_samples: []}
      - expr: count without (alertstate, severity, job) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="WheelhouseDiskHung", instance="hangs"}', value: 1}
          - {labels: '{alertname="WheelhouseDiskHung", instance="crawls"}', value: 1}
  - name: a slow uplink names its host, and a distant host is not slow
    interval: 1m
    input_series:
      - {series: 'wheelhouse_peer_round_trip_seconds{instance="a", peer="b"}', values: 0.06x10}
      - {series: 'wheelhouse_peer_round_trip_seconds{instance="a", peer="c"}', values: 1x10}
      - {series: 'wheelhouse_peer_round_trip_seconds{instance="b", peer="a"}', values: 0.06x10}
      - {series: 'wheelhouse_peer_round_trip_seconds{instance="b", peer="c"}', values: 1x10}
      - {series: 'wheelhouse_peer_round_trip_seconds{instance="c", peer="a"}', values: 1x10}
      - {series: 'wheelhouse_peer_round_trip_seconds{instance="c", peer="b"}', values: 1x10}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 4m, exp_samples: []}
      - expr: count without (alertstate, severity, job) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="WheelhouseLinkSlow", peer="c"}', value: 1}
  - name: a link cannot carry its backlog
    interval: 1m
    input_series:
      - {series: 'wheelhouse_peer_backlog_seconds{instance="a", peer="c"}', values: 0+60x20}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 5m, exp_samples: []}
      - expr: count without (alertstate, severity, job) (ALERTS{alertstate="firing"})
        eval_time: 7m
        exp_samples:
          - {labels: '{alertname="WheelhouseLinkSlow", peer="c"}', value: 1}
  - name: a full link slows its writers down, and another has bursts
    interval: 1m
    input_series:
      - {series: 'wheelhouse_peer_backlog_seconds{instance="a", peer="b"}', values: 0 0 3 0 0 0 25 0 0 0 0 2 0}
      - {series: 'wheelhouse_peer_backlog_seconds{instance="a", peer="c"}', values: 0 0.3 1 0.2 0 0.4 2 0.1 0.6 0 0.3 1 0.2}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 5m, exp_samples: []}
      - expr: count without (alertstate, severity, job) (ALERTS)
        eval_time: 7m
        exp_samples:
          - {labels: '{alertname="WheelhouseLinkSlow", peer="c"}', value: 1}
      - expr: count without (alertstate, severity, job) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="WheelhouseLinkSlow", peer="c"}', value: 1}
  - name: the service's bucket throttles, long after a tenant's own bucket began to fail
    interval: 1m
    input_series:
      - {series: 'wheelhouse_archive_failures_total{cluster="c"}', values: 0+5x30}
      - {series: 'wheelhouse_archive_lag_seconds{cluster="c"}', values: 5x15 25x14}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 15m, exp_samples: []}
      - expr: count without (alertstate, severity, job) (ALERTS{alertstate="firing"})
        eval_time: 22m
        exp_samples:
          - {labels: '{alertname="WheelhouseBucketThrottled"}', value: 1}
  - name: only a lag beyond a cluster's upload wait is late
    interval: 1m
    input_series:
      - {series: 'wheelhouse_archive_lag_seconds{cluster="patient"}', values: 290x10}
      - {series: 'wheelhouse_archive_wait_seconds{cluster="patient"}', values: 300x10}
      - {series: 'wheelhouse_audit_lag_seconds{cluster="patient"}', values: 290x10}
      - {series: 'wheelhouse_audit_wait_seconds{cluster="patient"}', values: 300x10}
      - {series: 'wheelhouse_archive_lag_seconds{cluster="late"}', values: 120x10}
      - {series: 'wheelhouse_archive_wait_seconds{cluster="late"}', values: 60x10}
      - {series: 'wheelhouse_audit_lag_seconds{cluster="on-an-older-host"}', values: 61x10}
    promql_expr_test:
      - expr: count without (alertstate, severity, job) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="WheelhouseArchiveBehind", cluster="late"}', value: 1}
          - {labels: '{alertname="WheelhouseAuditBehind", cluster="on-an-older-host"}', value: 1}
  - name: the bucket lacks a feature
    interval: 1m
    input_series:
      - {series: 'wheelhouse_archive_bucket_lacks{instance="a", feature="deletion"}', values: 1x10}
      - {series: 'wheelhouse_archive_bucket_lacks{instance="b", feature="deletion"}', values: 1x10}
      - {series: 'wheelhouse_archive_bucket_lacks{instance="a", feature="erasure"}', values: 1x10}
      - {series: 'wheelhouse_archive_bucket_lacks{instance="a", feature="listing"}', values: 0x10}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 4m, exp_samples: []}
      - expr: count without (alertstate, severity, job) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="WheelhouseBucketLacksFeature", feature="deletion"}', value: 1}
