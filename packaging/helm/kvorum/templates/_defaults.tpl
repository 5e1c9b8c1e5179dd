{{/* `helm upgrade --reuse-values` from an earlier chart does not read values.yaml. Each file begins with this. */}}
{{- define "kvorum.defaults" }}
{{- $newer := dict "foundOnce" true "updateStrategy" "RollingUpdate" "terminationGracePeriodSeconds" 300 "service" dict "affinity" dict "commonLabels" dict "commonAnnotations" dict "podLabels" dict "podAnnotations" dict "jobPodLabels" dict "jobPodAnnotations" dict "global" dict "openShift" "auto" }}
{{- range $key, $value := $newer }}
  {{- if kindIs "invalid" (index $.Values $key) }}{{ $_ := set $.Values $key $value }}{{ end }}
{{- end }}
{{- $_ := merge .Values.tls (dict "days" 3650 "extraNames" list "authorities" list) }}
{{- $_ := merge .Values.service (dict "type" "ClusterIP" "annotations" dict) }}
{{- end }}

{{/* Not empty if a pod without a memory limit budgets half of its memory request. That is so for releases that were
     installed with this rule. Rendered manifests cannot tell, and must not lower the budget of an existing release. */}}
{{- define "kvorum.budgetsRequest" }}
{{- $name := include "kvorum.name" . }}
{{- $marked := lookup "v1" "Secret" .Release.Namespace (print $name "-members") | dig "metadata" "annotations" "kvorum/budgets-request" "" }}
{{- $new := and .Release.IsInstall (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "") }}
{{- $kept := lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-0" $name) }}
{{- if or $marked (and $new (not $kept)) }}true{{ end }}
{{- end }}

{{/* Takes the root, and the StatefulSet as it is now, whose size Kubernetes does not let Helm change. A new volume holds four
     times what autopilot lets the database grow to, and the WAL. Earlier charts had the default 10Gi. */}}
{{- define "kvorum.storageSize" }}
{{- $namespace := .root.Release.Namespace }}
{{- $claim := lookup "v1" "PersistentVolumeClaim" $namespace (printf "data-%s-0" (include "kvorum.name" .root)) }}
{{- $present := dig "spec" "volumeClaimTemplates" (list $claim) .live | first | dig "spec" "resources" "requests" "storage" "" }}
{{- $quota := include "kvorum.bytes" .root.Values.quota | float64 | default 2147483648 }}
{{- $needed := addf $quota (maxf (divf $quota 2) 268435456) | mulf 4 | addf 512e6 }}
{{- $new := printf "%dGi" (divf $needed 1073741824 | ceil | int) }}
{{- .root.Values.storage.size | default $present | default (lookup "v1" "PersistentVolumeClaim" $namespace "" | empty | ternary "10Gi" $new) }}
{{- end }}
