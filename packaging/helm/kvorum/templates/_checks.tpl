{{- define "kvorum.checkValues" }}
{{- $name := include "kvorum.name" . }}
{{- if not (regexMatch "^[a-z][-a-z0-9]*$" $name) }}
  {{- fail (printf "%s cannot be the name of a service: begin the release's name with a letter, and use no dot" $name) }}
{{- end }}
{{- if and (or .Values.restore.to .Values.restore.cluster) (not .Values.restore.from) }}
  {{- fail "restore.to and restore.cluster need restore.from" }}
{{- end }}
{{- range list .Values.archive.url .Values.restore.from }}
  {{- if and (hasPrefix "/" .) (not $.Values.archive.volume) }}
    {{- fail (printf "%s needs archive.volume" .) }}
  {{- end }}
{{- end }}
{{- if and .Values.tls.existingSecret (or .Values.tls.authorities .Values.tls.extraNames) }}
  {{- fail "tls.authorities and tls.extraNames do not go with tls.existingSecret" }}
{{- end }}
{{- end }}

{{/* Takes the root, and the StatefulSet as it is now. */}}
{{- define "kvorum.checkStorage" }}
{{- $size := .root.Values.storage.size }}
{{- $name := include "kvorum.name" .root }}
{{- $namespace := .root.Release.Namespace }}
{{- /* Twice the quota, whether the units are powers of 1000 or of 1024. */}}
{{- $needed := include "kvorum.bytes" .root.Values.quota | mulf 1.8 }}
{{- if lt (include "kvorum.bytes" $size | float64) $needed }}
  {{- fail "storage.size must be at least twice the quota, and should be four times as large" }}
{{- end }}
{{- $grow := printf "kubectl --namespace %s get pvc -l app.kubernetes.io/name=kvorum,app.kubernetes.io/instance=%s -o name | xargs kubectl --namespace %s patch -p '{\"spec\":{\"resources\":{\"requests\":{\"storage\":\"%s\"}}}}'" $namespace .root.Release.Name $namespace $size }}
{{- range dig "spec" "volumeClaimTemplates" list .live }}
  {{- if ne (include "kvorum.bytes" .spec.resources.requests.storage) (include "kvorum.bytes" $size) }}
    {{- fail (printf "Kubernetes does not let Helm change storage.size. Run these commands, which stop no pod, and upgrade again:\n  %s\n  kubectl --namespace %s delete statefulset %s --cascade=orphan" $grow $namespace $name) }}
  {{- end }}
{{- end }}
{{- range until (int .root.Values.members) }}
  {{- $claim := lookup "v1" "PersistentVolumeClaim" $namespace (printf "data-%s-%d" $name .) }}
  {{- if lt (dig "spec" "resources" "requests" "storage" $size $claim | include "kvorum.bytes" | float64) $needed }}
    {{- fail (printf "the claim %s is too small for the quota. Run this, and upgrade again:\n  %s" $claim.metadata.name $grow) }}
  {{- end }}
{{- end }}
{{- end }}

{{/* Takes the same, and `sum` of the new pod. */}}
{{- define "kvorum.checkMajority" }}
{{- $members := int .root.Values.members }}
{{- $pods := 0 }}
{{- $ready := list }}
{{- $staying := 0 }}
{{- range $i := until 7 }}
  {{- $pod := lookup "v1" "Pod" $.root.Release.Namespace (printf "%s-%d" (include "kvorum.name" $.root) $i) }}
  {{- if and $pod (not (dig "metadata" "deletionTimestamp" "" $pod)) }}
    {{- $pods = add1 $i }}
    {{- range dig "status" "conditions" list $pod }}
      {{- if and (eq .type "Ready") (eq .status "True") }}
        {{- $ready = append $ready $i }}
        {{- $staying = add $staying (lt $i $members | ternary 1 0) }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}
{{- /* The pods are without a StatefulSet while their volumes grow. */}}
{{- $before := dig "spec" "replicas" (.root.Release.IsUpgrade | ternary $pods 0) .live | int }}
{{- $is_behind := or (ne .sum (dig "metadata" "annotations" "kvorum/pod" "" .live)) (eq (dig "spec" "updateStrategy" "type" "" .live) "OnDelete") }}
{{- $restarts := and $is_behind (eq .root.Values.updateStrategy "RollingUpdate") }}
{{- $works := gt (mul (len $ready) 2) $before }}

{{- if lt $members $before }}
  {{- if le (mul $members 2) $before }}
    {{- fail (printf "going from %d to %d members would lose the majority" $before $members) }}
  {{- else if and $works (le (mul $staying 2) $before) }}
    {{- fail (printf "going from %d to %d members would lose the majority, because only %d of them are ready" $before $members $staying) }}
  {{- end }}
{{- else if and $restarts $works (ge $before 3) (le (mul (sub (len $ready) 1) 2) $before) (has (sub $before 1 | int) $ready) }}
  {{- fail (printf "only %d of %d pods are ready, so to restart one of them would lose the majority. Bring the others back. If that needs this upgrade, add --set updateStrategy=OnDelete, and delete the pods that are not ready" (len $ready) $before) }}
{{- end }}
{{- end }}

{{/* Members must trust an authority before it signs, and as long as it does. */}}
{{- define "kvorum.checkAuthorities" }}
{{- $present := include "kvorum.presentAuthorities" .root }}
{{- $wanted := include "kvorum.authorities" .root }}
{{- if and .live $present (ne $present $wanted) }}
  {{- $old := splitList "," $present }}
  {{- $new := splitList "," $wanted }}
  {{- if not (and (has (first $new) $old) (has (first $old) $new)) }}
    {{- fail (printf "tls.authorities is {%s} now. Change it in three upgrades: add the new number at the end, put it first, drop the old one" $present) }}
  {{- end }}
  {{- $status := .live.status }}
  {{- $has := dig "spec" "template" "metadata" "annotations" "kvorum/authorities" "" .live }}
  {{- if or (ne $has $present) (ne (dig "updatedReplicas" 0 $status | int) (int .live.spec.replicas)) (ne (dig "observedGeneration" 0 $status | int) (int .live.metadata.generation)) }}
    {{- fail (printf "not all pods have the authorities {%s} yet: upgrade with these, and wait until all pods are replaced" $present) }}
  {{- end }}
{{- end }}
{{- end }}
