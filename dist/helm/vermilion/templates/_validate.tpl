{{/* Refuses what values.schema.json cannot express, or cannot explain. */}}
{{- define "vermilion.validate" -}}
{{- include "vermilion.validateValues" . }}
{{- include "vermilion.validateConfig" . }}
{{- include "vermilion.validateMemory" . }}
{{- if .Values.tier.enabled }}
{{- include "vermilion.validateTier" . }}
{{- end }}
{{- include "vermilion.validateService" (list "service" .Values.service) }}
{{- include "vermilion.validateService" (list "sentinel.masterService" .Values.sentinel.masterService) }}
{{- include "vermilion.validateRestore" . }}
{{- include "vermilion.validateFailover" . }}
{{- include "vermilion.validateChange" . }}
{{- include "vermilion.validateNodePasswordLength" . }}
{{- include "vermilion.validateNodeKey" . }}
{{- end }}

{{- define "vermilion.validateNodeKey" -}}
{{- $passwords := include "vermilion.passwords" . | fromJsonArray }}
{{- $node := first $passwords }}
{{- $backup := last $passwords }}
{{- range initial $passwords }}
  {{- if and (eq .secret $backup.secret) (eq .key $backup.key) }}
    {{- include "vermilion.fail" (list "The user backup would have another user's password."
      "Set auth.existingNodeSecretBackupKey to a key of its own.") }}
  {{- end }}
{{- end }}
{{- range rest $passwords }}
  {{- if and (eq .secret $node.secret) (eq .key $node.key) }}
    {{- fail "The user node would have a client's password. Set auth.existingNodeSecretKey to a key of its own." }}
  {{- end }}
{{- end }}
{{- end }}

{{/* Fails with a sentence that is given in parts. */}}
{{- define "vermilion.fail" -}}
{{ fail (join " " .) }}
{{- end }}

{{- define "vermilion.validateValues" -}}
{{- $v := .Values }}
{{- $name := include "vermilion.fullname" . }}
{{- if not (regexMatch "^[a-z]" $name) }}
  {{- fail (printf "A service cannot be named %s. Set fullnameOverride to a name that begins with a letter." $name) }}
{{- end }}
{{- if and (eq $v.mode "durable") (not (has (int $v.replicaCount) (list 3 5 7))) }}
  {{- fail "In the mode durable, replicaCount must be 3, 5 or 7." }}
{{- end }}
{{- if and (eq $v.mode "sentinel") (lt (int $v.replicaCount) 2) }}
  {{- fail "In the mode sentinel, replicaCount must be at least 2, because it includes the master." }}
{{- end }}
{{- if and (eq $v.mode "durable") (not $v.persistence.enabled) }}
  {{- fail "The mode durable needs persistence.enabled." }}
{{- end }}
{{- if and $v.jobs.allowEviction (eq $v.mode "durable") }}
  {{- fail "A durable cluster evicts nothing for slots that move. Instead of jobs.allowEviction, raise maxmemory." }}
{{- end }}
{{- if and $v.durable.shards (ne $v.mode "durable") }}
  {{- fail "durable.shards needs the mode durable." }}
{{- end }}
{{- if and $v.persistence.existingClaim (or (ne $v.mode "standalone") (not $v.persistence.enabled)) }}
  {{- fail "persistence.existingClaim needs persistence.enabled and the mode standalone, as each server has its own." }}
{{- end }}
{{- if and $v.auth.password $v.auth.existingSecret }}
  {{- fail "Set either auth.password or auth.existingSecret." }}
{{- end }}
{{- if and (not $v.auth.enabled) (or $v.auth.password $v.auth.existingSecret $v.auth.aclUsers) }}
  {{- fail "Passwords and auth.aclUsers need auth.enabled. Without it, every client has all permissions." }}
{{- end }}
{{- /* Helm would delete such a Secret as soon as the chart no longer renders it. */}}
{{- range compact (list $v.auth.existingSecret $v.auth.existingNodeSecret) }}
  {{- if has (tpl . $) (list $name (print $name "-node")) }}
    {{- fail (printf "%s is the name of the chart's own Secret. Give your Secret another name." .) }}
  {{- end }}
{{- end }}
{{- $nodePort := int $v.service.nodePort }}
{{- if and $nodePort (eq $v.mode "sentinel") (eq $nodePort (int $v.sentinel.masterService.nodePort)) }}
  {{- fail "service.nodePort and sentinel.masterService.nodePort must differ." }}
{{- end }}
{{- if lt (int (dig "timeoutSeconds" 1 ($v.livenessProbe | default (dict)))) 4 }}
  {{- fail "livenessProbe.timeoutSeconds must be at least 4, or a slow command would get a working server killed." }}
{{- end }}
{{- range $user, $values := $v.auth.aclUsers }}
  {{- if has $user (list "default" "node" "backup" "replica" "sentinel") }}
    {{- fail (printf "auth.aclUsers cannot have the user %s, because the chart defines it." $user) }}
  {{- end }}
  {{- if regexMatch `(^|\s)["']?[<>]` $values.permissions }}
    {{- fail (printf "auth.aclUsers.%s.permissions must not have a password, because it goes into a ConfigMap." $user) }}
  {{- end }}
{{- end }}
{{- if and $v.tls.enabled (not $v.tls.existingSecret) }}
  {{- fail "tls.enabled needs tls.existingSecret, a Secret with the certificate, its key and the authority." }}
{{- end }}
{{- end }}

{{- define "vermilion.validateConfig" -}}
{{- $known := .Files.Lines "files/parameters.txt" }}
{{- $own := list "port" "bind" "dir" "aclfile" "requirepass(-file)?" "(master|primary)(auth|user)" "masterauth-file"
  "(replica|slave)of"
  "preload-file" "daemonize" "metrics-(port|bind)" "cluster-port"
  "raft-(group|cluster|prefer-leader|nodes|port|proxy-port|dir|join-token(-file)?|labels)"
  "tls-(port|replication|cluster|auth-clients|(cert|key|ca-cert)-file|.*-pass(-file)?)" }}
{{- if ne .Values.mode "durable" }}
  {{- $own = append $own "cluster-enabled" }}
{{- else if .Values.durable.shards }}
  {{- $own = append $own "raft-sentinel-port" }}
{{- end }}
{{- range $name, $_ := .Values.config }}
  {{- if regexMatch (printf "^(%s|user|include)$" (join "|" $own)) $name }}
    {{- fail (printf "config.%s cannot be set, because the chart manages it. See mode, auth, tls and restore." $name) }}
  {{- else if not (has $name $known) }}
    {{- fail (printf "config.%s is not a parameter of the server. See docs/reference/configuration.md." $name) }}
  {{- end }}
{{- end }}
{{- end }}

{{- define "vermilion.validateMemory" -}}
{{- $v := .Values }}
{{- range $name, $resources := dict "" $v.resources "sentinel." $v.sentinel.resources "jobs." $v.jobs.resources
  "backup." $v.backup.resources "restore." $v.restore.resources }}
  {{- $request := dig "requests" "memory" 0 ($resources | default (dict)) }}
  {{- with dig "limits" "memory" "" ($resources | default (dict)) }}
    {{- if gt (include "vermilion.bytes" $request | int64) (include "vermilion.bytes" . | int64) }}
      {{- fail (printf "%sresources.requests.memory is %v, which is more than the limit of %v." $name $request .) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- $limit := dig "limits" "memory" "" ($v.resources | default (dict)) }}
{{- range $name := list "maxmemory" "repl-backlog-size" }}
  {{- $bytes := include "vermilion.configBytes" (list $ $name 0) | int64 }}
  {{- /* The rest of the server needs at least 60 MiB; see vermilion.maxmemory. */}}
  {{- $needed := add $bytes (mul 60 1024 1024) }}
  {{- if and $limit $bytes (gt $needed (include "vermilion.bytes" ($limit | default 0) | int64)) }}
    {{- include "vermilion.fail" (list (print "config." $name) "is too large, because the server would be killed at"
      "resources.limits.memory, which is" (print $limit ".") "Raise the limit, or leave" $name "to the chart.") }}
  {{- end }}
{{- end }}
{{- $maxmemory := include "vermilion.configBytes" (list $ "maxmemory" (include "vermilion.maxmemory" $)) | int64 }}
{{- if and $maxmemory (ge (include "vermilion.configBytes" (list $ "repl-backlog-size" 0) | int64) $maxmemory) }}
  {{- fail "config.repl-backlog-size must be below maxmemory, because the backlog would leave no room for keys." }}
{{- end }}
{{- end }}

{{- define "vermilion.validateTier" -}}
{{- if lt (include "vermilion.bytes" .Values.tier.size | int64) (include "vermilion.bytes" "1Gi" | int64) }}
  {{- fail "tier.size must be at least 1Gi." }}
{{- end }}
{{- range $name, $_ := pick (.Values.config | default (dict)) "tier-dir" "tier-max-size" }}
  {{- fail (printf "config.%s cannot be set with tier.enabled, because the chart manages it. See tier.size." $name) }}
{{- end }}
{{- if eq (include "vermilion.configBytes" (list . "maxmemory" (include "vermilion.maxmemory" .))) "0" }}
  {{- fail "tier.enabled has no effect without a maxmemory. Set resources.limits.memory." }}
{{- end }}
{{- end }}

{{/* (list NAME VALUES) */}}
{{- define "vermilion.validateService" -}}
{{- $values := last . }}
{{- $outside := list "NodePort" "LoadBalancer" }}
{{- range $field, $types := dict "nodePort" $outside "externalTrafficPolicy" $outside
  "loadBalancerClass" (list "LoadBalancer") "loadBalancerSourceRanges" (list "LoadBalancer") }}
  {{- if and (get $values $field) (not (has $values.type $types)) }}
    {{- fail (printf "%s.%s needs the type %s." (first $) $field (join " or " $types)) }}
  {{- end }}
{{- end }}
{{- end }}

{{- define "vermilion.validateRestore" -}}
{{- $restore := .Values.restore }}
{{- $backup := .Values.backup }}
{{- if and $restore.enabled .Release.IsInstall }}
  {{- if eq (empty $restore.repository) (empty $restore.existingClaim) }}
    {{- fail "restore.enabled needs either restore.repository or restore.existingClaim." }}
  {{- end }}
  {{- $from := $restore.repository | default (tpl ($restore.existingClaim | default "") .) | trimSuffix "/" }}
  {{- $to := $backup.repository | default (include "vermilion.backupClaim" .) | trimSuffix "/" }}
  {{- if and $backup.enabled (eq $from $to) }}
    {{- include "vermilion.fail" (list "The backup would record the empty servers as a second timeline in" $from
      "before they are restored from it. Back up to another place, or set backup.enabled in a later upgrade.") }}
  {{- end }}
{{- end }}
{{- end }}

{{/*
Compares the values with the running servers, or with the volumes that an uninstalled release has left. That needs access
to the cluster, and only spares the operator a rollout that stops: redis-pod guards the data; see vermilion.layout.
*/}}
{{- define "vermilion.validateChange" -}}
{{- $v := .Values }}
{{- $name := include "vermilion.fullname" . }}
{{- $set := dict }}
{{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items }}
  {{- $labels := .metadata.labels | default (dict) }}
  {{- if eq .metadata.name $name }}
    {{- $set = . }}
  {{- else if and (dig "metadata" "annotations" "vermilion/mode" "" .)
    (eq (get $labels "app.kubernetes.io/instance") $.Release.Name)
    (regexMatch (printf "^%s-[0-9]" $.Chart.Name) (get $labels "helm.sh/chart")) }}
    {{- fail (printf "The servers cannot be renamed from %s to %s, because they would start empty." .metadata.name $name) }}
  {{- end }}
{{- end }}
{{- $claim := lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-0" $name) }}
{{- $mode := dig "metadata" "labels" "vermilion/mode" $v.mode $claim }}
{{- $mode = dig "metadata" "annotations" "vermilion/mode" $mode $set }}
{{- if ne $mode $v.mode }}
  {{- include "vermilion.fail" (list "The data of" $name "belongs to the mode" $mode "and would be lost in the mode"
    (print $v.mode ".") "Install a release with another name from a backup, or copy the data with redis-migrate.") }}
{{- end }}
{{- if $set }}
  {{- $tls := dig "metadata" "annotations" "vermilion/tls" "" $set | eq "true" }}
  {{- if and (ne $tls $v.tls.enabled) (has $v.mode (list "sentinel" "cluster")) }}
    {{- include "vermilion.fail" (list "tls.enabled cannot be changed in the mode" $v.mode
      "because the restarted pods could not reach the others. Install another release from a backup.") }}
  {{- end }}
  {{- include "vermilion.validateNodePassword" (list $ $set) }}
  {{- $size := "" }}
  {{- range $set.spec.volumeClaimTemplates }}
    {{- $size = include "vermilion.bytes" .spec.resources.requests.storage }}
  {{- end }}
  {{- $hasTemplate := and $v.persistence.enabled (not $v.persistence.existingClaim) }}
  {{- if ne $size (ternary (include "vermilion.bytes" $v.persistence.size) "" $hasTemplate) }}
    {{- include "vermilion.fail" (list "Kubernetes cannot change persistence.enabled or persistence.size of a StatefulSet."
      "See \"Enlarge the volumes\" in docs/getting-started/kubernetes.md.") }}
  {{- end }}
{{- end }}
{{- end }}

{{/*
Refuses a rollout that would stop a working server while another is down: (list $ STATEFULSET TEMPLATE_CHECKSUM).
Kubernetes restarts the pods from the last to the first, and looks neither at the earlier pods nor at the disruption
budget.
*/}}
{{- define "vermilion.validateRollout" -}}
{{- $ := first . }}
{{- $down := "" }}
{{- $name := index . 1 }}
{{- $set := lookup "apps/v1" "StatefulSet" $.Release.Namespace $name }}
{{- $changes := ne (last .) (dig "metadata" "annotations" "vermilion/template" "" $set) }}
{{- $restarted := min (include "vermilion.replicas" $) (dig "spec" "replicas" 0 $set) | int }}
{{- range until (ternary $restarted 0 (and $changes (eq $.Values.updateStrategy.type "RollingUpdate"))) }}
  {{- $pod := printf "%s-%d" $name . }}
  {{- $ready := false }}
  {{- range lookup "v1" "Pod" $.Release.Namespace $pod | dig "status" "conditions" (list) }}
    {{- $ready = or $ready (and (eq .type "Ready") (eq .status "True")) }}
  {{- end }}
  {{- if not $ready }}
    {{- $down = $pod }}
  {{- else if $down }}
    {{- include "vermilion.fail" (list $down "is not ready, and restarting" $pod "now could cause an outage. Wait for it."
      "If it needs the new values, upgrade with updateStrategy.type=OnDelete, and delete it.") }}
  {{- end }}
{{- end }}
{{- end }}

{{- define "vermilion.validateNodePasswordLength" -}}
{{- $node := include "vermilion.passwords" . | fromJsonArray | first }}
{{- if and $node.value (lt (b64dec $node.value | len) 32) }}
  {{- include "vermilion.fail" (list "The password in the Secret" $node.secret
    "must have at least 32 random characters, because the pods prove it to each other.") }}
{{- end }}
{{- end }}

{{/* Refuses to move to a Secret with another password for the user node: (list $ STATEFULSET). */}}
{{- define "vermilion.validateNodePassword" -}}
{{- $ := first . }}
{{- $new := include "vermilion.passwords" $ | fromJsonArray | first }}
{{- range (last .).spec.template.spec.containers }}
  {{- range .env }}
    {{- if and (eq .name $new.variable) (ne $.Values.mode "standalone") }}
      {{- $secret := .valueFrom.secretKeyRef.name }}
      {{- $old := lookup "v1" "Secret" $.Release.Namespace $secret | dig "data" .valueFrom.secretKeyRef.key "" }}
      {{- if and $old (ne $old $new.value) }}
        {{- include "vermilion.fail" (list "The Secret" $new.secret "must have the same password as" (print $secret ",")
          "because the restarted pods could not log in to the others. Copy it first.") }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}
