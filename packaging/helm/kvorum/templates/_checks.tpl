{{/* These checks only refuse a mistake early: nothing that is rendered depends on `lookup`. docs/guide/helm.md says what happens
     without them. */}}
{{- define "kvorum.checkValues" }}
{{- $name := include "kvorum.name" . }}
{{- if not (regexMatch "^[a-z][-a-z0-9]*$" $name) }}
  {{- fail (printf "%s cannot be the name of a service: begin the release's name with a letter, and use no dot" $name) }}
{{- end }}
{{- if and (or .Values.restore.to .Values.restore.cluster) (not .Values.restore.from) }}
  {{- fail "restore.to and restore.cluster need restore.from" }}
{{- end }}
{{- if and .Values.archive.keep (not .Values.archive.url) }}
  {{- fail "archive.keep needs archive.url" }}
{{- end }}
{{- if and .Values.monitoring.prometheusRule (not .Values.monitoring.podMonitor) }}
  {{- fail "monitoring.prometheusRule needs monitoring.podMonitor" }}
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
{{- $size := include "kvorum.storageSize" . }}
{{- $name := include "kvorum.name" .root }}
{{- $namespace := .root.Release.Namespace }}
{{- /* Twice the quota, whether the units are powers of 1000 or of 1024. */}}
{{- $needed := include "kvorum.bytes" .root.Values.quota | mulf 1.8 }}
{{- if lt (include "kvorum.bytes" $size | float64) $needed }}
  {{- fail "storage.size must be at least twice the quota, and should be six times as large, plus 512 MB" }}
{{- end }}
{{- $labels := printf "app.kubernetes.io/name=%s,app.kubernetes.io/instance=%s" (include "kvorum.appName" .root) .root.Release.Name }}
{{- $grow := printf "kubectl --namespace %s get pvc -l %s -o name | xargs kubectl --namespace %s patch -p '{\"spec\":{\"resources\":{\"requests\":{\"storage\":\"%s\"}}}}'" $namespace $labels $namespace $size }}
{{- /* Argo CD may prune a claim or pod that has the release's labels while its StatefulSet is missing. */}}
{{- $orphan := printf "kubectl --namespace %s annotate pvc,pod -l %s --overwrite argocd.argoproj.io/sync-options=Prune=false,Delete=false\n  kubectl --namespace %s delete statefulset %s --cascade=orphan" $namespace $labels $namespace $name }}
{{- range dig "spec" "volumeClaimTemplates" list .live }}
  {{- if ne (dig "spec" "storageClassName" "" .) $.root.Values.storage.className }}
    {{- fail (printf "Kubernetes does not let Helm change storage.className. Run these commands, and upgrade again:\n  %s\nExisting claims keep their class: delete each Pending claim with its pod, and replace the volumes that have data one at a time" $orphan) }}
  {{- end }}
  {{- if ne (include "kvorum.bytes" .spec.resources.requests.storage) (include "kvorum.bytes" $size) }}
    {{- fail (printf "Kubernetes does not let Helm change storage.size. Run these commands, which stop no pod, and upgrade again:\n  %s\n  %s" $grow $orphan) }}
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

{{/* The numbers of the CAs that the secrets have now, with commas. 0 is the CA of release 0.2. */}}
{{- define "kvorum.presentAuthorities" -}}
{{- if not .Values.tls.existingSecret }}
{{- $secret := lookup "v1" "Secret" .Release.Namespace (include "kvorum.clientSecret" .) }}
{{- dig "metadata" "annotations" "kvorum/authorities" (dig "data" "tls.key" "" $secret | empty | ternary "" "0") $secret }}
{{- end }}
{{- end }}

{{/* The secrets job would refuse these values too, but only in its log. */}}
{{- define "kvorum.checkAuthorities" }}
{{- $present := include "kvorum.presentAuthorities" .root }}
{{- $signer := join "," .root.Values.tls.authorities | default $present | splitList "," | first }}
{{- $peer := lookup "v1" "Secret" .root.Release.Namespace (include "kvorum.peerSecret" .root) }}
{{- $server := lookup "v1" "Secret" .root.Release.Namespace (include "kvorum.serverSecret" .root) }}
{{- if and .live $present (or (and $peer $server) (eq $present "0")) (not (has $signer (splitList "," $present))) }}
  {{- fail (printf "clients do not trust CA %s yet: set tls.authorities to {%s,%s}, give clients the new ca.crt, and only then put %s first" $signer $present $signer $signer) }}
{{- end }}
{{- if and (eq $signer "0") .root.Values.tls.extraNames }}
  {{- fail "the CA of release 0.2 cannot sign for tls.extraNames: rotate the CA first, with tls.authorities" }}
{{- end }}
{{- end }}

{{/* A restarted pod with an unrelated peer CA could not reach the others, and the rollout would stop there. */}}
{{- define "kvorum.checkPeerSecret" }}
{{- $new := include "kvorum.peerSecret" .root }}
{{- $namespace := .root.Release.Namespace }}
{{- $rolls := and (gt (dig "status" "readyReplicas" 0 .live | int) 1) (eq .root.Values.updateStrategy "RollingUpdate") }}
{{- range dig "spec" "template" "spec" "volumes" list .live }}
  {{- if and $rolls (eq .name "peer-tls") (ne .secret.secretName $new) }}
    {{- $old_cas := lookup "v1" "Secret" $namespace .secret.secretName | dig "data" "ca.crt" "" | b64dec | nospace }}
    {{- $new_cas := lookup "v1" "Secret" $namespace $new | dig "data" "ca.crt" "" | b64dec | nospace }}
    {{- $is_related := not $old_cas }}
    {{- range regexFindAll "[A-Za-z0-9+/=]{200,}" $old_cas -1 }}
      {{- $is_related = or $is_related (contains . $new_cas) }}
    {{- end }}
    {{- if not $is_related }}
      {{- fail (printf "the secret %s is missing or has no CA in common with %s, so restarted members could not reach the others. Begin with a copy of %s as tls.existingPeerSecret, and rotate the CA in that copy. Or accept an outage: add --set updateStrategy=OnDelete, and then delete all pods with --now" $new .secret.secretName .secret.secretName) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}
