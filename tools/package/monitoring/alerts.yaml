# Prometheus rules for the jobs of prometheus.yaml. docs/operator/alerts.md says what to do about each alert.
#
# The system cluster's leader exports the metrics wheelhouse_fleet_*. Their rules drop `instance` and look a minute back, so that a new
# leader does not restart them.
groups:
  - name: wheelhouse
    rules:
      - alert: WheelhouseHostDown
        # A host that had no replicas may have been retired. If not, WheelhouseHostNotReady fires.
        expr: up{job="wheelhouse-host"} == 0 unless (last_over_time(wheelhouse_host_replicas[1d]) == 0)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Host {{ $labels.instance }} does not answer."
          runbook_url: file:///usr/share/doc/wheelhouse/docs/operator/alerts.md#wheelhousehostdown
      - alert: WheelhouseEndpointDown
        expr: up{job="wheelhouse-endpoint"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Endpoint {{ $labels.instance }} does not answer."
          runbook_url: file:///usr/share/doc/wheelhouse/docs/operator/alerts.md#wheelhouseendpointdown
      - alert: WheelhouseEndpointMissesHosts
        expr: wheelhouse_endpoint_hosts < scalar(sum(up{job="wheelhouse-host"}))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Endpoint {{ $labels.instance }} receives routes from only {{ $value }} hosts."
          runbook_url: file:///usr/share/doc/wheelhouse/docs/operator/alerts.md#wheelhouseendpointmisseshosts
      - alert: WheelhouseClusterUnreachable
        expr: wheelhouse_endpoint_unreachable_seconds > 240
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Endpoint {{ $labels.instance }} finds no ready replica for cluster {{ $labels.cluster }}."
          runbook_url: file:///usr/share/doc/wheelhouse/docs/operator/alerts.md#wheelhouseclusterunreachable
      - alert: WheelhouseDiskFull
        expr: wheelhouse_host_disk_full == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Host {{ $labels.instance }} refuses writes because its disk is full."
          runbook_url: file:///usr/share/doc/wheelhouse/docs/operator/alerts.md#wheelhousediskfull
      - alert: WheelhouseHostMemoryLow
        expr: wheelhouse_host_memory_bytes / wheelhouse_host_memory_limit_bytes > 0.7
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Host {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory and takes no new replicas."
          runbook_url: file:///usr/share/doc/wheelhouse/docs/operator/alerts.md#wheelhousehostmemorylow
      - alert: WheelhouseStorageNearQuota
        expr: max by (cluster) (wheelhouse_store_stored_bytes / wheelhouse_store_quota_bytes) > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster }} uses {{ $value | humanizePercentage }} of its storage quota."
          runbook_url: file:///usr/share/doc/wheelhouse/docs/operator/alerts.md#wheelhousestoragenearquota
      - alert: WheelhouseReplicaUnreadable
        expr: wheelhouse_host_replicas_unreadable > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Host {{ $labels.instance }} cannot read {{ $value }} replicas."
          runbook_url: file:///usr/share/doc/wheelhouse/docs/operator/alerts.md#wheelhousereplicaunreadable
      - alert: WheelhouseReplicaQuarantined
        expr: wheelhouse_host_replicas_quarantined > 0
        for: 1h
        labels: {severity: info}
        annotations:
          summary: "Host {{ $labels.instance }} keeps {{ $value }} replicas that are not assigned to it."
          runbook_url: file:///usr/share/doc/wheelhouse/docs/operator/alerts.md#wheelhousereplicaquarantined
      - alert: WheelhouseArchiveBehind
        # A longer wait for uploads is no lag.
        expr: topk(10, max by (cluster) (wheelhouse_archive_lag_seconds > 60 unless wheelhouse_archive_lag_seconds - wheelhouse_archive_wait_seconds <= 55))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Changes of cluster {{ $labels.cluster }} have not been archived for {{ $value }} seconds."
          runbook_url: file:///usr/share/doc/wheelhouse/docs/operator/alerts.md#wheelhousearchivebehind
      - alert: WheelhouseClusterNotArchived
        expr: max by (cluster, tenant, name, reason) (max_over_time(wheelhouse_fleet_cluster_fault_seconds{condition="Archived"}[1m]))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster }} is not archived: {{ $labels.reason }}."
          runbook_url: file:///usr/share/doc/wheelhouse/docs/operator/alerts.md#wheelhouseclusternotarchived
      - alert: WheelhouseFrequentElections
        # Clusters also elect leaders when they start and stop.
        expr: sum(increase(wheelhouse_consensus_elections_won_total[10m]))
          > 3 * (sum(wheelhouse_host_leaders) + (sum(increase(wheelhouse_fleet_cluster_operations_total[10m])) or vector(0)))
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Clusters change their leader more than three times in ten minutes."
          runbook_url: file:///usr/share/doc/wheelhouse/docs/operator/alerts.md#wheelhousefrequentelections
      - alert: WheelhouseHostOverloaded
        expr: histogram_quantile(0.99, rate(wheelhouse_runtime_delay_seconds_bucket[5m])) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Tasks of the {{ $labels.runtime }} runtime on host {{ $labels.instance }} start late."
          runbook_url: file:///usr/share/doc/wheelhouse/docs/operator/alerts.md#wheelhousehostoverloaded
      - alert: WheelhouseApiErrors
        expr: sum by (cluster) (rate(apiserver_request_total{job="wheelhouse-host",code=~"5.."}[5m]))
          / sum by (cluster) (rate(apiserver_request_total{job="wheelhouse-host"}[5m])) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "More than 5 % of the requests to cluster {{ $labels.cluster }} fail."
          runbook_url: file:///usr/share/doc/wheelhouse/docs/operator/alerts.md#wheelhouseapierrors
      - alert: WheelhouseApiSlow
        expr: histogram_quantile(0.99, sum by (cluster, le) (
          rate(apiserver_request_duration_seconds_bucket{job="wheelhouse-host",verb=~"POST|PUT|PATCH|APPLY"}[5m]))) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The slowest 1 % of the writes to cluster {{ $labels.cluster }} take over a second."
          runbook_url: file:///usr/share/doc/wheelhouse/docs/operator/alerts.md#wheelhouseapislow
      - alert: WheelhouseApiThrottled
        expr: sum by (cluster) (rate(apiserver_request_total{job="wheelhouse-host",code="429"}[5m])) > 1
        for: 15m
        labels: {severity: info}
        annotations:
          summary: "Cluster {{ $labels.cluster }} rejects requests with 429."
          runbook_url: file:///usr/share/doc/wheelhouse/docs/operator/alerts.md#wheelhouseapithrottled
      - alert: WheelhouseDiskLow
        expr: wheelhouse_host_disk_free_bytes - wheelhouse_host_disk_reserve_bytes < 0.1 * wheelhouse_host_disk_size_bytes
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Host {{ $labels.instance }} refuses writes once another tenth of its disk is used."
          runbook_url: file:///usr/share/doc/wheelhouse/docs/operator/alerts.md#wheelhousedisklow
      - alert: WheelhouseDiskFillingUp
        expr: predict_linear(wheelhouse_host_disk_free_bytes[6h], 86400) < wheelhouse_host_disk_reserve_bytes
          and (wheelhouse_host_disk_free_bytes < 0.5 * wheelhouse_host_disk_size_bytes)
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "At this rate, the disk of host {{ $labels.instance }} is full within a day."
          runbook_url: file:///usr/share/doc/wheelhouse/docs/operator/alerts.md#wheelhousediskfillingup
      - alert: WheelhouseDiskSlow
        expr: histogram_quantile(0.99, rate(wheelhouse_host_disk_sync_duration_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The slowest 1 % of the disk syncs of host {{ $labels.instance }} take over 100 ms."
          runbook_url: file:///usr/share/doc/wheelhouse/docs/operator/alerts.md#wheelhousediskslow
      - alert: WheelhouseClockSkew
        expr: abs(wheelhouse_host_clock_skew_seconds) > 5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of host {{ $labels.instance }} is over 5 s from the other hosts'."
          runbook_url: file:///usr/share/doc/wheelhouse/docs/operator/alerts.md#wheelhouseclockskew
      - alert: WheelhouseCertificateExpiring
        expr: wheelhouse_certificate_expiration_timestamp_seconds - time() < 14 * 86400
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The certificate {{ $labels.certificate }} of {{ $labels.instance }} expires within 14 days."
          runbook_url: file:///usr/share/doc/wheelhouse/docs/operator/alerts.md#wheelhousecertificateexpiring
      - alert: WheelhouseClusterCaExpiring
        expr: max by (cluster) (wheelhouse_cluster_ca_expiration_timestamp_seconds) - time() < 90 * 86400
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The CA of cluster {{ $labels.cluster }} expires within 90 days."
          runbook_url: file:///usr/share/doc/wheelhouse/docs/operator/alerts.md#wheelhouseclustercaexpiring
      - alert: WheelhouseAuditBehind
        # A longer wait for uploads is no lag.
        expr: topk(10, max by (cluster) (wheelhouse_audit_lag_seconds > 60 unless wheelhouse_audit_lag_seconds - wheelhouse_audit_wait_seconds <= 55))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Audit events of cluster {{ $labels.cluster }} are about a minute or more late for the bucket."
          runbook_url: file:///usr/share/doc/wheelhouse/docs/operator/alerts.md#wheelhouseauditbehind
      - alert: WheelhouseAuditEventsLost
        expr: increase(wheelhouse_audit_events_lost_total[15m]) > 0 or (increase(wheelhouse_api_audit_events_lost_total[15m]) > 0)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} drops audit events."
          runbook_url: file:///usr/share/doc/wheelhouse/docs/operator/alerts.md#wheelhouseauditeventslost
      - alert: WheelhouseTenantApiDown
        expr: up{job="wheelhouse-api"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Tenant API {{ $labels.instance }} does not answer."
          runbook_url: file:///usr/share/doc/wheelhouse/docs/operator/alerts.md#wheelhousetenantapidown
      - alert: WheelhouseTenantApiErrors
        expr: sum by (instance) (rate(wheelhouse_api_requests_total{code=~"5.."}[5m]))
          / sum by (instance) (rate(wheelhouse_api_requests_total[5m])) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "More than 5 % of the requests to tenant API {{ $labels.instance }} fail."
          runbook_url: file:///usr/share/doc/wheelhouse/docs/operator/alerts.md#wheelhousetenantapierrors
      - alert: WheelhouseSystemClusterNoLeader
        expr: count(up{job="wheelhouse-host"}) unless count(wheelhouse_fleet_clusters)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "No host reports that it leads the system cluster."
          runbook_url: file:///usr/share/doc/wheelhouse/docs/operator/alerts.md#wheelhousesystemclusternoleader
      - alert: WheelhouseHostNotReady
        expr: max by (host, reason) (max_over_time(wheelhouse_fleet_host_fault_seconds{condition="Ready"}[1m]))
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "Host {{ $labels.host }} is not Ready: {{ $labels.reason }}."
          runbook_url: file:///usr/share/doc/wheelhouse/docs/operator/alerts.md#wheelhousehostnotready
      - alert: WheelhouseHostWithoutArchive
        expr: max by (host, reason) (max_over_time(wheelhouse_fleet_host_fault_seconds{condition="ArchiveMissing"}[1m]))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Host {{ $labels.host }} cannot use the service's archive: {{ $labels.reason }}."
          runbook_url: file:///usr/share/doc/wheelhouse/docs/operator/alerts.md#wheelhousehostwithoutarchive
      - alert: WheelhouseReplicasCannotMove
        expr: max by (host) (max_over_time(wheelhouse_fleet_faulty_clusters{condition="Placed",host!=""}[1m]))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} clusters have a replica on host {{ $labels.host }} and find no other host."
          runbook_url: file:///usr/share/doc/wheelhouse/docs/operator/alerts.md#wheelhousereplicascannotmove
      - alert: WheelhouseClusterNotReady
        expr: max by (cluster, tenant, name, reason) (
          max_over_time(wheelhouse_fleet_cluster_fault_seconds{condition="Ready",reason!~"Restoring|RestoreFailed"}[1m]))
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "Cluster {{ $labels.cluster }} is not Ready: {{ $labels.reason }}."
          runbook_url: file:///usr/share/doc/wheelhouse/docs/operator/alerts.md#wheelhouseclusternotready
      - alert: WheelhouseClusterNotPlaced
        expr: max by (cluster, tenant, name, reason) (max_over_time(wheelhouse_fleet_cluster_fault_seconds{condition="Placed"}[1m]))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "No host takes a replica of cluster {{ $labels.cluster }}."
          runbook_url: file:///usr/share/doc/wheelhouse/docs/operator/alerts.md#wheelhouseclusternotplaced
      - alert: WheelhouseClusterDegraded
        expr: max by (cluster, tenant, name, reason) (max_over_time(wheelhouse_fleet_cluster_fault_seconds{condition="Degraded"}[1m]))
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A replica of cluster {{ $labels.cluster }} is down although its host is Ready."
          runbook_url: file:///usr/share/doc/wheelhouse/docs/operator/alerts.md#wheelhouseclusterdegraded
      - alert: WheelhouseClusterDeletionStuck
        expr: max by (cluster, tenant, name, reason) (max_over_time(wheelhouse_fleet_cluster_fault_seconds{condition="Deleting"}[1m]))
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The deletion of cluster {{ $labels.cluster }} waits for: {{ $labels.reason }}."
          runbook_url: file:///usr/share/doc/wheelhouse/docs/operator/alerts.md#wheelhouseclusterdeletionstuck
      - alert: WheelhouseClusterMoveStuck
        expr: max by (cluster, tenant, name, reason) (max_over_time(wheelhouse_fleet_cluster_fault_seconds{condition="Progressing"}[1m]))
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster }} has been moving a replica for an hour."
          runbook_url: file:///usr/share/doc/wheelhouse/docs/operator/alerts.md#wheelhouseclustermovestuck
      - alert: WheelhouseControllersHeld
        expr: max by (cluster, tenant, name, reason) (max_over_time(wheelhouse_fleet_cluster_fault_seconds{condition="ControllersHeld"}[1m]))
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster }} has run away twice, so its controllers are held."
          runbook_url: file:///usr/share/doc/wheelhouse/docs/operator/alerts.md#wheelhousecontrollersheld
      - alert: WheelhouseRestoreStuck
        expr: max by (cluster, tenant, name, reason) (max_over_time(wheelhouse_fleet_cluster_fault_seconds{reason=~"Restoring|RestoreFailed"}[1m]))
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster }} has not loaded its state: {{ $labels.reason }}."
          runbook_url: file:///usr/share/doc/wheelhouse/docs/operator/alerts.md#wheelhouserestorestuck
      - alert: WheelhouseManyClustersAffected
        # Only ten clusters are named. Their age tells a lasting fault from a stream of short ones.
        expr: max by (condition, reason) (wheelhouse_fleet_faulty_clusters{host=""}) > 10
          and (min by (condition, reason) (wheelhouse_fleet_cluster_fault_seconds) > 300)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} clusters have the fault {{ $labels.condition }}: {{ $labels.reason }}."
          runbook_url: file:///usr/share/doc/wheelhouse/docs/operator/alerts.md#wheelhousemanyclustersaffected
      - alert: WheelhouseAgentHeld
        expr: max(wheelhouse_fleet_agent_failures) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The offered node agent has failed in a cluster, so no maintenance window installs it."
          runbook_url: file:///usr/share/doc/wheelhouse/docs/operator/alerts.md#wheelhouseagentheld
      - alert: WheelhouseReplicaFaults
        expr: increase(wheelhouse_host_replica_faults_total[10m]) > 3
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Replicas on host {{ $labels.instance }} keep failing."
          runbook_url: file:///usr/share/doc/wheelhouse/docs/operator/alerts.md#wheelhousereplicafaults
      - alert: WheelhouseDiskHung
        expr: wheelhouse_host_disk_stalled == 1 or (wheelhouse_host_disk_sync_outstanding_seconds > 10)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The disk of host {{ $labels.instance }} does not finish its writes."
          runbook_url: file:///usr/share/doc/wheelhouse/docs/operator/alerts.md#wheelhousediskhung
      # For each Ready host, the number of hosts that have a slow link to it. A full link slows its writers down, so its queue stays short and
      # is empty now and then.
      - record: peer:wheelhouse_slow_links:count
        expr: count by (peer) (wheelhouse_peer_round_trip_seconds > 0.5 or (quantile_over_time(0.5, wheelhouse_peer_backlog_seconds[5m]) > 0))
          unless on (peer) label_replace(wheelhouse_fleet_host_fault_seconds{condition="Ready"}, "peer", "$1", "host", "(.+)")
      - alert: WheelhouseLinkSlow
        # A host with a slow uplink also finds all its peers slow, so only the host with the most slow links is named.
        expr: peer:wheelhouse_slow_links:count == scalar(max(peer:wheelhouse_slow_links:count))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} hosts have a slow link to host {{ $labels.peer }}."
          runbook_url: file:///usr/share/doc/wheelhouse/docs/operator/alerts.md#wheelhouselinkslow
      - alert: WheelhouseBucketThrottled
        # The failures include those of tenants' own buckets. The lag does not.
        expr: count(sum by (cluster) (increase(wheelhouse_archive_failures_total[5m])) > 0
          and (max by (cluster) (max_over_time(wheelhouse_archive_lag_seconds[2m])) > 15))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The bucket throttles or refuses the uploads of {{ $value }} clusters."
          runbook_url: file:///usr/share/doc/wheelhouse/docs/operator/alerts.md#wheelhousebucketthrottled
      - alert: WheelhouseBucketLacksFeature
        # A versioned bucket lacks `erasure` even if a lifecycle rule deletes the old versions.
        expr: max by (feature) (wheelhouse_archive_bucket_lacks{feature!="erasure"}) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The bucket lacks the feature {{ $labels.feature }}."
          runbook_url: file:///usr/share/doc/wheelhouse/docs/operator/alerts.md#wheelhousebucketlacksfeature
